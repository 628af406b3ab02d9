/** An infrastructure fault delays a run, and never decides its outcome. */
import { expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { failure, NO_HOST, outageBeforeEffect, success } from '../../../contracts/index.ts';
import { requestFork } from '../../../runs/engine/control/idempotent-fork-retry.ts';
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

it('an unconfirmed fork is named, and is retryable only under the key of its caller', async () => {
  const engine = simulatedEngine({ skills: { work: () => success('done') } });
  const { runId } = engine.start(PLAN);
  await engine.time.advance(100);
  for (const idempotencyKey of [undefined, 'own']) {
    let forkId = '';
    const how = { by: 'ada', from: 'a', idempotencyKey };
    const { error } = await requestFork(runId, how, seededRandom('fork'), async (keyed) => {
      forkId = (await engine.must(engine.control.fork(runId, keyed))).runId;
      return LOST;
    });
    expect(error).toMatchObject({
      retryable: idempotencyKey === 'own',
      details: { affectedRun: forkId },
    });
    expect(error.message).toContain(`${forkId} may have started`);
  }
});

it('a verification waits while the nodes of its replicas are lost', async () => {
  let executions = 0;
  const work = () => (++executions > 1 && executions < 20 ? LOST : success('done'));
  const engine = simulatedEngine({ skills: { work } });
  const run = engine.start({
    plan: 'p',
    steps: [{ id: 'a', skill: 'work', verify: { replicas: 2, quorum: 2 } }],
  });
  await engine.time.advance(60_000);
  expect(await run.outcome).toMatchObject({ value: 'done', attempts: 1 });
  expect(executions).toBe(20);
});

it('a wait for approval outlasts an outage of the approvals', async () => {
  let shown = failure('JOURNAL_UNAVAILABLE', { reason: 'the disk is full' });
  const required = failure('APPROVAL_REQUIRED', {
    approval: 'ap-1',
    action: 'pay',
    risk: 'high',
    expiresAtMs: 2e12,
  });
  const engine = simulatedEngine({
    skills: { work: () => (shown.ok ? success('done') : required) },
    showApproval: () => shown,
  });
  const run = engine.start(PLAN);
  await engine.time.advance(20_000);
  expect(await engine.list()).toMatchObject([{ code: null, elapsedMs: null }]);
  shown = success({ state: 'approved' });
  await engine.time.advance(60_000);
  expect(await engine.outcomeOf(run)).toMatchObject({ value: 'done', attempts: 1 });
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
