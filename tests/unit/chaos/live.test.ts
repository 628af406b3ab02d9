/** The verdicts of live experiments, tested on virtual time with fake nodes. */

import { expect, it } from 'vitest';
import { seededRandom, simulatedTime } from '../../../chaos/environment/index.ts';
import {
  Experiment,
  type LiveNode,
  liveSchedule,
  type RunEnd,
  readFaultPlan,
} from '../../../chaos/index.ts';
import { unappliedFaults } from '../../../chaos/live/environment.ts';
import { chartOf, markdownOf } from '../../../chaos/live/report.ts';
import {
  type ActiveFaults,
  type NodeId,
  success,
  type ThreadName,
} from '../../../contracts/index.ts';

const PLAN = `version: 1
title: links and clocks
faults:
  - { fault: cut, atMs: 1000, forMs: 4000, target: { names: [n-1>n-2] } }
  - { fault: clock-jump, atMs: 2000, forMs: 3000, target: { names: [n-2] }, attributes: { byMs: 60000 } }
rollback: { withinMs: 20000 }
`;

interface Scenario {
  readonly plan?: string;
  /** Returns the outcome of a run that starts at this time. */
  readonly run?: (atMs: number) => RunEnd | Promise<RunEnd>;
  /** Whether the nodes answer each other. */
  readonly isWell?: (atMs: number) => boolean;
  readonly found?: RunEnd;
  /** Replaces the local processes of the nodes, which no test may signal. */
  readonly onProcessFault?: (name: string) => void;
}

async function experimentIn({ plan = PLAN, run, isWell, found, onProcessFault }: Scenario) {
  const time = simulatedTime();
  const beganMs = time.clock.monotonicMs();
  const nowMs = () => time.clock.monotonicMs() - beganMs;
  const told = new Map<string, { readonly atMs: number; readonly faults: ActiveFaults }[]>();
  const node = (name: string): LiveNode => ({
    name,
    id: `n-${name}` as NodeId,
    threads: ['main', 't1'] as ThreadName[],
    pid: () => 1,
    inject: async ({ faults }) => {
      told.set(name, [...(told.get(name) ?? []), { atMs: nowMs(), faults }]);
      return success({
        'packets cut': faults.links.length > 0 ? 5 : 0,
        'changes of the clock': faults.clock.skewMs === 0 ? 0 : 1,
      });
    },
    turns: async () => success({ startedAtMs: 0, counts: [] }),
    reach: async (nodes) => {
      const answer = (isWell?.(nowMs()) ?? true) ? 'answered' : 'unknown';
      return success(nodes.map((id) => ({ node: id, answer, elapsedMs: 2 }) as const));
    },
    hold: async () => success(null),
    remote: onProcessFault && {
      isInGroup: false,
      isRunning: () => true,
      injectIntoProcess: async () => success(onProcessFault(name)),
    },
  });
  const read = readFaultPlan(plan, 'plan.yaml');
  if (!read.ok) throw new Error(read.error.message);
  const stop = new AbortController();
  const experiment = new Experiment(
    { plan: read.value, seed: 1, forMs: 10_000, rate: 5 },
    {
      clock: time.clock,
      timers: time.timers,
      random: seededRandom(7),
      by: 'a test',
      nodes: [node('alpha'), node('beta')],
      natsPid: () => undefined,
      stop: stop.signal,
      run: async () => run?.(nowMs()) ?? { answer: 'answered' },
      alerts: async () => (nowMs() > 10_500 ? ['beta is gone'] : []),
      find: async () => found ?? { answer: 'answered' },
      searchRuns: async () => success([]),
      tell: () => undefined,
    },
  ).run();
  let isOver = false;
  void experiment.then(() => {
    isOver = true;
  });
  for (let ms = 0; !isOver && ms < 200_000; ms += 500) await time.advance(500);
  return { report: await experiment, told, nowMs };
}

it('sends each node its faults under the node IDs of the cluster, and clears them at the end', async () => {
  const { report, told } = await experimentIn({});
  expect(report).toMatchObject({
    verdict: 'passed',
    reasons: [],
    lost: [],
    confirmed: ['alpha', 'beta'],
  });
  const [alpha, beta] = ['alpha', 'beta'].map((name) => told.get(name) ?? []);
  const cut = alpha?.filter(({ faults }) => faults.links.length > 0) ?? [];
  expect(cut[0]?.faults.links).toEqual([{ from: 'n-alpha', to: 'n-beta', isCut: true }]);
  expect(cut.every(({ atMs }) => atMs >= 9_000 && atMs <= 13_001)).toBe(true);
  expect(beta?.some(({ faults }) => faults.clock.skewMs === 60_000)).toBe(true);
  for (const requests of [alpha, beta])
    expect(requests?.at(-1)?.faults).toMatchObject({ links: [], clock: { skewMs: 0, rate: 1 } });
  // Faults are renewed every second, because their lease expires after five.
  const gaps = alpha?.map(({ atMs }, at) => atMs - (alpha[at - 1]?.atMs ?? atMs)) ?? [];
  expect(Math.max(...gaps)).toBeLessThanOrEqual(1_001);
});

it.each([
  ['crash-node', ['n-1', 'n-3']],
  ['pause-node', ['n-1', 'n-3']],
  ['isolate', ['n-1', 'n-3']],
  ['disk-full', ['n-1', 'n-2', 'n-3']],
])('draws %s for %j if the second node is the entry point', (fault, targets) => {
  const faults = `[{ fault: ${fault}, everyMs: 1000, forMs: 500 }]`;
  const read = readFaultPlan(`version: 1\ntitle: t\nfaults: ${faults}`, 'plan.yaml');
  if (!read.ok) throw new Error(read.error.message);
  const nodes = [false, true, false].map((isEntryPoint) => ({ threads: [], isEntryPoint }));
  const schedule = liveSchedule({ plan: read.value, seed: 1, forMs: 60_000 }, nodes);
  expect(new Set(schedule.map(({ target }) => target))).toEqual(new Set(targets));
});

it('injects nothing into an unhealthy cluster', async () => {
  const { report, told } = await experimentIn({ isWell: () => false });
  expect(report.verdict).toBe('not started');
  expect(report.reasons[0]).toMatch(/does not answer/);
  expect(told.size).toBe(0);
});

it('fails when the cluster does not recover in time or a run is lost', async () => {
  const never = await experimentIn({ isWell: (atMs) => atMs < 11_000 });
  expect(never.report).toMatchObject({ verdict: 'failed', recoveredAfterMs: null });
  const late = await experimentIn({ isWell: (atMs) => atMs < 11_000 || atMs > 22_000 });
  expect(late.report.verdict).toBe('passed');
  expect(late.report.recoveredAfterMs).toBeGreaterThan(3_000);
  const cut: RunEnd = { answer: 'unknown', code: 'RUN_INTERRUPTED' };
  const run = (atMs: number): RunEnd =>
    atMs > 11_000 && atMs < 11_300 ? cut : { answer: 'answered' };
  const lost = await experimentIn({ run, found: cut });
  expect(lost.report).toMatchObject({ verdict: 'failed', lost: [expect.stringMatching(/^run-/)] });
  expect((await experimentIn({ run })).report.verdict).toBe('passed');
});

/** Gives the run that starts at `fromMs` this outcome. All others succeed. */
const oneRun =
  (fromMs: number, end: RunEnd | Promise<RunEnd>): NonNullable<Scenario['run']> =>
  (atMs) =>
    atMs >= fromMs && atMs < fromMs + 200 ? end : { answer: 'answered' };
const FAILED: RunEnd = { answer: 'failed', code: 'NODE_UNRESPONSIVE' };

it.each([
  ['before', 5_100],
  ['during', 11_100],
  ['after', 18_150],
])('fails when a single run fails %s the faults and the plan allows none', async (when, atMs) => {
  const { report } = await experimentIn({ run: oneRun(atMs, FAILED) });
  expect(report.reasons[0].includes('already unhealthy')).toBe(when === 'before');
  expect(report).toMatchObject({
    verdict: 'failed',
    reasons: [expect.stringContaining('1 run failed (1 NODE_UNRESPONSIVE)')],
  });
});

it('passes with failed runs only up to the share that the plan states', async () => {
  const verdictWith = async (share: number) => {
    const plan = `${PLAN}expect: { failedShare: ${share} }\n`;
    return (await experimentIn({ plan, run: oneRun(11_100, FAILED) })).report.verdict;
  };
  expect([await verdictWith(0.05), await verdictWith(0.01)]).toEqual(['passed', 'failed']);
});

it('fails when an interrupted run turns out to have failed, or a run never ends', async () => {
  const cut: RunEnd = { answer: 'unknown', code: 'RUN_INTERRUPTED' };
  const failed = await experimentIn({ run: oneRun(11_100, cut), found: FAILED });
  expect(failed.report).toMatchObject({ verdict: 'failed', lost: [] });
  const hung = await experimentIn({
    run: oneRun(11_100, new Promise(() => undefined)),
    found: cut,
  });
  expect(hung.report).toMatchObject({ verdict: 'failed', lost: [expect.stringMatching(/^run-/)] });
});

it('stops early when more runs fail than the plan allows', async () => {
  const { report } = await experimentIn({
    plan: `${PLAN}stopWhen: { failedShare: 0.2 }\n`,
    run: (atMs) =>
      atMs > 10_000 && atMs < 12_000 ? { answer: 'failed', code: 'X' } : { answer: 'answered' },
  });
  expect(report.verdict).toBe('stopped');
  expect(report.healedMs).toBeLessThan(12_500);
  expect(report.reasons[0]).toMatch(/of the last \d+ runs did not succeed/);
});

it('renders the faults and their results as Markdown and as a chart', async () => {
  const { report } = await experimentIn({});
  const page = markdownOf(report, ['npx skein chaos run plan.yaml --seed 1']);
  expect(page).toContain('# links and clocks: passed');
  expect(page).toContain('| 1.0 | 5.0 | cut | alpha>beta |');
  expect(page).toContain('| alpha | packets cut | 5 |');
  expect(page).toMatch(/- alert after 3\.\d s: beta is gone/);
  expect(page).toContain('    npx skein chaos run plan.yaml --seed 1');
  const chart = chartOf({ ...report, title: 'a < b & c' });
  expect(chart).toContain('a &lt; b &amp; c');
  expect(chart.match(/<rect/g)?.length).toBe(5);
});

it('kills no second node while the first has not returned', async () => {
  const crash = (node: string, atMs: number) =>
    `{ fault: crash-node, atMs: ${atMs}, forMs: 1000, target: { names: [${node}] } }`;
  const faults = [crash('n-1', 0), crash('n-2', 3_000), crash('n-2', 7_000)];
  const killed: string[] = [];
  const { report } = await experimentIn({
    plan: `{ version: 1, title: t, blastRadius: { nodes: 1 }, faults: [${faults}] }`,
    onProcessFault: (name) => void killed.push(name),
    // The faults start at 8 s.
    isWell: (atMs) => atMs < 8_000 || atMs > 13_000,
  });
  expect(killed).toEqual(['alpha', 'beta']);
  expect(report.faults.map(({ atMs }) => atMs - report.begunMs)).toEqual([0, 7_000]);
  expect(report).toMatchObject({
    verdict: 'passed',
    reasons: [expect.stringMatching(/^skipped 1 fault/)],
  });
});

it('explains a scheduled crash that killed no process', () => {
  const crashes = Array.from({ length: 4 }, () => ({ fault: 'crash-node' }));
  expect(unappliedFaults(crashes, [{ 'processes killed': 1 }, { 'processes killed': 2 }])).toEqual([
    expect.stringContaining('1 of 4 crash-node faults had no effect'),
  ]);
  expect(unappliedFaults(crashes, [{ 'processes killed': 4 }])).toEqual([]);
});
