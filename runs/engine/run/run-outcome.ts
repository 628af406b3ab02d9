/** Derives the outcome of a run from its state, and the event that records it. */
import type { Json, OutcomeFacts, StructuredOutcome } from '../../../contracts/index.ts';
import type { RecordedOutcome, RunEvent } from '../../history/events.ts';
import { finalFailure } from './compensation.ts';
import { isMidwayFailure } from './midway-failures.ts';
import type { RunContext, RunDriver } from './run-context.ts';

/** Returns what every outcome reports, whether the run has succeeded or not. */
export function factsOf({ args, record, budget }: RunContext): OutcomeFacts {
  const { runId, correlationId } = args;
  const { attempts, usage } = record;
  return { runId, correlationId, attempts, usage, elapsedMs: Math.max(0, budget.workedMs) };
}

export function outcomeOf(run: RunContext, driver: RunDriver): StructuredOutcome {
  const failed = finalFailure(run.record);
  if (failed) return { ok: false, ...failed, ...factsOf(run) };
  return { ...driver.output(), ...factsOf(run) };
}

/** Stores the output, and returns the last event of the run. */
export function completedEvent({ log, record }: RunContext, outcome: StructuredOutcome): RunEvent {
  const recorded: RecordedOutcome = outcome.ok
    ? { ...outcome, value: log.store(outcome.value as Json) }
    : outcome;
  const isMidway = !outcome.ok && isMidwayFailure(outcome.error, record);
  return { type: 'run.completed', outcome: recorded, ...(isMidway && { isMidway }) };
}
