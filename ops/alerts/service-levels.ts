/**
 * The service level objective (SLO) for the share of successful runs, and the Prometheus rules and
 * Grafana dashboard that are generated from it.
 */
import { stringify } from 'yaml';
import { ERROR_TABLE, type ErrorCode } from '../../contracts/index.ts';
import { STORAGE_ADVICE, STORAGE_RATIOS } from '../../runs/index.ts';
import { METRICS, type MetricName } from '../../telemetry/index.ts';

/** The number of finished runs, by error code or OK. */
export type OutcomeCounts = Readonly<Record<string, number>>;

/** Deliberate outcomes do not count against the SLO. Neither does invalid input. */
const DELIBERATE_OUTCOMES: ReadonlySet<string> = new Set([
  'RUN_CANCELLED',
  'APPROVAL_DENIED',
  'HALTED',
]);
const meetsSlo = (code: string): boolean =>
  code === 'OK' ||
  DELIBERATE_OUTCOMES.has(code) ||
  ERROR_TABLE[code as ErrorCode]?.category === 'input';

/** A service level objective. */
export interface Objective {
  /** The percentage of runs that must succeed. */
  readonly percent: number;
}
/** The SLO window, in days. */
export const SLO_WINDOW_DAYS = 30;

export interface ServiceLevel {
  readonly runs: number;
  readonly notWell: number;
  /** The success ratio, from 0 to 1. It is 1 if there were no runs. */
  readonly well: number;
  /**
   * The rate at which the error budget is consumed. At 1, the budget lasts exactly one SLO window.
   */
  readonly burnRate: number;
}

/** Computes the success ratio and the burn rate against an objective. */
export function serviceLevelOf(ends: OutcomeCounts, { percent }: Objective): ServiceLevel {
  const all = Object.entries(ends);
  const sum = (some: typeof all): number => some.reduce((total, [, count]) => total + count, 0);
  const [runs, notWell] = [sum(all), sum(all.filter(([code]) => !meetsSlo(code)))];
  const share = runs === 0 ? 0 : notWell / runs;
  return { runs, notWell, well: 1 - share, burnRate: share / (1 - percent / 100) };
}

/** Returns the error codes that count against the SLO, most frequent first. */
export const failureCauses = (
  ends: OutcomeCounts,
): readonly (readonly [code: string, count: number])[] =>
  Object.entries(ends)
    .filter(([code]) => !meetsSlo(code))
    .sort(([, a], [, b]) => b - a);

/** The burn rate at which a 30-day error budget lasts two days. */
export const FAST_BURN = 14.4;

interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly labels: { readonly severity: 'page' | 'ticket' };
  readonly annotations: { readonly summary: string; readonly description: string };
}

const alert = (
  name: string,
  severity: Rule['labels']['severity'],
  [expr, duration]: readonly [expr: string, duration?: string],
  [summary, description]: readonly [summary: string, description: string],
): Rule => ({
  alert: name,
  expr,
  ...(duration === undefined ? {} : { for: duration }),
  labels: { severity },
  annotations: { summary, description },
});

const windows = ['5m', '30m', '1h', '6h'] as const;
const shareOver = (window: string): string => `skein:runs_not_well:ratio_${window}`;

const storageAbove = (ratio: number): string =>
  `max(skein_cluster_storage_bytes / skein_cluster_storage_limit_bytes) >= ${ratio}`;

/** The alerts that do not depend on the SLO. */
const ALERTS: readonly Rule[] = [
  alert(
    'SkeinNodeNotReady',
    'page',
    ['skein_ready == 0', '5m'],
    [
      '{{ $labels.instance }} is not ready',
      'GET /readyz on the same address, or skein status, shows the reason.',
    ],
  ),
  alert(
    'SkeinJournalUnwritable',
    'page',
    ['skein_journal_writable == 0', '1m'],
    [
      'The journal of {{ $labels.instance }} is not writable',
      'The node cannot start new effects. Its disk may be full. Run skein doctor to find the cause.',
    ],
  ),
  alert(
    'SkeinBlobStoreUnavailable',
    'ticket',
    ['skein_degraded == 1', '10m'],
    [
      '{{ $labels.instance }} is degraded',
      'It cannot reach its blob store, or a stream of the cluster is full. skein status shows the reason.',
    ],
  ),
  alert(
    'SkeinClusterStorageFillingUp',
    'ticket',
    [storageAbove(STORAGE_RATIOS.warning), '10m'],
    ["The cluster's storage is filling up", `${STORAGE_ADVICE}.`],
  ),
  alert(
    'SkeinClusterStorageFull',
    'page',
    [storageAbove(STORAGE_RATIOS.full), '1m'],
    ["The cluster's storage is full, so new runs are refused", `${STORAGE_ADVICE}.`],
  ),
  alert(
    'SkeinPartitionsUnowned',
    'page',
    ['max(skein_partitions_unowned) > 0', '2m'],
    [
      'Some partitions have no owner',
      'Their runs cannot be read or continued. Run skein status and skein doctor.',
    ],
  ),
  alert(
    'SkeinDiskFillingUp',
    'ticket',
    ['predict_linear(skein_disk_free_bytes[1h], 4 * 3600) < 0', '10m'],
    [
      'The disk of {{ $labels.instance }} is predicted to fill within four hours',
      'Free disk space, or reduce retention with --keep-runs or --journal-size.',
    ],
  ),
  alert(
    'SkeinSlotWaitHigh',
    'ticket',
    [
      'histogram_quantile(0.95, sum by (le) (rate(skein_slot_wait_seconds_bucket[10m]))) > 5',
      '10m',
    ],
    [
      'The 95th percentile of the wait for a skill slot exceeds 5 s',
      'Add nodes, threads or --slots. skein traces --slow shows which calls wait.',
    ],
  ),
  alert(
    'SkeinNatsUnreachable',
    'page',
    ['skein_nats_connected == 0', '2m'],
    [
      '{{ $labels.instance }} is disconnected from NATS',
      'The nodes cannot communicate. Check nats-server.',
    ],
  ),
  alert(
    'SkeinResultsDisputed',
    'ticket',
    ['increase(skein_verifications_total{result="disputed"}[15m]) > 0'],
    [
      'Results of {{ $labels.skill }} are disputed',
      'The skill is nondeterministic, or a node returns wrong results. Run skein traces --errors --skill {{ $labels.skill }}.',
    ],
  ),
  alert(
    'SkeinSkillQuarantined',
    'ticket',
    ['skein_quarantined_skills > 0'],
    [
      '{{ $labels.instance }} has quarantined a skill',
      "The skill's host processes crashed repeatedly. Run skein logs --level error.",
    ],
  ),
  alert(
    'SkeinApprovalsPending',
    'ticket',
    ['skein_approvals_waiting > 0', '1h'],
    ['Approval requests have been pending for an hour', 'List them with skein approvals ls.'],
  ),
];

/**
 * Generates the Prometheus rules. Each burn-rate alert uses two windows, so that it neither fires
 * on a spike nor keeps firing after recovery: https://sre.google/workbook/alerting-on-slos/
 */
export function prometheusRules({ percent }: Objective): string {
  const well = ['OK', ...Object.keys(ERROR_TABLE).filter(meetsSlo)].join('|');
  const allowed = Number((1 - percent / 100).toPrecision(6));
  const burns = (times: number, short: string, long: string): string =>
    [long, short].map((window) => `${shareOver(window)} > ${times} * ${allowed}`).join(' and ');
  const why =
    'skein traces --errors lists the failed runs, and skein slo shows the most common errors.';
  const recorded = windows.map((window) => ({
    record: shareOver(window),
    expr: `(sum(rate(skein_runs_total{code!~"${well}"}[${window}])) or vector(0)) / sum(rate(skein_runs_total[${window}]))`,
  }));
  const alerts = [
    alert(
      'SkeinErrorBudgetFastBurn',
      'page',
      [burns(FAST_BURN, '5m', '1h')],
      [`At the current burn rate, the ${SLO_WINDOW_DAYS}-day error budget lasts two days`, why],
    ),
    alert(
      'SkeinErrorBudgetSlowBurn',
      'ticket',
      [burns(6, '30m', '6h')],
      [`At the current burn rate, the ${SLO_WINDOW_DAYS}-day error budget lasts five days`, why],
    ),
    ...ALERTS,
  ];
  return stringify(
    {
      groups: [
        { name: 'skein-levels', interval: '30s', rules: recorded },
        { name: 'skein-alerts', rules: alerts },
      ],
    },
    { lineWidth: 0 },
  );
}

const PANEL = { width: 8, height: 7, columns: 24 };
const UNITS = { _seconds: 's', _bytes: 'bytes' } as const;

/** Generates a Grafana dashboard with one panel per metric, in the order of the metrics table. */
export function grafanaDashboard(): string {
  const panels = Object.entries(METRICS).map(([name, { kind, help, labels }], at) => {
    const by = labels.length > 0 ? ` by (${labels.join(', ')})` : ' by (instance)';
    const [expr, legend] =
      kind === 'histogram'
        ? [`histogram_quantile(0.95, sum by (le) (rate(${name}_bucket[$__rate_interval])))`, 'p95']
        : [
            kind === 'gauge' ? `sum${by} (${name})` : `sum${by} (rate(${name}[$__rate_interval]))`,
            (labels.length > 0 ? labels : ['instance']).map((label) => `{{${label}}}`).join(' '),
          ];
    const unit = Object.entries(UNITS).find(([ending]) => name.includes(ending))?.[1] ?? 'short';
    const perRow = PANEL.columns / PANEL.width;
    return {
      id: at + 1,
      type: 'timeseries',
      title: titleOf(name as MetricName),
      description: help,
      gridPos: {
        w: PANEL.width,
        h: PANEL.height,
        x: (at % perRow) * PANEL.width,
        y: Math.floor(at / perRow) * PANEL.height,
      },
      datasource: { type: 'prometheus', uid: '${datasource}' },
      fieldConfig: { defaults: { unit }, overrides: [] },
      targets: [{ refId: 'A', expr, legendFormat: legend }],
    };
  });
  const templating = {
    list: [{ name: 'datasource', type: 'datasource', query: 'prometheus', label: 'Prometheus' }],
  };
  const board = { title: 'Skein', uid: 'skein', schemaVersion: 39, refresh: '30s' };
  const time = { from: 'now-3h', to: 'now' };
  return `${JSON.stringify({ ...board, time, templating, panels }, null, 2)}\n`;
}

const titleOf = (name: MetricName): string =>
  name
    .replace(/^skein_|_total$/g, '')
    .replaceAll('_', ' ')
    .replace(/^./, (first) => first.toUpperCase());
