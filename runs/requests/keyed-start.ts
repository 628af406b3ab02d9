/** Executes a caller's request that has a business key. */
import {
  failure,
  generatedKey,
  isInDoubt,
  lostTrackOf,
  mayHaveStarted,
  NO_USAGE,
  type Random,
  type RunId,
  type StructuredOutcome,
  skeinError,
  valueIn,
} from '../../contracts/index.ts';
import type { ExecuteRequest } from '../engine/start/prepare-run.ts';
import type { NewRun } from '../engine/start/run-placement.ts';
import type { RunEvent } from '../history/events.ts';
import { type RunDeliveries, startDelivery } from './delivery.ts';

export interface KeyedStartParts {
  readonly deliveries: RunDeliveries;
  readonly random: Random;
  /** Makes a node that was started for one command execute a run that it did not start. */
  readonly adopt: (runId: RunId) => unknown;
}

/**
 * Settles when the run and the signal are recorded. The caller then follows the run that has the key.
 * @throws SkeinException if the request is refused
 */
export async function executeKeyed(
  run: NewRun,
  request: ExecuteRequest,
  { onEvent, left }: { readonly onEvent: (event: RunEvent) => void; readonly left?: AbortSignal },
  { deliveries, random, adopt }: KeyedStartParts,
): Promise<{ readonly outcome: Promise<StructuredOutcome> }> {
  if (request.target.kind !== 'skill' || run.definition.workflow === undefined) {
    const problem = { found: 'another kind of run', expected: 'the run of a workflow' };
    valueIn(failure('ARGUMENT_INVALID', { argument: 'key', ...problem }));
  }
  const { key, signal, by = 'a caller', idempotencyKey = generatedKey(random) } = request;
  const delivery = startDelivery(run, { key, signal, by, idempotencyKey });
  const delivered = await deliveries.deliver(delivery);
  if (!delivered.ok && isInDoubt(delivered.error)) {
    const { error } = delivered;
    const reason = `${error.message}; if the key ${key} had an unfinished run, the request went to that one`;
    // After RUN_INTERRUPTED, a client would follow the run instead of repeating its request, which could lose the signal.
    const cause =
      error.code === 'RUN_INTERRUPTED'
        ? skeinError('NODE_AWAY', { reason })
        : { ...error, message: reason };
    valueIn(mayHaveStarted(delivery.start.definition.runId, cause, request));
  }
  const { runId } = valueIn(delivered);
  await adopt(runId);
  let { correlationId } = run.definition;
  const listener = (event: RunEvent): void => {
    if (event.type === 'run.started') correlationId = event.correlationId;
    onEvent(event);
  };
  const outcome = deliveries.follow(runId, listener, left).then((followed) =>
    followed.ok
      ? followed.value
      : {
          ...lostTrackOf(runId, followed),
          runId,
          correlationId,
          attempts: 0,
          usage: NO_USAGE,
          elapsedMs: 0,
        },
  );
  return { outcome };
}
