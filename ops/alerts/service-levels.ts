/**
 * How well a cluster serves its users, and when somebody has to be woken: the share of runs that end well, against what was promised, and what else
 * does not wait until morning. Rules and a dashboard for Prometheus and Grafana are made from this.
 */
import { stringify } from 'yaml';
import { ERROR_TABLE, type ErrorCode } from '../../contracts/index.ts';
import { METRICS, type MetricName } from '../../telemetry/index.ts';

/** Runs that ended, by their outcome code or OK. */
export type Ends = Readonly<Record<string, number>>;

/** Whoever asked for the wrong thing, or changed their mind, was served well. */
const AS_WISHED: ReadonlySet<string> = new Set(['RUN_CANCELLED', 'APPROVAL_DENIED', 'HALTED']);
const isWell = (code: string): boolean =>
  code === 'OK' || AS_WISHED.has(code) || ERROR_TABLE[code as ErrorCode]?.category === 'input';

/** What was promised. */
export interface Objective {
  /** Of a hundred runs so many are to end well. */
  readonly percent: number;
}
/** For how long a promise counts. */
export const DAYS = 30;

export interface Level {
  readonly runs: number;
  readonly notWell: number;
  /** 0 to 1; of no runs all. */
  readonly well: number;
  /** How fast the failures that are allowed are used up: with 1 they last exactly as long as they are to. */
  readonly burnRate: number;
}

/** How well runs ended, against what was promised. */
export function levelOf(ends: Ends, { percent }: Objective): Level {
  const all = Object.entries(ends);
  const sum = (some: typeof all): number => some.reduce((total, [, count]) => total + count, 0);
  const [runs, notWell] = [sum(all), sum(all.filter(([code]) => !isWell(code)))];
  const share = runs === 0 ? 0 : notWell / runs;
  return { runs, notWell, well: 1 - share, burnRate: share / (1 - percent / 100) };
}

/** Codes of runs that did not end well, most frequent first. */
export const causesIn = (ends: Ends): readonly (readonly [code: string, count: number])[] =>
  Object.entries(ends)
    .filter(([code]) => !isWell(code))
    .sort(([, a], [, b]) => b - a);

/** So many times as fast as it may: what 30 days allow is gone in two. */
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

/** What does not wait until morning, or until the end of the week, however runs end. */
const ALERTS: readonly Rule[] = [
  alert(
    'SkeinNodeNotReady',
    'page',
    ['skein_ready == 0', '5m'],
    [
      '{{ $labels.instance }} takes no work',
      '/readyz at the same address and skein status say why.',
    ],
  ),
  alert(
    'SkeinJournalStands',
    'page',
    ['skein_journal_writable == 0', '1m'],
    [
      'The journal of {{ $labels.instance }} takes nothing',
      'No new effect begins there. Is its disk full? skein doctor names the cause.',
    ],
  ),
  alert(
    'SkeinStoreAway',
    'ticket',
    ['skein_degraded == 1', '10m'],
    [
      '{{ $labels.instance }} works without its store',
      'Large values stay in its journal, and older ones may not be read. skein status says why.',
    ],
  ),
  alert(
    'SkeinDiskFills',
    'ticket',
    ['predict_linear(skein_disk_free_bytes[1h], 4 * 3600) < 0', '10m'],
    [
      'The disk of {{ $labels.instance }} is full in four hours',
      'Make room, or keep less: --keep-runs, --journal-size.',
    ],
  ),
  alert(
    'SkeinCallsWait',
    'ticket',
    [
      'histogram_quantile(0.95, sum by (le) (rate(skein_slot_wait_seconds_bucket[10m]))) > 5',
      '10m',
    ],
    [
      'Calls of skills wait for more than 5 s for a slot',
      'More nodes, threads or --slots; skein traces --slow shows who waits.',
    ],
  ),
  alert(
    'SkeinNatsAway',
    'page',
    ['skein_nats_connected == 0', '2m'],
    [
      '{{ $labels.instance }} has no NATS',
      'The nodes do not hear each other: look after nats-server.',
    ],
  ),
  alert(
    'SkeinResultsDisputed',
    'ticket',
    ['increase(skein_verifications_total{result="disputed"}[15m]) > 0'],
    [
      'Results of {{ $labels.skill }} are disputed',
      'It does not give the same twice, or somebody lies: skein traces --errors --skill {{ $labels.skill }}.',
    ],
  ),
  alert(
    'SkeinSkillQuarantined',
    'ticket',
    ['skein_quarantined_skills > 0'],
    [
      '{{ $labels.instance }} has put a skill in quarantine',
      'Its hosts died again and again: skein logs --level error.',
    ],
  ),
  alert(
    'SkeinPeopleAreAwaited',
    'ticket',
    ['skein_approvals_waiting > 0', '1h'],
    ['Actions have waited for people for an hour', 'skein approvals ls'],
  ),
];

/** Rules for Prometheus. Two windows each, so that it neither cries at once nor goes on after the end: https://sre.google/workbook/alerting-on-slos/ */
export function prometheusRules({ percent }: Objective): string {
  const well = ['OK', ...Object.keys(ERROR_TABLE).filter(isWell)].join('|');
  const allowed = Number((1 - percent / 100).toPrecision(6));
  const burns = (times: number, short: string, long: string): string =>
    [long, short].map((window) => `${shareOver(window)} > ${times} * ${allowed}`).join(' and ');
  const why = 'skein traces --errors shows the runs, skein slo what most of them failed of.';
  const recorded = windows.map((window) => ({
    record: shareOver(window),
    expr: `(sum(rate(skein_runs_total{code!~"${well}"}[${window}])) or vector(0)) / sum(rate(skein_runs_total[${window}]))`,
  }));
  const alerts = [
    alert(
      'SkeinRunsFail',
      'page',
      [burns(FAST_BURN, '5m', '1h')],
      [`Runs fail so fast that what ${DAYS} days allow is gone in two`, why],
    ),
    alert(
      'SkeinRunsFailSlowly',
      'ticket',
      [burns(6, '30m', '6h')],
      [`Runs fail so fast that what ${DAYS} days allow is gone in five`, why],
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

/** A dashboard for Grafana: a panel for each metric, in the order of their table. */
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
