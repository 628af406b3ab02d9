import { describe, expect, it } from 'vitest';
import { type RolloutStep, rollOut } from '../../../supervisor/index.ts';
import { type NodeBehaviour, settingsOf, simulatedGroup } from '../../support/simulated-group.ts';

const NAMES = ['n1', 'n2', 'n3'];
const ALL_READY = { n1: 'ready', n2: 'ready', n3: 'ready' };

async function rollout(
  manners: Record<string, NodeBehaviour> = {},
  settings = NAMES.map(settingsOf),
  killedBefore?: string,
) {
  const world = simulatedGroup(NAMES);
  await world.settled(world.group.ready());
  Object.assign(world.manners, manners);
  const steps: RolloutStep[] = [];
  let fewestReady = NAMES.length;
  world.group.onEvent(() => {
    const ready = world.group.nodes().filter(({ state }) => state === 'ready').length;
    fewestReady = Math.min(fewestReady, ready);
  });
  const before = world.group.nodes();
  if (killedBefore !== undefined) {
    world.kill(killedBefore);
    await world.time.advance(10);
  }
  const { clock } = world.time;
  const result = await world.settled(
    rollOut(world.group, {
      settings,
      timeoutMs: 5_000,
      clock,
      onStep: (step) => steps.push(step),
    }),
  );
  const acts = steps.map(({ name, act }) => `${name} ${act}`);
  return { ...world, before, result, acts, fewestReady };
}

describe('a rollout', () => {
  it('replaces one node at a time while the others stay ready', async () => {
    const { result, acts, fewestReady, group, before, states } = await rollout();
    expect(result).toMatchObject({ ok: true, value: { replaced: NAMES } });
    const one = ['drain', 'drained', 'stop', 'start', 'ready'];
    expect(acts).toEqual(NAMES.flatMap((name) => one.map((act) => `${name} ${act}`)));
    expect(fewestReady).toBe(2);
    expect(states()).toEqual(ALL_READY);
    for (const [at, node] of group.nodes().entries()) {
      expect(node.node).toBe(before[at]?.node);
      expect(node.pid).not.toBe(before[at]?.pid);
      expect(node.restarts).toBe(0);
    }
  });

  it('restarts a replaced node that is killed later', async () => {
    const { group, kill, settled, time } = await rollout();
    kill('n1');
    await time.advance(10);
    expect(await settled(group.whenReady('n1', 10_000))).toMatchObject({ ok: true });
    expect(group.nodes()[0]?.restarts).toBe(1);
  });

  it('stops at a node that cannot be drained, and resumes that node', async () => {
    const world = simulatedGroup(NAMES, { manners: { n2: { stuckRuns: 1 } } });
    await world.settled(world.group.ready());
    const pids = () => world.group.nodes().map(({ pid }) => pid);
    const before = pids();
    const { clock } = world.time;
    const settings = NAMES.map(settingsOf);
    const result = await world.settled(rollOut(world.group, { settings, timeoutMs: 5_000, clock }));
    expect(result).toMatchObject({
      error: { code: 'REDEPLOY_FAILED', details: { node: 'n2', isBack: true } },
    });
    await world.time.advance(200);
    expect(world.states()).toEqual(ALL_READY);
    expect(pids().slice(1)).toEqual(before.slice(1));
  });

  it('rolls back a node that fails with its new settings, and leaves the remaining nodes unchanged', async () => {
    const wanted = NAMES.map((name) => ({
      ...settingsOf(name),
      settings: { labels: { zone: 'b' } },
    }));
    const refusing = { n2: { refusesLabel: 'zone' } };
    const { result, acts, group, before, states } = await rollout(refusing, wanted);
    expect(result).toMatchObject({
      error: { code: 'REDEPLOY_FAILED', details: { node: 'n2', isBack: true } },
    });
    expect(acts.slice(-4)).toEqual(['n2 start', 'n2 turn back', 'n2 ready', 'n2 failed']);
    expect(states()).toEqual(ALL_READY);
    expect(group.nodes().map(({ labels }) => labels)).toEqual([{ zone: 'b' }, {}, {}]);
    expect(group.nodes()[2]?.pid).toBe(before[2]?.pid);
  });

  it('stops at a node that is running but unhealthy, and gives the reason', async () => {
    const denied = 'everything is denied: the policy cannot be read';
    const { result, acts, states } = await rollout({ n1: { troubles: [denied] } });
    expect(result).toMatchObject({
      error: { code: 'REDEPLOY_FAILED', message: expect.stringContaining(denied) },
    });
    expect(acts).toEqual(['n1 drain', 'n1 drained', 'n1 stop', 'n1 start', 'n1 failed']);
    expect(states()).toEqual(ALL_READY);
  });

  it('gives a rollback the full startup time', async () => {
    const wanted = NAMES.map((name) => ({
      ...settingsOf(name),
      settings: { labels: { zone: 'b' } },
    }));
    const slow = { refusesLabel: 'zone', stepsMs: [4_000, 4_000] };
    const { result, states } = await rollout({ n1: slow }, wanted);
    expect(result).toMatchObject({ error: { details: { node: 'n1', isBack: true } } });
    expect(states()).toEqual(ALL_READY);
  });

  it('retries a replacement that exits once', async () => {
    const world = simulatedGroup(NAMES);
    await world.settled(world.group.ready());
    world.manners.n1 = { exitCode: 1 };
    world.group.onEvent((event) => {
      if (event.kind === 'state' && event.state === 'waiting') world.manners.n1 = {};
    });
    const { clock } = world.time;
    const settings = NAMES.map(settingsOf);
    const result = await world.settled(rollOut(world.group, { settings, timeoutMs: 5_000, clock }));
    expect(result).toMatchObject({ ok: true, value: { replaced: NAMES } });
    expect(world.group.nodes().map(({ restarts }) => restarts)).toEqual([1, 0, 0]);
  });

  it('reports a node as down when it starts with neither the new nor the previous settings', async () => {
    const { result, states } = await rollout({ n1: { exitCode: 1 } });
    expect(result).toMatchObject({
      error: { code: 'REDEPLOY_FAILED', details: { node: 'n1', isBack: false } },
    });
    expect(states()).toMatchObject({ n2: 'ready', n3: 'ready' });
    expect(states().n1).not.toBe('ready');
  });

  it('does not replace a node while another is not ready', async () => {
    const { result, acts } = await rollout({ n3: { isMute: true } }, undefined, 'n3');
    expect(result).toMatchObject({
      error: { code: 'REDEPLOY_FAILED', details: { node: 'n1', isBack: true } },
    });
    expect(acts).toEqual(['n1 failed']);
  });

  it('starts nothing more when the group is stopped midway', async () => {
    const world = simulatedGroup(NAMES);
    await world.settled(world.group.ready());
    const { clock } = world.time;
    const settings = NAMES.map(settingsOf);
    const over = rollOut(world.group, {
      settings,
      timeoutMs: 5_000,
      clock,
      onStep: ({ act }) => {
        if (act === 'stop') void world.group.stop();
      },
    });
    expect(await world.settled(over)).toMatchObject({ error: { code: 'REDEPLOY_FAILED' } });
    await world.time.advance(60_000);
    expect(world.states()).toEqual({ n1: 'stopped', n2: 'stopped', n3: 'stopped' });
    expect(world.processes.alive()).toEqual([]);
  });

  it('replaces a node that has failed permanently', async () => {
    const world = simulatedGroup(['n1'], { manners: { n1: { exitCode: 2 } } });
    expect(await world.settled(world.group.ready())).toMatchObject({ ok: false });
    world.manners.n1 = {};
    const { clock } = world.time;
    const settings = [settingsOf('n1')];
    const result = await world.settled(rollOut(world.group, { settings, timeoutMs: 5_000, clock }));
    expect(result).toMatchObject({ ok: true });
    expect(world.states()).toEqual({ n1: 'ready' });
  });
});
