import { setImmediate as tick } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { needsCheckpoints } from '../../../actors/delegation/placement.ts';
import { success } from '../../../contracts/index.ts';
import { mayRecover } from '../../../runs/engine/calls/checkpoints.ts';
import { Checkpoints } from '../../../sandbox/run/checkpoints.ts';
import { EffectRecorder } from '../../../sandbox/run/effect-log.ts';

/** Drives the calls of one execution. A checkpoint is durable only once `commit` has been called. */
function execution(isAtMostOnce: boolean, isAnnounced = isAtMostOnce, isResumed = false) {
  const recorder = new EffectRecorder();
  const [sent, durable, pending, performed] = [[], [], [], []];
  const save = (checkpoint) =>
    new Promise((resolve) => {
      sent.push(checkpoint);
      pending.push(() => resolve(success(durable.push(checkpoint))));
    });
  const checkpoints = new Checkpoints(
    { isAtMostOnce, isAnnounced, isResumed, save },
    recorder,
    () => 0,
  );
  const served = [];
  let calls = 0;
  return {
    sent,
    durable,
    performed,
    commit: () => pending.shift()?.(),
    call: (name) => {
      const seq = ++calls;
      recorder.called({ seq, name, args: [] });
      void Promise.resolve(checkpoints.beforeCall(name, name === 'actor.ask')).then(() => {
        served.push(seq);
        if (name === 'http.request' || name === 'actor.ask') performed.push(seq);
      });
    },
    answer: (pick = 0) => {
      const [seq] = served.splice(pick % served.length, 1);
      recorder.answered(seq, success(null), 0);
      checkpoints.update();
    },
  };
}

it.each([true, false])(
  'reads and a final effect are not saved (at most once: %s)',
  async (isOnce) => {
    const run = execution(isOnce);
    for (const name of ['kv.get', 'timer.wait', 'kv.set']) {
      run.call(name);
      await tick();
      run.answer();
    }
    expect(run.sent).toEqual([]);
  },
);

it('a skill that may be repeated never waits, and has one checkpoint in flight', async () => {
  const run = execution(false);
  for (let calls = 0; calls < 5; calls++) {
    run.answer();
    run.call('http.request');
    await tick();
  }
  expect([run.performed.length, run.sent.length]).toEqual([5, 1]);
  run.commit();
  await tick();
  expect(run.sent.map(({ from, effects }) => [from, effects.length])).toEqual([
    [0, 1],
    [1, 3],
  ]);
});

it.each([[[]], [['kv.entry']], [['kv.set', 'kv.entry']]])(
  'a keyed call waits until the answers before it are durable: %j',
  async (before) => {
    const run = execution(false);
    for (const name of [...before, 'actor.ask']) {
      run.answer();
      run.call(name);
      await tick();
    }
    do {
      expect(run.performed).toEqual([]);
      run.commit();
      await tick();
    } while (run.durable.length < run.sent.length);
    expect(run.performed).toEqual([before.length + 1]);
    expect(run.durable.flatMap(({ effects }) => effects.map(({ name }) => name))).toEqual(before);
  },
);

it('the repeat of a keyed call saves nothing, so it does not count as progress', async () => {
  const run = execution(false, false, true);
  run.call('actor.ask');
  await tick();
  expect([run.sent, run.performed]).toEqual([[], [1]]);
});

it.each([
  [{ capabilities: { actor: {} } }, true, true],
  [{ capabilities: { kv: true } }, true, false],
  [{ capabilities: { actor: {} }, effects: 'idempotent' }, false, true],
  [{ capabilities: { actor: {} }, effects: 'once' }, false, false],
  [{ capabilities: { http: {} } }, false, false],
])('%j stays on a busy node: %s; keeps its attempt without a log: %s', (manifest, stays, keeps) => {
  const call = { skill: { manifest }, step: { id: 'a' }, checkpointTo: {} };
  expect([needsCheckpoints(call), mayRecover(call)]).toEqual([stays, keeps]);
});

it('a resumed at-most-once skill is in doubt only from its next effect, which waits for that', async () => {
  const run = execution(true, false);
  run.call('kv.get');
  expect(run.sent).toEqual([]);
  run.call('http.request');
  await tick();
  expect([run.sent.map(({ isInDoubt }) => isInDoubt), run.performed]).toEqual([[true], []]);
  run.commit();
  await tick();
  expect(run.performed).toEqual([2]);
});

it('whenever the durable log of an at-most-once skill is not in doubt, it has every effect', async () => {
  const step = fc.oneof(
    fc.constantFrom('http.request', 'kv.get', 'secret.get', 'commit'),
    fc.nat(3),
  );
  let resumable = 0;
  const property = fc.property(fc.array(step, { minLength: 30, maxLength: 40 }), async (steps) => {
    const run = execution(true);
    for (const each of steps) {
      if (typeof each === 'number') run.answer(each);
      else if (each === 'commit') run.commit();
      else run.call(each);
      await tick();
      const log = run.durable.flatMap(({ effects }) => effects);
      expect(log.map(({ name }) => name)).not.toContain('secret.get');
      if (run.durable.at(-1)?.isInDoubt !== false) continue;
      resumable++;
      expect(log.map(({ seq }) => seq)).toEqual(expect.arrayContaining(run.performed));
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
  expect(resumable).toBeGreaterThan(100);
});
