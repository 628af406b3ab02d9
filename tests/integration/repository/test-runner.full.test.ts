/** The runner on a real Vitest, with the misbehaving tests of tests/fixtures/test-runner. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ProcessTracker } from '../../../dev/test-runner/process-tracker.ts';
import { TestReport } from '../../../dev/test-runner/report.ts';
import { runVitest } from '../../../dev/test-runner/run-vitest.ts';
import { processesWith } from '../../support/processes.ts';
import { until } from '../../support/until.ts';

const FOLDER = 'tests/fixtures/test-runner';

async function run(args, { env = {}, signal = new AbortController().signal } = {}) {
  const result = await runVitest({
    node: process.execPath,
    args: [`--config=${FOLDER}/vitest.config.ts`, '--root=.', ...args],
    env: { PATH: process.env.PATH, ...env },
    stdio: 'ignore',
    signal,
    graceMs: 1_000,
  });
  const report = new TestReport();
  report.add({ title: 'fixtures', files: [] }, result, []);
  return { ok: result.ok, summary: report.describe(0) };
}

const expectGone = (leakName) =>
  until('the processes have exited', () => processesWith(leakName).length === 0);

describe('a run with misbehaving tests', () => {
  const leakName = crypto.randomUUID();
  let summary: string;
  beforeAll(async () => {
    ({ summary } = await run([], { env: { LEAK_NAME: leakName } }));
  });

  it('stops and names a test that blocks the event loop', () => {
    expect(summary).toMatch(/blocks\.test\.ts: a suite > blocks the event loop\n +It hung/);
  });

  it('names the test during which a worker died', () => {
    expect(summary).toMatch(/crashes\.test\.ts: kills its worker\n +Its worker exited/);
  });

  it('neither kills nor reports a process that has the ID of an earlier worker', () => {
    expect(summary).not.toMatch(/(passed|reuses-pid)\.test\.ts: /);
  });

  it('shows why a hook failed', () => {
    expect(summary).toMatch(
      /setup-fails\.test\.ts: while loading, or in a hook\n.*the server did not start/,
    );
  });

  it('kills and lists the processes that are left', async () => {
    expect(summary).toContain(`left running:\n  ${leakName} 600`);
    await expectGone(leakName);
  });

  it('runs the other files, and lists the skipped tests and the slowest files', () => {
    expect(summary).toMatch(/^all +3 passed +4 failed +2 skipped/m);
    expect(summary).toMatch(/^skipped:\n(.*\n)?.*fails\.test\.ts: a suite > needs a program/);
    expect(summary).toMatch(/^slowest files:\n(.*\n)* +[\d.]+ s .*leaks\.test\.ts/m);
  });

  it('ends with commands for the failed tests, and for the file that failed as a whole', () => {
    const commands = summary.split('To repeat the failed tests:\n')[1].split('\n');
    expect(commands).toHaveLength(2);
    expect(commands).toContain(`  npm test -- ${FOLDER}/setup-fails.test.ts`);
  });
});

it('prints a command that repeats only the failed test', async () => {
  const first = await run([`${FOLDER}/fails.test.ts`]);
  const words = first.summary.split('npm test -- ')[1];
  const args = execFileSync('sh', ['-c', `printf '%s\\n' ${words}`], { encoding: 'utf8' });
  const second = await run(args.trimEnd().split('\n'));
  expect([first.ok, second.ok]).toEqual([false, false]);
  expect(first.summary).toMatch(/^all +1 passed +1 failed/m);
  expect(second.summary).toMatch(/^all +0 passed +1 failed +0 skipped/m);
});

it('leaves no process when it is interrupted', async () => {
  const leakName = crypto.randomUUID();
  const interrupt = new AbortController();
  const env = { LEAK_NAME: leakName, NEVER_END: '1' };
  const running = run([`${FOLDER}/leaks.test.ts`], { env, signal: interrupt.signal });
  await until('the orphan has started', () => processesWith(leakName).length > 0, 100_000);
  interrupt.abort();
  expect((await running).ok).toBe(false);
  await expectGone(leakName);
});

it('kills an orphan without the marker that it has seen below its parent, and no other process', async () => {
  const name = crypto.randomUUID();
  const bystander = spawn('sleep', ['600']);
  onTestFinished(() => bystander.kill());
  const parent = spawn('bash', ['-c', `exec -c -a ${name} sleep 600 & wait`]);
  const tracker = new ProcessTracker(parent.pid, `MARKER=${name}`);
  await until('the child has started', () => processesWith(`${name}\u0000600`).length > 0);
  expect(tracker.poll()).toHaveLength(2);
  parent.kill('SIGKILL');
  await once(parent, 'exit');
  expect(tracker.killAll()).toEqual([`${name} 600 `]);
  await expectGone(name);
});
