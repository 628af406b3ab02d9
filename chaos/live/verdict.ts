/** Decides whether a live experiment must stop early, and whether it has passed. */
import { counted, type FaultHits } from '../../contracts/index.ts';
import type { FaultPlan } from '../plans/fault-plan.ts';
import type { Failures, ObservedWork } from './application-work.ts';
import { missedFaults } from './missed-faults.ts';
import { countOf, statsOf } from './report.ts';
import type { ExperimentReport, Sample } from './results.ts';

/** What a verdict needs beside the report. */
export interface Findings {
  readonly plan: FaultPlan;
  /** Why the experiment was stopped early, if it was. */
  readonly stopped: string | undefined;
  /** Why the cluster does not count as recovered, if it does not. */
  readonly unrecovered: string | undefined;
  /** The failed runs of the experiment's own load, by error code. Undefined if it had no load. */
  readonly loadFailures: ReadonlyMap<string, number> | undefined;
  readonly application: ObservedWork;
  /** The violated invariants of the scenario. Undefined without one. */
  readonly violations: readonly string[] | undefined;
  /** The counters of all nodes, including the detailed ones. */
  readonly hits: readonly FaultHits[];
}

const WORK = ['run', 'turn'] as const;
const NOUNS = { run: 'run', turn: 'actor turn' } as const;
const STOP_SPAN_MS = 5_000;
const STOP_COUNT_MIN = 10;

const percent = (share: number): string => `${Math.round(share * 1_000) / 10} %`;

/**
 * Returns the reason to stop, if more runs or turns have failed recently than `stopWhen` allows.
 * `timeOf` places a sample in time.
 */
export function whyStop(
  { stopWhen }: FaultPlan,
  samples: readonly Sample[],
  nowMs: number,
  timeOf: (sample: Sample) => number,
): string | undefined {
  if (!stopWhen) return undefined;
  for (const what of WORK) {
    const recent = samples.filter(
      (sample) => sample.what === what && timeOf(sample) >= nowMs - STOP_SPAN_MS,
    );
    const [all, bad] = [
      countOf(recent),
      countOf(recent.filter(({ answer }) => answer !== 'answered')),
    ];
    if (all >= STOP_COUNT_MIN && bad > stopWhen.failedShare * all)
      return `${bad} of the last ${all} ${NOUNS[what]}s did not succeed`;
  }
  return undefined;
}

/** Returns the verdict. Its reasons end with what the operator should know, whatever the verdict is. */
export function verdictOf(
  report: ExperimentReport,
  findings: Findings,
): Pick<ExperimentReport, 'verdict' | 'reasons'> {
  const { verdict, reasons } = decide(report, findings);
  return { verdict, reasons: [...reasons, ...notesOn(findings)] };
}

function decide(
  report: ExperimentReport,
  findings: Findings,
): Pick<ExperimentReport, 'verdict' | 'reasons'> {
  const { plan, unrecovered, loadFailures, application, violations, hits } = findings;
  const { lost, faults } = report;
  const stopped = findings.stopped === undefined ? [] : [findings.stopped];
  const bad = [
    ...(unrecovered === undefined ? [] : [unrecovered]),
    ...(lost.length > 0 ? [`the outcome of ${lost.length} runs is unknown`] : []),
    ...(loadFailures ? [] : describeUnread(application)),
    ...WORK.flatMap((what) => unmetExpectations(report, plan, what)),
    ...(violations ?? []),
  ];
  if (bad.length > 0) return { verdict: 'failed', reasons: [...stopped, ...bad] };
  if (stopped.length > 0) return { verdict: 'stopped', reasons: stopped };
  // A plan that states no share of failures allows none, unless a scenario's invariants decide.
  const failures = describeFailures(
    loadFailures ? { run: loadFailures, turn: new Map() } : application.failures,
  );
  if (failures && plan.expect?.failedShare === undefined && !violations)
    return {
      verdict: 'failed',
      reasons: [`${failures} and the plan allows none; ${adviceOn(report)}`],
    };
  const isIdle = WORK.every((what) => statsOf(report, what, 'during').count === 0);
  const missed = [
    ...(isIdle ? [NO_WORK] : []),
    ...missedFaults(plan, faults, hits).map(
      (fault) => `${fault} hit nothing; check that the load uses what it targets`,
    ),
  ];
  return { verdict: missed.length > 0 ? 'no effect' : 'passed', reasons: missed };
}

const NO_WORK =
  "no run or actor turn in the faults' scope was observed during the faults; generate load, or set --rate";

function unmetExpectations(
  report: ExperimentReport,
  { expect: { failedShare = 1, p99Ms = Infinity } = {} }: FaultPlan,
  what: keyof Failures,
): readonly string[] {
  const { count, answered, p99Ms: slowestMs } = statsOf(report, what, 'during');
  const failed = count === 0 ? 0 : 1 - answered / count;
  const work = `${NOUNS[what]}s`;
  return [
    ...(failed > failedShare
      ? [
          `${percent(failed)} of the ${work} did not succeed; the plan allows ${percent(failedShare)}`,
        ]
      : []),
    ...((slowestMs ?? 0) > p99Ms
      ? [`the p99 latency of ${work} was ${slowestMs?.toFixed(0)} ms; the plan allows ${p99Ms}`]
      : []),
  ];
}

/** Returns an empty text if nothing failed. */
const describeFailures = (failures: Failures): string =>
  WORK.filter((what) => failures[what].size > 0)
    .map((what) => {
      const total = failures[what].values().reduce((sum, count) => sum + count, 0);
      const codes = [...failures[what]].map(([code, count]) => `${count} ${code}`);
      return `${counted(total, NOUNS[what])} failed (${codes.join(', ')})`;
    })
    .join(', ');

function adviceOn(report: ExperimentReport): string {
  const { count, answered } = statsOf(report, 'run', 'before');
  return count > answered
    ? `${count - answered} did not succeed before the first fault, so the cluster was already unhealthy`
    : 'set expect.failedShare in the plan to allow some';
}

const describeUnread = ({ unread }: ObservedWork): readonly string[] =>
  unread === undefined ? [] : [`the application's runs could not be listed: ${unread}`];

function notesOn({ application, loadFailures }: Findings): readonly string[] {
  const { otherFailures, unfinished, silent } = application;
  const others = describeFailures(otherFailures);
  const where = loadFailures
    ? "in the application's own work, which only --rate 0 judges"
    : "outside the faults' scope, which the verdict ignores";
  return [
    ...(others ? [`${where}, ${others}`] : []),
    ...(unfinished > 0
      ? [`${counted(unfinished, 'run')} had not finished, and could not be judged`]
      : []),
    ...(loadFailures ? describeUnread(application) : []),
    ...(silent.length > 0 && !loadFailures
      ? [
          `the actor turns of ${silent.join(', ')} are unknown; an earlier release does not report them`,
        ]
      : []),
  ];
}
