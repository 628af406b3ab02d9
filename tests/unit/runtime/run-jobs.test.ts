/** The jobs on runs, in virtual time, with leaders that share one store. */
import { expect, test } from 'vitest';
import { seededRandom, simulatedTime } from '../../../chaos/environment/index.ts';
import { failure, isJobFinished, success, valueIn } from '../../../contracts/index.ts';
import { RunActions } from '../../../runtime/jobs/run-actions.ts';
import { RunJobStore } from '../../../runtime/jobs/run-job-store.ts';
import { RunJobs } from '../../../runtime/jobs/run-jobs.ts';
import { memoryKeyValue } from '../../../store/index.ts';
import { recordingLog } from '../../support/systems.ts';

const idOf = (at) => `run-${String(at).padStart(16, '0')}`;

/** `changes` gives some of the runs other fields, by their number. */
function clusterWith(count, changes = {}) {
  const time = simulatedTime();
  const { clock, timers } = time;
  const store = new RunJobStore(memoryKeyValue(clock));
  const runs = Array.from({ length: count }, (_, at) => ({
    runId: idOf(at),
    tenant: 'acme',
    startedAtMs: at - count,
    changedAtMs: 0,
    code: 'TOOL_THREW',
    ...changes[at],
  }));
  const cluster = {
    store,
    acted: [],
    audited: [],
    answer: () => success(undefined),
    startNode({ isLeader = true } = {}) {
      const stopping = new AbortController();
      const jobs = new RunJobs({
        store,
        search: async ({ after, limit }) =>
          runs.filter(({ runId }) => !after || runId > after.runId).slice(0, limit),
        act: async ({ runKey }, { run }) => {
          cluster.acted.push({ run, runKey });
          return cluster.answer(run);
        },
        ports: { clock, timers, random: seededRandom(1) },
        log: recordingLog().log,
        audit: async ({ type }) => void cluster.audited.push(type),
        stopping: stopping.signal,
        isLeader: () => isLeader,
        wakeLeader: async () => cluster.leader.lead(),
        refusal: () => undefined,
      });
      jobs.start();
      cluster.jobs = jobs;
      if (isLeader) cluster.leader = jobs;
      return () => stopping.abort();
    },
    request: async (more) => {
      const request = { action: 'retry', selection: { tenant: 'acme' }, by: 'bob', ...more };
      return { tenant: 'acme', id: valueIn(await cluster.jobs.request(request)).id };
    },
    pass: async (ms) => {
      for (let passed = 0; passed < ms; passed += 100) {
        await new Promise(setImmediate);
        await time.advance(100);
      }
    },
    report: async (job) => valueIn(await cluster.jobs.report(job)),
    results: async (job) => valueIn(await cluster.jobs.results(job, 0)).results,
    finish: async (job) => {
      while (!isJobFinished(await cluster.report(job))) await cluster.pass(100);
      return cluster.report(job);
    },
  };
  cluster.stop = cluster.startNode();
  return cluster;
}

test.each([300, 2_450, 4_000, 11_950])(
  'a node that takes over after %d ms counts each run once',
  async (ms) => {
    const cluster = clusterWith(1_250);
    const paused = new Set();
    cluster.answer = (run) =>
      paused.has(run)
        ? failure('RUN_CONFLICT', { runId: run, state: 'paused', wish: 'pause' })
        : success(paused.add(run));
    const job = await cluster.request({ action: 'pause' });
    await cluster.pass(ms);
    cluster.stop();
    expect(paused.size).toBeLessThan(1_250);
    cluster.startNode();
    const { runs } = await cluster.finish(job);
    expect(runs).toEqual({ selected: 1_250, pending: 0, done: 1_250, skipped: 0, failed: 0 });
    expect(paused.size).toBe(1_250);
    // Only the batch in progress is sent again, under the same key.
    expect(cluster.acted.length).toBeLessThanOrEqual(1_350);
    expect(new Set(cluster.acted.map(({ runKey }) => runKey))).toEqual(new Set([job.id]));
  },
);

test("a job that another node accepts starts before the leader's next poll", async () => {
  const cluster = clusterWith(3);
  cluster.startNode({ isLeader: false });
  const job = await cluster.request();
  await cluster.pass(500);
  expect(await cluster.report(job)).toMatchObject({ state: 'done', runs: { done: 3 } });
});

test('a job keeps to its rate, and stops within a second of its cancellation', async () => {
  const cluster = clusterWith(500);
  const job = await cluster.request({ perSecond: 5 });
  await cluster.pass(3_500);
  expect(cluster.acted.length).toBeGreaterThanOrEqual(15);
  expect(cluster.acted.length).toBeLessThanOrEqual(18);
  valueIn(await cluster.jobs.cancel(job, 'bob'));
  await cluster.pass(1_000);
  expect(await cluster.report(job)).toMatchObject({
    state: 'cancelled',
    runs: { done: 20, pending: 480 },
  });
  expect(cluster.acted).toHaveLength(20);
  expect(cluster.audited).toEqual(['job.requested', 'job.cancelled', 'job.finished']);
});

test('a quota delays a job, while a run that fails or keeps timing out is reported', async () => {
  const cluster = clusterWith(4);
  const quota = failure('QUOTA_EXCEEDED', { tenant: 'acme', quota: 'concurrent runs', limit: 1 });
  const answers = {
    [idOf(0)]: quota,
    [idOf(1)]: failure('ARGUMENT_INVALID', { argument: 'signal', found: 'ada', expected: 'go' }),
    [idOf(2)]: failure('ASK_TIMEOUT', { to: 'run', type: 'retry', timeoutMs: 1 }),
  };
  cluster.answer = (run) => answers[run] ?? success(undefined);
  const job = await cluster.request();
  await cluster.pass(30_000);
  expect(await cluster.report(job)).toMatchObject({ state: 'running', problem: 'QUOTA_EXCEEDED' });
  delete answers[idOf(0)];
  const report = await cluster.finish(job);
  expect(report).toMatchObject({
    runs: { done: 2, failed: 2 },
    reasons: { ARGUMENT_INVALID: 1, ASK_TIMEOUT: 1 },
  });
  expect(report).not.toHaveProperty('problem', expect.anything());
  expect(JSON.stringify(await cluster.results(job))).toContain('ada');
  await cluster.store.erase('acme', false);
  expect(JSON.stringify(await cluster.results(job))).not.toContain('ada');
  await cluster.store.erase('acme', true);
  expect(await cluster.jobs.report(job)).toMatchObject({ error: { code: 'JOB_NOT_FOUND' } });
});

test('a dry run lists what is safe to retry, and leaves out a run that has failed since the request', async () => {
  const cluster = clusterWith(6, {
    1: { code: 'EFFECT_UNKNOWN' },
    2: { labels: [`skein/parent=${idOf(0)}`] },
    3: { labels: [`skein/parent=${idOf(99)}`] },
    4: { labels: [`skein/parent=${idOf(99)}`, 'skein/detached=true'] },
    5: { changedAtMs: Number.MAX_SAFE_INTEGER },
  });
  const outcomes = async (selection) => {
    const job = await cluster.request({
      dryRun: true,
      selection: { tenant: 'acme', ...selection },
    });
    await cluster.finish(job);
    return (await cluster.results(job)).map(({ outcome, reason }) => reason ?? outcome);
  };
  expect(await outcomes()).toEqual([
    'pending',
    'EFFECT_UNKNOWN',
    'WITH_PARENT',
    'AWAITED_CHILD',
    'pending',
  ]);
  expect(await outcomes({ plan: 'pay', code: 'EFFECT_UNKNOWN' })).toEqual([
    'pending',
    'pending',
    'WITH_PARENT',
    'pending',
    'pending',
  ]);
  expect([cluster.acted, cluster.audited]).toEqual([[], []]);
});

test('a workflow that continues as new is signalled once, and one that starts later is not', async () => {
  const late = { startedAtMs: Number.MAX_SAFE_INTEGER };
  const cluster = clusterWith(4, {
    1: { ...late, labels: [`skein/first=${idOf(0)}`] },
    2: { ...late, labels: [`skein/first=${idOf(99)}`] },
    3: late,
  });
  await cluster.finish(await cluster.request({ action: 'signal', signal: { name: 'go' } }));
  expect(cluster.acted.map(({ run }) => run)).toEqual([idOf(0), idOf(2)]);
});

test("a repeated request is one job, and a tenant's jobs and reports are bounded", async () => {
  const cluster = clusterWith(3);
  const first = await cluster.request({ idempotencyKey: 'k', limit: 2 });
  expect(await cluster.finish(first)).toMatchObject({
    state: 'done',
    runs: { done: 2, pending: 1 },
  });
  expect(await cluster.request({ idempotencyKey: 'k', limit: 2 })).toEqual(first);
  for (let jobs = 0; jobs < 100; jobs++)
    await cluster.finish(await cluster.request({ dryRun: true }));
  await cluster.pass(100);
  expect(valueIn(await cluster.jobs.list('acme'))).toHaveLength(100);
  expect(await cluster.store.page('acme', first.id, 0)).toBeUndefined();
  cluster.stop();
  for (let jobs = 0; jobs < 20; jobs++) await cluster.request();
  await expect(cluster.request()).rejects.toThrow('20 unfinished jobs');
  await cluster.request({ selection: { tenant: 'globex' } });
});

test('a key names one job, so a different request with it is refused', async () => {
  const cluster = clusterWith(3);
  const request = (selection, more = {}) =>
    cluster.request({ idempotencyKey: 'k', selection: { tenant: 'acme', ...selection }, ...more });
  await cluster.finish(await request({ sinceMs: -9 }, { dryRun: true }));
  const first = await request({ sinceMs: -9, labels: { a: '1', b: '2' } });
  const expectKeyInUse = async () => {
    await expect(request({ sinceMs: -8 })).rejects.toThrow('already used for a different request');
    await expect(request({ sinceMs: -9 }, { action: 'cancel' })).rejects.toThrow('already used');
    expect(await request({ labels: { b: '2', a: '1' }, sinceMs: -9 })).toEqual(first);
  };
  await expectKeyInUse();
  await cluster.finish(first);
  await cluster.pass(100);
  expect(await cluster.store.unfinished()).toEqual([]);
  await expectKeyInUse();
  expect(cluster.acted).toHaveLength(3);
  expect((await request({ tenant: 'globex' })).id).not.toBe(first.id);
});

test('a job is refused if its signal leaves no space to store its progress', async () => {
  const cluster = clusterWith(3);
  const states = new Set();
  for (let bytes = 60_000; bytes <= 65_536; bytes += 32) {
    const signal = { name: 'go', value: 'x'.repeat(bytes) };
    const job = await cluster.request({ action: 'signal', signal }).catch((thrown) => thrown);
    if (job instanceof Error) expect(job.message).toContain('invalid argument');
    else await cluster.pass(500);
    states.add(job instanceof Error ? 'refused' : (await cluster.report(job)).state);
  }
  expect([...states]).toEqual(['done', 'refused']);
});

test('a pause follows a run that continues as new between its lookup and the action', async () => {
  let latest = 0;
  const pause = async (runId) => {
    if (runId === idOf(1)) return success(undefined);
    latest = 1;
    return failure('RUN_CONFLICT', { runId, state: 'succeeded', wish: 'pause' });
  };
  const { act } = new RunActions({
    control: () => ({ pause }),
    deliver: async ({ run }) => success({ runId: run === idOf(0) ? idOf(latest) : run }),
  });
  const pauseRun = (at) => act({ report: { action: 'pause' } }, { run: idOf(at) });
  expect(await pauseRun(0)).toMatchObject({ ok: true });
  expect(await pauseRun(2)).toMatchObject({ error: { code: 'RUN_CONFLICT' } });
});
