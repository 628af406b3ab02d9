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
const TENANT_SERIES_SHOWN = 20;
const INTERVAL = '$__rate_interval';
const NODE_LEGEND = '{{node_name}} {{instance}}';
const DEPRECATED: readonly MetricName[] = ['skein_runs'];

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

/** Adds `node_name` to a result by instance. An instance without `skein_node_info` keeps its value. */
const withNodeName = (expr: string): string =>
  `(${expr}) * on (instance) group_left (node_name) topk by (instance) (1, skein_node_info) or on (instance) (${expr})`;

function queryOf(name: MetricName): Panel['queries'][number] {
  const { kind, labels, isClusterWide, isByTenant } = METRICS[name];
  if (kind === 'histogram')
    return [`histogram_quantile(0.95, sum by (le) (rate(${name}_bucket[${INTERVAL}])))`, 'p95'];
  if (name.endsWith('_timestamp_seconds'))
    return [withNodeName(`time() - ${name}`), `${NODE_LEGEND}: time since`];
  const values = kind === 'gauge' ? name : `rate(${name}[${INTERVAL}])`;
  if (labels.length === 0)
    return isClusterWide
      ? [`max(${values})`, 'cluster']
      : [withNodeName(`sum by (instance) (${values})`), NODE_LEGEND];
  if (isByTenant) {
    const top = `topk(${TENANT_SERIES_SHOWN}, ${kind === 'gauge' && !name.endsWith('_runs') ? 'max' : 'sum'} by (${labels.join(', ')}) (${values}))`;
    return [top, labels.map((label) => `{{${label}}}`).join(' ')];
  }
  const legend = labels.map((label) => `{{${label}}}`).join(' ');
  return [`${isClusterWide ? 'max' : 'sum'} by (${labels.join(', ')}) (${values})`, legend];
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
    ...(Object.keys(METRICS) as MetricName[])
      .filter((name) => !DEPRECATED.includes(name))
      .map(metricPanel),
  ].map(placed);
  const templating = {
    list: [{ name: 'datasource', type: 'datasource', query: 'prometheus', label: 'Prometheus' }],
  };
  const board = { title: 'Skein', uid: 'skein', schemaVersion: 39, refresh: '30s' };
  const time = { from: 'now-3h', to: 'now' };
  return `${JSON.stringify({ ...board, time, templating, panels }, null, 2)}\n`;
}
