/**
 * An update is a signal with an idempotency key, which a handler answers with a `reply` step. Its sender
 * keeps no state on the node, and can ask again with the key after any failure.
 */
import {
  type Failure,
  failure,
  generatedKey,
  type Json,
  type Random,
  type Result,
  type RunId,
  success,
} from '../../contracts/index.ts';
import type { SentUpdate } from '../engine/run-control.ts';
import { checkSent } from '../engine/signals.ts';

const TIMEOUT_MS = 30_000;
/** The longest wait for a reply. */
export const UPDATE_TIMEOUT_MS_MAX = 86_400_000;

export type CompleteUpdate = SentUpdate & {
  readonly idempotencyKey: string;
  readonly timeoutMs: number;
};

/** Adds the defaults. Fails with ARGUMENT_INVALID. */
export function completeUpdate(sent: SentUpdate, random: Random): Result<CompleteUpdate> {
  const missing = checkSent(sent);
  if (missing) return missing;
  const {
    by,
    value,
    idempotencyKey = generatedKey(random),
    timeoutMs = TIMEOUT_MS,
    ...others
  } = sent;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    return failure('ARGUMENT_INVALID', {
      argument: 'sent',
      found: `the option ${unknown}`,
      expected: 'by, value, idempotencyKey or timeoutMs',
    });
  if (Number.isInteger(timeoutMs) && timeoutMs > 0 && timeoutMs <= UPDATE_TIMEOUT_MS_MAX)
    return success({ by, value, idempotencyKey, timeoutMs });
  const expected = `an integer from 1 to ${UPDATE_TIMEOUT_MS_MAX}`;
  return failure('ARGUMENT_INVALID', { argument: 'timeoutMs', found: String(timeoutMs), expected });
}

export function unanswered(run: string, { idempotencyKey, timeoutMs }: CompleteUpdate): Failure {
  const { error } = failure('ASK_TIMEOUT', { actor: run, timeoutMs });
  const message = `${run} has recorded the update, but not answered it within ${timeoutMs} ms; for the reply, repeat it with the idempotency key ${idempotencyKey}`;
  return { ok: false, error: { ...error, message } };
}

/** A reply is never retryable, even if it is the timeout of a call that the handler has made. */
export const isUnanswered = (result: Result<Json>): boolean =>
  !result.ok && result.error.code === 'ASK_TIMEOUT' && result.error.retryable;

export function endedWithoutReply(runId: RunId, outcome: Result<unknown>): Failure {
  const state = outcome.ok ? 'succeeded' : 'failed';
  const { error } = failure('RUN_CONFLICT', { runId, state, wish: 'update' });
  const how = outcome.ok
    ? 'has finished without handling the update'
    : `has failed before it answered the update: ${outcome.error.message}`;
  return { ok: false, error: { ...error, message: `${runId} ${how}` } };
}
