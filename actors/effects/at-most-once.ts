/**
 * An at-most-once call notifies its run before its first side effect. After an interruption, the
 * run therefore knows whether the call can safely be retried or its effect is unknown. Any call with side
 * effects also sends it checkpoints.
 */
import { type Result, type SkeinError, success } from '../../contracts/index.ts';
import type { AskResult, Detached } from '../../kernel/index.ts';
import type { CheckpointSink } from '../../sandbox/index.ts';
import type { ExecutionRequest } from '../execution.ts';
import type { RunRef } from '../run-protocol.ts';

/** Allows for the time that an unreachable cluster may take to replicate the event. */
const ASK_MS = 600_000;

/**
 * Settles when the announcement is durable. Fails if the run has finished, or with an error of its
 * journal.
 */
export async function announce(
  reach: ExecutionRequest['reach'],
  sender: Pick<Detached, 'ask'>,
): Promise<Result<null>> {
  if (!reach) return success(null);
  const { run, ...attempt } = reach;
  const options = { timeoutMs: ASK_MS };
  return resultOf(await sender.ask(run as RunRef, 'reach', attempt, options));
}

/** Returns the attempt to announce. One that resumes has been announced, and its checkpoints report any further doubt. */
export const toAnnounce = ({
  reach,
  resumes,
  checkpointTo,
}: ExecutionRequest): ExecutionRequest['reach'] => (resumes && checkpointTo ? undefined : reach);

/** Returns where a call saves its checkpoints, if its run wants them. */
export function checkpointSink(
  request: ExecutionRequest,
  sender: Pick<Detached, 'ask'>,
): CheckpointSink | undefined {
  if (!request.checkpointTo) return undefined;
  const { run, ...attempt } = request.checkpointTo;
  const options = { timeoutMs: ASK_MS };
  return {
    isAtMostOnce: request.reach !== undefined,
    isAnnounced: toAnnounce(request) !== undefined,
    isResumed: request.resumes !== undefined,
    save: (checkpoint) =>
      sender
        .ask(run as RunRef, 'checkpoint', { ...attempt, ...checkpoint }, options)
        .then(resultOf),
  };
}

function resultOf(answer: AskResult<SkeinError | undefined>): Result<null> {
  if (answer.kind !== 'answered') return { ok: false, error: answer.error };
  return answer.value ? { ok: false, error: answer.value } : success(null);
}
