/**
 * `skein slo`: compares the run success rate with its objective, and prints Prometheus rules and a
 * Grafana dashboard.
 */

import { realPorts } from '../../host/index.ts';
import type { OutcomeCounts } from '../../ops/index.ts';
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

export interface SloOptions extends GlobalOptions {
  /** The percentage of runs that should succeed. */
  readonly objective: number;
}

const HOUR_MS = 3_600_000;
const SHOWN = 5;

export async function sloCommand({ objective: percent, data, json }: SloOptions): Promise<number> {
  const { failureCauses, SLO_WINDOW_DAYS, serviceLevelOf } = await import('../../ops/index.ts');
  const nowMs = realPorts.clock.wallMs();
  const spans = {
    'last hour': 1,
    'last day': 24,
    [`last ${SLO_WINDOW_DAYS} days`]: SLO_WINDOW_DAYS * 24,
  };
  const levels: Record<string, ReturnType<typeof serviceLevelOf>> = {};
  let ends: OutcomeCounts = {};
  for (const [span, hours] of Object.entries(spans)) {
    const found = await askJournals(data, { kind: 'ends', sinceMs: nowMs - hours * HOUR_MS });
    if (!found.ok) return reportError(found.error, json);
    ends = found.value;
    levels[span] = serviceLevelOf(ends, { percent });
  }
  const causes = failureCauses(ends);
  if (json) {
    printJson({ objective: percent, levels, causes: Object.fromEntries(causes) });
    return 0;
  }
  printLine(`Objective: ${percent} % of runs succeed`);
  printLine();
  const rows = Object.entries(levels).map(([span, { runs, notWell, well, burnRate }]) => [
    span,
    String(runs),
    String(notWell),
    `${(Math.floor(well * 10_000) / 100).toFixed(2)} %`,
    runs === 0 ? '' : `${Math.round(burnRate * 100)} % used`,
  ]);
  printTable(rows, {
    header: ['window', 'runs', 'failed', 'success', 'error budget'],
    right: [1, 2, 3],
  });
  if (causes.length === 0) return 0;
  const named = causes.slice(0, SHOWN).map(([code, count]) => `${code} ${count}`);
  printLine();
  printLine(wrap(`Failures: ${named.join(', ')}`, 10));
  printLine(dim('To list the failed runs: skein traces --errors'));
  return 0;
}

export async function rulesCommand({ objective: percent }: SloOptions): Promise<number> {
  const { prometheusRules } = await import('../../ops/index.ts');
  process.stdout.write(prometheusRules({ percent }));
  return 0;
}

export async function dashboardCommand(): Promise<number> {
  const { grafanaDashboard } = await import('../../ops/index.ts');
  process.stdout.write(grafanaDashboard());
  return 0;
}
