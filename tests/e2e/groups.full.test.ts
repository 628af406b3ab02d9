import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it, onTestFailed, onTestFinished } from 'vitest';
import { ControlClient } from '../../api/index.ts';
import { readInvitation } from '../../cluster/join/invitation.ts';
import { startNode } from '../../entry/start.ts';
import type { GroupStatus } from '../../ops/groups/group-operator.ts';
import type { OperatorReport } from '../../ops/operator-report.ts';
import type { RunReport } from '../../runs/history/run-report.ts';
import type { NodeStatus } from '../../runtime/index.ts';
import type { SpanRecord } from '../../telemetry/index.ts';
import { valueIn } from '../conformance/journal-suite.ts';
import { jetStreamIn, startExternalNats } from '../support/external-nats.ts';
import { pauseProcess, processesWith } from '../support/processes.ts';
import { startLoad } from '../support/run-load.ts';
import { dataDir, finished, skein, startSkein, startSkeinUp } from '../support/skein-command.ts';
import { NIGHTLY } from '../support/tiers.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const data = dataDir();
const client = new ControlClient(data.path);
let up: ReturnType<typeof startSkein>;
let ended: ReturnType<typeof finished>;
let output = '';

const status = async (): Promise<GroupStatus> => {
  const answer = await client.get<GroupStatus>('/v1/status');
  if (!answer.ok) throw new Error(answer.error.message);
  return answer.value;
};
const states = async () => (await status()).nodes.map(({ state }) => state).join(' ');
const pids = async () => (await status()).nodes.map(({ pid }) => pid);

/** Returns the work state of `other` as the node `name` sees it. */
const seenBy = async (name: string, other: string) => {
  const id = (await status()).nodes.find((node) => node.name === other)?.node;
  const node = new ControlClient(join(data.path, 'nodes', name));
  const answer = await node.get<NodeStatus>('/v1/status');
  const members = answer.ok ? (answer.value.cluster?.members ?? []) : [];
  return members.find((member) => member.node === id)?.facts.state;
};
const oneRun = () => startLoad(data.path, 1).stop();

/** Checks and returns the newest report of a command. */
function reportOf(command: string) {
  const folder = join(data.path, 'reports');
  const file = readdirSync(folder)
    .filter((name) => name.startsWith(command) && name.endsWith('.json'))
    .sort()
    .at(-1);
  const report = JSON.parse(readFileSync(join(folder, file ?? ''), 'utf8')) as OperatorReport;
  expect(report).toMatchObject({ command, elapsedMs: expect.any(Number) });
  expect(existsSync(join(folder, (file ?? '').replace('.json', '.md')))).toBe(true);
  return report;
}

async function startGroup(...more: readonly string[]): Promise<void> {
  output = '';
  const args = ['up', '--nodes', '3', '--threads', '1', '--unsupervised', '2m', ...more];
  up = startSkein(args, data.path);
  ended = finished(up);
  up.stdout?.on('data', (chunk) => {
    output += chunk;
  });
  let hasExited = false;
  void ended.then(() => {
    hasExited = true;
  });
  const isReady = () => output.includes('Ctrl-C to stop all nodes');
  await until('the group is ready', () => isReady() || hasExited, 150_000);
  if (!isReady()) throw new Error((await ended).stdout + (await ended).stderr);
}

beforeAll(() => startGroup(), 180_000);
// The supervisor prints each change of a node's state, and its reason.
beforeEach(({ onTestFailed }) => onTestFailed(() => console.error(output.slice(-8_000))));
afterAll(async () => {
  up.kill('SIGINT');
  await ended;
  data.remove();
});

withNats.describe('a group of three node processes', () => {
  it('prints startup progress and a summary, and writes a report', async () => {
    expect(output).toMatch(/n2 phase +threads t1/);
    expect(output).toMatch(/cluster default: 3 nodes are ready after/);
    expect(reportOf('up')).toMatchObject({ command: 'up', outcome: 'done' });
    const { stdout } = await skein(['status'], data.path);
    expect(stdout).toMatch(/3 of 3 nodes ready/);
    for (const { name, node, pid } of (await status()).nodes)
      expect(stdout).toMatch(new RegExp(`${name} +${node} +${pid} +ready`));
  });

  it('`status --watch` prints one line per update until Ctrl-C', async () => {
    const watch = startSkein(['status', '--watch', '--json'], data.path);
    const exited = finished(watch);
    let lines = '';
    watch.stdout?.on('data', (chunk) => {
      lines += chunk;
    });
    await until('two lines', () => lines.split('\n').length > 2);
    watch.kill('SIGINT');
    expect((await exited).code).toBe(0);
    for (const line of lines.trim().split('\n'))
      expect(JSON.parse(line)).toMatchObject({ cluster: 'default', nodes: [{}, {}, {}] });
  });

  it('executes a run on any node, and finds the run and its trace afterwards', async () => {
    const run = await skein(['run', 'hello', '--json', '--input', '{"name":"you"}'], data.path);
    const { runId, correlationId } = JSON.parse(run.stdout);
    expect((await skein(['runs'], data.path)).stdout).toContain(runId);
    const trace = await skein(['trace', correlationId, '--json'], data.path);
    expect(trace.code).toBe(0);
    const { tree: spans }: { tree: readonly SpanRecord[] } = JSON.parse(trace.stdout);
    expect(new Set(spans.map(({ spanId }) => spanId)).size).toBe(spans.length);
    expect(spans.map(({ thread }) => thread)).toContainEqual(
      expect.stringMatching(/^n-[^/]+\/main$/),
    );
  });

  it('doctor and validate cover all nodes', async () => {
    const doctor = await skein(['doctor'], data.path);
    expect(doctor).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('3 nodes of the group are ready'),
    });
    const { groupNodes, gates } = JSON.parse(
      (await skein(['validate', '--json'], data.path)).stdout,
    );
    expect(groupNodes).toEqual(['n1', 'n2', 'n3']);
    expect(gates).toContainEqual(
      expect.objectContaining({ node: 'n2', id: 'node', result: 'pass' }),
    );
  });

  it('admits only invited nodes, and evicts a node that is removed from member-keys', async () => {
    const { cluster: name, nats: natsUrl } = await status();
    const options = { dataDir: 'memory', threads: 1, warmHosts: 0 } as const;
    expect(await startNode({ ...options, cluster: { name, natsUrl } })).toMatchObject({
      error: { code: 'NATS_FAILED', details: { layer: 'credentials' } },
    });
    const invited = await skein(['invite', 'guest'], data.path);
    const cluster = { join: invited.stdout.trim() };
    const started = await startNode({ ...options, cluster });
    if (!started.ok) throw new Error(started.error.message);
    const { id, status: statusOf, close } = started.value;
    const members = async () => {
      const node = new ControlClient(join(data.path, 'nodes/n1'));
      const answer = await node.get<NodeStatus>('/v1/status');
      return answer.ok ? answer.value.cluster?.members.map((member) => member.node) : [];
    };
    await until('the invited node is a member', async () => (await members())?.includes(id));
    expect(await startNode({ ...options, cluster })).toMatchObject({ ok: false });
    const list = join(data.path, 'member-keys');
    const lines = readFileSync(list, 'utf8').split('\n');
    writeFileSync(list, lines.filter((line) => !line.endsWith(' guest')).join('\n'));
    await until('the node is evicted', async () => !(await statusOf()).cluster?.isConnected);
    await until('the node has left the member list', async () => (await members())?.length === 3);
    await close();
  });

  it('restarts a node that is killed with SIGKILL', async () => {
    const before = await status();
    process.kill(before.nodes[1]?.pid as number, 'SIGKILL');
    await until('the node has restarted', async () => (await status()).nodes[1]?.restarts === 1);
    await until('all are ready', async () => (await states()) === 'ready ready ready');
    expect((await status()).nodes[1]?.node).toBe(before.nodes[1]?.node);
  });

  it(
    'a drained node executes no runs until the drain is undone, and forwards new ones',
    NIGHTLY,
    async () => {
      // One run per node. The drained node's run moves to another node and stays visible throughout.
      const runs: string[] = [];
      for (const _ of '123') {
        const started = await skein(
          ['run', 'sleep', '--input', '{"for":"8s"}', '--detach'],
          data.path,
        );
        runs.push(started.stdout.trim());
      }
      const drained = await skein(['drain', 'n3'], data.path);
      expect(drained).toMatchObject({ code: 0, stdout: expect.stringContaining('n3 drained') });
      expect(reportOf('drain')).toMatchObject({ outcome: 'done', facts: { node: 'n3' } });
      await until(
        'the status shows n3 as drained',
        async () => (await states()) === 'ready ready drained',
      );
      await until('n1 sees n3 draining', async () => (await seenBy('n1', 'n3')) === 'draining');
      for (const run of runs)
        await until('the run has succeeded', async () => {
          const shown = await skein(['runs', 'show', run, '--json'], data.path);
          expect(shown.code, shown.stdout).toBe(0);
          return JSON.parse(shown.stdout).run.state === 'succeeded';
        });
      const alone = new ControlClient(join(data.path, 'nodes/n3'));
      const [n1, n2, n3] = (await status()).nodes.map(({ node }) => node);
      /** Sends a run to n3, and returns the node that executed it. */
      const executorViaN3 = async () => {
        const request = {
          target: { kind: 'skill', skill: 'hello' },
          input: { name: 'you' },
        } as const;
        const { outcome } = valueIn(await alone.run(request, () => undefined));
        expect(outcome).toMatchObject({ ok: true });
        const query = { kind: 'run', run: outcome.correlationId };
        return valueIn(await alone.post<RunReport>('/v1/queries', query)).run.node;
      };
      expect([n1, n2]).toContain(await executorViaN3());
      expect(await oneRun()).toMatchObject({ runs: 1, failed: [] });
      expect((await skein(['drain', 'n3', '--undo'], data.path)).code).toBe(0);
      await until(
        'all nodes are ready again',
        async () => (await states()) === 'ready ready ready',
      );
      await until('n1 sees n3 ready', async () => (await seenBy('n1', 'n3')) === 'ready');
      await until('n3 executes runs again', async () => (await executorViaN3()) === n3);
      expect(await skein(['drain', 'n9'], data.path)).toMatchObject({ code: 2 });
      const withoutName = await skein(['drain'], data.path);
      expect(withoutName).toMatchObject({ code: 2, stdout: '' });
      expect(withoutName.stderr).toContain('expected one of n1, n2, n3');
    },
  );

  it('halts one node by name while the others keep working, then halts each locally until released', async () => {
    const halt = async (...args: readonly string[]) => {
      const { code, stdout } = await skein(
        ['halt', '--json', '--timeout', '60s', ...args],
        data.path,
      );
      return { code, orders: JSON.parse(stdout).orders };
    };
    const n2 = await halt('--node', 'n2');
    expect(n2).toMatchObject({ code: 0, orders: [{ nodes: { length: 3 } }] });
    expect(n2.orders[0].record.order.scope.name).toBe((await status()).nodes[1]?.node);
    await until(
      'the other nodes stop delegating to n2',
      async () => (await seenBy('n1', 'n2')) === 'draining',
    );
    expect(await oneRun()).toMatchObject({ runs: 1, failed: [] });
    const all = await halt('--local', '--all');
    expect(all).toMatchObject({ code: 0, orders: [{ nodes: { length: 3 } }] });
    const { stdout } = await skein(
      ['run', 'hello', '--json', '--input', '{"name":"you"}'],
      data.path,
    );
    expect(JSON.parse(stdout)).toMatchObject({ ok: false, error: { code: 'HALTED' } });
    const released = await halt('--release', 'all');
    expect(released).toMatchObject({ code: 0, orders: { length: 2 } });
    await until('n2 is ready again', async () => (await seenBy('n1', 'n2')) === 'ready');
  });

  it('redeploys under load without a failed run', { ...NIGHTLY, timeout: 240_000 }, async () => {
    const before = await pids();
    const load = startLoad(data.path, 4);
    await until('runs are completing', () => load.count() > 20);
    const redeploy = await skein(['redeploy', '--timeout', '90s'], data.path);
    const during = load.count();
    await until('runs complete after the redeploy', () => load.count() > during + 20);
    const { runs, failed } = await load.stop();
    expect(redeploy).toMatchObject({ code: 0 });
    expect({ failed, isLoad: runs > 40 }).toEqual({ failed: [], isLoad: true });
    expect((await pids()).filter((pid) => before.includes(pid))).toEqual([]);
    for (const act of ['drain', 'drained', 'stop', 'start', 'ready'])
      for (const name of ['n1', 'n2', 'n3'])
        expect(redeploy.stdout).toMatch(new RegExp(`${name} ${act}\\b`));
    expect(reportOf('redeploy')).toMatchObject({
      outcome: 'done',
      facts: { replaced: ['n1', 'n2', 'n3'] },
    });
  });

  it('keeps working when its supervisor is killed, and is adopted by the next supervisor', async () => {
    const before = await pids();
    const args = ['run', 'signal', '--detach', '--json', '--input', '{"name":"go"}'];
    const { runId: run, durability } = JSON.parse((await skein(args, data.path)).stdout);
    expect(durability).toBe('replicated');
    const others = [await skein(args, data.path), await skein(args, data.path)];
    const all = [run, ...others.map(({ stdout }) => JSON.parse(stdout).runId)];
    await until(
      'the runs are waiting',
      async () => {
        const { stdout } = await skein(['runs', '--state', 'waiting'], data.path);
        return all.every((each) => stdout.includes(each));
      },
      60_000,
    );
    const died = once(up, 'exit');
    up.kill('SIGKILL');
    await died;
    const hello = await skein(['run', 'hello', '--input', '{"name":"you"}'], data.path);
    expect(hello).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/supervisor is not running/),
    });
    const shown = await skein(['status'], data.path);
    expect(shown.stdout).toMatch(/no supervisor.*\n.*\n +n1 .*\n +n2 .*\n +n3 /);
    const listed = await skein(['runs', '--state', 'waiting'], data.path);
    for (const each of all) {
      expect(listed.stdout, 'the runs of the other nodes are listed too').toContain(each);
      const { code, stderr } = await skein(['runs', 'show', each], data.path);
      expect(code, stderr).toBe(0);
    }
    for (const each of all.slice(1)) await skein(['runs', 'cancel', each], data.path);
    await startGroup();
    expect(await pids()).toEqual(before);
    const first = up;
    const exited = once(first, 'exit');
    await startGroup('--take-over');
    expect(await exited).toEqual([0, null]);
    expect(await pids()).toEqual(before);
    const hung = once(up, 'exit');
    up.kill('SIGSTOP');
    const answered = await skein(['runs', '--state', 'waiting'], data.path);
    expect(answered.stdout).toContain(run);
    expect(answered.stderr).toMatch(/supervisor .* is not responding/);
    await startGroup('--take-over');
    expect(await hung).toEqual([null, 'SIGKILL']);
    expect(await pids()).toEqual(before);
    await skein(['runs', 'signal', run, 'go', '1'], data.path);
    const followed = await skein(['runs', 'follow', run, '--quiet'], data.path);
    expect(followed).toMatchObject({ code: 0 });
  });

  it(
    '--recover-journal starts a node with a damaged journal, and no run is lost or unpaused',
    NIGHTLY,
    async () => {
      // The supervisor's output shows the startup phase that a slow node has reached.
      onTestFailed(() => console.error(output));
      const args = ['run', 'signal', '--detach', '--quiet', '--input', '{"name":"go"}'];
      const runs: string[] = [];
      for (let at = 0; at < 3; at++) runs.push((await skein(args, data.path)).stdout.trim());
      await skein(['runs', 'pause', ...runs], data.path);
      const { pid, dataDir: folder } = (await status()).nodes[1] ?? {};
      // The node is paused, so that it neither writes nor restarts meanwhile. Its write-ahead log is
      // damaged too, because SQLite can restore the whole database from it.
      await pauseProcess(pid as number);
      for (const file of ['journal.db', 'journal.db-wal'])
        writeFileSync(join(folder ?? '', file), 'damaged');
      process.kill(pid as number, 'SIGKILL');
      await until('the node stays down', async () => (await states()) === 'ready failed ready');
      const redeploy = await skein(['redeploy', '--recover-journal'], data.path);
      expect(redeploy).toMatchObject({
        code: 0,
        stdout: expect.stringContaining('1 node replaced'),
      });
      expect((await pids())[0]).toBeGreaterThan(0);
      const paused = await skein(['runs', '--state', 'paused'], data.path);
      for (const run of runs) expect(paused.stdout).toContain(run);
      expect(await skein(['redeploy', '--recover-journal'], data.path)).toMatchObject({ code: 2 });
    },
  );

  it('leaves the nodes running when a redeploy names different nodes', async () => {
    const file = join(data.path, 'other.yaml');
    writeFileSync(file, 'cluster: default\ngroups: [{ name: other, count: 3 }]\n');
    const other = await skein(['redeploy', '-f', file], data.path);
    expect(other).toMatchObject({ code: 2 });
    expect(other.stderr).toContain('/groups: found the nodes other-1, other-2, other-3');
    expect(await states()).toBe('ready ready ready');
    expect(reportOf('redeploy')).toMatchObject({ outcome: 'failed' });
  });

  it('stops on Ctrl-C and leaves no process behind', async () => {
    expect((await skein(['up', '--nodes', '1'], data.path)).code).toBe(2);
    up.kill('SIGINT');
    expect((await ended).code).toBe(0);
    const other = await skein(['up', '--nodes', '3', '--cluster', 'other'], data.path);
    expect(other).toMatchObject({ code: 2, stderr: expect.stringContaining('expected default') });
    // The startup checks have the lowest priority, so on a busy machine they are slow to die.
    await until('no process is left', () => processesWith(data.path).length === 0, 120_000);
    expect((await skein(['status'], data.path)).code).toBe(3);
  });
});

withNats.describe('skein node', () => {
  it('joins a cluster with its labels, and rejects an invalid label', async () => {
    const folder = join(data.path, 'alone');
    const args = ['node', '--cluster', 'labelled', '--label', 'zone=a', '--label', 'rack=r/1'];
    const node = startSkein([...args, '--threads', '1', '--warm-hosts', '0', '--json'], folder);
    const exited = finished(node);
    let lines = '';
    node.stdout?.on('data', (chunk) => {
      lines += chunk;
    });
    await until('the node is ready', () => lines.includes('"ready"'), 90_000);
    const shown = JSON.parse((await skein(['status', '--json'], folder)).stdout);
    expect(shown).toMatchObject({
      work: 'ready',
      cluster: { name: 'labelled', members: [{ facts: { labels: { zone: 'a', rack: 'r/1' } } }] },
    });
    expect((await skein(['drain'], folder)).code).toBe(0);
    expect((await skein(['status'], folder)).stdout).toContain('0 runs (drained)');
    node.kill('SIGINT');
    expect((await exited).code).toBe(0);
    const wrong = await skein(['node', '--label', 'zo ne=a'], folder);
    expect(wrong).toMatchObject({ code: 2, stderr: expect.stringContaining('--label') });
    const byHand = await skein(['node', '--supervised'], folder);
    expect(byHand).toMatchObject({ code: 2, stderr: expect.stringContaining('--supervised') });
  });
});

withNats.describe('skein up -f', () => {
  it('reports the location of an error in the file, and starts nothing', async () => {
    const file = join(data.path, 'cluster.yaml');
    writeFileSync(file, 'cluster: shop\ngroups:\n  - name: workers\n    count: none\n');
    const refused = await skein(['up', '-f', file], data.path);
    expect(refused.code).toBe(2);
    expect(refused.stderr).toContain(`${file}, line 4, /groups/0/count: found "none"`);
    expect(processesWith(data.path)).toEqual([]);
  });
});

withNats.it(
  'invite and doctor work without the NATS password, which is neither stored nor printed',
  NIGHTLY,
  async () => {
    const own = dataDir();
    const server = await startExternalNats((folder) => [
      jetStreamIn(folder),
      'authorization { users: [{ user: me, password: hunter2 }] }',
    ]);
    onTestFinished(async () => {
      own.remove();
      await server.close();
    });
    const nats = server.url.replace('//', '//me:hunter2@');
    const group = await startSkeinUp(own.path, ['--nodes', '1', '--threads', '1', '--nats', nats]);
    const invited = await skein(['invite', 'guest', '--json'], own.path);
    const examined = await skein(['doctor', '--json', '--nats', nats], own.path);
    const unaided = await skein(['doctor', '--json'], own.path);
    group.up.kill('SIGINT');
    await group.ended;
    expect(valueIn(readInvitation(JSON.parse(invited.stdout).invitation)).nats).toBe(server.url);
    expect(JSON.parse(examined.stdout).checks).toContainEqual(
      expect.objectContaining({ layer: 'credentials', verdict: 'ok' }),
    );
    expect(JSON.parse(unaided.stdout)).toMatchObject({
      failing: null,
      checks: expect.arrayContaining([
        expect.objectContaining({ layer: 'credentials', verdict: 'skipped' }),
      ]),
    });
    const stored = readFileSync(join(own.path, 'cluster.json'), 'utf8');
    expect(JSON.stringify([invited, examined, stored])).not.toContain('hunter2');
  },
);
