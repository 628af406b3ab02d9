import { expect, it } from 'vitest';
import { QuickCalls } from '../../../actors/scheduler/quick-calls.ts';

const QUICK = { result: { ok: true }, usage: { hostCalls: 0, cpuMs: 1 }, limitTouched: false };
const DECLINED = { ...QUICK, result: { ok: false }, isDeclined: true };

function callsUntilBatches(calls) {
  let count = 0;
  for (; !calls.allowBatches; count++) calls.record(QUICK);
  return count;
}

it('needs a longer streak after each interrupted batch, until batches have long succeeded', () => {
  const calls = new QuickCalls();
  const streaks = Array.from({ length: 6 }, () => {
    const count = callsUntilBatches(calls);
    for (let member = 0; member < 16; member++) calls.record(DECLINED);
    return count;
  });
  expect(streaks).toEqual([8, 32, 128, 512, 1_024, 1_024]);
  for (let count = 0; count < 3_000; count++) calls.record(QUICK);
  calls.record(DECLINED);
  expect(callsUntilBatches(calls)).toBe(8);
});

it.each([
  ['is slow', { ...QUICK, usage: { hostCalls: 0, cpuMs: 3 } }],
  ['makes a host call', { ...QUICK, usage: { hostCalls: 1, cpuMs: 1 } }],
  ['fails', { ...QUICK, result: { ok: false } }],
  ['touches a limit', { ...QUICK, limitTouched: true }],
  ['is not answered', undefined],
])('starts a new streak after a call that %s', (_name, execution) => {
  const calls = new QuickCalls();
  callsUntilBatches(calls);
  calls.record(execution);
  expect(callsUntilBatches(calls)).toBe(8);
});
