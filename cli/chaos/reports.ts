/** Prints and compares the reports of chaos experiments. */

import { join } from 'node:path';
import { readReport, reportsIn } from '../../api/experiments/index.ts';
import type { ExperimentSummaryView, ExperimentView } from '../../api/index.ts';
import {
  alertsIn,
  describeRecovery,
  type ExperimentReport,
  operationsIn,
  PHASES,
  statsOf,
  successRateOf,
} from '../../chaos/index.ts';
import { failure, type Result, success } from '../../contracts/index.ts';
import {
  bold,
  formatDuration,
  type GlobalOptions,
  green,
  printJson,
  printLine,
  printNote,
  red,
  reportError,
  wrap,
} from '../shared/output.ts';
import { remoteOf } from '../shared/remote.ts';
import { printTable, truncate } from '../shared/table.ts';

export interface ChaosReportOptions extends GlobalOptions {
  readonly all?: boolean;
}

type Operation = ExperimentReport['samples'][number]['what'];

/** The name of each operation in the HTTP API. */
const FIGURES: Readonly<Record<Operation, string>> = {
  run: 'runs',
  turn: 'turns',
  ask: 'questions',
};

/** Returns the statistics of each phase, for `--json`. */
export const phaseStatistics = (report: ExperimentReport, what: Operation) =>
  Object.fromEntries(PHASES.map((phase) => [phase, statsOf(report, what, phase)]));

type Phase = (typeof PHASES)[number];
type PhaseStats = ReturnType<typeof statsOf>;

/** What is printed of an experiment, from a stored report or from the HTTP API. */
interface Outcome
  extends Pick<ExperimentReport, 'title' | 'seed' | 'reasons' | 'recoveredAfterMs' | 'confirmed'> {
  readonly verdict: string;
  readonly startedAt: string;
  readonly alerts: readonly string[];
  /** The effects of the faults, with a count for each node that had one. */
  readonly hits: readonly (readonly [what: string, count: number])[];
  readonly operations: readonly Operation[];
  readonly stats: (what: Operation, phase: Phase) => PhaseStats;
  /** What `--json` prints. */
  readonly json: object;
}

export const outcomeOfReport = (report: ExperimentReport): Outcome => ({
  ...report,
  startedAt: new Date(report.startedAtMs).toISOString(),
  alerts: alertsIn(report),
  hits: Object.values(report.hits).flatMap((found) => Object.entries(found)),
  operations: operationsIn(report),
  stats: (what, phase) => statsOf(report, what, phase),
  json: report,
});

export const outcomeOfView = ({ picture: _picture, ...view }: ExperimentView): Outcome => ({
  ...view,
  confirmed: view.undoneBy,
  alerts: view.alerts.map((what) => `alert: ${what}`),
  hits: view.hits.map(({ what, count }) => [what, count]),
  operations: (['run', 'turn', 'ask'] as const).filter((what) =>
    view.figures.some((each) => each.what === FIGURES[what]),
  ),
  stats: (what, phase) =>
    view.figures.find((each) => each.what === FIGURES[what] && each.when === phase) as PhaseStats,
  json: view,
});

export function showOutcome(outcome: Outcome): void {
  const { verdict, reasons, recoveredAfterMs, hits, confirmed, alerts } = outcome;
  printLine(verdict === 'passed' ? green(bold(verdict)) : red(bold(verdict)));
  for (const reason of reasons) printLine(`  ${wrap(reason, 2)}`);
  const during = outcome.stats('run', 'during');
  if (verdict === 'passed' && during.answered < during.count) {
    const share = `${during.count - during.answered} of ${during.count} runs did not succeed during the faults`;
    printLine(`  ${wrap(`${share}; set \`expect\` in the fault plan to limit this`, 2)}`);
  }
  if (verdict === 'not started') return;
  if (recoveredAfterMs !== null)
    printLine(`  recovered ${describeRecovery(recoveredAfterMs)} the last fault`);
  if (confirmed.length > 0) printLine(`  fault removal confirmed by ${confirmed.join(', ')}`);
  for (const line of alerts) printLine(`  ${wrap(line, 2)}`);
  const sums = new Map<string, number>();
  for (const [what, count] of hits) sums.set(what, (sums.get(what) ?? 0) + count);
  if (sums.size > 0)
    printLine(`  ${wrap([...sums].map(([what, count]) => `${count} ${what}`).join(', '), 2)}`);
  printLine();
  const rows = outcome.operations.flatMap((what) =>
    PHASES.map((phase) => {
      const stats = outcome.stats(what, phase);
      const { count, failed, unknown, p50Ms, p99Ms } = stats;
      const name = `${what === 'ask' ? 'requests' : FIGURES[what]} ${phase}`;
      return [
        name,
        `${count}`,
        successRateOf(stats),
        `${failed}`,
        `${unknown}`,
        latency(p50Ms),
        latency(p99Ms),
      ];
    }),
  );
  const header = ['phase', 'count', 'succeeded', 'failed', 'unknown', 'p50', 'p99'];
  printTable(rows, { header, right: [1, 2, 3, 4, 5, 6] });
}

const latency = (ms: number | null): string => (ms === null ? '-' : formatDuration(ms));

/** Lists the names of the reports, newest first. */
async function reportNames(data: string): Promise<Result<readonly string[]>> {
  const remote = remoteOf();
  if (!remote) return success(reportsIn(data));
  type Listed = { readonly experiments: readonly ExperimentSummaryView[] };
  const listed = await remote.call<Listed>('GET', '/v1/experiments');
  return listed.ok ? success(listed.value.experiments.map(({ id }) => id)) : listed;
}

async function outcomeNamed(data: string, name: string): Promise<Result<Outcome>> {
  const remote = remoteOf();
  if (!remote) return success(outcomeOfReport(readReport(data, name)));
  const path = `/v1/experiments/${encodeURIComponent(name)}`;
  const view = await remote.call<ExperimentView>('GET', path);
  return view.ok ? success(outcomeOfView(view.value)) : view;
}

const WHERE_REPORTS_ARE =
  'A report is kept only by the node that ran the experiment, so give its --url or --data. To create one, run `skein chaos run`.';

/** Prints one report in full, or compares several in a table. */
export async function chaosReportCommand(
  wanted: readonly string[],
  { data, json, all: isAll = false }: ChaosReportOptions,
): Promise<number> {
  const listed = await reportNames(data);
  if (!listed.ok) return reportError(listed.error, json);
  const all = listed.value;
  const names = isAll || wanted.length === 0 ? all.slice(0, isAll ? all.length : 1) : wanted;
  const found = names.map((name) => all.find((each) => each.includes(name)));
  const missing = found.indexOf(undefined);
  if (missing >= 0 || found.length === 0) {
    const expected = all.length === 0 ? `a report, but ${data} has none` : all.join(', ');
    const argument = { argument: 'report', found: names[missing] ?? 'none', expected };
    return reportError(failure('ARGUMENT_INVALID', argument).error, json, WHERE_REPORTS_ARE);
  }
  const reports: { readonly name: string; readonly report: Outcome }[] = [];
  for (const name of found as readonly string[]) {
    const outcome = await outcomeNamed(data, name);
    if (!outcome.ok) return reportError(outcome.error, json);
    reports.push({ name, report: outcome.value });
  }
  const [first] = reports;
  const whole = reports.map(({ name, report }) => ({ name, report: report.json }));
  if (json) printJson(reports.length === 1 ? first?.report.json : whole);
  else if (reports.length > 1 || isAll) compare(reports);
  else if (first) {
    const { title, seed, startedAt } = first.report;
    printLine(`${bold(title)}, seed ${seed}, ${startedAt}`);
    showOutcome(first.report);
    if (!remoteOf()) printNote(`Full report: ${join(data, 'chaos', first.name, 'report.md')}`);
    if (all.length > 1) printNote('To list all reports: skein chaos report --all');
  }
  return 0;
}

/** Compares how runs fared while the faults were active. */
function compare(reports: readonly { readonly name: string; readonly report: Outcome }[]): void {
  const rows = reports.map(({ name, report }) => {
    const stats = report.stats('run', 'during');
    const verdict = (report.verdict === 'passed' ? green : red)(report.verdict);
    return [
      truncate(name.slice(5), 34),
      verdict,
      successRateOf(stats),
      latency(stats.p50Ms),
      latency(stats.p99Ms),
    ];
  });
  printTable(rows, {
    header: ['experiment', 'verdict', 'succeeded', 'p50', 'p99'],
    right: [2, 3, 4],
  });
}
