/** The counts behind the metrics by tenant, the alerts and the objectives. */
import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { RecentOutcomes } from '../../../runtime/observability/recent-outcomes.ts';
import { ThreadTotals } from '../../../runtime/observability/thread-totals.ts';
import { WorkCounts } from '../../../runtime/observability/work-counts.ts';
import { HostStarter } from '../../../sandbox/hosts/host-starter.ts';
import { ThreadGroup } from '../../../supervisor/index.ts';
import { OVERFLOW, TENANT_SERIES_MAX, TenantSeries } from '../../../telemetry/metric-series.ts';
import { fakeProcesses, READY } from '../../support/sandbox-fakes.ts';

const labelsOf = (series) => Array.from(series.entries(), ({ labels }) => labels);

it('tenants that invent names overflow into their own series, and leave room for a newcomer', () => {
  const series = new TenantSeries(() => ({}));
  for (let tenant = 0; tenant < 30; tenant++)
    for (let name = 0; name < 500; name++) series.of({ tenant: `t${tenant}`, name: `n${name}` });
  series.of({ tenant: 'quiet', name: 'order' });
  expect(labelsOf(series)).toContainEqual({ tenant: 'quiet', name: 'order' });
  const first = labelsOf(series).filter(({ tenant }) => tenant === 't0');
  expect([first.length, first.at(-1).name]).toEqual([201, OVERFLOW]);
  for (let tenant = 0; tenant < 5_000; tenant++)
    for (const name of ['a', 'b']) series.of({ tenant: `u${tenant}`, name });
  expect(labelsOf(series).length).toBeLessThanOrEqual(TENANT_SERIES_MAX);
  expect(labelsOf(series)).toContainEqual({ tenant: OVERFLOW, name: OVERFLOW });
});

it('windows slide, and are short by no more than their resolution', () => {
  const outcomes = new RecentOutcomes();
  const endMs = 2 * 86_400_000;
  for (let atMs = 0; atMs < endMs; atMs += 60_000) outcomes.count(atMs, atMs < endMs - 600_000);
  expect(outcomes.since(endMs - 300_000)).toEqual({ succeeded: 0, failed: 5 });
  expect(outcomes.since(endMs - 3_600_000)).toEqual({ succeeded: 50, failed: 10 });
  const { succeeded } = outcomes.since(endMs - 86_400_000 + 1);
  expect(succeeded).toBeGreaterThanOrEqual(1_400);
  expect(succeeded).toBeLessThan(1_430);
  expect(outcomes.since(endMs)).toEqual({ succeeded: 0, failed: 0 });
});

it('invalid input is no failure, and an alert can name work again after a flood of names', async () => {
  const time = simulatedTime();
  const counts = new WorkCounts(time.clock, ({ tenant, name }) => ({ tenant, name }));
  const count = (name, code) =>
    counts.count(
      { tenant: 'acme', name, method: '', cause: '', version: '' },
      { error: code && { code }, elapsedMs: 2 },
    );
  for (const code of [undefined, 'INPUT_INVALID', 'RUN_CANCELLED', 'SKILL_THREW']) count('a', code);
  expect(counts.totals.of({ tenant: 'acme', name: 'a' })).toEqual({
    ok: 1,
    failed: 1,
    rejected: 2,
    refused: 0,
    elapsedMs: 8,
  });
  expect(counts.ofTenant('acme', 60_000)).toEqual({ succeeded: 1, failed: 1 });
  for (let name = 0; name < 300; name++) count(`n${name}`);
  await time.advance(301_000);
  counts.sweep();
  count('late', 'SKILL_THREW');
  expect(counts.recent()).toMatchObject([{ name: 'late', minute: { failed: 1 } }]);
  expect(counts.totals.of({ tenant: 'acme', name: 'late' })).toMatchObject({ ok: 101, failed: 1 });
});

it('the totals of a thread survive its restart', () => {
  const threads = new ThreadTotals({ failed: 0 });
  for (const [epoch, failed] of [
    [1, 2],
    [1, 5],
    [1, 4],
    [2, 1],
    [1, 9],
  ])
    threads.record('t1', epoch, { failed });
  expect(threads.totals).toEqual({ failed: 6 });
});

it('seven sandbox hosts that fail to start count as seven, and one that the node ends as none', async () => {
  const time = simulatedTime();
  const greeting = [READY];
  const { processes, hosts } = fakeProcesses(greeting);
  const starter = new HostStarter({ ports: time, processes, level: 'process' });
  await starter.startFirst(64);
  const ended = starter.start(64, 'jit');
  await ended.ready;
  ended.kill();
  hosts[0].exit({ exitCode: null, signal: 'SIGSEGV' });
  greeting.pop();
  starter.start(64, 'jit').kill();
  for (let start = 0; start < 7; start++) starter.start(64, 'jit');
  // The last one never answers.
  for (const host of hosts.slice(-7, -1)) host.exit({ exitCode: 1, signal: null });
  await time.advance(61_000);
  expect(starter.counts).toEqual({ started: 2, failed: 7, crashed: 1 });
});

it('seven threads that fail to start count as seven', async () => {
  const start = () => {
    throw new Error('out of memory');
  };
  const group = new ThreadGroup({ node: 'n-a', threads: { start }, ports: simulatedTime() });
  for (let tries = 0; tries < 7; tries++)
    await expect(group.start('t1', () => undefined)).rejects.toThrow();
  expect(group.starts).toEqual({ started: 0, failed: 7, crashed: 0 });
});
