/**
 * `skein slo`: compares the success rate and the latency of runs with their objectives, and prints
 * Prometheus rules and a Grafana dashboard for all objectives.
 */

import { realPorts } from '../../host/index.ts';
import type { OutcomeCounts, RuleOptions, ServiceLevel, Targets } from '../../ops/index.ts';
import { askJournals } from '../shared/ask-node.ts';
import {
  dim,
  type GlobalOptions,
  printJson,
  printLine,
  reportError,
  wrap,
} from '../shared/output.ts';
import { printTable } from '../shared/table.ts';

export interface SloOptions extends GlobalOptions, Targets {}

/** The service level of each window. */
type Levels = Record<string, ServiceLevel>;

const HOUR_MS = 3_600_000;
const SHOWN = 5;

export async function sloCommand(options: SloOptions): Promise<number> {
  const { objective, latencyObjective, latencyThreshold, data, json } = options;
  const { failureCauses, latencyLevelOf, objectivesOf, SLO_WINDOW_DAYS, serviceLevelOf } =
    await import('../../ops/index.ts');
  const nowMs = realPorts.clock.wallMs();
  const spans = {
    'last hour': 1,
    'last day': 24,
    [`last ${SLO_WINDOW_DAYS} days`]: SLO_WINDOW_DAYS * 24,
  };
  const success: Levels = {};
  const latency: Levels = {};
  let ends: OutcomeCounts = {};
  for (const [span, hours] of Object.entries(spans)) {
    const query = { kind: 'ends', sinceMs: nowMs - hours * HOUR_MS, marksMidway: true } as const;
    const found = await askJournals(data, query);
    if (!found.ok) return reportError(found.error, json);
    const timed = await askJournals(data, { ...query, withinMs: latencyThreshold * 1_000 });
    if (!timed.ok) return reportError(timed.error, json);
    ends = found.value;
    success[span] = serviceLevelOf(ends, { percent: objective });
    latency[span] = latencyLevelOf(timed.value, { percent: latencyObjective });
  }
  const causes = failureCauses(ends);
  const computed: Readonly<Record<string, Levels>> = { runs: success, latency };
  const objectives = objectivesOf(options).map(({ name, percent, statement, alert }) => ({
    name,
    percent,
    statement,
    alerts: [`${alert}FastBurn`, `${alert}SlowBurn`],
    levels: computed[name] ?? null,
  }));
  if (json) {
    printJson({ objective, levels: success, causes: Object.fromEntries(causes), objectives });
    return 0;
  }
  for (const { name, percent, statement, levels } of objectives) {
    if (!levels) continue;
    printLine(`Objective: ${percent} % of ${statement}`);
    printLine();
    printLevels(levels, name === 'runs' ? ['failed', 'success'] : ['slow', 'in time']);
    if (name === 'runs') printCauses(causes);
    printLine();
  }
  printLine('Prometheus evaluates these objectives, with the rules from skein slo rules:');
  for (const { percent, statement, levels } of objectives)
    if (!levels) printLine(`  ${percent} % of ${statement}`);
  return 0;
}

function printLevels(levels: Levels, columns: readonly [bad: string, good: string]): void {
  const rows = Object.entries(levels).map(([span, { runs, notWell, well, burnRate }]) => [
    span,
    String(runs),
    String(notWell),
    `${(Math.floor(well * 10_000) / 100).toFixed(2)} %`,
    runs === 0 ? '' : `${Math.round(burnRate * 100)} % used`,
  ]);
  printTable(rows, { header: ['window', 'runs', ...columns, 'error budget'], right: [1, 2, 3] });
}

function printCauses(causes: readonly (readonly [code: string, count: number])[]): void {
  if (causes.length === 0) return;
  const named = causes.slice(0, SHOWN).map(([code, count]) => `${code} ${count}`);
  printLine();
  printLine(wrap(`Failures: ${named.join(', ')}`, 10));
  printLine(dim('To list the failed runs: skein traces --errors'));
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
