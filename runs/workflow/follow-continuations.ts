import { lostTrackOf, type StructuredOutcome } from '../../contracts/index.ts';
import type { RunControl } from '../engine/control/run-control.ts';
import type { RunEvent } from '../history/events.ts';

/** Waits for the last run of a workflow that continues as new, and returns the outcome of that one. */
export async function finalOutcome(
  first: StructuredOutcome,
  follow: RunControl['follow'],
  onEvent?: (event: RunEvent) => void,
  left?: AbortSignal,
): Promise<StructuredOutcome> {
  let outcome = first;
  while (outcome.ok && outcome.continuedAs && !left?.aborted) {
    const { continuedAs: runId, correlationId, attempts, usage, elapsedMs } = outcome;
    const followed = await follow(runId, onEvent, left);
    if (!followed.ok)
      return { ...lostTrackOf(runId, followed), runId, correlationId, attempts, usage, elapsedMs };
    outcome = followed.value;
  }
  return outcome;
}
