/**
 * What may be done once only is announced to its run before anything of it leaves the node. So a run that was cut off knows whether nothing was done yet,
 * and makes the call again, or whether nobody knows.
 */
import { type Result, success } from '../../contracts/index.ts';
import type { Detached } from '../../kernel/index.ts';
import type { ExecutionRequest } from '../execution.ts';
import type { RunRef } from '../run-protocol.ts';

/** As long as a cluster that is away may take to have it on record. */
const ASK_MS = 600_000;

/** Settles when it is on the record. Failures: that the run is over, and those of its journal. */
export async function announce(
  reach: ExecutionRequest['reach'],
  sender: Pick<Detached, 'ask'>,
): Promise<Result<null>> {
  if (!reach) return success(null);
  const { run, ...attempt } = reach;
  const options = { timeoutMs: ASK_MS };
  const answer = await sender.ask(run as RunRef, 'reach', attempt, options);
  if (answer.kind !== 'answered') return { ok: false, error: answer.error };
  return answer.value ? { ok: false, error: answer.value } : success(null);
}
