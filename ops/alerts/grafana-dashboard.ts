/** Generates a Grafana dashboard with one panel per objective, and then one per metric. */
import { METRICS, type MetricName } from '../../telemetry/index.ts';
import { badShareOf, type ObjectiveDefinition, objectivesOf } from './objectives.ts';
import type { Targets } from './targets.ts';

interface Panel {
  readonly title: string;
  readonly description: string;
  readonly unit: string;
  readonly queries: readonly (readonly [expr: string, legend: string])[];
}

const PANEL = { width: 8, height: 7, columns: 24 };
const UNITS = { _seconds: 's', _bytes: 'bytes' } as const;
const INTERVAL = '$__rate_interval';

const objectivePanel = (objective: ObjectiveDefinition): Panel => ({
  title: `SLO: ${objective.percent} % of ${objective.statement}`,
  description: objective.advice,
  unit: 'percent',
  queries: [
    [`100 * (1 - ${badShareOf(objective, INTERVAL)})`, 'now'],
    [`100 * (1 - ${badShareOf(objective, '1d')})`, 'last day'],
    [`vector(${objective.percent})`, 'objective'],
  ],
});

function queryOf(name: MetricName): Panel['queries'][number] {
  const { kind, labels } = METRICS[name];
  if (kind === 'histogram')
    return [`histogram_quantile(0.95, sum by (le) (rate(${name}_bucket[${INTERVAL}])))`, 'p95'];
  if (name.endsWith('_timestamp_seconds')) return [`time() - ${name}`, '{{instance}}: time since'];
  const groups = labels.length > 0 ? labels : ['instance'];
  const legend = groups.map((label) => `{{${label}}}`).join(' ');
  // Every node counts all members, so a sum would multiply them.
  const aggregate = `${name === 'skein_members' ? 'max' : 'sum'} by (${groups.join(', ')})`;
  const values = kind === 'gauge' ? name : `rate(${name}[${INTERVAL}])`;
  return [`${aggregate} (${values})`, legend];
}

const metricPanel = (name: MetricName): Panel => ({
  title: name
    .replace(/^skein_|_total$/g, '')
    .replaceAll('_', ' ')
    .replace(/^./, (first) => first.toUpperCase()),
  description: METRICS[name].help,
  unit: Object.entries(UNITS).find(([ending]) => name.includes(ending))?.[1] ?? 'short',
  queries: [queryOf(name)],
});

function placed({ title, description, unit, queries }: Panel, at: number): object {
  const perRow = PANEL.columns / PANEL.width;
  return {
    id: at + 1,
    type: 'timeseries',
    title,
    description,
    gridPos: {
      w: PANEL.width,
      h: PANEL.height,
      x: (at % perRow) * PANEL.width,
      y: Math.floor(at / perRow) * PANEL.height,
    },
    datasource: { type: 'prometheus', uid: '${datasource}' },
    fieldConfig: { defaults: { unit }, overrides: [] },
    targets: queries.map(([expr, legendFormat], index) => ({
      refId: 'ABC'[index],
      expr,
      legendFormat,
    })),
  };
}

/** Returns the dashboard, as JSON. */
export function grafanaDashboard(targets: Targets): string {
  const panels = [
    ...objectivesOf(targets).map(objectivePanel),
    ...(Object.keys(METRICS) as MetricName[]).map(metricPanel),
  ].map(placed);
  const templating = {
    list: [{ name: 'datasource', type: 'datasource', query: 'prometheus', label: 'Prometheus' }],
  };
  const board = { title: 'Skein', uid: 'skein', schemaVersion: 39, refresh: '30s' };
  const time = { from: 'now-3h', to: 'now' };
  return `${JSON.stringify({ ...board, time, templating, panels }, null, 2)}\n`;
}
