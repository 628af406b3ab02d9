import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { lineOf, medianInterval } from '../../../dev/bench/harness/statistics.ts';
import { EvidenceFolder } from '../../../dev/evidence/folder.ts';
import { pageOf } from '../../../dev/evidence/page.ts';
import { benchmarkRecord, measuredCommit } from '../../../dev/evidence/published.ts';
import { verdictOf } from '../../../dev/evidence/ratio-plot.ts';
import { runStep } from '../../../dev/evidence/run-step.ts';
import { allSteps, chooseSteps, PREVIOUS_RELEASE, stateOf } from '../../../dev/evidence/steps.ts';
import { output } from '../../../dev/release-files.ts';
import { withNats } from '../../support/with-nats.ts';

const parent = fs.mkdtempSync(join(tmpdir(), 'skein-evidence-'));
afterAll(() => fs.rmSync(parent, { recursive: true }));
const steps = allSteps();
const stepOf = (id) => chooseSteps(steps, [id])[0];
const attempt = (isPassed, ...results) => ({
  isPassed,
  results,
  seconds: 1,
  endedAt: '2027-01-01T00:00:00Z',
  machine: 'm',
});
const textOf = (folder) =>
  pageOf(
    'abc',
    steps.map((step) => ({ step, ...folder.read(step) })),
  ).replace(/(<[^>]+>)+/g, '|');

it('chooses steps by part or by name, and refuses any other', () => {
  expect(chooseSteps(steps, ['stability', 'full/all'])).toHaveLength(11);
  expect(chooseSteps(steps, ['stability/1'])).toHaveLength(1);
  expect(chooseSteps(steps, ['benchmarks/remote']).map(({ name }) => name)).toContain(
    'remote/tell',
  );
  expect(() => chooseSteps(steps, ['soak'])).toThrow('soak is not a step');
});

it('keeps a failure until it is explained, and an explanation until the next failure', () => {
  const step = stepOf('full/all');
  const folder = () => new EvidenceFolder('states', parent);
  const states = [
    () => undefined,
    () => folder().add(step, attempt(false)),
    () => folder().add(step, attempt(true)),
    () => folder().explain(step, 'the disk was full'),
    () => folder().add(step, attempt(false)),
  ].map((act) => {
    act();
    return stateOf(folder().read(step));
  });
  expect(states).toEqual(['not run', 'failed', 'unstable', 'explained', 'unstable']);
});

it('shows the pass rate, unstable tests, failed seeds and the steps that have not run', () => {
  const folder = new EvidenceFolder('page', parent);
  const summary = (...failed) => ({ passed: 5, failed, skipped: [] });
  folder.add(stepOf('stability/1'), attempt(true, summary()));
  folder.add(stepOf('stability/2'), attempt(false, { level: 'warn' }, summary('a <b> test')));
  const sweep = { seeds: 100, failed: [{ seed: 17 }], virtualHours: 2, hash: 'f00' };
  folder.add(stepOf('profiles/slow-disks'), attempt(false, sweep));
  for (const text of [
    `1 of ${steps.length} steps have passed`,
    '|Repeated runs of the fast tests|1|1|8|',
    '1 of 2 runs passed. Tests that failed in only some: 1.',
    '|a &lt;b&gt; test|1|',
    '|99 of 100|2|f00|node bin/skein.js sim replay 17 --profile slow-disks|',
    '|npm run test:nightly -- soak --json|not run|',
    '|npm run drill -- shop|not run|',
  ])
    expect(textOf(folder)).toContain(text);
});

it('counts a skipped test in the overview until a repetition has run it', () => {
  const folder = new EvidenceFolder('skipped', parent);
  const skipping = (...skipped) => attempt(true, { passed: 1, failed: [], skipped });
  folder.add(stepOf('full/all'), skipping('a test that needs runc'));
  expect(textOf(folder)).toContain('|1|0|0|1|npm run evidence -- full|');
  expect(textOf(folder)).toContain('needs runc');
  folder.add(stepOf('full/all'), skipping());
  expect(textOf(folder)).toContain('|1|0|0|0|npm run evidence -- full|');
  expect(textOf(folder)).not.toContain('needs runc');
});

it('keeps the evidence of a commit until more than its published results changes', () => {
  const checkout = fs.mkdtempSync(join(parent, 'checkout-'));
  const git = (...args) =>
    output(checkout, 'git', '-c', 'user.name=test', '-c', 'user.email=test@example.com', ...args);
  const commit = (file) => {
    fs.appendFileSync(join(checkout, file), 'more');
    git('add', '.');
    expect(() => measuredCommit(checkout)).toThrow(file);
    git('commit', '--message', file);
    return git('rev-parse', 'HEAD');
  };
  git('init', '--quiet');
  fs.mkdirSync(join(checkout, 'dev/bench'), { recursive: true });
  const measured = commit('index.ts');
  fs.mkdirSync(join(checkout, 'docs/internals'), { recursive: true });
  commit('dev/bench/recorded.json');
  commit('docs/internals/performance.md');
  expect(measuredCommit(checkout)).toBe(measured);
  const record = join(checkout, 'release/evidence/step.json');
  fs.mkdirSync(join(record, '..'), { recursive: true });
  fs.writeFileSync(record, 'first attempt');
  git('add', '.');
  git('commit', '--message', 'records');
  fs.writeFileSync(record, 'second attempt');
  expect(measuredCommit(checkout)).toBe(measured);
  const later = commit('dev/bench/tell.ts');
  expect(measuredCommit(checkout)).toBe(later);
});

it('records the benchmarks against the peers, once all have passed on one machine', () => {
  const lines = ['Erlang', PREVIOUS_RELEASE].map((baseline) => ({ baseline, ratio: 1 }));
  const record = (...attempts) =>
    benchmarkRecord('0123456789', [
      { step: stepOf('benchmarks/journal'), attempts: [attempt(true, ...lines)] },
      { step: stepOf('benchmarks/remote/tell'), attempts },
      { step: stepOf('full/all'), attempts: [] },
    ]);
  expect(record(attempt(false), attempt(true))).toEqual([
    { baseline: 'Erlang', ratio: 1, commit: '01234567', machine: 'm' },
  ]);
  expect(() => record()).toThrow('benchmarks/remote/tell has not passed');
  expect(() => record(attempt(false))).toThrow('has not passed');
  expect(() => record({ ...attempt(true), machine: 'other' })).toThrow('several machines');
});

it('records the results of a failed benchmark once the failure is explained', () => {
  const attempts = [attempt(false, { baseline: 'Erlang', ratio: 2 })];
  const step = { step: stepOf('benchmarks/remote/tell'), attempts, explanation: 'why' };
  expect(benchmarkRecord('0123456789', [step])).toMatchObject([{ baseline: 'Erlang', ratio: 2 }]);
});

it('fails a benchmark without one of its baselines only if it must be complete', () => {
  const file = join(parent, 'benchmark.mjs');
  const harness = new URL('../../../dev/bench/harness/contest.ts', import.meta.url);
  fs.writeFileSync(
    file,
    `import { contest } from '${harness}';
    const contestants = { Skein: async () => ({ value: 1 }), peer: () => import('not-installed') };
    await contest(import.meta.filename, [{ suite: 's', metric: 'm', unit: 'ms', contestants }]);`,
  );
  const run = (env) => spawnSync(process.execPath, [file, '--rounds=1'], { env, encoding: 'utf8' });
  const stderr = expect.stringContaining('peer is skipped');
  expect(run({})).toMatchObject({ status: 0, stderr });
  expect(run({ BENCH_COMPLETE: '1' })).toMatchObject({ status: 1, stderr });
});

withNats.it('records the exit code, the log and the lines of JSON of a command', async () => {
  const [script, log] = ['step.js', 'step.log'].map((name) => join(parent, name));
  fs.writeFileSync(
    script,
    `console.log('text\\n{"a":1}\\n{"broken}'); console.error('{"b":2}'); process.exitCode = 1;`,
  );
  const ran = await runStep({ command: `node ${script}` }, log, () => undefined);
  expect(ran).toMatchObject({ isPassed: false, results: [{ a: 1 }] });
  expect(fs.readFileSync(log, 'utf8')).toContain('{"b":2}');
});

describe('the interval of a ratio', () => {
  it.each([
    [4, undefined],
    [5, [1, 5]],
    [8, [2, 7]],
    [20, [6, 15]],
  ])('has the ranks of the sign test for %i rounds', (length, ranks) => {
    expect(medianInterval(Array.from({ length }, (_, at) => length - at))).toEqual(ranks);
  });

  it.each([
    ['runs/s', [11, 22, 33, 44, 55], 'better'],
    ['ms', [11, 22, 33, 44, 55], 'worse'],
    ['ms', [9, 22, 33, 44, 55], 'unclear'],
  ])('compares round by round, in %s: %j', (unit, own, verdict) => {
    const measured = (values) => values.map((value) => ({ value, n: 1 }));
    const pair = { unit, own: measured(own), other: measured([10, 20, 30, 40, 50]) };
    expect(verdictOf(lineOf(pair))).toBe(verdict);
  });
});
