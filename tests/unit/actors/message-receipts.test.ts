/** How long a durable actor remembers idempotency keys, and what its durable messages show. */

import { expect, it, vi } from 'vitest';
import { durableActorType, type TurnRunner } from '../../../actors/durable/durable-actor-type.ts';
import { defineVirtualActor } from '../../../cluster/index.ts';
import { keyedMessage } from '../../../cluster/virtual-actors/message-receipts.ts';
import { failure, type Json, LIMITS, sleep, success, valueIn } from '../../../contracts/index.ts';
import { answer, PATIENT, times, world } from '../../support/virtual-world.ts';

const HOUR_MS = 3_600_000;

/** Counts its turns and replies with the count, unless the message type says otherwise. */
const count: TurnRunner = async ({ cause }, { data }) => {
  const type = cause.kind === 'message' ? cause.type : '';
  if (type === 'fail') return failure('OVERLOADED', { reason: 'it fails' });
  const total = Number(Object(data).total ?? 0) + 1;
  const messages = type === 'send' ? [{ ...Object(cause.payload), payload: null }] : [];
  const reply = type === 'pad' ? 'x'.repeat(Number(cause.payload)) : total;
  const erase = type === 'erase';
  const output = { state: { total }, reply, reminders: [], messages, passivate: false, erase };
  return success({ ...output, version: '1.0.0', code: { manifest: { name: 'counter' } } });
};
const counter = durableActorType('counter', count, { pipelined: true }, () => false);

async function counters() {
  const made = await world({ partitions: 1 });
  const { actors, run, time } = made;
  valueIn(await run(actors.register(counter)));
  const send = async (idempotencyKey?: string, type = 'add', payload: Json = null) => {
    const message = { type, payload, ...(idempotencyKey && { idempotencyKey }) };
    const result = answer(await actors.get(counter, 't/k').ask('message', message, PATIENT));
    return result.ok ? result.value : result.error.code;
  };
  const ask: typeof send = (...given) => run(send(...given));
  const askAll = (keys: readonly string[]) => run(Promise.all(keys.map((key) => send(key))));
  let skippedMs = 0;
  const { wallMs } = time.clock;
  vi.spyOn(time.clock, 'wallMs').mockImplementation(() => wallMs() + skippedMs);
  /** Moves the wall clock, and waits until the due rows have been noticed. */
  const skip = async (ms: number) => {
    skippedMs += ms;
    await time.advance(63_000);
  };
  const inspect = async () => valueIn(await run(actors.queries.inspect('counter', 't/k')));
  const statistics = () => actors.statistics().find(({ kind }) => kind === 'counter');
  return { ...made, ask, askAll, skip, inspect, statistics };
}

it('remembers every key for a day and the last 256 for longer, outside the state', async () => {
  const { ask, askAll, skip, inspect, statistics } = await counters();
  await askAll(times(300, (at) => `k${at + 1}`));
  expect((await inspect()).state).toEqual({ data: { total: 300 }, version: '1.0.0' });
  await skip(23.9 * HOUR_MS);
  expect([await ask('k1'), await ask('k1', 'add', 2)]).toEqual([1, 'IDEMPOTENCY_KEY_REUSED']);
  await skip(0);
  const before = statistics();
  await skip(48 * HOUR_MS);
  expect(statistics()).toEqual({ ...before, active: 0 });
  expect([await ask('k45'), await ask('k300')]).toEqual([45, 300]);
  // Each new key displaces the oldest of the 256.
  expect([await ask('k44'), await ask('k46'), await ask('k45')]).toEqual([301, 46, 302]);
});

it('remembers a generated key for 15 minutes after its last use, and not among the 256', async () => {
  const { ask, askAll, skip } = await counters();
  const generated = times(300, (at) => `skein-auto-${String(at).padStart(32, '0')}`);
  await ask('own');
  await skip(25 * HOUR_MS);
  await askAll(generated);
  await skip(13 * 60_000);
  expect(await ask(generated[0])).toBe(2);
  await skip(60_000);
  expect([await ask(generated[299]), await ask('own')]).toEqual([302, 1]);
  await skip(11 * 60_000);
  expect(await ask(generated[0])).toBe(2);
  await skip(15 * 60_000);
  expect(await ask(generated[0])).toBe(303);
});

it('gives the failure of a slow turn to the repeat of a caller that has timed out, and then runs it again', async () => {
  const { actors, run, time } = await world({ partitions: 1 });
  let turns = 0;
  const decline: TurnRunner = async () => {
    await sleep(time.timers, 6_000);
    return failure('ARGUMENT_INVALID', { argument: `card ${++turns}`, found: '', expected: '' });
  };
  const till = durableActorType('till', decline, { pipelined: true }, () => false);
  valueIn(await run(actors.register(till)));
  const pay = async (timeoutMs: number) => {
    const message = { type: 'pay', payload: null, idempotencyKey: 'order' };
    const asked = await run(actors.get(till, 't/k').ask('message', message, { timeoutMs }));
    return asked.kind === 'answered' ? asked.value.error.details.argument : asked.error.code;
  };
  const outcomes = [await pay(4_000), await pay(8_000), await pay(8_000), await pay(8_000)];
  expect(outcomes).toEqual(['ASK_TIMEOUT', 'card 1', 'card 2', 'card 3']);
});

it('remembers the key of a reply that is too large to store', async () => {
  const { ask } = await counters();
  const length = LIMITS.actorReplyBytes - '""'.length;
  const reply = await ask('fits', 'pad', length);
  await ask('large', 'pad', length + 1);
  expect(await ask('fits', 'pad', length)).toBe(reply);
  expect(await ask('large', 'pad', length + 1)).toBe('REPLY_NOT_STORED');
});

it('erases failed messages too, and keeps the keys for a day, or longer once it is revived', async () => {
  const { ask, skip, inspect, actors, run, time } = await counters();
  await ask('old');
  await skip(48 * HOUR_MS);
  await ask(undefined, 'send', { kind: 'counter', key: 'k', type: 'fail' });
  await time.advance(500);
  expect((await inspect()).failedMessages).toHaveLength(1);
  await ask('end', 'erase');
  expect(JSON.stringify(await run(actors.queries.list('counter')))).not.toContain('t/k');
  await skip(23.9 * HOUR_MS);
  expect([await ask('end', 'erase'), await ask('old'), await ask()]).toEqual([3, 1, 1]);
  await skip(48 * HOUR_MS);
  expect([await ask('end', 'erase'), await ask(undefined, 'erase')]).toEqual([3, 2]);
  await skip(24 * HOUR_MS);
  expect([await ask('end'), await ask('old', 'add', 'other')]).toEqual([1, 2]);
});

/** Stores a record as an earlier release did. */
async function withOldRecord(isErased: boolean) {
  const made = await counters();
  const { actors, run } = made;
  const receiptOf = (key: string) => keyedMessage(key, 'add', null).receipt;
  const receipts = [[...receiptOf('new'), 7], receiptOf('bare')];
  const earlier = defineVirtualActor({
    kind: 'counter',
    initial: () => ({ data: null, version: null, receipts, ...(isErased && { isErased }) }),
    receive: {
      store: (_state, _: undefined, ctx) =>
        isErased ? ctx.remind('receipts-expire', { afterMs: HOUR_MS }) : ctx.publish?.('stored'),
    },
  });
  await run(actors.unregister('counter'));
  valueIn(await run(actors.register(earlier)));
  answer(await run(actors.get(earlier, 't/k').ask('store', undefined, PATIENT)));
  await run(actors.unregister('counter'));
  valueIn(await run(actors.register(counter)));
  return made;
}

it.each([false, true])(
  'honours and moves the receipts in an old record (erased: %s)',
  async (isErased) => {
    const { askAll, skip, inspect } = await withOldRecord(isErased);
    expect(await askAll(['new', 'bare', 'next'])).toEqual([7, 'REPLY_NOT_STORED', 1]);
    await skip(48 * HOUR_MS);
    expect((await inspect()).state).toEqual({ data: { total: 1 }, version: '1.0.0' });
    expect(await askAll(['new', 'bare', 'next'])).toEqual([7, 'REPLY_NOT_STORED', 1]);
  },
);

it('deletes the old record of an erased actor when its reminder fires', async () => {
  const { ask, skip } = await withOldRecord(true);
  await skip(HOUR_MS);
  expect(await ask('new')).toBe(1);
});

it('counts the receivers of waiting durable messages until their kind is hosted', async () => {
  const { ask, statistics, actors, run, time } = await counters();
  for (const key of ['a', 'b', 'b'])
    await ask(undefined, 'send', { kind: 'late', key, type: 'add' });
  await time.advance(5_000);
  expect(statistics()?.waitingReceivers).toBe(2);
  valueIn(await run(actors.register(durableActorType('late', count, {}, () => false))));
  await time.advance(10_000);
  expect(statistics()?.waitingReceivers).toBe(0);
});
