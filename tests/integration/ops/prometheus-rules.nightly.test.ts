/** `promtool test rules` evaluates the output of `skein slo rules` on synthetic series. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { promtool } from '../../support/prometheus.ts';
import { dataDir } from '../../support/skein-command.ts';

const folder = dataDir();
afterAll(() => folder.remove());

/** The values of each series, one per minute, in promtool's notation. */
type Series = Readonly<Record<string, string>>;
/** Exactly these alerts fire at each minute. */
type Expected = Readonly<Record<number, readonly string[]>>;

async function check(series: Series, expected: Expected, flags: string[] = []): Promise<void> {
  const rules = await skeinInProcess(['slo', 'rules', ...flags], folder.path);
  writeFileSync(join(folder.path, 'rules.yml'), rules.stdout);
  const test = {
    interval: '1m',
    input_series: Object.entries({ skein_ready: '1x120', ...series }).map(([name, values]) => ({
      series: name,
      values,
    })),
    promql_expr_test: Object.entries(expected).map(([minute, alerts]) => ({
      expr: 'group by (alertname) (ALERTS{alertstate="firing"})',
      eval_time: `${minute}m`,
      exp_samples: alerts.map((name) => ({ labels: `{alertname="${name}"}`, value: 1 })),
    })),
  };
  const file = join(folder.path, 'test.yml');
  const order = ['skein-levels', 'skein-alerts'];
  const suite = { rule_files: ['rules.yml'], group_eval_order: order, tests: [test] };
  writeFileSync(file, JSON.stringify(suite));
  expect(await promtool(['test', 'rules', file])).toContain('SUCCESS');
}

it('offers every alert name of release 7ea7b46b with --legacy-names, and fires each alert once', async () => {
  const { stdout } = await skeinInProcess(['slo', 'rules', '--legacy-names'], folder.path);
  const released = `RunsFail RunsFailSlowly NodeNotReady JournalStands StoreAway DiskFills CallsWait
    NatsAway ResultsDisputed SkillQuarantined PeopleAreAwaited`.split(/\s+/);
  for (const name of released) expect(stdout).toContain(`alert: Skein${name}\n`);
  await check({ skein_nats_connected: '0x10' }, { 5: ['SkeinNatsAway'] }, ['--legacy-names']);
});

/** Returns the series for good and bad events, given the values of each and of their sum. */
type Events = (values: { good: string; bad: string; all: string }) => Series;
const outcomes =
  (goodSeries: string, badSeries: string, ignored?: string): Events =>
  ({ good, bad, all }) => ({
    [goodSeries]: good,
    [badSeries]: bad,
    ...(ignored ? { [ignored]: all } : {}),
  });
const durations =
  (histogram: string, le: string): Events =>
  ({ good, all }) => ({
    [`${histogram}_bucket{le="${le}"}`]: good,
    [`${histogram}_bucket{le="300"}`]: all,
    [`${histogram}_count`]: all,
  });

/** For 20 minutes, `bad` of 10,000 events a minute are bad. After that, none is. */
const incident = (bad: number) => ({
  good: `0+${10_000 - bad}x20 ${(10_000 - bad) * 20 + 10_000}+10000x60`,
  bad: `0+${bad}x20 ${bad * 20}x60`,
  all: '0+10000x81',
});

const RUN_LATENCY = durations('skein_run_duration_seconds', '10');
const OBJECTIVES: readonly (readonly [alert: string, flag: string, budget: number, Events])[] = [
  [
    'SkeinErrorBudget',
    '--objective',
    100,
    outcomes(
      'skein_runs_total{code="OK"}',
      'skein_runs_total{code="HTTP_STATUS"}',
      'skein_runs_total{code="RUN_CANCELLED"}',
    ),
  ],
  [
    'SkeinErrorBudget',
    '--objective',
    100,
    outcomes(
      'skein_runs_total{code="OK"}',
      'skein_midway_failures_total',
      'skein_runs_total{code="INPUT_INVALID"}',
    ),
  ],
  ['SkeinRunLatency', '--latency-objective', 500, RUN_LATENCY],
  [
    'SkeinDispatchLatency',
    '--dispatch-objective',
    100,
    durations('skein_dispatch_seconds', '0.01'),
  ],
  [
    'SkeinMessageDelivery',
    '--delivery-objective',
    10,
    outcomes(
      'skein_messages_total{outcome="delivered"}',
      'skein_messages_total{outcome="undelivered"}',
    ),
  ],
  [
    'SkeinDelegation',
    '--delegation-objective',
    100,
    outcomes(
      'skein_delegations_total{outcome="completed"}',
      'skein_delegations_total{outcome="failed"}',
      'skein_delegations_total{outcome="refused"}',
    ),
  ],
  [
    'SkeinModelCalls',
    '--model-objective',
    100,
    outcomes(
      'skein_llm_calls_total{code="OK"}',
      'skein_llm_calls_total{code="SERVICE_FAILED"}',
      'skein_llm_calls_total{code="CANCELLED"}',
    ),
  ],
  [
    'SkeinModelLatency',
    '--model-latency-objective',
    500,
    durations('skein_llm_call_duration_seconds', '30.0'),
  ],
  [
    'SkeinActorTurns',
    '--turn-objective',
    100,
    outcomes(
      'skein_actor_turns_total{outcome="ok"}',
      'skein_actor_turns_total{outcome="failed"}',
      'skein_actor_turns_total{outcome="rejected"}',
    ),
  ],
  [
    'SkeinActorTurns',
    '--turn-objective',
    100,
    outcomes('skein_actor_turns_total{outcome="ok"}', 'skein_actor_turns_total{outcome="refused"}'),
  ],
];

it.each(OBJECTIVES)(
  '%s fires at a fast and a slow burn, resolves, and follows %s',
  async (alert, flag, budget, events) => {
    const [fast, slow] = [`${alert}FastBurn`, `${alert}SlowBurn`];
    await check(events(incident(15 * budget)), { 19: [fast, slow], 30: [slow], 60: [] });
    await check(events(incident(7 * budget)), { 19: [slow] });
    await check(events(incident(5 * budget)), { 19: [] });
    await check(events(incident(7 * budget)), { 19: [] }, [flag, '90']);
  },
  120_000,
);

it.each<[string, Series, Expected]>([
  [
    'failing turns',
    {
      'skein_actor_turns_total{cause="call",method="a",outcome="failed"}': '0x4 0+10x5 50x10',
      'skein_actor_turns_total{cause="call",method="b",outcome="ok"}': '0+9000x21',
    },
    { 4: [], 9: ['SkeinTurnsFailing'], 19: [] },
  ],
  [
    'a burst of failures that is the first sample of its series',
    {
      'skein_tool_attempts_total{tool="charge",outcome="failed"}': '_x10 6x10',
      'skein_tool_attempts_total{tool="charge",outcome="ok"}': '_x10 0x10',
      'skein_actor_turns_total{cause="call",method="a",outcome="failed"}': '_x10 6x10',
    },
    { 9: [], 12: ['SkeinToolFailing', 'SkeinTurnsFailing'], 17: [] },
  ],
  [
    'no old failures of a node that Prometheus has just begun to scrape',
    { 'skein_tool_attempts_total{tool="charge",outcome="failed"}': '600x10' },
    { 2: [], 7: [] },
  ],
  [
    'a failing ingestion skill',
    { 'skein_tool_attempts_total{tool="file_parse",outcome="failed"}': '0x4 0+10x5' },
    { 4: [], 9: ['SkeinToolFailing', 'SkeinIngestionFastBurn', 'SkeinIngestionSlowBurn'] },
  ],
  [
    'an old backlog, but not a short one',
    {
      'skein_backlog_age_seconds{tenant="a"}': '0+60x10',
      'skein_backlog_runs{tenant="a"}': '9x5 10x5',
    },
    { 5: [], 9: ['SkeinBacklogTooOld'] },
  ],
  [
    'the culprits that nodes report',
    {
      skein_actor_hot_key: '1x3 0x5',
      skein_actor_retry_failures: '5x3 0x5',
      skein_version_regressed: '1x3 0x5',
    },
    { 3: ['SkeinHotKey', 'SkeinRetryFailing', 'SkeinVersionRegressed'], 6: [] },
  ],
  [
    'hosts that do not start and threads that crash',
    {
      'skein_sandbox_starts_total{outcome="failed"}': '0x4 0+7x5',
      skein_thread_crashes_total: '0x4 0+1x5',
    },
    {
      4: [],
      9: [
        'SkeinSandboxHostsFailing',
        'SkeinThreadsFailing',
        'SkeinWorkerStartsFastBurn',
        'SkeinWorkerStartsSlowBurn',
      ],
    },
  ],
])('alerts on %s', (_, series, expected) => check(series, expected));

it('one slow run in a quiet period raises no alert', () =>
  check(RUN_LATENCY({ good: '0x20', bad: '', all: '0x10 1x10' }), { 13: [] }));

it('a total outage alerts even with a low target', () =>
  check(
    RUN_LATENCY(incident(10_000)),
    { 19: ['SkeinRunLatencyFastBurn', 'SkeinRunLatencySlowBurn'] },
    ['--latency-objective', '50'],
  ));

it('the latency threshold selects the bucket, and must be one', async () => {
  await check(RUN_LATENCY(incident(10_000)), { 19: [] }, ['--latency-threshold', '5m']);
  const refused = await skeinInProcess(['slo', 'rules', '--latency-threshold', '7s'], folder.path);
  expect(refused).toMatchObject({ code: 2, stderr: expect.stringContaining('2500ms, 5s, 10s') });
});

it('a dead member alerts until it is back, also across a restart of the only observer', () =>
  check(
    { 'skein_members{status="dead"}': '0x4 1x9 stale 1x9 0x10' },
    {
      4: [],
      6: [],
      9: ['SkeinMemberDead'],
      15: ['SkeinMemberDead'],
      17: ['SkeinMemberDead'],
      30: [],
    },
  ));

it('a member that is back within a minute, or only suspected, raises no alert', () =>
  check(
    { 'skein_members{status="dead"}': '0x4 1 0x10', 'skein_members{status="suspect"}': '1x15' },
    { 6: [], 8: [], 10: [] },
  ));

it('the members that a node without NATS cannot reach do not count as dead', () =>
  check(
    {
      'skein_members{status="dead",instance="a"}': '2x10',
      'skein_nats_connected{instance="a"}': '0x10',
    },
    { 8: ['SkeinNatsUnreachable'] },
  ));

it.each<[string, Series, Expected]>([
  [
    'SkeinMemberDead',
    { 'skein_member_dead{member_name="beta"}': '_x4 1x9 0x5' },
    { 4: [], 9: ['SkeinMemberDead'], 18: [] },
  ],
  [
    'SkeinRunsWaitForTool',
    { skein_runs_missing_tool: '3x14 0x4' },
    { 5: [], 12: ['SkeinRunsWaitForTool'], 18: [] },
  ],
  [
    'SkeinScheduleCannotStart',
    { 'skein_schedule_failing{schedule="typo"}': '0x4 1x4 0x4' },
    { 4: [], 8: ['SkeinScheduleCannotStart'], 12: [] },
  ],
  ...Object.entries({
    SkeinBlobStoreUnavailable: 'blob_store',
    SkeinNodeLogAtRisk: 'node_log',
    SkeinCleanupFailing: 'cleanup',
    SkeinJoinSecretInvalid: 'join_secret',
  }).map(([alert, cause]): [string, Series, Expected] => [
    alert,
    { skein_degraded: '1x15', [`skein_degraded_by{cause="${cause}"}`]: '1x15' },
    { 5: [], 12: [alert] },
  ]),
  [
    'SkeinJournalFillingUp',
    { skein_journal_bytes: '70x14 80x14', skein_journal_limit_bytes: '100x29' },
    { 13: [], 28: ['SkeinJournalFillingUp'] },
  ],
  [
    'SkeinJournalFillingUp in a cluster',
    {
      skein_journal_bytes: '100x14 120x14',
      skein_journal_limit_bytes: '100x29',
      'skein_members{status="alive"}': '3x29',
    },
    { 13: [], 28: ['SkeinJournalFillingUp'] },
  ],
  ['SkeinNatsUnsafe', { skein_nats_unsafe: '0x5 1x5' }, { 4: [], 8: ['SkeinNatsUnsafe'] }],
  ['SkeinNoNodeReports', { skein_ready: '1x5 stale' }, { 8: [], 12: ['SkeinNoNodeReports'] }],
  [
    'SkeinStartFailed',
    { skein_last_failed_start_timestamp_seconds: '_x6 300x60' },
    { 4: [], 7: ['SkeinStartFailed'], 36: [] },
  ],
  [
    'SkeinResultsDisputed',
    { 'skein_verifications_total{skill="a",result="disputed"}': '_x5 1x39 2x30' },
    { 4: [], 6: ['SkeinResultsDisputed'], 25: [], 47: ['SkeinResultsDisputed'], 65: [] },
  ],
  [
    'SkeinSharedStateLost',
    { skein_shared_state_lost: '0x4 1x4 0x4' },
    { 4: [], 6: ['SkeinSharedStateLost'], 12: [] },
  ],
  [
    'SkeinConfigurationDrift',
    { skein_config_drift_items: '0x4 2x14 0x4' },
    { 10: [], 16: ['SkeinConfigurationDrift'], 22: [] },
  ],
])('%s fires while its condition holds, and is quiet otherwise', (_alert, series, expected) =>
  check(series, expected),
);

it('asks a cluster for its first backup, but not a single node', async () => {
  const node = { skein_ready: '1x1600', skein_last_backup_timestamp_seconds: '0x1570 94200x20' };
  await check(node, { 1565: [] });
  await check(
    { ...node, 'skein_members{status="alive"}': '3x1600' },
    { 1555: [], 1565: ['SkeinNeverBackedUp'], 1575: [] },
  );
});
