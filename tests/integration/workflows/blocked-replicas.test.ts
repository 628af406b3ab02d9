/** Replicas whose thread is blocked or whose process is frozen, on virtual time. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { decodeValue, valueIn } from '../../../contracts/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { OWNER, RELAY, simulatedReplicas } from '../../support/simulated-replicas.ts';
import { workflowFiles } from '../../support/workflows.ts';

const SOURCE = `import { workflow } from 'skein/workflow';
export default workflow('flow', (ctx, { value, options }) => ctx.call('work', value, options));`;

const files = workflowFiles();
const packages = {};
beforeAll(async () => {
  packages.flow = valueIn(await loadSkillPackage(files.write('flow.ts', SOURCE)));
});
afterAll(files.remove);

/** Connects a replica, and starts a call that blocks its thread. Calls with another value return at once. */
async function blocked({ effects, options, via } = {}) {
  const simulated = simulatedReplicas({ packages });
  const { engine, time } = simulated;
  const calls = [];
  const result = Promise.withResolvers();
  const toolsOf = (name) => ({
    work: {
      effects,
      run: (value, ctx) => {
        calls.push({ name, value, ctx });
        if (name !== 'first' || value !== 'block') return name;
        replica.main.block();
        return result.promise;
      },
    },
  });
  const start = async (value, callOptions?) => {
    const run = engine.start('flow', { input: { value, options: callOptions } });
    await time.advance(20);
    return run;
  };
  const replica = await simulated.connect(toolsOf('first'), { via });
  const run = await start('block', options);
  return {
    ...simulated,
    replica,
    run,
    calls,
    start,
    executed: () => calls.map(({ name, value }) => `${name}: ${value}`),
    connectSecond: () => simulated.connect(toolsOf('second')),
    finish: () => {
      result.resolve('first');
      replica.main.unblock();
    },
    /** Returns the output or the error code of a run after some time. */
    ending: async (ofRun, afterMs) => {
      await time.advance(afterMs);
      const outcome = await engine.outcomeOf(ofRun);
      return outcome?.ok ? decodeValue(outcome.value) : outcome?.error.code;
    },
  };
}

const LONG = { timeout: '10m' };

describe('a replica whose thread is blocked', () => {
  it.each([undefined, 'once', 'idempotent'])(
    'keeps a call with the effects %s for 200 s, and then takes calls again',
    async (effects) => {
      const world = await blocked({ effects, options: LONG });
      const second = await world.connectSecond();
      expect(await world.ending(world.run, 200_000)).toBeUndefined();
      world.finish();
      expect(await world.ending(world.run, 2_000)).toBe('first');
      second.kill();
      await world.time.advance(100);
      expect(await world.ending(await world.start('next'), 100)).toBe('first');
      expect(world.executed()).toEqual(['first: block', 'first: next']);
    },
  );

  it.each([[[RELAY]], [[OWNER, RELAY]]])(
    'never begins a call that it had not read, which goes to another, through %j',
    async (via) => {
      const world = await blocked({ effects: 'once', options: LONG, via });
      const unread = await world.start('unread');
      await world.connectSecond();
      expect(await world.ending(unread, 8_000)).toBe('second');
      world.finish();
      expect(await world.ending(world.run, 2_000)).toBe('first');
      expect(world.executed()).toEqual(['first: block', 'second: unread']);
    },
  );

  it('keeps its call when its node restarts', async () => {
    const world = await blocked({ effects: 'idempotent', options: LONG });
    await world.connectSecond();
    await world.time.advance(20_000);
    world.restartRelay();
    await world.time.advance(60_000);
    world.finish();
    expect(await world.ending(world.run, 2_000)).toBe('first');
    expect(world.executed()).toEqual(['first: block']);
  });

  it("loses a call at the call's own timeout, and learns of that afterwards", async () => {
    const world = await blocked({
      effects: 'idempotent',
      options: { timeout: '50s', retry: { attempts: 1 } },
    });
    expect(await world.ending(world.run, 49_000)).toBeUndefined();
    expect(await world.ending(world.run, 3_000)).toBe('TOOL_TIMEOUT');
    world.replica.main.unblock();
    expect(world.calls[0].ctx.signal.aborted).toBe(true);
  });

  it('still delivers the heartbeats and the items of its tool', async () => {
    const world = await blocked({
      effects: 'idempotent',
      options: { heartbeatTimeout: '15s', retry: { attempts: 2 } },
    });
    await world.connectSecond();
    const [{ ctx }] = world.calls;
    for (let page = 0; page < 8; page++) {
      void ctx.emit(page);
      ctx.heartbeat({ page });
      await world.time.advance(10_000);
    }
    expect(world.executed()).toEqual(['first: block']);
    expect(await world.ending(world.run, 20_000)).toBe('second');
    expect(world.calls[1].ctx.progress).toEqual({ page: 7 });
  });

  it.each([
    ['is killed', 12_000, (replica) => replica.kill()],
    [
      'loses its network',
      45_000,
      (replica) => {
        replica.isUnreachable = true;
        replica.standInLink.isBlackHole = true;
      },
    ],
  ])('is replaced as any other if it %s', async (_, withinMs, fault) => {
    const world = await blocked({ effects: 'idempotent', options: LONG });
    await world.connectSecond();
    await world.time.advance(60_000);
    fault(world.replica);
    expect(await world.ending(world.run, withinMs)).toBe('second');
  });
});

it('a process that was frozen does not begin the calls that waited in its connection', async () => {
  const world = await blocked({ effects: 'once', options: LONG });
  world.replica.second.block();
  const unread = await world.start('unread', LONG);
  await world.connectSecond();
  await world.time.advance(50_000);
  world.finish();
  world.replica.second.unblock();
  expect(await world.ending(unread, 2_000)).toMatch(/first|second/);
  expect(world.calls.filter(({ value }) => value === 'unread')).toHaveLength(1);
  expect(await world.ending(world.run, 0)).toBe('first');
});

it('a process that was frozen does not repeat a call that another has taken over', async () => {
  const world = await blocked({ effects: 'idempotent', options: LONG });
  world.replica.second.block();
  const unread = await world.start('unread', LONG);
  await world.connectSecond();
  expect(await world.ending(unread, 50_000)).toBe('second');
  world.finish();
  await world.time.advance(2_000);
  expect(world.executed()).not.toContain('first: unread');
});
