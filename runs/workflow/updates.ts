/**
 * An update is a signal with an idempotency key, which a handler answers with a `reply` step. Its sender
 * keeps no state on the node, and can ask again with the key after any failure.
 */
import {
  checkedJson,
  type Failure,
  failure,
  generatedKey,
  type Json,
  type Random,
  type Result,
  type RunId,
  success,
} from '../../contracts/index.ts';
import type { SentUpdate } from '../engine/control/run-control.ts';
import { checkSent } from '../engine/control/signals.ts';

const TIMEOUT_MS = 30_000;
/** The longest wait for a reply. */
export const UPDATE_TIMEOUT_MS_MAX = 86_400_000;

export type CompleteUpdate = SentUpdate & {
  readonly value: Json;
  readonly idempotencyKey: string;
  readonly timeoutMs: number;
};

/** Adds the defaults. Fails with ARGUMENT_INVALID. */
export function completeUpdate(sent: SentUpdate, random: Random): Result<CompleteUpdate> {
  const missing = checkSent(sent);
  if (missing) return missing;
  const {
    by,
    value = null,
    idempotencyKey = generatedKey(random),
    timeoutMs = TIMEOUT_MS,
    callerTrace,
    ...others
  } = sent;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined)
    return failure('ARGUMENT_INVALID', {
      argument: 'sent',
      found: `the option ${unknown}`,
      expected: 'by, value, idempotencyKey, timeoutMs or callerTrace',
    });
  const storable = checkedJson(value, 'value');
  if (!storable.ok) return storable;
  if (Number.isInteger(timeoutMs) && timeoutMs > 0 && timeoutMs <= UPDATE_TIMEOUT_MS_MAX)
    return success({
      by,
      value: value as Json,
      idempotencyKey,
      timeoutMs,
      ...(callerTrace && { callerTrace }),
    });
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

function conflict(runId: RunId, state: string, message: string): Failure {
  const { error } = failure('RUN_CONFLICT', { runId, state, wish: 'update' });
  return { ok: false, error: { ...error, message } };
}

export const endedWithoutReply = (runId: RunId, outcome: Result<unknown>): Failure =>
  outcome.ok
    ? conflict(runId, 'succeeded', `${runId} has finished without handling the update`)
    : conflict(
        runId,
        'failed',
        `${runId} has failed before it answered the update: ${outcome.error.message}`,
      );

export const replyDeleted = (runId: RunId): Failure =>
  conflict(
    runId,
    'deleted',
    `the update has been handled, but retention has deleted its reply with ${runId}`,
  );

/** A temporary node has no tools, and nothing can resume a run while it holds the data directory. */
export const pausedWithoutNode = (runId: RunId, key: string): Failure =>
  conflict(
    runId,
    'paused',
    `${runId} has recorded the update, but is paused and no node is running; start one, and for the reply repeat the update with the idempotency key ${key}`,
  );
