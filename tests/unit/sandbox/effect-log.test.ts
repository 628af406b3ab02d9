import { expect, test } from 'vitest';
import {
  EffectRecorder,
  EffectReplayer,
  type TapedEffect,
} from '../../../sandbox/run/effect-log.ts';

const call = (seq: number, key = `k${seq}`) => ({ seq, name: 'kv.get', args: [key] });
const effect = (seq: number): TapedEffect => ({
  ...call(seq),
  answer: { ok: true, value: seq },
  atMs: seq,
});
const replayer = (...effects: TapedEffect[]) =>
  new EffectReplayer({ seed: 's', startWallMs: 0, effects });

test('an effect log holds answered calls in delivery order, followed by unanswered calls', () => {
  const recorder = new EffectRecorder();
  for (const seq of [1, 2, 3]) recorder.called(call(seq));
  recorder.answered(3, { ok: true, value: 'c' }, 10);
  recorder.answered(1, { ok: true, value: 'a' }, 11);
  recorder.answered(1, { ok: true, value: 'again' }, 12);
  expect(recorder.tape('s', 5)).toEqual({
    seed: 's',
    startWallMs: 5,
    effects: [
      { ...call(3), answer: { ok: true, value: 'c' }, atMs: 10 },
      { ...call(1), answer: { ok: true, value: 'a' }, atMs: 11 },
      call(2),
    ],
  });
});

test('a replay holds back an answer until all earlier answers are due', () => {
  const tape = replayer(effect(2), effect(1), effect(3));
  expect(tape.call(call(1))).toEqual([]);
  expect(tape.call(call(2))).toMatchObject([{ seq: 2 }, { seq: 1 }]);
  expect(tape.call(call(3))).toMatchObject([{ seq: 3 }]);
  expect(tape.missing()).toBeUndefined();
});

test('a replay does not answer a call that was never answered', () => {
  const tape = replayer(effect(1), call(2));
  expect(tape.call(call(1))).toHaveLength(1);
  expect(tape.call(call(2))).toEqual([]);
});

test('a replay detects a different call, a different argument, an extra call and a missing call', () => {
  expect(replayer(effect(1)).call(call(1, 'x'))).toEqual({
    at: 1,
    found: 'kv.get ["x"]',
    expected: 'kv.get ["k1"]',
  });
  expect(replayer(effect(1)).call({ ...call(1), name: 'kv.set' })).toMatchObject({
    found: 'kv.set ["k1"]',
  });
  expect(replayer().call(call(1))).toMatchObject({ expected: 'no further call' });
  expect(replayer(effect(1)).missing()).toMatchObject({ at: 1, found: 'the end of the run' });
});

test('the key order in an argument does not matter', () => {
  const recorded = { ...effect(1), args: [{ a: 1, b: 2 }] };
  expect(replayer(recorded).call({ ...call(1), args: [{ b: 2, a: 1 }] })).toHaveLength(1);
});

test('arguments are compared in full, but displayed truncated and escaped', () => {
  const long = 'x'.repeat(1_000);
  const recorded = { ...effect(1), args: [`${long}a`] };
  expect(replayer(recorded).call({ ...call(1), args: [`${long}b`] })).toMatchObject({ at: 1 });
  const [found] = [replayer(recorded).call({ ...call(1), args: ['\u2028\u202e'] })];
  expect(found).toMatchObject({ found: String.raw`kv.get ["\u2028\u202e"]` });
  expect((found as { expected: string }).expected.length).toBeLessThan(310);
});
