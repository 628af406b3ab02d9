/** Every metric of a node, once: what is counted, the text that Prometheus shows, and docs/metrics.md are made from this table. */

export interface Metric {
  /** `total` and `gauge` are read when somebody asks, the others are counted where it happens. */
  readonly kind: 'counter' | 'histogram' | 'total' | 'gauge';
  readonly help: string;
  readonly labels: readonly string[];
}

const metric =
  (kind: Metric['kind']) =>
  (help: string, ...labels: string[]): Metric => ({ kind, help, labels });
const [counter, histogram] = [metric('counter'), metric('histogram')];
const [total, gauge] = [metric('total'), metric('gauge')];

export const METRICS = {
  skein_ready: gauge('Whether work should be sent to the node: 1, or 0.'),
  skein_degraded: gauge('Whether the node works without the store that it was given: 1, or 0.'),
  skein_runs_total: counter('Runs that ended, by their outcome code or OK.', 'code'),
  skein_run_duration_seconds: histogram(
    'How long runs took that ended, without the time in which nobody did anything for them.',
    'outcome',
  ),
  skein_active_runs: gauge('Runs that have not ended, without those that only wait.'),
  skein_runs: gauge('Runs that have not ended, by how they stand.', 'state'),
  skein_approvals_waiting: gauge('Actions that wait for people.'),

  skein_calls_total: counter('Calls of skills, each attempt one.', 'skill'),
  skein_errors_total: counter('Calls of skills that failed, by error code.', 'skill', 'code'),
  skein_call_duration_seconds: histogram(
    'Elapsed time of one call of a skill in its sandbox.',
    'skill',
  ),
  skein_cost_cpu_seconds_total: counter(
    'Processor time that skills used, verification included.',
    'skill',
  ),
  skein_cost_egress_bytes_total: counter('Bytes that skills got from outside.', 'skill'),
  skein_verifications_total: counter(
    'Calls that were done again and compared: agreed, or disputed.',
    'skill',
    'result',
  ),
  skein_llm_tokens_total: counter(
    'Tokens of completions for skills, as their providers counted them.',
    'model',
    'direction',
  ),
  skein_policy_denials_total: counter(
    'Runs and host calls that were denied, by error code.',
    'code',
  ),

  skein_slots: gauge('Skill actors, by whether they are busy.', 'state'),
  skein_waiting_calls: gauge('Calls of skills that wait for a slot.'),
  skein_slot_wait_seconds: histogram('How long calls of skills waited for a slot.'),
  skein_quarantined_skills: gauge('Skills that do not run: their hosts died repeatedly.'),

  skein_thread_restarts_total: total('Worker threads that were started again.'),
  skein_actor_restarts_total: total('Restarts of the node’s own actors, by name.', 'actor'),
  skein_failures_total: total('Actors that failed, by what they died of.', 'thread', 'kind'),
  skein_actors: gauge('Living actors.', 'thread'),
  skein_pending_asks: gauge('Asks that wait for an answer.', 'thread'),
  skein_dead_letters_total: total('Messages that nobody received.', 'thread'),
  skein_mailbox_overflows_total: total('Messages that full mailboxes gave up.', 'thread'),
  skein_dispatch_seconds: histogram(
    'From the mailbox to the start of the turn, of messages of runs.',
    'thread',
  ),
  skein_epoch_propagation_seconds: histogram(
    'From the send on one thread to the receipt on another, of messages of runs.',
    'thread',
  ),

  skein_halt_orders: gauge('Halt orders that stand on the node.'),
  skein_members: gauge('Members of the cluster that are not gone, by status.', 'status'),
  skein_nats_connected: gauge('Whether NATS is there: 1, or 0. Of a node in a cluster.'),
  skein_delegations_total: total(
    'Calls of skills given to other nodes, by what became of them: an offer refused, completed, lost with its node, failed, or answered so that it was not taken.',
    'outcome',
  ),
  skein_refused_packets_total: total(
    'Packets from the bus that were refused, by the reason.',
    'reason',
  ),

  skein_journal_writable: gauge('Whether the journal takes what is written: 1, or 0.'),
  skein_disk_free_bytes: gauge('Room on the disk of the data directory.'),
  skein_resident_bytes: gauge('Memory of the node’s own process.'),
  skein_event_loop_lag_seconds: gauge(
    'The longest that the main thread stood still since the last reading.',
  ),
} as const satisfies Readonly<Record<string, Metric>>;

export type MetricName = keyof typeof METRICS;
