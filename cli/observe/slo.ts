/**
 * `skein slo`: reports every service level objective, and prints Prometheus rules and a Grafana
 * dashboard for them.
 */

import { realPorts } from '../../host/index.ts';
import type { RuleOptions, Targets } from '../../ops/index.ts';
import {
  dim,
  type GlobalOptions,
  printHint,
  printJson,
  printLine,
  printNote,
  reportError,
  wrap,
} from '../shared/output.ts';
import { printTable } from '../shared/table.ts';
import { type ObjectiveReport, type SloReport, sloReport, type WindowLevel } from './slo-report.ts';

export interface SloOptions extends GlobalOptions, Targets {}

const SHOWN = 5;
const OF_RUNS: Readonly<Record<string, readonly [bad: string, good: string]>> = {
  runs: ['failed', 'success'],
  latency: ['slow', 'in time'],
};
const WHY_MISSING = {
  silent: 'did not answer',
  dead: 'is dead',
  'earlier-release': 'runs an earlier release',
} as const;

export async function sloCommand(options: SloOptions): Promise<number> {
  const { objective, data, json } = options;
  const report = await sloReport(data, options, realPorts.clock.wallMs());
  if (!report.ok) return reportError(report.error, json);
  const { objectives, causes, counted } = report.value;
  if (json) {
    const levels = objectives.find(({ name }) => name === 'runs')?.levels;
    printJson({ objective, levels, causes: Object.fromEntries(causes), objectives, counted });
    return 0;
  }
  for (const { name, percent, statement, levels } of objectives) {
    const columns = OF_RUNS[name];
    if (!levels || !columns) continue;
    printLine(`Objective: ${percent} % of ${statement}`);
    printLine();
    const header = ['window', 'runs', ...columns, 'error budget', 'covers'];
    const rows = Object.entries(levels).map(([window, level]) => [window, ...cellsOf(level)]);
    printTable(rows, { header, right: [1, 2, 3] });
    if (name === 'runs') printCauses(causes);
    printLine();
  }
  printCounted(
    objectives.filter(({ name }) => !OF_RUNS[name]),
    counted,
  );
  return 0;
}

function spanOf(ms: number): string {
  const units = [
    [86_400_000, 'd'],
    [3_600_000, 'h'],
    [60_000, 'min'],
  ] as const;
  const [unitMs, unit] = units.find(([least]) => ms >= least) ?? [1_000, 's'];
  return `${Math.floor((10 * ms) / unitMs) / 10} ${unit}`;
}

function cellsOf({ runs, notWell, well, burnRate, coveredMs }: WindowLevel): readonly string[] {
  const used = Math.round(burnRate * 100);
  return [
    String(runs),
    String(notWell),
    runs === 0 ? '' : `${(Math.floor(well * 10_000) / 100).toFixed(2)} %`,
    runs === 0 ? '' : used > 100 ? `${used} % used` : `${used} % used, ${100 - used} % left`,
    coveredMs === null ? '' : spanOf(coveredMs),
  ];
}

/** Prints the objectives whose events the nodes count in memory. A window that covers no more than a shorter one is left out. */
function printCounted(objectives: readonly ObjectiveReport[], counted: SloReport['counted']): void {
  if (!counted) {
    printLine('These objectives are counted by running nodes of this release, and none answered:');
    for (const { percent, statement } of objectives) printLine(`  ${percent} % of ${statement}`);
    return;
  }
  const rows = objectives.flatMap(({ percent, statement, levels }) =>
    Object.values(levels ?? {})
      .filter(({ coveredMs }, at, all) => coveredMs !== all[at - 1]?.coveredMs)
      .map((level, at) => [at === 0 ? `${percent} % of ${statement}` : '', ...cellsOf(level)]),
  );
  const header = ['objective', 'events', 'bad', 'good', 'error budget', 'covers'];
  printTable(rows, { header, right: [1, 2, 3] });
  printLine();
  const { completeMs, missing } = counted;
  const note = `Each node counts these events from its start, so they are complete for the last ${spanOf(completeMs)}. Prometheus keeps them across restarts: see skein slo rules.`;
  printLine(dim(wrap(note, 0)));
  for (const { name, problem } of missing)
    printNote(`warning: ${name} ${WHY_MISSING[problem]}, so its events are left out`);
}

function printCauses(causes: readonly (readonly [code: string, count: number])[]): void {
  if (causes.length === 0) return;
  const named = causes.slice(0, SHOWN).map(([code, count]) => `${code} ${count}`);
  printLine();
  printLine(wrap(`Failures: ${named.join(', ')}`, 10));
  printHint(dim('To list the failed runs: skein traces --errors'));
}

export async function rulesCommand(options: RuleOptions & GlobalOptions): Promise<number> {
  const { prometheusRules } = await import('../../ops/index.ts');
  const rules = prometheusRules(options);
  if (options.json) printJson((await import('yaml')).parse(rules));
  else process.stdout.write(rules);
  return 0;
}

export async function dashboardCommand(targets: Targets): Promise<number> {
  const { grafanaDashboard } = await import('../../ops/index.ts');
  process.stdout.write(grafanaDashboard(targets));
  return 0;
}
