/**
 * The single list of a node's metrics. It generates the instruments, the Prometheus help texts and
 * the metrics reference.
 */

export interface Metric {
  /**
   * `total` and `gauge` are observed at collection time. The others are recorded when the event
   * happens.
   */
  readonly kind: 'counter' | 'histogram' | 'total' | 'gauge';
  readonly help: string;
  readonly labels: readonly string[];
  /** Every node reports the value of the whole cluster, so a sum would multiply it. */
  readonly isClusterWide?: boolean;
  /** Tenants choose the values of its labels, so each has a limited share of its series. */
  readonly isByTenant?: boolean;
}

const metric =
  (kind: Metric['kind']) =>
  (help: string, ...labels: string[]): Metric => ({ kind, help, labels });
const [counter, histogram] = [metric('counter'), metric('histogram')];
const [total, gauge] = [metric('total'), metric('gauge')];
const clusterGauge = (help: string, ...labels: string[]): Metric => ({
  ...gauge(`${help} Every node reports the whole cluster.`, ...labels),
  isClusterWide: true,
});

const byTenant =
  (of: typeof gauge) =>
  (help: string, ...labels: string[]): Metric => ({
    ...of(help, 'tenant', ...labels),
    isByTenant: true,
  });
const [tenantTotal, tenantGauge] = [byTenant(total), byTenant(gauge)];
const BY_OUTCOME = 'by outcome: ok, failed, or rejected for invalid input and deliberate stops';

/** The bucket boundaries of the histograms of runs, calls and turns. */
export const BUCKET_SECONDS: readonly number[] = [
  0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300,
];

/** The type, help text and labels of every metric, by name. */
export const METRICS = {
  skein_node_info: gauge(
    'Always 1. Join on `instance` to add the name and ID of the node to another series.',
    'node_name',
    'node_id',
  ),
  skein_data_format: gauge(
    'The data format that the node writes (active), and the newest that its release can write (newest).',
    'kind',
  ),
  skein_ready: gauge('Whether the node is ready to accept work (1) or not (0).'),
  skein_degraded: gauge(
    'Whether the node works despite a problem, such as an unreachable blob store (1), or not (0).',
  ),
  skein_degraded_by: gauge(
    'Whether the node is degraded (1) or not (0), by cause: blob_store, cleanup, node_log, join_secret or storage_full.',
    'cause',
  ),
  skein_failed_starts_total: total(
    'Starts on this data directory that failed or were killed. The count survives restarts.',
  ),
  skein_last_failed_start_timestamp_seconds: gauge(
    'Unix time of the latest failed start. Reported only if there was one.',
  ),
  skein_last_backup_timestamp_seconds: gauge(
    'Unix time of the last backup of the node or its cluster, or 0 if there was none.',
  ),
  skein_backup_max_age_seconds: gauge(
    'Age from which that backup is overdue (`skein backup --alert-after`), or 0 for never.',
  ),
  skein_config_drift_items: gauge(
    'Configuration items in which the node or its files differ from the cluster.',
  ),
  skein_runs_total: counter('Finished runs, by error code or OK.', 'code'),
  skein_run_duration_seconds: histogram(
    'Duration of finished runs, excluding the time they were suspended.',
    'outcome',
  ),
  skein_active_runs: gauge(
    'Unfinished runs, excluding suspended ones and those that are queued in the journal.',
  ),
  skein_queued_runs: gauge(
    'Runs that wait for their turn to start or continue, including those that flow control holds. Those that are in memory also count as active.',
  ),
  skein_capacity_wait_seconds: gauge(
    "Time for which the oldest run or call has waited for this node's capacity, or 0. More nodes shorten it, so it suits an autoscaler.",
  ),
  skein_backlog_runs: tenantGauge(
    'Runs that wait, by reason: flow_control, replicas (all that have the tool are busy) or capacity (of the node, with an empty workflow).',
    'workflow',
    'reason',
  ),
  skein_backlog_age_seconds: tenantGauge(
    'Time for which the oldest of those runs has waited. A debounce does not count.',
    'workflow',
    'reason',
  ),
  skein_workflow_runs_total: tenantTotal(
    `Finished runs of each workflow, plan or skill, ${BY_OUTCOME}.`,
    'workflow',
    'outcome',
  ),
  skein_workflow_run_seconds_total: tenantTotal(
    'Duration of those runs, excluding the time they were suspended.',
    'workflow',
  ),
  skein_tool_attempts_total: tenantTotal(
    `Attempts of the calls that runs make to tools and skills, ${BY_OUTCOME}.`,
    'tool',
    'outcome',
  ),
  skein_tool_attempt_seconds_total: tenantTotal('Duration of those attempts.', 'tool'),
  skein_version_regressed: tenantGauge(
    'Whether a deployed version fails more than the one before it (1) or not (0). One node reports for the cluster.',
    'version',
    'previous',
  ),
  skein_run_queue_seconds: histogram('Time that queued runs waited for their turn.'),
  skein_unfinished_runs: gauge('Unfinished runs, by state.', 'state'),
  skein_runs: gauge(
    'Deprecated name of skein_unfinished_runs. It is absent from the OpenMetrics format, where skein_runs_total has this name.',
    'state',
  ),
  skein_runs_missing_tool: gauge(
    'Runs of this node that wait for a tool which neither it nor a replica has.',
  ),
  skein_tool_calls_waiting: gauge('Calls of this node that wait for a free replica.'),
  skein_limited_calls_waiting: gauge(
    'Calls that wait for the limits, Retry-After, pause or recovery of a tool or host.',
  ),
  skein_replicas: gauge('Replicas of applications that are connected to this node.'),
  skein_midway_failures_total: counter(
    'Runs that failed halfway with an input error. They count against the success objective.',
  ),
  skein_schedule_failing: clusterGauge(
    'Whether the last run of a schedule could not start (1) or not (0). It is 0 while the schedule is paused.',
    'schedule',
  ),
  skein_approvals_waiting: gauge('Actions that are waiting for approval.'),

  skein_calls_total: counter('Skill calls. Each attempt counts as one call.', 'skill'),
  skein_errors_total: counter('Failed skill calls, by error code.', 'skill', 'code'),
  skein_call_duration_seconds: histogram('Duration of a skill call in its sandbox.', 'skill'),
  skein_cost_cpu_seconds_total: counter(
    'CPU time used by skills, including verification.',
    'skill',
  ),
  skein_cost_egress_bytes_total: counter(
    'Bytes that skills received from external services.',
    'skill',
  ),
  skein_verifications_total: counter(
    'Calls that were re-executed for verification, by result: agreed or disputed.',
    'skill',
    'result',
  ),
  skein_llm_tokens_total: counter(
    'Language model tokens used by skills, as reported by the providers.',
    'model',
    'direction',
  ),
  skein_llm_calls_total: counter(
    'Calls of configured models, by error code, OK, or CANCELLED if the caller stopped waiting.',
    'model',
    'code',
  ),
  skein_llm_call_duration_seconds: histogram('Duration of a model call.', 'model'),
  skein_promotions_total: counter(
    'Requests to change the default version of a skill, by outcome: promoted, rolled_back, refused or failed.',
    'outcome',
  ),
  skein_policy_denials_total: counter('Denied runs and host calls, by error code.', 'code'),

  skein_slots: gauge('Skill actor slots, by whether they are busy.', 'state'),
  skein_waiting_calls: gauge('Skill calls that are waiting for a slot.'),
  skein_slot_wait_seconds: histogram('Time that skill calls waited for a slot.'),
  skein_hosts_resident: gauge('Sandbox hosts that are assigned to a tenant.'),
  skein_host_starts_total: total('Sandbox hosts that were started for a tenant.'),
  skein_sandbox_starts_total: total(
    'Starts of sandbox host processes, including warm ones, by outcome: ok or failed.',
    'outcome',
  ),
  skein_sandbox_crashes_total: total(
    'Sandbox hosts that crashed, or were killed by something other than the node.',
  ),
  skein_host_evictions_total: total(
    'Sandbox hosts that were stopped because others needed their capacity.',
  ),
  skein_host_memory_bytes: gauge(
    'Memory of the sandbox hosts: used, reserved (used, plus what current calls may allocate) and budget.',
    'kind',
  ),
  skein_host_dispatches_total: total(
    'Skill calls, actor turns and workflow activations that were sent to a sandbox host. A batch of turns or activations counts once.',
  ),
  skein_host_forwarding: gauge(
    '1 while the node is short of host memory, and sends each tenant’s code to that tenant’s nodes.',
  ),
  skein_host_forwards_total: total(
    'Batches of activations and actor turns that were sent to another node, by outcome: completed there, or repeated elsewhere.',
    'outcome',
  ),
  skein_host_queue_seconds_total: total(
    'Time that those calls were queued for a sandbox host or a CPU.',
  ),
  skein_quarantined_skills: gauge(
    'Skills that are quarantined because their sandbox processes died repeatedly.',
  ),

  skein_thread_restarts_total: total('Restarts of worker threads.'),
  skein_thread_starts_total: total(
    'Starts of worker threads, by outcome: ok or failed.',
    'outcome',
  ),
  skein_thread_crashes_total: total('Worker threads that crashed, hung or ran out of memory.'),
  skein_actor_restarts_total: total('Restarts of the node’s system actors, by name.', 'actor'),
  skein_failures_total: total('Actor failures, by cause.', 'thread', 'kind'),
  skein_actors: gauge('Live actors.', 'thread'),
  skein_pending_asks: gauge('Asks that are waiting for a reply.', 'thread'),
  skein_messages_total: total(
    'Actor messages, by outcome: delivered to a handler, or undelivered (dead letters and asks that no handler received).',
    'thread',
    'outcome',
  ),
  skein_dead_letters_total: total('Messages that could not be delivered.', 'thread'),
  skein_mailbox_overflows_total: total('Messages dropped because a mailbox was full.', 'thread'),
  skein_dispatch_seconds: histogram(
    'Time that the messages of runs waited in a mailbox before processing began.',
    'thread',
  ),
  skein_epoch_propagation_seconds: histogram(
    'Time that the messages of runs took from one thread to another.',
    'thread',
  ),

  skein_virtual_actors: gauge('Virtual actors that are active on the node.', 'kind'),
  skein_virtual_activations_total: total('Activations of virtual actors.', 'kind'),
  skein_virtual_turns_total: total(
    'Turns of virtual actors, by outcome: ok or failed.',
    'kind',
    'outcome',
  ),
  skein_virtual_turn_duration_seconds: histogram(
    'Time from the start of a turn until its changes were durable.',
    'kind',
  ),
  skein_virtual_queued_messages: gauge('Messages that wait for active virtual actors.', 'kind'),
  skein_virtual_longest_queue: gauge(
    'Messages that wait for the busiest actor of the type.',
    'kind',
  ),
  skein_virtual_waiting_receivers: gauge(
    'Receivers for which durable messages are waiting, by the type of the sender.',
    'kind',
  ),
  skein_virtual_refused_total: total('Messages that were refused with ACTOR_OVERLOADED.', 'kind'),
  skein_actor_turns_total: tenantTotal(
    `Turns of each actor method or reminder, by cause (call, message or reminder) and ${BY_OUTCOME}. The outcome refused counts the calls that got ACTOR_OVERLOADED in place of a turn.`,
    'kind',
    'method',
    'cause',
    'outcome',
  ),
  skein_actor_turn_seconds_total: tenantTotal(
    'Duration of those turns, until their changes were durable.',
    'kind',
    'method',
    'cause',
  ),
  skein_actor_retry_failures: tenantGauge(
    'Consecutive failures of a reminder or a durable message, from the fifth on. It is 0 once that has succeeded or was removed.',
    'kind',
    'key',
    'method',
    'cause',
  ),
  skein_actor_hot_key: tenantGauge(
    'Whether an actor gets more messages than it handles (1), or no longer does (0).',
    'kind',
    'key',
  ),
  skein_actor_subscriptions: gauge(
    "Open subscriptions to actors' events on the node's HTTP gateway. One node reports for a group.",
  ),
  skein_actor_connections: gauge('The number of `skein_actor_subscriptions` that are connections.'),
  skein_actor_subscriptions_dropped_total: total(
    'Subscribers that were disconnected for reading too slowly, or refused at the limit.',
    'reason',
  ),
  skein_http_credentials_refused_total: total(
    'Requests whose API key, session, token or login was refused, or that had no credential.',
    'reason',
  ),
  skein_http_address_limited_total: total(
    'Requests without a valid credential that were delayed or rejected, because their address had sent too many.',
  ),

  skein_halt_orders: gauge('Halt orders that are active on the node.'),
  skein_members: clusterGauge(
    'Cluster members, by status: alive, suspect or dead. A member is dead until it returns or is removed.',
    'status',
  ),
  skein_member_dead: clusterGauge(
    'It is 1 for each dead member, and 0 once the member has returned or was removed.',
    'member_name',
    'member_id',
  ),
  skein_discovery_seconds: gauge(
    'Time that the node took to find the members that were running when it started. Reported only if there were any.',
  ),
  skein_shared_state_lost: gauge(
    'Whether the cluster’s state in JetStream is missing or was rolled back (1) or not (0).',
  ),
  skein_nats_connected: gauge(
    'Whether the node is connected to NATS (1) or not (0). Reported only in a cluster.',
  ),
  skein_nats_unsafe: gauge(
    'Whether streams are replicated on a nats-server that is too old for it (1) or not (0). Reported only in a cluster.',
  ),
  skein_stream_replicas: clusterGauge(
    'Copies of the least replicated JetStream stream of the cluster, by state: configured, or current (in sync).',
    'state',
  ),
  skein_stream_bytes: clusterGauge('Size of each JetStream stream of the cluster.', 'stream'),
  skein_stream_limit_bytes: clusterGauge(
    'Size limit of each stream, which `--stream-storage` raises.',
    'stream',
  ),
  skein_partitions_owned: gauge('Partitions that the node holds. Reported only in a cluster.'),
  skein_partitions_unowned: clusterGauge(
    'Partitions that no node serves, as far as this node knows.',
  ),
  skein_cluster_storage_bytes: clusterGauge(
    'Size of the JetStream stream that holds retained runs, or of the stream of their logs if that is filling up and is fuller.',
  ),
  skein_cluster_storage_limit_bytes: clusterGauge(
    'Size limit of that stream. New runs are refused from 90 % of it.',
  ),
  skein_delegations_total: total(
    'Skill calls delegated to other nodes, by outcome: completed, failed or unknown for each call, and refused, lost or doubted for each unsuccessful attempt.',
    'outcome',
  ),
  skein_workers: gauge('Workers that are connected to this node.'),
  skein_worker_calls_waiting: gauge('Calls of this node that wait for a free worker.'),
  skein_worker_calls_total: total(
    'Calls that this node sent to workers, by outcome: completed, or failed, lost or doubted if the worker gave no usable result. A call that found no worker counts as unplaced.',
    'outcome',
  ),
  skein_refused_packets_total: total('Packets from NATS that were rejected, by reason.', 'reason'),

  skein_journal_writable: gauge('Whether the journal is writable (1) or not (0).'),
  skein_journal_bytes: gauge('Size of the events in the node’s journal.'),
  skein_journal_limit_bytes: gauge(
    'Journal size above which finished runs are deleted early, or in a cluster their cached copies.',
  ),
  skein_disk_free_bytes: gauge('Free space on the disk that holds the data directory.'),
  skein_resident_bytes: gauge(
    'Resident memory of the node’s process, excluding sandbox processes.',
  ),
  skein_event_loop_lag_seconds: gauge(
    'Longest event loop delay on the main thread since the last collection.',
  ),
} as const satisfies Readonly<Record<string, Metric>>;

/** The name of one of a node's metrics. */
export type MetricName = keyof typeof METRICS;
