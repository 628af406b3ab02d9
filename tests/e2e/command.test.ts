import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it, vi } from 'vitest';
import { refusingHost } from '../support/own-addresses.ts';
import { dataDir, finished, root, skein, startSkein } from '../support/skein-command.ts';
import { FULL, NIGHTLY } from '../support/tiers.ts';
import { until } from '../support/until.ts';

const data = dataDir();
afterAll(data.remove);
const run = (args: readonly string[], input?: string) => skein(args, data.path, input);

describe('skein demo --once', () => {
  it(
    'retries a feed that hangs and then fails, verifies the result, and prints one JSON document',
    FULL,
    async () => {
      const { code, stdout } = await run(['demo', '--once', '--json']);
      expect(code).toBe(0);
      const outcome = JSON.parse(stdout);
      expect(outcome).toMatchObject({
        ok: true,
        feedRequests: 3,
        notifications: [expect.stringContaining('mean')],
        value: { symbol: 'BTC', latestUsd: 67642.32, comment: expect.stringContaining('mean') },
      });
      expect(outcome.usage.cost).toBeGreaterThan(0);
      expect(outcome.correlationId).toMatch(/^[0-9a-f]{32}$/);
      expect(
        outcome.spans.every((span: { traceId: string }) => span.traceId === outcome.correlationId),
      ).toBe(true);
    },
  );
});

it('a node keeps running when its output cannot be written', FULL, async () => {
  const [folder, full] = [join(data.path, 'mute'), openSync('/dev/full', 'w')];
  const args = [join(root, 'bin/skein.js'), '--data', folder, 'up', '--threads', '1'];
  using up = spawn(process.execPath, args, { stdio: ['ignore', full, full] });
  const isUp = async () => (await skein(['status'], folder)).code === 0;
  await until(
    'the node is ready or has exited',
    async () => up.exitCode !== null || isUp(),
    100_000,
  );
  // A failed run makes the node write a log line.
  await skein(['run', 'hello', '--input', '{}'], folder);
  expect(await isUp()).toBe(true);
  up.kill('SIGINT');
  await finished(up);
});

it('refuses an argument that is not UTF-8', () => {
  const script = `exec "$0" "$1" run hello --input "$(printf '"caf\\351"')"`;
  const launcher = join(root, 'bin/skein.js');
  const { status, stderr } = spawnSync('sh', ['-c', script, process.execPath, launcher], {
    env: { ...process.env, SKEIN_DATA_DIR: data.path },
  });
  expect([status, String(stderr)]).toEqual([2, expect.stringContaining('is not UTF-8')]);
});

describe('skein run', () => {
  it(
    'produces a trace without orphans that includes the mailbox wait and the thread hop',
    FULL,
    async () => {
      const ran = await run(['run', 'examples/plans/hello.yaml', '--json']);
      expect(ran.code).toBe(0);
      expect(JSON.parse(ran.stdout)).toMatchObject({ ok: true, value: 'Hello, world!' });
      const traced = await run(['trace', '-', '--json'], ran.stdout);
      const trace = JSON.parse(traced.stdout);
      expect(trace.orphans).toBe(0);
      const names = trace.tree.map((span: { name: string }) => span.name);
      for (const name of ['run', 'step hello', 'mailbox wait', 'sandbox call hello'])
        expect(names).toContain(name);
      expect(names.some((name: string) => name.startsWith('thread hop'))).toBe(true);
      const drawn = await run(['trace', '-'], ran.stdout);
      expect(drawn.stdout).toContain('"say hello" succeeded after');
      expect(drawn.stdout.split('\n').filter((line) => line.length > 80)).toEqual([]);
      expect((await run(['trace', '-', '--all'], ran.stdout)).stdout).toContain('0 orphans');
    },
  );

  it('fans out over files, verifies, and writes one report', FULL, async () => {
    const report = join(data.path, 'report.md');
    const { code } = await run([
      'run',
      'examples/plans/report.yaml',
      'package.json',
      'biome.json',
      '--out',
      report,
    ]);
    expect(code).toBe(0);
    expect(readFileSync(report, 'utf8')).toMatch(/\| package\.json \|[\s\S]*\| biome\.json \|/);
  });

  it('calls a document skill once per file', NIGHTLY, async () => {
    const read = ['run', 'file_parse', 'tests/fixtures/pictures/letter.png', '--quiet'];
    const { stdout } = await run(read);
    expect(JSON.parse(stdout)).toMatchObject({ name: 'letter.png', kind: 'picture' });
    const both = await run([...read, 'tests/fixtures/pictures/scan.pdf']);
    expect(JSON.parse(both.stdout)).toMatchObject([{ kind: 'picture' }, { kind: 'pdf' }]);
  });

  it('passes --input to a document skill with each file', FULL, async () => {
    const file = 'examples/agents/figures/sales.csv';
    const { stdout } = await run(['run', 'file_parse', file, '--input', '{"limit":1}', '--quiet']);
    expect(JSON.parse(stdout)).toMatchObject({ rows: [{}], next: { offset: 1 } });
  });

  it('runs a skill folder, and exits with 1 when the skill fails', async () => {
    const { code, stdout } = await run(['run', 'examples/skills/endless', '--json']);
    expect(code).toBe(1);
    expect(JSON.parse(stdout)).toMatchObject({ ok: false, error: { code: 'SKILL_CPU_EXCEEDED' } });
  });

  it('reports the file, line and pointer of an error in a plan, and exits with 2', async () => {
    const plan = join(data.path, 'bad.yaml');
    writeFileSync(
      plan,
      'plan: bad\nsteps:\n  - id: one\n    skill: hello\n    needs: [tow]\n  - id: two\n    skill: hello\n',
    );
    const { code, stderr } = await run(['run', plan]);
    expect(code).toBe(2);
    expect(stderr).toContain('bad.yaml, line 5, /steps/0/needs/0: found step tow');
    expect(stderr).toContain('did you mean two?');
  });

  it('rejects a step with a placement when there is no cluster', FULL, async () => {
    const plan = join(data.path, 'placed.yaml');
    writeFileSync(
      plan,
      'plan: placed\nsteps:\n  - { id: one, skill: hello, input: { name: x }, place: { labels: { zone: eu } } }\n',
    );
    const { code, stderr } = await run(['run', plan]);
    expect(code).toBe(1);
    expect(stderr).toContain('step one sets `place`, but this node is not in a cluster');
  });

  it(
    'asks for confirmation before the first run of an external plan that reads files and reaches hosts',
    FULL,
    async () => {
      vi.stubEnv('XDG_STATE_HOME', join(data.path, 'state'));
      const plan = join(data.path, 'strangers.yaml');
      const steps = [
        {
          id: 'a',
          skill: 'hello',
          forEach: { items: ['${input.docs[0]}', '${input.own}'], chunkBytes: 65_536 },
          input: { name: '${item.name}' },
        },
      ];
      const grants = { http: { hosts: ['a.test'] } };
      const own = ['--input', '{"own":"LICENSE"}'];
      writeFileSync(
        plan,
        JSON.stringify({ plan: 'p', input: { docs: ['package.json'] }, grants, steps }),
      );
      const unasked = await run(['run', plan, ...own]);
      expect(unasked.code).toBe(2);
      expect(unasked.stderr).toMatch(/reads package\.json; reaches a\.test/);
      expect((await run(['run', plan, ...own, '--yes', '--quiet'])).code).toBe(0);
      expect((await run(['run', plan, ...own, '--quiet'])).code).toBe(0);
      vi.unstubAllEnvs();
    },
  );

  it('writes a long result in full to a slow reader', FULL, async () => {
    const value = 'x'.repeat(300_000);
    const input = JSON.stringify({ value, ops: [] });
    const { stdout } = await run(['run', 'json_transform', '--input', '-', '--quiet'], input);
    expect(stdout.length).toBeGreaterThan(value.length);
  });

  it('rejects input that does not match the schema, before the skill runs', async () => {
    const { code, stdout } = await run(['run', 'hello', '--input', '{"nmae":"x"}', '--json']);
    expect(code).toBe(2);
    expect(JSON.parse(stdout)).toMatchObject({ error: { code: 'INPUT_INVALID' } });
  });

  it('fails when the output file cannot be written', FULL, async () => {
    const input = ['--input', '{"name":"x"}'];
    const { code, stderr } = await run(['run', 'hello', ...input, '--out', 'no/such/file']);
    expect(code).toBe(1);
    expect(stderr).toMatch(/^error FILE_UNWRITABLE/);
  });

  it('names the invalid field of a manifest', async () => {
    const folder = join(data.path, 'bad-skill');
    mkdirSync(folder);
    writeFileSync(
      join(folder, 'skill.json'),
      '{\n "name": "bad",\n "version": "one",\n "description": "x",\n "input": true,\n "output": true\n}',
    );
    const { code, stderr } = await run(['run', folder]);
    expect(code).toBe(2);
    expect(stderr).toMatch(/MANIFEST_INVALID: .*skill\.json, line 3, \/version: found "one"/);
  });
});

it('exits with the code of a usage error, and prints nothing on stdout', async () => {
  const { code, stdout, stderr } = await run(['rnu', 'x']);
  expect({ code, stdout }).toEqual({ code: 2, stdout: '' });
  expect(stderr).toContain('Did you mean run?');
});

it('completion never executes the typed words', async () => {
  const { stdout: script } = await run(['completion', 'bash']);
  const mark = join(data.path, 'ran');
  const typed = `COMP_WORDS=(skein run '$(touch ${mark})' ''); COMP_CWORD=3; _skein`;
  const known = `COMP_WORDS=(skein skills pu); COMP_CWORD=2; _skein; echo "\${COMPREPLY[*]}"`;
  const offered = execFileSync('bash', ['-c', `${script}\n${typed}\n${known}`], {
    encoding: 'utf8',
  });
  expect({ offered, hasRun: existsSync(mark) }).toEqual({ offered: 'publish\n', hasRun: false });
});

it('works without a writable home directory for the compile cache', async () => {
  vi.stubEnv('HOME', '/proc');
  vi.stubEnv('XDG_CACHE_HOME', undefined);
  vi.stubEnv('NODE_COMPILE_CACHE', undefined);
  const { code, stdout } = await run(['--version']);
  vi.unstubAllEnvs();
  expect({ code, stdout }).toMatchObject({ code: 0, stdout: expect.stringMatching(/^\d/) });
});

describe('a closed output pipe', FULL, () => {
  it('does not abort the command', async () => {
    const doctor = startSkein(['doctor', '--nats', `nats://${await refusingHost()}`], data.path);
    const over = finished(doctor);
    doctor.stdout?.once('data', () => doctor.stdout?.destroy());
    expect(await over).toMatchObject({ code: 3, stderr: '' });
  });
});

/** A stored trace omits these spans of the run's own actor unless they were slow. */
const ROUTINE_SPAN = /^(ask start|mailbox wait|turn run\..*)$/;
const names = (spans: readonly { readonly name: string }[]) =>
  spans.flatMap(({ name }) => (ROUTINE_SPAN.test(name) ? [] : name)).sort();

describe('skein up', () => {
  it(
    'serves status, runs and traces to other commands, and cleans up after Ctrl-C',
    NIGHTLY,
    async () => {
      const node = startSkein(['up', '--json', '--log', 'silent'], data.path);
      const end = finished(node);
      const status = await until('the node responds', async () => {
        const { code, stdout } = await run(['status', '--json']);
        return code === 0 && JSON.parse(stdout);
      });
      expect(status).toMatchObject({
        durability: 'fsynced',
        threads: [{ name: 't1' }, { name: 't2' }],
      });
      const second = await run(['up', '--json']);
      expect(second.code).toBe(2);
      expect(JSON.parse(second.stdout)).toMatchObject({
        error: { code: 'NODE_RUNNING', details: { pid: node.pid } },
      });
      const ran = await run(['run', 'hello', '--input', '{"name":"you"}', '--json']);
      const { correlationId } = JSON.parse(ran.stdout);
      const traced = await run(['trace', correlationId, '--json']);
      expect(JSON.parse(traced.stdout)).toMatchObject({ orphans: 0 });
      const failed = await run(['run', 'hello', '--input', '{"name":""}', '--json']);
      expect(failed.code).toBe(2);
      const typo = await run(['halt', '--skill', 'helo', '--reason', 'a drill']);
      expect(typo).toMatchObject({ code: 2, stderr: expect.stringContaining('hello') });
      const ruled = await run(['run', 'hello', '--input', '{}', '--policy', 'p.cedar']);
      expect(ruled).toMatchObject({ code: 2, stderr: expect.stringContaining('--policy') });
      expect(ruled.stderr).toContain('Drop the flag, or stop the node');
      node.kill('SIGINT');
      expect((await end).code).toBe(0);
      expect((await run(['status'])).code).toBe(3);
      // Traces are still available after the node has stopped.
      const later = JSON.parse((await run(['trace', correlationId, '--json'])).stdout);
      expect(later).toMatchObject({ orphans: 0 });
      expect(names(later.tree)).toEqual(names(JSON.parse(traced.stdout).tree));
      const found = JSON.parse((await run(['traces', '--errors', '--json'])).stdout);
      expect(found.slice(0, 1)).toEqual([
        expect.objectContaining({ correlationId: JSON.parse(failed.stdout).correlationId }),
      ]);
    },
  );
});
