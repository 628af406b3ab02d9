import { describe, expect, it } from 'vitest';
import { skeinError } from '../../../contracts/index.ts';
import { settingsOf, simulatedGroup } from '../../support/simulated-group.ts';

const NAMES = ['n1', 'n2', 'n3'];
const ALL_READY = { n1: 'ready', n2: 'ready', n3: 'ready' };

async function readyGroup(...args: Parameters<typeof simulatedGroup>) {
  const world = simulatedGroup(...args);
  expect(await world.settled(world.group.ready())).toEqual({ ok: true, value: undefined });
  return world;
}

describe('a group of nodes', () => {
  it('is ready when every node is ready and sees all the others', async () => {
    const world = simulatedGroup(NAMES);
    expect(world.states()).toEqual({ n1: 'starting', n2: 'starting', n3: 'starting' });
    await world.settled(world.group.ready());
    expect(world.states()).toEqual(ALL_READY);
    for (const { facts, node, pid, error } of world.group.nodes()) {
      expect(facts?.members).toHaveLength(3);
      expect({ node, pid, error }).toEqual({
        node: expect.stringMatching(/^n-n\d$/),
        pid: expect.any(Number),
        error: null,
      });
    }
    const told = world.events.filter(({ name }) => name === 'n1');
    expect(told.map((event) => (event.kind === 'state' ? event.state : event.phase))).toEqual([
      'starting',
      'threads t1',
      'joining',
      'ready',
    ]);
  });

  it('limits concurrent starts to startsAtOnce', async () => {
    const names = Array.from({ length: 10 }, (_, at) => `n${at}`);
    const world = simulatedGroup(names, { startsAtOnce: 3 });
    expect(world.started).toHaveLength(3);
    expect(await world.settled(world.group.ready())).toMatchObject({ ok: true });
    expect(world.started).toHaveLength(10);
  });

  it('does not mark a node ready until it sees the others', async () => {
    const world = simulatedGroup(NAMES, { manners: { n3: { isAlone: true } }, startMs: 5_000 });
    const ready = await world.settled(world.group.ready(4_000));
    expect(ready).toMatchObject({ error: { code: 'NODE_START_FAILED', details: { node: 'n3' } } });
    expect(world.states()).toEqual({ n1: 'ready', n2: 'ready', n3: 'joining' });
  });

  it('restarts a killed node with the same ID and data directory', async () => {
    const world = await readyGroup(NAMES);
    const before = world.group.nodes()[1];
    world.kill('n2');
    await world.time.advance(10);
    expect(world.states()).toEqual({ ...ALL_READY, n2: 'waiting' });
    expect(world.events.at(-1)).toMatchObject({
      name: 'n2',
      state: 'waiting',
      detail: expect.stringMatching(/^SIGKILL; restarting in \d+ ms$/),
    });
    expect(await world.settled(world.group.ready())).toMatchObject({ ok: true });
    const after = world.group.nodes()[1];
    expect(after).toMatchObject({ restarts: 1, node: before?.node, dataDir: before?.dataDir });
    expect(after?.pid).not.toBe(before?.pid);
  });

  it('backs off between restarts and pauses a crash-looping node for a minute, without affecting the others', async () => {
    const world = await readyGroup(NAMES);
    world.manners.n2 = { exitCode: 1 };
    world.kill('n2');
    await world.time.advance(59_000);
    expect(world.states()).toEqual({ ...ALL_READY, n2: 'failed' });
    const delays = world.events.flatMap((event) =>
      event.kind === 'state' && event.state === 'waiting'
        ? [Number(/in (\d+) ms/.exec(event.detail ?? '')?.[1])]
        : [],
    );
    expect(delays).toHaveLength(5);
    expect(delays).toEqual(delays.toSorted((a, b) => a - b));
    const [, n2] = world.group.nodes();
    expect(n2?.error).toMatchObject({ code: 'RESTART_INTENSITY_EXCEEDED' });
    expect(n2?.restarts).toBe(5);
    world.manners.n2 = {};
    await world.time.advance(62_000);
    expect(world.states()).toEqual(ALL_READY);
  });

  it('keeps a node down during a hold, which can be renewed or lifted, and does not count the exit', async () => {
    const world = await readyGroup(NAMES);
    for (let end = 0; end < 7; end++) {
      expect(world.group.hold('n2', 5_000)).toMatchObject({ ok: true });
      world.kill('n2');
      await world.time.advance(4_000);
      world.group.hold('n2', 5_000);
      await world.time.advance(4_000);
      expect(world.states()).toEqual({ ...ALL_READY, n2: 'waiting' });
      world.group.hold('n2', 0);
      await world.time.advance(2_000);
      expect(world.states()).toEqual(ALL_READY);
    }
    world.group.hold('n2', 5_000);
    world.kill('n2');
    await world.time.advance(7_000);
    expect(world.states()).toEqual(ALL_READY);
    expect(world.group.hold('n9', 1)).toMatchObject({ error: { code: 'ARGUMENT_INVALID' } });
  });

  it('reports down nodes to the first ready node until they recover', async () => {
    const { group, time, manners, kill } = await readyGroup(NAMES);
    Object.assign(manners.n2 as object, { exitCode: 2 });
    kill('n2');
    await time.advance(2_000);
    expect([manners.n1?.down, manners.n3?.down]).toEqual([['n2'], []]);
    delete manners.n2?.exitCode;
    void group.startNode(settingsOf('n2'));
    await time.advance(2_000);
    expect([manners.n1?.down, manners.n3?.down]).toEqual([[], []]);
    for (let death = 0; death < 4; death++) {
      kill('n3');
      await time.advance(5_000);
    }
    expect([group.nodes()[2]?.state, manners.n1?.down]).toEqual(['ready', ['n3']]);
    await time.advance(80_000);
    expect(manners.n1?.down).toEqual([]);
  });

  it('does not restart a node with invalid settings', async () => {
    const world = simulatedGroup(NAMES, { manners: { n2: { exitCode: 2 } } });
    const ready = await world.settled(world.group.ready());
    expect(ready).toMatchObject({
      error: {
        code: 'NODE_START_FAILED',
        details: { node: 'n2', reason: 'exit code 2' },
      },
    });
    expect(world.started.filter((name) => name === 'n2')).toHaveLength(1);
  });

  it("reports a node's own startup error", async () => {
    const error = skeinError('NODE_KEY_UNUSABLE', { file: 'node.key', reason: 'it is damaged' });
    const world = simulatedGroup(NAMES, { manners: { n2: { exitCode: 2, error } } });
    expect(await world.settled(world.group.ready())).toEqual({ ok: false, error });
    expect(world.states().n2).toBe('failed');
  });

  it('retries while an earlier process still holds the data directory', async () => {
    const error = skeinError('NODE_RUNNING', { dataDir: '/data/n2', pid: 1 });
    const world = simulatedGroup(NAMES, { manners: { n2: { exitCode: 2, error } } });
    await world.time.advance(1_000);
    expect(world.states().n2).toMatch(/waiting|starting/);
    world.manners.n2 = {};
    expect(await world.settled(world.group.ready())).toMatchObject({ ok: true });
  });

  it.each([
    ['is not ready in time', { isMute: true }, 5_500],
    ['violates the protocol', { noise: 'hello\n' }, 1_000],
    ['sends an oversized line', { noise: 'x'.repeat(2 * 1024 * 1024) }, 1_000],
  ])('kills a process that %s', async (_what, manner, afterMs) => {
    const world = await readyGroup(NAMES, { startMs: 5_000 });
    world.manners.n1 = manner;
    world.kill('n1');
    await world.time.advance(afterMs);
    expect(world.group.nodes()[0]?.restarts).toBe(2);
    world.manners.n1 = {};
    expect(await world.settled(world.group.ready(20_000))).toMatchObject({ ok: true });
  });

  it('marks a silent node unresponsive, and ready again when it reports', async () => {
    const world = await readyGroup(NAMES);
    world.hang('n2', true);
    await world.time.advance(2_900);
    expect(world.states()).toEqual(ALL_READY);
    await world.time.advance(400);
    expect(world.states()).toEqual({ ...ALL_READY, n2: 'unresponsive' });
    expect(world.group.nodes()[1]?.heardMsAgo).toBeGreaterThan(3_000);
    world.hang('n2', false);
    await world.time.advance(200);
    expect(world.states()).toEqual(ALL_READY);
    await world.time.advance(60_000);
    expect(world.group.nodes()[1]?.restarts).toBe(0);
  });

  it('kills and restarts a node that is unresponsive for 30 s, and gives the reason', async () => {
    const world = await readyGroup(NAMES);
    world.hang('n2', true);
    await world.time.advance(30_500);
    const waiting = world.events.findLast((event) => 'state' in event && event.state === 'waiting');
    expect(waiting).toMatchObject({
      name: 'n2',
      detail: expect.stringMatching(/^the node was unresponsive for 30000 ms; restarting in/),
    });
    world.hang('n2', false);
    expect(await world.settled(world.group.ready())).toMatchObject({ ok: true });
    expect(world.group.nodes()[1]?.restarts).toBe(1);
  });

  it('does not time out a slow start that keeps making progress', async () => {
    const manners = { n2: { stepsMs: [4_000, 4_000, 4_000] } };
    const world = simulatedGroup(NAMES, { manners, startMs: 5_000 });
    expect(await world.settled(world.group.ready(60_000))).toMatchObject({ ok: true });
    expect(world.group.nodes()[1]?.restarts).toBe(0);
  });

  it('stops all nodes gracefully and kills one that ignores the request', async () => {
    const world = await readyGroup(NAMES, { manners: { n3: { isDeaf: true } }, stopMs: 3_000 });
    await world.settled(world.group.stop());
    expect(world.states()).toEqual({ n1: 'stopped', n2: 'stopped', n3: 'stopped' });
    expect(world.processes.alive()).toEqual([]);
    await world.time.advance(60_000);
    expect(world.started).toHaveLength(3);
  });

  it('starts no further nodes when it is stopped during startup', async () => {
    const world = simulatedGroup(NAMES, { startsAtOnce: 1 });
    const ready = world.group.ready();
    await world.settled(world.group.stop());
    expect(await world.settled(ready)).toMatchObject({ ok: false });
    expect(world.started).toEqual(['n1']);
  });

  it('drains a node by name or ID, and resumes it', async () => {
    const world = await readyGroup(NAMES);
    const drained = await world.settled(world.group.drain('n-n2', 1_000));
    expect(drained).toEqual({ ok: true, value: { elapsedMs: 20, finishedRuns: 1 } });
    await world.time.advance(200);
    expect(world.states()).toEqual({ ...ALL_READY, n2: 'drained' });
    expect(world.group.resume('n2')).toMatchObject({ ok: true });
    await world.time.advance(200);
    expect(world.states()).toEqual(ALL_READY);
    const unknown = await world.group.drain('n9', 1_000);
    expect(unknown).toMatchObject({
      error: { message: expect.stringContaining('can be drained only from their own directory') },
    });
    expect(unknown).toMatchObject({ error: { code: 'ARGUMENT_INVALID' } });
  });

  it('reports the runs that block a drain, and a node that exits during one', async () => {
    const world = await readyGroup(NAMES, { manners: { n1: { stuckRuns: 2 } } });
    expect(await world.settled(world.group.drain('n1', 1_000))).toMatchObject({
      error: { code: 'DRAIN_TIMEOUT', details: { activeRuns: 2 } },
    });
    const drain = world.group.drain('n1', 60_000);
    world.kill('n1');
    expect(await world.settled(drain)).toMatchObject({ error: { code: 'NODE_UNREACHABLE' } });
  });
});
