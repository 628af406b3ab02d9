import { expect, it } from 'vitest';
import { BatchHistory } from '../../../actors/scheduler/batch-history.ts';

const QUICK = { result: { ok: true }, usage: { hostCalls: 0, cpuMs: 1 }, limitTouched: false };
const DECLINED = { ...QUICK, result: { ok: false }, isDeclined: true };

function callsUntilBatches(calls) {
  let count = 0;
  for (; !calls.allowBatches; count++) calls.record(QUICK);
  return count;
}

it('needs a longer streak after each interrupted batch, until batches have long succeeded', () => {
  const calls = new BatchHistory();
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
  ['makes a host call', { ...QUICK, usage: { hostCalls: 1, cpuMs: 1 } }],
  ['fails', { ...QUICK, result: { ok: false } }],
  ['touches a limit', { ...QUICK, limitTouched: true }],
  ['is not answered', undefined],
])('starts a new streak after a call that %s', (_name, execution) => {
  const calls = new BatchHistory();
  callsUntilBatches(calls);
  calls.record(execution);
  expect(callsUntilBatches(calls)).toBe(8);
});

it('stops batching calls that have become slow, but not after one pause', () => {
  const calls = new BatchHistory();
  callsUntilBatches(calls);
  const allowed = Array.from({ length: 3 }, () => {
    calls.record({ ...QUICK, usage: { hostCalls: 0, cpuMs: 20 } });
    return calls.allowBatches;
  });
  expect(allowed).toEqual([true, false, false]);
});
