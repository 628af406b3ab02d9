/**
 * The counters and histograms of runs, calls, turns, denials and promotions. Calls are counted from the events of
 * runs, so these metrics always agree with the journal.
 */

import type { Meter } from '@opentelemetry/api';
import { SLOT_WAIT } from '../../actors/index.ts';
import type { TurnObserver } from '../../cluster/index.ts';
import type { Clock, Usage } from '../../contracts/index.ts';
import type { RunCounter } from '../../runs/index.ts';
import type { Metrics, SpanRecord } from '../../telemetry/index.ts';
import { counterOf, histogramOf } from '../../telemetry/index.ts';
import type { RecentOutcomes } from './recent-outcomes.ts';

const MICROSECONDS = [
  0.000_01, 0.000_025, 0.000_05, 0.000_1, 0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.05,
  0.25, 1,
];

/** Records the durations of the turns of virtual actors. */
export function timeTurns({ meter }: Metrics): TurnObserver {
  const seconds = histogramOf(meter, 'skein_virtual_turn_duration_seconds');
  return (kind, elapsedMs) => seconds.record(elapsedMs / 1_000, { kind });
}

export function countRuns({ meter, exemplars }: Metrics, clock: Clock): RunCounter {
  const calls = counterOf(meter, 'skein_calls_total');
  const errors = counterOf(meter, 'skein_errors_total');
  const cpu = counterOf(meter, 'skein_cost_cpu_seconds_total');
  const egress = counterOf(meter, 'skein_cost_egress_bytes_total');
  const verifications = counterOf(meter, 'skein_verifications_total');
  const runs = counterOf(meter, 'skein_runs_total');
  const midway = counterOf(meter, 'skein_midway_failures_total');
  // Prometheus sees no increase in the first sample of a series.
  midway.add(0);
  const callSeconds = histogramOf(meter, 'skein_call_duration_seconds');
  const runSeconds = histogramOf(meter, 'skein_run_duration_seconds');
  const queueSeconds = histogramOf(meter, 'skein_run_queue_seconds');
  const called = (skill: string, usage: Usage): void => {
    calls.add(1, { skill });
    callSeconds.record(usage.wallMs / 1_000, { skill });
    cpu.add(usage.cpuMs / 1_000, { skill });
    egress.add(usage.egressBytes, { skill });
  };
  return {
    queued: (queuedMs) => queueSeconds.record(queuedMs / 1_000),
    event: (event) => {
      if (event.type === 'run.completed' && event.isMidway) midway.add(1);
      if (event.type === 'step.verified') {
        const { skill, usage, output } = event;
        // Both series exist from the first verification, so that Prometheus sees a later increase.
        verifications.add(output ? 1 : 0, { skill, result: 'agreed' });
        verifications.add(output ? 0 : 1, { skill, result: 'disputed' });
        return cpu.add(usage.cpuMs / 1_000, { skill });
      }
      if (event.type !== 'attempt.succeeded' && event.type !== 'attempt.failed') return;
      called(event.skill, event.usage);
      if (event.type === 'attempt.failed')
        errors.add(1, { skill: event.skill, code: event.error.code });
    },
    outcome: (outcome, trace = outcome.correlationId) => {
      const code = outcome.ok ? 'OK' : outcome.error.code;
      const [seconds, end] = [outcome.elapsedMs / 1_000, outcome.ok ? 'ok' : 'failed'];
      runs.add(1, { code });
      runSeconds.record(seconds, { outcome: end });
      const request = { trace, atMs: clock.wallMs() };
      exemplars.note('skein_runs_total', ['code', code], { ...request, value: 1 });
      const measured = { ...request, value: seconds };
      exemplars.note('skein_run_duration_seconds', ['outcome', end], measured);
    },
  };
}

/** Counts calls that the policy or the grants denied, by error code. */
export function countDenials(meter: Meter): (count: number, code: string) => void {
  const denials = counterOf(meter, 'skein_policy_denials_total');
  return (count, code) => denials.add(count, { code });
}

const PROMOTION_OUTCOMES = ['promoted', 'rolled_back', 'refused', 'failed'] as const;
export type PromotionCounter = (outcome: (typeof PROMOTION_OUTCOMES)[number]) => void;

/** Each series starts at 0, because Prometheus sees no increase in its first sample. */
export function countPromotions({ meter }: Metrics): PromotionCounter {
  const promotions = counterOf(meter, 'skein_promotions_total');
  for (const outcome of PROMOTION_OUTCOMES) promotions.add(0, { outcome });
  return (outcome) => promotions.add(1, { outcome });
}

/** The dispatch objective allows a message of a run to wait this long in a mailbox. */
export const DISPATCH_SECONDS = 0.01;

export function countDispatches(
  dispatches: RecentOutcomes,
  spans: readonly SpanRecord[],
  nowMs: number,
): void {
  for (const { name, startMs, endMs } of spans)
    if (name === 'mailbox wait')
      dispatches.count(nowMs, endMs - startMs <= DISPATCH_SECONDS * 1_000);
}

/**
 * Derives message latency and queueing time from spans, so that nothing is measured on the message
 * path.
 */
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
