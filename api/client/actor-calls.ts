/** Calls a method of an actor. All attempts carry one idempotency key, so the actor runs it once. */
import type { ActorCallOptions } from '../../contracts/authoring/actor/index.ts';
import { actorRequestBody, unpackValue } from './actor-values.ts';
import { CallDeadline } from './call-deadline.ts';
import {
  type ActorAddress,
  type Connection,
  connectionError,
  requestError,
  wasNotSent,
} from './connection.ts';
import { invalidArgument, isNodeFailure, refuseUnknown, SkeinHttpError } from './http-error.ts';
import { keyHeader, randomId, traceHeaders } from './request-parts.ts';
import type { Permit } from './request-queue.ts';
import { abortAfter, awaitCredential } from './waiting.ts';

export const DEFAULT_TIMEOUT_MS = 10_000;
const TIMEOUT_MAX_MS = 600_000;
/** A node that is silent for this long is left for the next. The limit doubles for a slow method. */
const FIRST_ATTEMPT_MS = 4_000;
/** A healthy node reports the timeout of an attempt within this time. */
const REPORT_MS = 500;
/** A call that is sent just before its deadline would only end in doubt, so it stops waiting up to this much earlier. */
const REPLY_MS = 1_000;
/**
 * An actor handles one call at a time, so the deadlines of the others run in its mailbox. The number
 * of open calls to it therefore grows while replies are quick, and shrinks when they are not.
 */
const OPEN_CALLS = { first: 8, least: 2, most: 64, quickMs: 1_000 };
/** After these errors the next attempt gets twice the time, so that the call can wait longer on the node. */
const NEEDS_MORE_TIME: ReadonlySet<string | undefined> = new Set(['ASK_TIMEOUT', 'OVERLOADED']);
const UNAVAILABLE = 503;
const GATEWAY_TIMEOUT = 504;

/** An actor remembers a key with this prefix for only 15 minutes (cluster/virtual-actors/message-receipts.ts). */
export const GENERATED_KEY = 'skein-auto-';

interface ActorCall {
  readonly actor: ActorAddress;
  readonly type: string;
  /** The JSON of the message. It keeps retries identical if the caller changes its input meanwhile. */
  readonly json: string;
  readonly idempotencyKey: string | undefined;
  readonly trace: Readonly<Record<string, string>>;
  readonly timeoutMs: number;
  readonly calledMs: number;
  /** A timeout that the caller gives runs from the call, and the default one from its first request. */
  readonly hasOwnTimeout: boolean;
}

export const CALL_OPTIONS = ['idempotencyKey', 'timeoutMs', 'context', 'identity'];

/** Throws ARGUMENT_INVALID. */
export function readTimeout({ timeoutMs }: ActorCallOptions): number | undefined {
  if (timeoutMs === undefined) return undefined;
  if (Number.isInteger(timeoutMs) && timeoutMs >= 1 && timeoutMs <= TIMEOUT_MAX_MS)
    return timeoutMs;
  throw invalidArgument('timeoutMs', `${timeoutMs}`, `an integer from 1 to ${TIMEOUT_MAX_MS}`);
}

export async function callActor(
  connection: Connection,
  actor: ActorAddress,
  message: { readonly type: string; readonly payload: unknown },
  options: ActorCallOptions = {},
): Promise<unknown> {
  refuseUnknown('a call', options, CALL_OPTIONS);
  const { idempotencyKey, context, identity } = options;
  const timeoutMs = readTimeout(options) ?? DEFAULT_TIMEOUT_MS;
  const call: ActorCall = {
    actor,
    type: message.type,
    json: actorRequestBody({ key: actor.key, ...message, context, identity }),
    idempotencyKey,
    trace: traceHeaders(),
    timeoutMs,
    calledMs: performance.now(),
    hasOwnTimeout: options.timeoutMs !== undefined,
  };
  const permit = await connection.queue.enter({
    lane: { name: `${actor.kind}/${actor.key}`, limit: OPEN_CALLS.first },
    waitMs: call.hasOwnTimeout ? timeoutMs - replyMsOf(call) : undefined,
  });
  try {
    const outage = permit.outageSince(call.calledMs, timeoutMs);
    if (outage) throw notSentAfter(call, outage);
    return await sendCall(connection, call, permit);
  } finally {
    permit.release();
  }
}

const replyMsOf = ({ timeoutMs }: ActorCall): number =>
  Math.min(REPLY_MS, Math.floor(timeoutMs / 10));

const reportMsWithin = (limitMs: number): number => Math.min(REPORT_MS, Math.floor(limitMs / 10));

const isRetryable = (error: unknown): error is SkeinHttpError =>
  error instanceof SkeinHttpError && error.retryable;

const isReportedTimeout = (error: unknown): boolean =>
  isRetryable(error) && error.status === GATEWAY_TIMEOUT;

/** The call keeps its permit between attempts, so that an outage does not start the deadlines of a whole burst. */
async function sendCall(connection: Connection, call: ActorCall, permit: Permit): Promise<unknown> {
  const { actor, timeoutMs, hasOwnTimeout, idempotencyKey = GENERATED_KEY + randomId() } = call;
  const path = `/v1/actors/${encodeURIComponent(actor.kind)}`;
  const headers = { ...call.trace, ...keyHeader(idempotencyKey) };
  const deadline = new CallDeadline({
    startMs: hasOwnTimeout ? call.calledMs : performance.now(),
    timeoutMs,
    // A retry must reach the actor while it remembers the key.
    longestMs: hasOwnTimeout ? timeoutMs : TIMEOUT_MAX_MS,
    replyMs: replyMsOf(call),
    queue: connection.queue,
    lane: permit.lane,
  });
  const leftMs = (): number => deadline.leftMs;
  let attemptMs = connection.urls.length > 1 ? FIRST_ATTEMPT_MS : timeoutMs;
  let lastError: Error | undefined;
  let correlationId: string | undefined;
  let mayBeProcessed = false;

  for (let failures = 0, refusals = 0; leftMs() > 0; failures++) {
    const { url } = connection;
    const attempt = new AbortController();
    const pending = connection.credentialFor(actor);
    const credential = await awaitCredential(leftMs(), attempt, pending);
    const sentMs = performance.now();
    const limitMs = Math.max(1, Math.min(attemptMs, leftMs()));
    const mayReport = limitMs + REPORT_MS <= leftMs();
    // The node's own timeout has a correlation ID, so it must come first. A retry uses the remaining time.
    const earlyMs = mayReport || isReportedTimeout(lastError) ? 0 : reportMsWithin(limitMs);
    let failure: Error;
    if (credential instanceof Error) {
      connection.discard(actor, pending);
      failure = credential;
      lastError = failure;
    } else
      try {
        const body = `${call.json.slice(0, -1)},"timeoutMs":${limitMs - earlyMs}}`;
        const request = { path, body, headers, signal: attempt.signal };
        const answer = connection.sendTo(url, credential, request).then((sent) => sent.json());
        const waitMs = mayReport ? limitMs + REPORT_MS : limitMs;
        const { reply } = (await abortAfter(waitMs, attempt, answer)) as { reply: unknown };
        answered(permit, sentMs);
        return unpackValue(reply);
      } catch (thrown) {
        const error = thrown instanceof SkeinHttpError ? thrown : undefined;
        // Only a node that had the time to report a timeout is known to be silent.
        const isCutOff = attempt.signal.aborted && !mayReport && earlyMs < REPORT_MS;
        // An attempt that the deadline has cut off explains less than an earlier answer.
        const earlier = isCutOff && isRetryable(lastError) ? lastError : undefined;
        if (error && connection.mayRenew(error, ++refusals)) connection.discard(actor, pending);
        else if (error && !error.retryable) {
          answered(permit, sentMs);
          throw error;
        } else {
          refusals = 0;
          permit.failed(earlier ?? requestError(url, thrown, attempt.signal));
        }
        if (isNodeFailure(thrown)) connection.failOver(url);
        if (attempt.signal.aborted && mayReport) connection.leaveIfSilent(url, sentMs);
        if (attempt.signal.aborted || NEEDS_MORE_TIME.has(error?.code)) attemptMs *= 2;
        mayBeProcessed ||= error
          ? (error.status === GATEWAY_TIMEOUT && error.code !== 'DEADLOCK') ||
            error.code === 'HTTP_STATUS'
          : !wasNotSent(thrown);
        failure = error ?? connectionError(url, thrown, attempt.signal);
        lastError =
          earlier ?? (isCutOff ? new Error('no response arrived before the deadline') : failure);
        correlationId = error?.correlationId ?? correlationId;
      }
    if (!(await deadline.awaitRetry(failure, failures, performance.now() - sentMs))) break;
  }
  // The last error may say that the call was not processed, which is true only of its own attempt.
  if (!mayBeProcessed && lastError instanceof SkeinHttpError) throw lastError;
  const cause = lastError ?? new Error('no time was left for a request');
  throw noReply(call, cause, mayBeProcessed ? idempotencyKey : undefined, correlationId);
}

function answered(permit: Permit, sentMs: number): void {
  const { lane } = permit;
  const { least, most, quickMs } = OPEN_CALLS;
  const isQuick = performance.now() - sentMs < quickMs;
  lane.limit = isQuick ? Math.min(most, lane.limit + 1) : Math.max(least, lane.limit - 1);
  permit.answered();
}

/** The error of an earlier call may say that its outcome is unknown, which is not true of this one. */
function notSentAfter(call: ActorCall, cause: SkeinHttpError): SkeinHttpError {
  const earlier = new Error(`an earlier call has failed with ${cause.message}`);
  return Object.assign(noReply(call, earlier, undefined, cause.correlationId), { cause });
}

/** `keyInDoubt` is the idempotency key of a call that may have been processed. */
export function noReply(
  call: Pick<ActorCall, 'actor' | 'type' | 'timeoutMs'>,
  cause: Error,
  keyInDoubt?: string,
  correlationId = cause instanceof SkeinHttpError ? cause.correlationId : undefined,
): SkeinHttpError {
  const { actor, type, timeoutMs } = call;
  const failed = `${actor.kind}/${actor.key} did not reply to ${type} within ${timeoutMs} ms (${cause.message})`;
  const problem =
    keyInDoubt !== undefined
      ? {
          code: 'ASK_TIMEOUT',
          status: GATEWAY_TIMEOUT,
          detail: `${failed}; ${retryAdvice(keyInDoubt)}`,
        }
      : {
          code: 'VIRTUAL_UNREACHABLE',
          status: UNAVAILABLE,
          detail: `${failed}; the call was not processed`,
        };
  const error = new SkeinHttpError({
    ...problem,
    ...(correlationId && { correlationId }),
    retryable: true,
  });
  return Object.assign(error, { cause });
}

const retryAdvice = (idempotencyKey: string): string =>
  `it may have processed the call, so retry only with the idempotency key ${idempotencyKey}` +
  (idempotencyKey.startsWith(GENERATED_KEY) ? ', within 15 minutes of the call' : '');
