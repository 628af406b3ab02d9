/** The bounds on the idempotency keys and replies that an actor stores. */

import { expect, it } from 'vitest';
import {
  bounded,
  bytesOf,
  type Receipt,
  receiptFor,
  replyToRepeat,
} from '../../../actors/module/message-receipts.ts';
import { moduleKind } from '../../../actors/module/module-kind.ts';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { Turn } from '../../../cluster/virtual/turn.ts';
import { type Json, LIMITS, success } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { counterModule } from '../../support/counter-module.ts';

const receiptsOf = (replies: readonly Json[]): readonly Receipt[] =>
  replies.map((reply, at) => [...receiptFor(`k${at}`, 'add', 1), reply]);
const repeat = (receipts: readonly Receipt[], at: number) =>
  replyToRepeat(receipts, receiptFor(`k${at}`, 'add', 1), `k${at}`);

it('remembers the last 256 keys in 10 KiB, whatever the size of the replies', () => {
  const receipts = bounded(receiptsOf(Array(300).fill('x'.repeat(1_000))), 64 * 1_024);
  expect(repeat(receipts, 0)).toMatchObject({ ok: true });
  expect(repeat(receipts, 255)).toMatchObject({ error: { code: 'REPLY_NOT_STORED' } });
  expect(repeat(receipts, 256)).toBeUndefined();
  expect(bytesOf(receipts)).toBeLessThanOrEqual(10 * 1_024 + 1 + LIMITS.actorReplyBytes);
});

it('stores only the replies that fit beside the state', () => {
  const receipts = bounded(receiptsOf(['é'.repeat(500), null, 7]), 1_000);
  expect(bytesOf(receipts)).toBeLessThanOrEqual(1_000);
  expect([0, 1, 2].map((at) => repeat(receipts, at))).toMatchObject([
    { error: { code: 'REPLY_NOT_STORED' } },
    { value: null },
    { value: 7 },
  ]);
});

it("replaces an erased actor's reminders with one that deletes its receipts", async () => {
  const { clock } = simulatedTime();
  const output = { state: { count: 1 }, reply: null, reminders: [], passivate: false, erase: true };
  const ask = async () => ({ kind: 'answered', value: { result: success(output) } });
  const kind = moduleKind('counter', undefined, {
    system: { clock, ask } as never,
    pool: undefined as never,
    find: () => success(counterModule()),
    terms: () => ({ grants: { kv: true }, ceilings: [] }),
  });
  const options = {
    key: 't/k',
    address: 'skein://counter/t/k',
    clock,
    random: realPorts.random,
    hold: {},
    durable: Promise.resolve(success(undefined)),
  } as never;
  const state = kind.initial('t/k');
  const erasing = new Turn(options, [{ name: 'halve', dueAtMs: 1, sequence: 1 }]);
  const message = { type: 'forget', payload: null, idempotencyKey: 'k1' };
  expect(await kind.receive.message(state, message, erasing.context)).toEqual(success(null));
  expect([state.data, erasing.wantsErasure]).toEqual([null, false]);
  const expiry = { name: 'receipts-expire', dueAtMs: clock.wallMs() + LIMITS.erasedReceiptsMs };
  expect(erasing.reminders).toMatchObject([expiry]);
  const expiring = new Turn(options, []);
  await kind.otherReminder?.(state, { ...expiry, sequence: 1, payload: null }, expiring.context);
  expect(expiring.wantsErasure).toBe(true);
});
