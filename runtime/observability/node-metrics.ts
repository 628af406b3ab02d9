/**
 * The gauges and totals that are read from the node at each scrape. Their labels are states, error
 * codes and the names of threads, members and schedules, so cardinality is bounded.
 */

import { statfs } from 'node:fs/promises';
import type { Attributes, Observable } from '@opentelemetry/api';
import type { AffinityStatus, HostsStatus, TenantAffinity } from '../../actors/index.ts';
import { streamKeyOf } from '../../contracts/index.ts';
import { watchEventLoop } from '../../host/index.ts';
import type { ActorRef, SystemCounts } from '../../kernel/index.ts';
import type { PartitionStatus, RunTable, ScheduledRuns, StorageUsage } from '../../runs/index.ts';
import { failedDatabaseIn, readLastBackup } from '../../store/index.ts';
import type { NodeTree } from '../../supervisor/index.ts';
import type { Metrics } from '../../telemetry/index.ts';
import { METRICS, type MetricName } from '../../telemetry/index.ts';
import type { NodeCluster } from '../cluster/node-cluster.ts';
import { type FailedStarts, groupDirOf, type Stores } from '../data-directory/index.ts';
import type { NamedMember } from '../members/member-names.ts';
import { supervisorReportOf, threadCounts } from '../node-threads.ts';
import type { NodePolicy } from '../policy/node-policy.ts';
import { type Readiness, warningsOf } from '../readiness.ts';
import type { SkeinNode } from '../skein-node.ts';
import type { DataFormats } from '../upgrade/data-formats.ts';
import { poolCounts } from './node-activity.ts';
import type { NodeWork } from './node-work.ts';

/** The current value of one metric. */
export type Reading = readonly [name: MetricName, value: number, labels?: Attributes];

/** Registers the callbacks that read the node's metrics and health. */
export function observeNode({ meter, onHealth }: Metrics, parts: ObservedParts): void {
  onHealth(() => {
    const { place, node, readiness } = parts;
    // Without NATS, every other member seems dead.
    const dead = place?.isConnected() ? deadMembers(parts).map(({ name }) => name) : [];
    const fatal = parts.dataDir === 'memory' ? undefined : failedDatabaseIn(parts.dataDir);
    return {
      ...readiness(),
      fatal,
      warnings: warningsOf({ dead, drift: node.config.view().drift }),
    };
  });
  const machine = machineReadings(parts.dataDir === 'memory' ? undefined : parts.dataDir);
  const named = withEndedSeries();
  const read = () =>
    Promise.all([
      workReadings(parts),
      crashReadings(parts),
      clusterReadings(parts),
      startReadings(parts.failedStarts),
      journalReadings(parts.journalUsage()),
      streamReadings({ stream: 'blobs', usage: parts.blobUsage() }),
      backupReadings(parts),
      machine(),
      partitionReadings(parts),
      virtualReadings(parts),
      gatewayReadings(parts),
      identityReadings(parts),
      namedReadings(parts).then(named),
    ]);
  const instruments = new Map<MetricName, Observable>();
  for (const [name, { kind, help: description, isByTenant }] of Object.entries(METRICS)) {
    if (isByTenant) continue;
    if (kind === 'gauge')
      instruments.set(name as MetricName, meter.createObservableGauge(name, { description }));
    if (kind === 'total')
      instruments.set(name as MetricName, meter.createObservableCounter(name, { description }));
  }
  meter.addBatchObservableCallback(
    async (result) => {
      for (const [name, value, labels] of (await read()).flat())
        result.observe(instruments.get(name) as Observable, value, labels);
    },
    [...instruments.values()],
  );
}

const deadMembers = ({ node }: ObservedParts): readonly NamedMember[] =>
  node.members.names().filter(({ status }) => status === 'dead');

function identityReadings({ node }: ObservedParts): readonly Reading[] {
  const id = node.system.node;
  const { name = id } = node.members.names().find((member) => member.node === id) ?? {};
  return [['skein_node_info', 1, { node_name: name, node_id: id }]];
}

/** Reads the series that name a member or a schedule. */
async function namedReadings(parts: ObservedParts): Promise<readonly Reading[]> {
  const errors = (await parts.schedules()?.startErrors()) ?? [];
  return [
    ...deadMembers(parts).map(
      ({ node, name }): Reading => ['skein_member_dead', 1, { member_name: name, member_id: node }],
    ),
    ...[...errors].map(
      ([schedule, error]): Reading => [
        'skein_schedule_failing',
        error === null ? 0 : 1,
        { schedule },
      ],
    ),
  ];
}

/** Returns a function that adds a 0 for each series that has ended. The SDK would repeat its last value. */
function withEndedSeries(): (readings: readonly Reading[]) => readonly Reading[] {
  const zeros = new Map<string, Reading>();
  const keyOf = ([name, , labels]: Reading): string => JSON.stringify([name, labels]);
  return (readings) => {
    for (const each of readings) zeros.set(keyOf(each), [each[0], 0, each[2]]);
    return [
      ...new Map([...zeros, ...readings.map((each) => [keyOf(each), each] as const)]).values(),
    ];
  };
}

/** Converts the counters of each thread into readings. */
const readingsOf = (threads: ReadonlyMap<string, SystemCounts>): readonly Reading[] =>
  [...threads].flatMap(([thread, counts]): readonly Reading[] => [
    ['skein_actors', counts.actors, { thread }],
    ['skein_pending_asks', counts.pendingAsks, { thread }],
    ['skein_messages_total', counts.delivered, { thread, outcome: 'delivered' }],
    ['skein_messages_total', counts.undelivered, { thread, outcome: 'undelivered' }],
    ['skein_dead_letters_total', counts.deadLetters, { thread }],
    ['skein_mailbox_overflows_total', counts.mailboxOverflows, { thread }],
    ...Object.entries(counts.failures).map(
      ([kind, count]): Reading => ['skein_failures_total', count, { thread, kind }],
    ),
  ]);

/** Reads process and disk metrics. `dataDir` is undefined for an in-memory node. */
function machineReadings(dataDir: string | undefined): () => Promise<readonly Reading[]> {
  const lag = watchEventLoop();
  return async () => {
    const disk = dataDir === undefined ? undefined : await statfs(dataDir).catch(() => undefined);
    return [
      ['skein_resident_bytes', process.memoryUsage.rss()],
      ['skein_event_loop_lag_seconds', lag()],
      ...(disk ? [['skein_disk_free_bytes', disk.bavail * disk.bsize] as const] : []),
    ];
  };
}

function startReadings(starts: FailedStarts | undefined): readonly Reading[] {
  const { count = 0, lastAtMs = 0 } = starts ?? {};
  const last: Reading = ['skein_last_failed_start_timestamp_seconds', Math.floor(lastAtMs / 1_000)];
  return [['skein_failed_starts_total', count], ...(count > 0 ? [last] : [])];
}

const journalReadings = (usage: StorageUsage | undefined): readonly Reading[] =>
  usage
    ? [
        ['skein_journal_bytes', usage.bytes],
        ['skein_journal_limit_bytes', usage.maxBytes],
      ]
    : [];

function streamReadings({
  stream,
  usage,
}: {
  readonly stream: string;
  readonly usage?: StorageUsage | undefined;
}): readonly Reading[] {
  if (!usage) return [];
  const labels = { stream: streamKeyOf(stream) };
  const size: Reading = ['skein_stream_bytes', usage.bytes, labels];
  return usage.maxBytes > 0 ? [size, ['skein_stream_limit_bytes', usage.maxBytes, labels]] : [size];
}

function backupReadings({ dataDir }: ObservedParts): readonly Reading[] {
  const { atMs = 0, maxAgeMs = 0 } = readLastBackup(dataDir, groupDirOf(dataDir)) ?? {};
  return [
    ['skein_last_backup_timestamp_seconds', Math.floor(atMs / 1_000)],
    ['skein_backup_max_age_seconds', maxAgeMs / 1_000],
  ];
}

/** Reads the cluster metrics. A node in no cluster has none. */
async function clusterReadings({ place, isStateLost }: ObservedParts): Promise<readonly Reading[]> {
  if (!place) return [];
  const members = place.members();
  const given = await place.delegation.status();
  const { refused, replication } = await place.status();
  const discoveryMs = place.discoveryMs();
  return [
    ['skein_shared_state_lost', isStateLost() ? 1 : 0],
    ['skein_nats_connected', place.isConnected() ? 1 : 0],
    ['skein_nats_unsafe', replication?.unsafe === undefined ? 0 : 1],
    ...(['configured', 'current'] as const).flatMap((state): readonly Reading[] => {
      const copies = replication?.[state] ?? null;
      return copies === null ? [] : [['skein_stream_replicas', copies, { state }]];
    }),
    ...(replication?.streams ?? []).flatMap(streamReadings),
    ...(['alive', 'suspect'] as const).map((status): Reading => {
      const count = members.filter((each) => each.status === status).length;
      return ['skein_members', count, { status }];
    }),
    ['skein_members', place.dead().length, { status: 'dead' }],
    ...(discoveryMs === undefined
      ? []
      : [['skein_discovery_seconds', discoveryMs / 1_000] as const]),
    ...(['refused', 'completed', 'lost', 'failed', 'unknown', 'doubted'] as const).map(
      (outcome): Reading => ['skein_delegations_total', given?.[outcome] ?? 0, { outcome }],
    ),
    ...Object.entries(refused).map(
      ([reason, count]): Reading => ['skein_refused_packets_total', count, { reason }],
    ),
  ];
}

/** Reads the metrics of partitions. A node has none until it has connected to them. */
function partitionReadings({ node, partitions }: ObservedParts): readonly Reading[] {
  const status = partitions();
  if (!status || status.count === 0) return [];
  const { owners, unowned, storage } = status;
  const readings: Reading[] = [
    ['skein_partitions_owned', owners[node.system.node] ?? 0],
    ['skein_partitions_unowned', unowned.length],
  ];
  if (storage)
    readings.push(
      ['skein_cluster_storage_bytes', storage.bytes],
      ['skein_cluster_storage_limit_bytes', storage.maxBytes],
    );
  return readings;
}

const virtualReadings = ({ node }: ObservedParts): readonly Reading[] =>
  node.virtual.statistics().flatMap(({ kind, ...counts }): readonly Reading[] => [
    ['skein_virtual_actors', counts.active, { kind }],
    ['skein_virtual_activations_total', counts.activations, { kind }],
    ['skein_virtual_turns_total', counts.turns, { kind, outcome: 'ok' }],
    ['skein_virtual_turns_total', counts.failedTurns, { kind, outcome: 'failed' }],
    ['skein_virtual_queued_messages', counts.queued, { kind }],
    ['skein_virtual_longest_queue', counts.longestQueue, { kind }],
    ['skein_virtual_waiting_receivers', counts.waitingReceivers, { kind }],
    ['skein_virtual_refused_total', counts.refused, { kind }],
  ]);

function gatewayReadings({ node }: ObservedParts): readonly Reading[] {
  const { open, connections, slow, refused } = node.gateway.subscriptions();
  return [
    ['skein_actor_subscriptions', open],
    ['skein_actor_connections', connections],
    ['skein_actor_subscriptions_dropped_total', slow, { reason: 'slow' }],
    ['skein_actor_subscriptions_dropped_total', refused, { reason: 'limit' }],
    ...Array.from(
      node.credentials?.refused ?? new Map(),
      ([reason, count]): Reading => ['skein_http_credentials_refused_total', count, { reason }],
    ),
    ['skein_http_address_limited_total', node.credentials?.limited ?? 0],
  ];
}

export interface ObservedParts {
  readonly partitions: () => PartitionStatus | undefined;
  readonly dataDir: string;
  readonly place: NodeCluster | undefined;
  readonly affinity: TenantAffinity | undefined;
  readonly node: Pick<
    SkeinNode,
    | 'system'
    | 'facts'
    | 'halts'
    | 'replicas'
    | 'callLimits'
    | 'threads'
    | 'virtual'
    | 'credentials'
    | 'gateway'
    | 'config'
    | 'members'
  >;
  readonly failedStarts: FailedStarts | undefined;
  readonly dataFormats: () => DataFormats;
  readonly isStateLost: () => boolean;
  readonly index: RunTable;
  readonly queuedRuns: () => number;
  readonly work: NodeWork;
  readonly rules: NodePolicy;
  readonly stores: Stores;
  readonly pool: ActorRef;
  readonly supervisor: Parameters<typeof supervisorReportOf>[1];
  readonly tree: NodeTree;
  readonly readiness: () => Readiness;
  readonly blobUsage: () => StorageUsage | undefined;
  readonly journalUsage: () => StorageUsage | undefined;
  readonly degradedBy: () => Readonly<Record<string, boolean>>;
  /** Returns undefined until the node has started. */
  readonly schedules: () => ScheduledRuns | undefined;
}

/** Reads the metrics of runs, calls and threads. */
async function workReadings(parts: ObservedParts): Promise<readonly Reading[]> {
  const { node, index, rules, stores } = parts;
  const runs = await index.counts();
  const missingTool = await index.countMissingTool();
  const backlogs = await index.backlogs();
  const atGates = backlogs.ok
    ? backlogs.value.filter((each) => each.reason === 'flow_control')
    : [];
  const approvals = await rules.approvals.list();
  const waiting = approvals.ok ? approvals.value.filter(({ state }) => state === 'waiting') : [];
  const pool = await poolCounts(node.system, parts.pool);
  const threads = await supervisorReportOf(node.system, parts.supervisor);
  const actors = parts.tree.report().branches.flatMap((branch) => branch.actors);
  return [
    ['skein_ready', parts.readiness().isReady ? 1 : 0],
    ...Object.entries(parts.dataFormats()).map(
      ([kind, format]): Reading => ['skein_data_format', format, { kind }],
    ),
    ['skein_degraded', parts.readiness().degraded === undefined ? 0 : 1],
    ...Object.entries(parts.degradedBy()).map(
      ([cause, isSo]): Reading => ['skein_degraded_by', isSo ? 1 : 0, { cause }],
    ),
    ['skein_config_drift_items', node.config.view().drift.length],
    ['skein_active_runs', node.facts().activeRuns],
    ['skein_queued_runs', parts.queuedRuns() + atGates.reduce((sum, each) => sum + each.runs, 0)],
    ...(missingTool.ok ? [['skein_runs_missing_tool', missingTool.value] as const] : []),
    ['skein_tool_calls_waiting', node.replicas.queue.size],
    ['skein_limited_calls_waiting', node.callLimits?.limiter.size ?? 0],
    [
      'skein_replicas',
      node.replicas.list().filter((each) => each.node === node.system.node).length,
    ],
    ['skein_halt_orders', node.halts.status().standing.length],
    ['skein_journal_writable', stores.journalProblem() === undefined ? 1 : 0],
    ['skein_approvals_waiting', waiting.length],
    ['skein_thread_restarts_total', threads?.totalRestarts ?? 0],
    ...actors.map(
      ({ name, restarts }): Reading => ['skein_actor_restarts_total', restarts, { actor: name }],
    ),
    ...(runs.ok ? runs.value : []).flatMap(([state, count]): Reading[] => [
      ['skein_unfinished_runs', count, { state }],
      ['skein_runs', count, { state }],
    ]),
    ['skein_slots', pool?.busy ?? 0, { state: 'busy' }],
    ['skein_slots', pool ? pool.slots - pool.busy : 0, { state: 'idle' }],
    ['skein_waiting_calls', pool?.waiting ?? 0],
    [
      'skein_capacity_wait_seconds',
      Math.max(parts.work.capacityWaitMs(), pool?.hosts.longestQueuedMs ?? 0) / 1_000,
    ],
    ...(pool ? hostReadings(pool.hosts) : []),
    ...(parts.affinity ? affinityReadings(parts.affinity.status()) : []),
    ['skein_quarantined_skills', pool?.quarantined.length ?? 0],
    ...readingsOf(await threadCounts(node.system, node.threads)),
  ];
}

async function crashReadings({ work }: ObservedParts): Promise<readonly Reading[]> {
  const { hosts, threads } = await work.indicators.starts();
  return [
    ['skein_sandbox_starts_total', hosts.started, { outcome: 'ok' }],
    ['skein_sandbox_starts_total', hosts.failed, { outcome: 'failed' }],
    ['skein_sandbox_crashes_total', hosts.crashed],
    ['skein_thread_starts_total', threads.started, { outcome: 'ok' }],
    ['skein_thread_starts_total', threads.failed, { outcome: 'failed' }],
    ['skein_thread_crashes_total', threads.crashed],
  ];
}

const hostReadings = (hosts: HostsStatus): readonly Reading[] => [
  ['skein_hosts_resident', hosts.resident],
  ['skein_host_starts_total', hosts.starts],
  ['skein_host_evictions_total', hosts.evictions],
  ['skein_host_memory_bytes', hosts.memoryBytes, { kind: 'used' }],
  ['skein_host_memory_bytes', hosts.reservedBytes, { kind: 'reserved' }],
  ['skein_host_memory_bytes', hosts.budgetBytes, { kind: 'budget' }],
  ['skein_host_dispatches_total', hosts.calls],
  ['skein_host_queue_seconds_total', hosts.queuedMs / 1_000],
];

const affinityReadings = (status: AffinityStatus): readonly Reading[] => [
  ['skein_host_forwarding', status.isForwarding ? 1 : 0],
  ['skein_host_forwards_total', status.completed, { outcome: 'completed' }],
  ['skein_host_forwards_total', status.repeated, { outcome: 'repeated' }],
];
