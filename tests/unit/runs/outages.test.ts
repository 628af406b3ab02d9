/** An infrastructure fault delays a run, and never decides its outcome. */
import { expect, it } from 'vitest';
import { failure, NO_HOST, outageBeforeEffect, success } from '../../../contracts/index.ts';
import { simulatedEngine } from '../../support/simulated-engine.ts';

const PLAN = { plan: 'p', budget: { attempts: 1 }, steps: [{ id: 'a', skill: 'work' }] };
const LOST = failure('PEER_LOST', { peer: 'n-2', reason: 'it died' });

function during(fault, manifest = {}) {
  const state = { fault, attempts: [] };
  const work = (_, attempt) => {
    state.attempts.push(attempt);
    return state.fault ?? success('done');
  };
  const skill = {
    manifest: { name: 'work', version: '1.0.0', input: true, ...manifest },
    source: '',
    contentHash: 'w',
  };
  const engine = simulatedEngine({ skills: { work }, packages: { work: skill } });
  return { state, engine, run: engine.start(PLAN) };
}

it.for([
  [LOST, {}],
  [failure('CLUSTER_UNAVAILABLE', { reason: 'no quorum' }), {}],
  [failure('SANDBOX_UNAVAILABLE', { reason: 'EAGAIN' }), { effects: 'once' }],
  [outageBeforeEffect('the audit log cannot be written'), { sandbox: false }],
])('one attempt outlasts an outage and a restart (%#)', async ([fault, manifest]) => {
  const { state, engine, run } = during(fault, manifest);
  await engine.time.advance(20_000);
  expect(await engine.list()).toMatchObject([{ state: 'waiting' }]);
  await engine.restart();
  state.fault = undefined;
  await engine.time.advance(10_000);
  expect(await engine.outcomeOf(run)).toMatchObject({ value: 'done', attempts: 1 });
  expect(new Set(state.attempts)).toEqual(new Set([1]));
});

it.for([
  ['EFFECT_UNKNOWN', LOST, { sandbox: false }],
  [
    'VIRTUAL_UNREACHABLE',
    failure('VIRTUAL_UNREACHABLE', { actor: 'a', tries: 1, reason: NO_HOST }),
    {},
  ],
])('%s is not waited for', async ([code, fault, manifest]) => {
  const { state, engine, run } = during(fault, manifest);
  await engine.time.advance(5_000);
  expect(await run.outcome).toMatchObject({ error: { code } });
  expect(state.attempts).toEqual([1]);
});

it('a delayed run can be cancelled, and retried afterwards', async () => {
  const { state, engine, run } = during(LOST);
  await engine.time.advance(100);
  await engine.must(engine.control.cancel(run.runId, 'ada'));
  expect(await engine.outcomeOf(run)).toMatchObject({ error: { code: 'RUN_CANCELLED' } });
  state.fault = undefined;
  await engine.must(engine.control.retry(run.runId, { by: 'ada' }));
  await engine.time.advance(100);
  expect(await engine.outcomeOf(run)).toMatchObject({ value: 'done' });
});

it('a repeatable call survives any number of lost nodes', async () => {
  let answer = new Promise(() => undefined);
  const engine = simulatedEngine({ skills: { work: () => answer } });
  const run = engine.start('work');
  for (let losses = 0; losses < 5; losses++) {
    await engine.time.advance(3_000);
    await engine.restart();
  }
  answer = Promise.resolve(success('done'));
  await engine.time.advance(3_000);
  expect(await engine.outcomeOf(run)).toMatchObject({ value: 'done' });
});
