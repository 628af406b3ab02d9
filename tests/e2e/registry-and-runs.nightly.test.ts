import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { checker, newRunId, type RunId } from '../../contracts/index.ts';
import { OutcomeSchema } from '../../contracts/schemas.ts';
import { startNode } from '../../entry/start.ts';
import { realRandom } from '../../host/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { dataDir, finished, skein, startSkein } from '../support/skein-command.ts';
import { until } from '../support/until.ts';

const data = dataDir();
afterAll(data.remove);
const run = (...args: readonly string[]) => skein(args, data.path);
const json = async (...args: readonly string[]) =>
  JSON.parse((await run(...args, '--json')).stdout);

/** Copies word_count to a new folder under another name. */
function ownSkill(name: string, version = '1.0.0'): string {
  const folder = join(data.path, `${name}-${version}`);
  cpSync('examples/skills/word_count', folder, { recursive: true });
  const file = join(folder, 'skill.json');
  writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), name, version }));
  return folder;
}

describe('skein skills add', () => {
  it('registers a skill permanently, so later commands run it by name and version range', async () => {
    expect((await run('skills', 'add', ownSkill('count_mine'))).code).toBe(0);
    const listed = await json('skills', 'ls');
    expect(listed).toContainEqual(expect.objectContaining({ name: 'count_mine' }));
    const outcome = await json(
      'run',
      'count_mine@^1',
      '--input',
      '{"name":"a.txt","text":"a b a"}',
    );
    expect(outcome).toMatchObject({ ok: true });
  });

  it('rejects different content under the same version, with exit code 2', async () => {
    const folder = ownSkill('count_mine', '1.0.0');
    writeFileSync(join(folder, 'index.ts'), 'export default () => 0;');
    const { code, stderr } = await run('skills', 'add', folder);
    expect(code).toBe(2);
    expect(stderr).toContain('a new version');
  });
});

describe('resource profiles', () => {
  it('tighten the limits of a call, and are enforced', async () => {
    const profile = join(data.path, 'profile.yaml');
    writeFileSync(profile, 'name: careful\nskills: [count_mine]\nresources: { inputBytes: 20 }\n');
    const contract = await json('skills', 'contract', 'count_mine', '--profile', profile);
    expect(contract.resources.inputBytes).toBe(20);
    const over = await json(
      'run',
      'count_mine',
      '--profile',
      profile,
      '--input',
      '{"name":"a","text":"more than twenty bytes"}',
    );
    expect(over).toMatchObject({ ok: false });
    const { spans, ...failed } = over;
    expect(checker(OutcomeSchema)(failed)).toEqual({ ok: true, value: failed });
    expect(spans.length).toBeGreaterThan(1);
    const unlisted = await json('run', 'hello', '--profile', profile, '--input', '{"name":"x"}');
    expect(unlisted).toMatchObject({ ok: false, error: { code: 'CAPABILITY_DENIED' } });
  });

  it('are rejected with the file, pointer and value when malformed', async () => {
    const profile = join(data.path, 'bad.yaml');
    writeFileSync(profile, 'name: x\nresources: { cpuMs: -1 }\n');
    const { code, stderr } = await run('run', 'hello', '--profile', profile);
    expect(code).toBe(2);
    expect(stderr).toMatch(/bad\.yaml.*cpuMs.*-1/);
  });
});

describe('skein runs', () => {
  it('lists runs newest first, and shows the budget usage of one run', async () => {
    const { spans, ...outcome } = await json('run', 'examples/plans/hello.yaml');
    expect([outcome, checker(OutcomeSchema)(outcome).ok]).toEqual([outcome, true]);
    expect(spans.length).toBeGreaterThan(5);
    const runs = await json('runs');
    expect(runs[0]).toMatchObject({ plan: 'say hello', state: 'succeeded', code: null });
    expect(runs.map(({ startedAtMs }: { startedAtMs: number }) => startedAtMs)).toEqual(
      runs
        .map(({ startedAtMs }: { startedAtMs: number }) => startedAtMs)
        .toSorted()
        .toReversed(),
    );
    const shown = await run('runs', runs[0].runId);
    expect(shown.stdout).toMatch(/attempts +1/);
    const unknown = await run('runs', newRunId(realRandom));
    expect(unknown).toMatchObject({ code: 2 });
  });
});

describe('detached runs', () => {
  it('need a running node', async () => {
    const { code, stderr } = await run('run', 'hello', '--detach');
    expect([code, stderr]).toEqual([3, expect.stringContaining('skein up')]);
  });

  it('start singly or once per input line, and can be followed by ID', async () => {
    const up = startSkein(['up', '--threads', '1', '--log', 'error'], data.path);
    const ended = finished(up);
    await until('the node is ready', async () => (await run('status')).code === 0, 60_000);
    const one = await run('run', 'hello', '--input', '{"name":"Ada"}', '--detach');
    expect(one.stdout).toMatch(/^run-[0-9a-f]{16}\n$/);
    const followed = await run('runs', 'follow', one.stdout.trim(), '--quiet');
    expect(followed.stdout).toContain('Ada');
    const lines = '{"for":"1h"}\n\nno JSON\n{"for":"2h"}\n';
    const many = await skein(['run', 'sleep', '--each', '-'], data.path, lines);
    expect([many.code, many.stderr]).toEqual([1, expect.stringContaining('line 3: ')]);
    const oldMac = await skein(['run', 'sleep', '--each', '-'], data.path, '{}\r{}\r');
    expect([oldMac.code, oldMac.stderr]).toEqual([1, expect.stringContaining('carriage return')]);
    const ids = many.stdout.trim().split('\n');
    const waiting = await json('runs', '--state', 'waiting');
    expect(waiting.map(({ runId }: { runId: string }) => runId).toSorted()).toEqual(ids.toSorted());
    up.kill('SIGINT');
    await ended;
  });
});

describe('query', () => {
  let node: SkeinNode;
  beforeAll(async () => {
    const policy = { name: 'operator', skills: ['hello', 'note'] };
    const skillFolders = [noteSkill()];
    const started = await startNode({ dataDir: 'memory', threads: 1, policy, skillFolders });
    if (!started.ok) throw new Error(started.error.message);
    node = started.value;
  });
  afterAll(() => node?.close());

  function noteSkill(): string {
    const folder = ownSkill('note');
    const file = join(folder, 'skill.json');
    const manifest = JSON.parse(readFileSync(file, 'utf8'));
    const open = { input: true, output: true, capabilities: { kv: true } };
    writeFileSync(file, JSON.stringify({ ...manifest, ...open }));
    const source =
      'export default async (input: { key: string }, ctx: any) => { await ctx.kv.set(input.key, input); return 1; };';
    writeFileSync(join(folder, 'index.ts'), source);
    return folder;
  }

  it('answers runs, budget, allowed skills, last outcome and memories', async () => {
    const steps = [{ id: 'one', skill: 'note', input: { key: 'k/1' } }];
    const plan = { plan: 'noting', steps, grants: { kv: true }, budget: { attempts: 3 } };
    const outcome = await node.execute({ target: { kind: 'plan', plan } });
    expect(outcome).toMatchObject({ ok: true });
    const { runId } = outcome;
    expect(await node.query({ kind: 'runs' })).toMatchObject({
      ok: true,
      value: [{ runId, plan: 'noting', state: 'succeeded' }],
    });
    expect(await node.query({ kind: 'budget', runId })).toMatchObject({
      ok: true,
      value: { budget: { attempts: 3 }, attempts: 1, left: { attempts: 2 } },
    });
    expect(await node.query({ kind: 'last-outcome' })).toEqual({ ok: true, value: outcome });
    expect(await node.query({ kind: 'last-outcome', plan: 'other' })).toEqual({
      ok: true,
      value: null,
    });
    expect(await node.query({ kind: 'memories', skill: 'note', prefix: 'k/' })).toEqual({
      ok: true,
      value: [{ key: 'k/1', value: { key: 'k/1' } }],
    });
    const profile = { name: 'mine', skills: ['hello', 'http_call'] };
    expect(await node.query({ kind: 'skills', profile })).toMatchObject({
      ok: true,
      value: [expect.stringMatching(/^hello@/)],
    });
  });

  it('rejects invalid queries', async () => {
    const bad = [
      { kind: 'rums' },
      { kind: 'runs', limit: 0 },
      { kind: 'memories', skill: 'note', limit: 0 },
      { kind: 'budget', runId: 'none' as RunId },
    ];
    for (const query of bad) expect(await node.query(query as never)).toMatchObject({ ok: false });
  });
});

it('skein plan turns a goal into a plan that skein run accepts', async () => {
  const planned = await run('plan', 'hello');
  expect(planned.code).toBe(0);
  const file = join(data.path, 'planned.yaml');
  writeFileSync(file, planned.stdout);
  expect(await json('run', file, '--input', '{"name":"Ada"}')).toMatchObject({ ok: true });
});
