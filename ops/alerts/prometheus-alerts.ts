/** The Prometheus alerts that do not depend on an objective. */

import { NATS_UPGRADE_ADVICE } from '../../contracts/index.ts';
import {
  JOURNAL_ADVICE,
  JOURNAL_RATIOS,
  STORAGE_ADVICE,
  STORAGE_RATIOS,
} from '../../runs/index.ts';

export interface Rule {
  readonly alert: string;
  readonly expr: string;
  readonly for?: string;
  readonly labels: { readonly severity: 'page' | 'ticket' };
  readonly annotations: { readonly summary: string; readonly description: string };
}

export const alert = (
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

const storageAbove = (ratio: number): string =>
  `max(skein_cluster_storage_bytes / skein_cluster_storage_limit_bytes) >= ${ratio}`;

const journalAbove = (ratio: number): string =>
  `skein_journal_bytes / skein_journal_limit_bytes >= ${ratio}`;

/**
 * The range bridges the seconds in which a restarted node does not know of the death yet. To a node
 * without NATS, every other member seems dead.
 */
const seenDead = (series: string): string =>
  `max_over_time(${series}[1m]) unless on (instance) skein_nats_connected == 0`;

const DISPUTES = 'skein_verifications_total{result="disputed"}';

export const ALERTS: readonly Rule[] = [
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
    'SkeinMemberDead',
    'page',
    // Nodes of earlier releases only count the dead members.
    [
      `max by (member_name, member_id) (${seenDead('skein_member_dead')}) > 0 or on () max(${seenDead('skein_members{status="dead"}')}) > 0`,
      '3m',
    ],
    [
      '{{ if $labels.member_name }}{{ $labels.member_name }} is dead{{ else }}The cluster has dead members ({{ $value }}){{ end }}',
      'Follow skein runbook dead-node: start the node again, or run skein members remove if it is gone for good.',
    ],
  ),
  alert(
    'SkeinNoNodeReports',
    'page',
    ['absent(skein_ready)', '5m'],
    [
      'No node reports metrics',
      'All nodes are down or cannot start, or Prometheus cannot scrape them. Run skein runbook node-does-not-start.',
    ],
  ),
  alert(
    'SkeinStartFailed',
    'ticket',
    // A node reports only once it runs again, so the counter may have no earlier sample to compare with.
    ['time() - skein_last_failed_start_timestamp_seconds < 1800'],
    [
      '{{ $labels.instance }} failed to start within the last 30 minutes',
      'It is running now. Its output, or skein logs --level error, shows the cause.',
    ],
  ),
  alert(
    'SkeinSharedStateLost',
    'page',
    ['max(skein_shared_state_lost) > 0'],
    [
      "The cluster's state in JetStream is missing or was rolled back",
      'The nodes refuse to serve it. Start NATS with the right volume, or run skein restore or skein accept-loss.',
    ],
  ),
  alert(
    'SkeinConfigurationDrift',
    'ticket',
    ['skein_config_drift_items > 0', '10m'],
    [
      "{{ $labels.instance }} has drifted from the cluster's configuration",
      "Run skein config and skein apply --dry-run on the node's machine.",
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
    ['skein_degraded_by{cause="blob_store"} == 1', '10m'],
    ['{{ $labels.instance }} cannot use its blob store', 'skein status shows the reason.'],
  ),
  alert(
    'SkeinNodeLogAtRisk',
    'ticket',
    ['skein_degraded_by{cause="node_log"} == 1', '10m'],
    [
      'New audit records, approvals and account entries of {{ $labels.instance }} are not replicated, or soon will not be',
      'The node cannot write to JetStream, or the NODES stream is nearly full. skein status shows which.',
    ],
  ),
  alert(
    'SkeinCleanupFailing',
    'ticket',
    ['skein_degraded_by{cause="cleanup"} == 1', '10m'],
    [
      'Expired data is piling up on {{ $labels.instance }}',
      'skein status shows the reason, such as an audit archive that cannot be written.',
    ],
  ),
  alert(
    'SkeinJoinSecretInvalid',
    'ticket',
    ['skein_degraded_by{cause="join_secret"} == 1', '10m'],
    [
      'The join secret of {{ $labels.instance }} is unreadable or no longer valid',
      'Give the node the current join secret. skein status shows the reason.',
    ],
  ),
  alert(
    'SkeinRunsWaitForTool',
    'page',
    // Runs wait for a short time during any rolling deploy that adds a tool.
    ['sum(skein_runs_missing_tool) > 0', '10m'],
    [
      'Runs are waiting for a missing tool ({{ $value }})',
      'skein alerts names the runs and the tool. Start a replica that has it, and the runs continue by themselves.',
    ],
  ),
  alert(
    'SkeinScheduleCannotStart',
    'ticket',
    ['max by (schedule) (skein_schedule_failing) == 1', '1m'],
    [
      'The schedule {{ $labels.schedule }} cannot start its run',
      'skein alerts shows the reason. Correct the schedule, and then run skein schedules run {{ $labels.schedule }}.',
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
    'SkeinStreamFillingUp',
    'ticket',
    [
      `max by (stream) (skein_stream_bytes{stream!="data"} / skein_stream_limit_bytes) >= ${STORAGE_RATIOS.warning}`,
      '10m',
    ],
    [
      'The stream {{ $labels.stream }} is filling up',
      'Raise its limit with --stream-storage {{ $labels.stream }}=SIZE. The stream nodes also shrinks with --keep-audit.',
    ],
  ),
  alert(
    'SkeinJournalFillingUp',
    'ticket',
    [
      `(${journalAbove(JOURNAL_RATIOS.standalone)} unless on (instance) skein_members) or ${journalAbove(JOURNAL_RATIOS.clustered)}`,
      '10m',
    ],
    ['The journal of {{ $labels.instance }} is filling up', `${JOURNAL_ADVICE}.`],
  ),
  alert(
    'SkeinBackupOverdue',
    'ticket',
    [
      'min(time() - skein_last_backup_timestamp_seconds - (skein_backup_max_age_seconds > 0)) > 0',
      '10m',
    ],
    [
      'The last backup is too old',
      'Run skein backup, and check the job that should. Its --alert-after sets this limit.',
    ],
  ),
  alert(
    'SkeinNeverBackedUp',
    'ticket',
    ['max(skein_last_backup_timestamp_seconds) == 0 and count(skein_members) > 0', '26h'],
    [
      'The cluster has never been backed up',
      'Schedule skein backup. If the cluster needs none, run it once with --alert-after 0s.',
    ],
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
      'Add nodes, or raise --host-memory if hosts are evicted. skein traces --slow shows which calls wait.',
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
    'SkeinNatsUnsafe',
    'ticket',
    ['max(skein_nats_unsafe) == 1'],
    [
      'Streams are replicated on a nats-server that can accept two competing writes',
      `${NATS_UPGRADE_ADVICE}. skein status names the servers.`,
    ],
  ),
  alert(
    'SkeinResultsDisputed',
    'ticket',
    // The first dispute of a skill may create the series, and `increase` ignores a first sample.
    [
      `increase(${DISPUTES}[15m]) > 0 or (${DISPUTES} > 0 unless last_over_time(${DISPUTES}[1h] offset 15m))`,
    ],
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
