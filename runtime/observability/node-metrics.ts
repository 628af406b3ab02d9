/**
 * What a node tells of itself in figures. Calls of skills are counted from the events of runs, so a metric and the journal never disagree; the rest
 * is read when somebody asks. Labels are skills, error codes and thread names: all bounded.
 */

import { statfs } from 'node:fs/promises';
import type { Attributes, Meter, Observable } from '@opentelemetry/api';
import { SLOT_WAIT } from '../../actors/index.ts';
import type { Clock, Usage } from '../../contracts/index.ts';
import { LIMITS } from '../../contracts/index.ts';
import { watchEventLoop } from '../../host/index.ts';
import type { ActorRef, SystemCounts } from '../../kernel/index.ts';
import type { RunCounter, RunIndex } from '../../runs/index.ts';
import type { NodeTree } from '../../supervisor/index.ts';
import type { Metrics, SpanRecord } from '../../telemetry/index.ts';
import { METRICS, type MetricName } from '../../telemetry/index.ts';
import type { NodeCluster } from '../cluster/node-cluster.ts';
import type { Stores } from '../data-directory/stores.ts';
import { reportOf, threadCounts } from '../node-threads.ts';
import type { NodePolicy } from '../policy/node-policy.ts';
import type { Readiness } from '../readiness.ts';
import type { SkeinNode } from '../skein-node.ts';
import { poolCounts } from './node-activity.ts';

const SECONDS = [
  0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300,
];
const MICROSECONDS = [
  0.000_01, 0.000_025, 0.000_05, 0.000_1, 0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.05,
  0.25, 1,
];

const counterOf = (meter: Meter, name: MetricName) =>
  meter.createCounter(name, { description: METRICS[name].help });
const histogramOf = (meter: Meter, name: MetricName, explicitBucketBoundaries = SECONDS) =>
  meter.createHistogram(name, {
    description: METRICS[name].help,
    advice: { explicitBucketBoundaries },
  });

export function countRuns({ meter, exemplars }: Metrics, clock: Clock): RunCounter {
  const calls = counterOf(meter, 'skein_calls_total');
  const errors = counterOf(meter, 'skein_errors_total');
  const cpu = counterOf(meter, 'skein_cost_cpu_seconds_total');
  const egress = counterOf(meter, 'skein_cost_egress_bytes_total');
  const verifications = counterOf(meter, 'skein_verifications_total');
  const runs = counterOf(meter, 'skein_runs_total');
  const callSeconds = histogramOf(meter, 'skein_call_duration_seconds');
  const runSeconds = histogramOf(meter, 'skein_run_duration_seconds');
  const called = (skill: string, usage: Usage): void => {
    calls.add(1, { skill });
    callSeconds.record(usage.wallMs / 1_000, { skill });
    cpu.add(usage.cpuMs / 1_000, { skill });
    egress.add(usage.egressBytes, { skill });
  };
  return {
    event: (event) => {
      if (event.type === 'step.verified') {
        const { skill, usage, output } = event;
        verifications.add(1, { skill, result: output ? 'agreed' : 'disputed' });
        return cpu.add(usage.cpuMs / 1_000, { skill });
      }
      if (event.type !== 'attempt.succeeded' && event.type !== 'attempt.failed') return;
      called(event.skill, event.usage);
      if (event.type === 'attempt.failed')
        errors.add(1, { skill: event.skill, code: event.error.code });
    },
    outcome: (outcome) => {
      const code = outcome.ok ? 'OK' : outcome.error.code;
      const [seconds, end] = [outcome.elapsedMs / 1_000, outcome.ok ? 'ok' : 'failed'];
      runs.add(1, { code });
      runSeconds.record(seconds, { outcome: end });
      const request = { trace: outcome.correlationId, atMs: clock.wallMs() };
      exemplars.note('skein_runs_total', ['code', code], { ...request, value: 1 });
      const measured = { ...request, value: seconds };
      exemplars.note('skein_run_duration_seconds', ['outcome', end], measured);
    },
  };
}

/** Denials of the policy and of what was granted, by the code that the skill got. */
export function countDenials(meter: Meter): (count: number, code: string) => void {
  const denials = counterOf(meter, 'skein_policy_denials_total');
  return (count, code) => denials.add(count, { code });
}

/** How long messages are on their way, and calls wait, from the spans of runs: nothing is measured on the path itself. */
export function measureSpans(meter: Meter): (spans: readonly SpanRecord[]) => void {
  const propagation = histogramOf(meter, 'skein_epoch_propagation_seconds', MICROSECONDS);
  const dispatch = histogramOf(meter, 'skein_dispatch_seconds', MICROSECONDS);
  const slots = histogramOf(meter, 'skein_slot_wait_seconds');
  return (spans) => {
    for (const { name, startMs, endMs, thread, attributes } of spans) {
      const seconds = Math.max(0, endMs - startMs) / 1_000;
      if (name === 'mailbox wait') dispatch.record(seconds, { thread });
      else if (attributes['skein.wait'] === SLOT_WAIT) slots.record(seconds);
      else if (name.startsWith('thread hop ')) propagation.record(seconds, { thread });
    }
  };
}

/** One figure, as it is now. */
export type Reading = readonly [name: MetricName, value: number, labels?: Attributes];

/** The node is asked whenever somebody wants to know. */
export function observeNode({ meter, onHealth }: Metrics, parts: ObservedParts): void {
  onHealth(parts.readiness);
  const machine = machineReadings(parts.dataDir === 'memory' ? undefined : parts.dataDir);
  const read = () => Promise.all([workReadings(parts), clusterReadings(parts.place), machine()]);
  const instruments = new Map<MetricName, Observable>();
  for (const [name, { kind, help: description }] of Object.entries(METRICS)) {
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

/** What the threads of a node say. */
const readingsOf = (threads: ReadonlyMap<string, SystemCounts>): readonly Reading[] =>
  [...threads].flatMap(([thread, counts]): readonly Reading[] => [
    ['skein_actors', counts.actors, { thread }],
    ['skein_pending_asks', counts.pendingAsks, { thread }],
    ['skein_dead_letters_total', counts.deadLetters, { thread }],
    ['skein_mailbox_overflows_total', counts.mailboxOverflows, { thread }],
    ...Object.entries(counts.failures).map(
      ([kind, count]): Reading => ['skein_failures_total', count, { thread, kind }],
    ),
  ]);

/** What the process and its machine say. `dataDir`: undefined where nothing is kept. */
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

/** What a node says of its cluster; nothing when it is in none. */
async function clusterReadings(place: NodeCluster | undefined): Promise<readonly Reading[]> {
  if (!place) return [];
  const members = place.members();
  const given = await place.delegation.status();
  const { refused } = await place.status();
  return [
    ['skein_nats_connected', place.isConnected() ? 1 : 0],
    ...(['alive', 'suspect'] as const).map((status): Reading => {
      const count = members.filter((each) => each.status === status).length;
      return ['skein_members', count, { status }];
    }),
    ...(['refused', 'completed', 'lost', 'failed', 'doubted'] as const).map(
      (outcome): Reading => ['skein_delegations_total', given?.[outcome] ?? 0, { outcome }],
    ),
    ...Object.entries(refused).map(
      ([reason, count]): Reading => ['skein_refused_packets_total', count, { reason }],
    ),
  ];
}

export interface ObservedParts {
  readonly dataDir: string;
  readonly place: NodeCluster | undefined;
  readonly node: Pick<SkeinNode, 'system' | 'facts' | 'halts' | 'threads'>;
  readonly index: RunIndex;
  readonly rules: NodePolicy;
  readonly stores: Stores;
  readonly pool: ActorRef;
  readonly supervisor: Parameters<typeof reportOf>[1];
  readonly tree: NodeTree;
  readonly readiness: () => Readiness;
}

/** Of the runs, calls and threads of a node. */
async function workReadings(parts: ObservedParts): Promise<readonly Reading[]> {
  const { node, index, rules, stores } = parts;
  const runs = await index.counts();
  const approvals = await rules.approvals.list(LIMITS.mailboxCapacity);
  const waiting = approvals.ok ? approvals.value.filter(({ state }) => state === 'waiting') : [];
  const pool = await poolCounts(node.system, parts.pool);
  const threads = await reportOf(node.system, parts.supervisor);
  const actors = parts.tree.report().branches.flatMap((branch) => branch.actors);
  return [
    ['skein_ready', parts.readiness().isReady ? 1 : 0],
    ['skein_degraded', parts.readiness().degraded === undefined ? 0 : 1],
    ['skein_active_runs', node.facts().activeRuns],
    ['skein_halt_orders', node.halts.status().standing.length],
    ['skein_journal_writable', stores.journalProblem() === undefined ? 1 : 0],
    ['skein_approvals_waiting', waiting.length],
    ['skein_thread_restarts_total', threads?.totalRestarts ?? 0],
    ...actors.map(
      ({ name, restarts }): Reading => ['skein_actor_restarts_total', restarts, { actor: name }],
    ),
    ...(runs.ok ? runs.value : []).map(
      ([state, count]): Reading => ['skein_runs', count, { state }],
    ),
    ['skein_slots', pool?.busy ?? 0, { state: 'busy' }],
    ['skein_slots', pool ? pool.slots - pool.busy : 0, { state: 'idle' }],
    ['skein_waiting_calls', pool?.waiting ?? 0],
    ['skein_quarantined_skills', pool?.quarantined.length ?? 0],
    ...readingsOf(await threadCounts(node.system, node.threads)),
  ];
}
