/** Virtual actors under load: many keys, shared writes and overload. */
import { describe, expect, it } from 'vitest';
import { defineVirtualActor } from '../../../cluster/index.ts';
import { sleep, valueIn } from '../../../contracts/index.ts';
import { busyActors } from '../../../kernel/index.ts';
import { account, answer, errorOf, PATIENT, times, world } from '../../support/virtual-world.ts';

it('passivates the least recently used actors instead of refusing a key', async () => {
  const { actors, run } = await world({ activeMiB: 0.1 });
  const deposit = (key: string) => actors.get(account, key).ask('deposit', 1);
  const depositAll = async (from: number, count: number) =>
    new Set((await run(Promise.all(times(count, (at) => deposit(`k${from + at}`))))).map(errorOf));
  for (const key of ['cold', 'warm']) answer(await run(deposit(key)));
  expect(await depositAll(0, 150)).toEqual(new Set(['answered']));
  answer(await run(deposit('warm')));
  expect(await depositAll(150, 150)).toEqual(new Set(['answered']));
  const live = actors.live().get('account') ?? [];
  expect([live.includes('warm'), live.includes('cold')]).toEqual([true, false]);
  expect(live.length).toBeGreaterThan(200);
  expect(answer(await run(deposit('cold')))).toBe(2);
  // Busy actors are never passivated, so a burst may exceed the budget.
  expect(await depositAll(300, 600)).toEqual(new Set(['answered']));
  answer(await run(deposit('last')));
  expect(actors.live().get('account')?.length).toBeLessThan(250);
});

it('keeps an idle actor active without a mailbox, and with the same token', async () => {
  const { actors, run, time, system } = await world();
  const token = answer(await run(actors.get(account, 'k').ask('token')));
  const withMailbox = system.actorCount;
  await time.advance(6_000);
  expect([actors.live().get('account'), system.actorCount]).toEqual([['k'], withMailbox - 1]);
  expect(answer(await run(actors.get(account, 'k').ask('token')))).toBe(token);
});

it('causes the same idle traffic with many active actors as with none', async () => {
  const { actors, run, time, server } = await world();
  const requestsIn = async (ms: number) => {
    const before = server.counts.requests;
    await time.advance(ms);
    return server.counts.requests - before;
  };
  const idle = await requestsIn(5_000);
  await run(Promise.all(times(500, (at) => actors.get(account, `k${at}`).ask('every', 900_000))));
  expect(await requestsIn(5_000)).toBeLessThanOrEqual(idle + 1);
  expect(actors.live().get('account')).toHaveLength(500);
});

describe('a pipelined actor', () => {
  async function pipelined() {
    const store = { writes: 0, gate: Promise.resolve() };
    const made = await world({
      logs: (logs) => ({
        ...logs,
        partitions: {
          ...logs.partitions,
          append: async (log, bytes, expected) => {
            if (Buffer.from(bytes).includes('balance')) store.writes++;
            await store.gate;
            return logs.partitions.append(log, bytes, expected);
          },
        },
      }),
    });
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
    expect(store.writes).toBeLessThanOrEqual(2);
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
      handle.ask('deposit', 10, PATIENT),
      handle.ask('deposit', 100, PATIENT),
      handle.ask('read', undefined, PATIENT),
      handle.ask('call', undefined, PATIENT),
    ];
    await time.advance(20);
    server.setDown(true);
    release();
    expect(new Set((await run(Promise.all(asks))).map(errorOf))).toEqual(
      new Set(['unknown LEASE_LOST']),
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

  it('reports a mailbox that stays full as an overload, and delays a message that can wait', async () => {
    const { actors, time, run } = await world();
    const definition = defineVirtualActor({
      kind: 'narrow',
      mailboxCapacity: 1,
      initial: () => ({}),
      receive: { work: () => sleep(time.timers, 2_000) },
    });
    valueIn(await run(actors.register(definition)));
    const work = (timeoutMs: number) =>
      actors.get(definition, 'k').ask('work', undefined, { timeoutMs });
    const asks = times(3, () => work(20_000));
    await time.advance(100);
    expect(errorOf(await run(work(500)))).toBe('not-delivered OVERLOADED');
    expect((await run(Promise.all(asks))).map(errorOf)).toEqual(times(3, () => 'answered'));
  });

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
