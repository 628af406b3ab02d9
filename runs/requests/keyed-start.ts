/** Executes a caller's request that has a business key. */
import {
  failure,
  generatedKey,
  isInDoubt,
  lostTrackOf,
  NO_USAGE,
  type Random,
  type RunId,
  type StructuredOutcome,
  skeinError,
  valueIn,
} from '../../contracts/index.ts';
import type { ExecuteRequest } from '../engine/prepare-run.ts';
import type { NewRun } from '../engine/run-placement.ts';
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
  if (!delivered.ok && request.idempotencyKey === undefined && isInDoubt(delivered.error)) {
    const reason = `the run with the key ${key} may have started, and then continues: ${delivered.error.message}`;
    valueIn({
      ok: false,
      error: { ...skeinError('PEER_LOST', { peer: "the run's node", reason }), retryable: false },
    });
  }
  // A client follows an interrupted run instead of repeating its request, which would lose the signal.
  if (!delivered.ok && delivered.error.code === 'RUN_INTERRUPTED')
    valueIn(failure('NODE_AWAY', { reason: delivered.error.message }));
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
