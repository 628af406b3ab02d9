/** Prints and compares the reports of chaos experiments. */

import { join } from 'node:path';
import { readReport, reportsIn } from '../../api/experiments/index.ts';
import {
  alertsIn,
  describeRecovery,
  type ExperimentReport,
  PHASES,
  statsOf,
  successRateOf,
} from '../../chaos/index.ts';
import { failure } from '../../contracts/index.ts';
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
import { printTable, truncate } from '../shared/table.ts';

export interface ChaosReportOptions extends GlobalOptions {
  readonly all?: boolean;
}

/** Returns the statistics of each phase, for `--json`. */
export const phaseStatistics = (report: ExperimentReport, what: 'run' | 'ask') =>
  Object.fromEntries(PHASES.map((phase) => [phase, statsOf(report, what, phase)]));

export function showReport(report: ExperimentReport): void {
  const { verdict, reasons, recoveredAfterMs, hits, confirmed } = report;
  printLine(verdict === 'passed' ? green(bold(verdict)) : red(bold(verdict)));
  for (const reason of reasons) printLine(`  ${wrap(reason, 2)}`);
  const during = statsOf(report, 'run', 'during');
  if (verdict === 'passed' && during.answered < during.count) {
    const share = `${during.count - during.answered} of ${during.count} runs did not succeed during the faults`;
    printLine(`  ${wrap(`${share}; set \`expect\` in the fault plan to limit this`, 2)}`);
  }
  if (verdict === 'not started') return;
  if (recoveredAfterMs !== null)
    printLine(`  recovered ${describeRecovery(recoveredAfterMs)} the last fault`);
  if (confirmed.length > 0) printLine(`  fault removal confirmed by ${confirmed.join(', ')}`);
  for (const line of alertsIn(report)) printLine(`  ${wrap(line, 2)}`);
  const counts = Object.values(hits).flatMap((found) => Object.entries(found));
  const sums = new Map<string, number>();
  for (const [what, count] of counts) sums.set(what, (sums.get(what) ?? 0) + count);
  if (sums.size > 0)
    printLine(`  ${wrap([...sums].map(([what, count]) => `${count} ${what}`).join(', '), 2)}`);
  printLine();
  const rows = (['run', 'ask'] as const).flatMap((what) =>
    PHASES.map((phase) => {
      const stats = statsOf(report, what, phase);
      const { count, failed, unknown, p50Ms, p99Ms } = stats;
      const name = `${what === 'run' ? 'runs' : 'requests'} ${phase}`;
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

/** Prints one report in full, or compares several in a table. */
export async function chaosReportCommand(
  wanted: readonly string[],
  { data, json, all: isAll = false }: ChaosReportOptions,
): Promise<number> {
  const all = reportsIn(data);
  const names = isAll || wanted.length === 0 ? all.slice(0, isAll ? all.length : 1) : wanted;
  const found = names.map((name) => all.find((each) => each.includes(name)));
  const missing = found.indexOf(undefined);
  if (missing >= 0 || found.length === 0) {
    const expected =
      all.length === 0 ? 'an existing report; create one with `skein chaos run`' : all.join(', ');
    const argument = { argument: 'report', found: names[missing] ?? 'none', expected };
    return reportError(failure('ARGUMENT_INVALID', argument).error, json);
  }
  const reports = (found as readonly string[]).map((name) => ({
    name,
    report: readReport(data, name),
  }));
  const [first] = reports;
  if (json) printJson(reports.length === 1 ? first?.report : reports);
  else if (reports.length > 1 || isAll) compare(reports);
  else if (first) {
    const { title, seed, startedAtMs } = first.report;
    printLine(`${bold(title)}, seed ${seed}, ${new Date(startedAtMs).toISOString()}`);
    showReport(first.report);
    printNote(`Full report: ${join(data, 'chaos', first.name, 'report.md')}`);
    if (all.length > 1) printNote('To list all reports: skein chaos report --all');
  }
  return 0;
}

/** Compares how runs fared while the faults were active. */
function compare(
  reports: readonly { readonly name: string; readonly report: ExperimentReport }[],
): void {
  const rows = reports.map(({ name, report }) => {
    const stats = statsOf(report, 'run', 'during');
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
