/** Virtual actors under load: many keys, shared writes and overload. */
import { describe, expect, it } from 'vitest';
import { defineVirtualActor } from '../../../cluster/index.ts';
import { LIMITS, type SharedState, sleep, success, valueIn } from '../../../contracts/index.ts';
import { busyActors } from '../../../kernel/index.ts';
import { account, answer, errorOf, world } from '../../support/virtual-world.ts';

const times = <T>(count: number, make: (at: number) => T): T[] =>
  Array.from({ length: count }, (_, at) => make(at));

it('passivates the least recently used actors instead of refusing a key', async () => {
  const { actors, run, time } = await world();
  const deposit = (key: string) => actors.get(account, key).ask('deposit', 1);
  const depositAll = async (from: number, count: number) =>
    new Set((await run(Promise.all(times(count, (at) => deposit(`k${from + at}`))))).map(errorOf));
  for (const key of ['cold', 'warm']) answer(await run(deposit(key)));
  expect(await depositAll(0, 900)).toEqual(new Set(['answered']));
  answer(await run(deposit('warm')));
  expect(await depositAll(900, 300)).toEqual(new Set(['answered']));
  await time.advance(600);
  const live = actors.live().get('account');
  expect([live?.length, live?.includes('warm'), live?.includes('cold')]).toEqual([
    LIMITS.ownedKeys,
    true,
    false,
  ]);
  expect(answer(await run(deposit('cold')))).toBe(2);
});

it('passivates only the excess after a burst of new keys', async () => {
  const { actors, run, time } = await world();
  const asks = times(2_500, (at) =>
    actors.get(account, `k${at}`).ask('deposit', 1, { timeoutMs: 50_000 }),
  );
  expect(new Set((await run(Promise.all(asks))).map(errorOf))).toEqual(new Set(['answered']));
  await time.advance(2_000);
  expect(actors.live().get('account')).toHaveLength(LIMITS.ownedKeys);
});

describe('a pipelined actor', () => {
  async function pipelined() {
    const store = { writes: 0, gate: Promise.resolve() };
    const gated = (state: SharedState): SharedState => ({
      ...state,
      update: async (key, value, revision) => {
        if (key.startsWith('act.')) {
          store.writes++;
          await store.gate;
        }
        return state.update(key, value, revision);
      },
    });
    const made = await world((state) => success(gated(state)));
    const calls: number[] = [];
    const definition = defineVirtualActor({
      ...account,
      kind: 'fast',
      pipelined: true,
      receive: {
        ...account.receive,
        call: async (state, _: undefined, ctx) => {
          await ctx.committed?.();
          calls.push(state.balance);
        },
      },
    });
    valueIn(await made.run(made.actors.register(definition)));
    const handle = made.actors.get(definition, 'k');
    answer(await made.run(handle.ask('read')));
    const holdWrites = () => {
      const { promise, resolve } = Promise.withResolvers<void>();
      store.gate = promise;
      return resolve;
    };
    return { ...made, handle, store, calls, holdWrites };
  }

  it('shares one write among the turns that run during another', async () => {
    const { handle, store, holdWrites, time, run } = await pipelined();
    const release = holdWrites();
    const asks = times(50, () => handle.ask('deposit', 1));
    await time.advance(1_500);
    release();
    const replies = await run(Promise.all(asks));
    expect(replies.map(answer)).toEqual(times(50, (at) => at + 1));
    expect(store.writes).toBe(2);
  });

  it('holds back replies, errors and external calls until the state that they saw is durable', async () => {
    const { handle, calls, holdWrites, time, run } = await pipelined();
    const release = holdWrites();
    const asks = [
      handle.ask('deposit', 5),
      handle.ask('read'),
      handle.ask('leak'),
      handle.ask('call'),
    ];
    let settled = 0;
    for (const each of asks) void each.then(() => settled++);
    await time.advance(500);
    expect([settled, calls]).toEqual([0, []]);
    release();
    const results = await run(Promise.all(asks));
    expect(results.map(errorOf)).toEqual([
      'answered',
      'answered',
      'unknown ACTOR_FAILED',
      'answered',
    ]);
    expect(calls).toEqual([5]);
  });

  it('fails every turn that built on a failed write, and rolls all of them back', async () => {
    const { handle, calls, holdWrites, server, time, run } = await pipelined();
    answer(await run(handle.ask('deposit', 1)));
    const release = holdWrites();
    const asks = [
      handle.ask('deposit', 10),
      handle.ask('deposit', 100),
      handle.ask('read'),
      handle.ask('call'),
    ];
    await time.advance(20);
    server.setDown(true);
    release();
    expect(new Set((await run(Promise.all(asks))).map(errorOf))).toEqual(
      new Set(['unknown STATE_UNAVAILABLE']),
    );
    server.setDown(false);
    expect([answer(await run(handle.ask('read'))).balance, calls]).toEqual([1, []]);
  });

  it('finishes its writes before it is handed over', async () => {
    const { actors, handle, holdWrites, time, run } = await pipelined();
    const release = holdWrites();
    const asks = times(3, () => handle.ask('deposit', 1));
    await time.advance(20);
    const handedOver = actors.handOverAll();
    await time.advance(200);
    release();
    await run(handedOver);
    expect((await run(Promise.all(asks))).map(answer)).toEqual([1, 2, 3]);
  });
});

describe('a hot key', () => {
  async function slow() {
    const made = await world();
    const definition = defineVirtualActor({
      kind: 'slow',
      initial: () => ({ done: 0 }),
      receive: {
        work: async (state) => {
          await sleep(made.time.timers, 100);
          return ++state.done;
        },
        read: (state) => state.done,
      },
    });
    valueIn(await made.run(made.actors.register(definition)));
    return { ...made, handle: made.actors.get(definition, 'a/b') };
  }

  it('refuses early what it cannot handle in time, and does not process it', async () => {
    const { actors, handle, time, run } = await slow();
    const results: string[] = [];
    const asks = times(500, () => handle.ask('work', undefined, { timeoutMs: 5_000 }));
    for (const each of asks) void each.then((result) => results.push(errorOf(result)));
    const count = (outcome: string) => results.filter((each) => each === outcome).length;
    await time.advance(1_000);
    expect(count('not-delivered ACTOR_OVERLOADED')).toBeGreaterThan(440);
    expect(await handle.ask('work', undefined, { timeoutMs: 1_000 })).toMatchObject({
      error: { code: 'ACTOR_OVERLOADED', details: { actor: 'skein://slow/a%2Fb' } },
    });
    await run(Promise.all(asks));
    expect(count('answered') + count('not-delivered ACTOR_OVERLOADED')).toBe(500);
    expect(answer(await run(handle.ask('read')))).toBe(count('answered'));
    expect(actors.statistics().find(({ kind }) => kind === 'slow')).toMatchObject({
      activations: 1,
      turns: count('answered') + 1,
      refused: 501 - count('answered'),
      overloaded: handle.address,
    });
  });

  it('refuses no quick message because slow ones came before', async () => {
    const { handle, run } = await slow();
    await run(Promise.all(times(10, () => handle.ask('work'))));
    const reads = await run(Promise.all(times(500, () => handle.ask('read'))));
    expect(new Set(reads.map(errorOf))).toEqual(new Set(['answered']));
  });

  it('is named by kind and key in timeouts and among the busy actors', async () => {
    const { actors, system, time, run } = await world();
    const waiting = actors.get(account, 'k').ask('wait', undefined, { timeoutMs: 1_000 });
    await time.advance(500);
    expect(busyActors(system, 5).map(({ address }) => address)).toEqual(['skein://account/k']);
    expect(await run(waiting)).toMatchObject({
      error: { code: 'ASK_TIMEOUT', details: { actor: 'skein://account/k' } },
    });
  });
});
