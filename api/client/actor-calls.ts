/** Calls a method of an actor. All attempts carry one idempotency key, so the actor runs it once. */
import type { ActorCallOptions } from '../../entry/actor.ts';
import {
  type ActorAddress,
  type Connection,
  connectionError,
  isNodeFailure,
  wasNotSent,
} from './connection.ts';
import { invalidArgument, refuseUnknown, requestBody, SkeinHttpError } from './http-error.ts';
import { keyHeader } from './request-parts.ts';
import { abortAfter, awaitCredential, backoffMs, pause } from './waiting.ts';

const DEFAULT_TIMEOUT_MS = 10_000;
const TIMEOUT_MAX_MS = 600_000;
/** A node that is silent for this long is left for the next. The limit doubles for a slow method. */
const FIRST_ATTEMPT_MS = 4_000;
/** A healthy node reports the timeout of an attempt within this time. */
const REPORT_MS = 500;
const UNAVAILABLE = 503;
const GATEWAY_TIMEOUT = 504;

/** An actor remembers a key with this prefix for only 15 minutes (cluster/virtual-actors/message-receipts.ts). */
const GENERATED = 'skein-auto-';

/** `crypto.randomUUID` is missing on pages that are not served over HTTPS. */
const randomKey = (): string =>
  GENERATED +
  Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) =>
    byte.toString(16).padStart(2, '0'),
  ).join('');

export async function callActor(
  connection: Connection,
  actor: ActorAddress,
  message: { readonly type: string; readonly payload: unknown },
  options: ActorCallOptions = {},
): Promise<unknown> {
  refuseUnknown('a call', options, ['idempotencyKey', 'timeoutMs']);
  const { idempotencyKey = randomKey(), timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  if (!Number.isInteger(timeoutMs) || timeoutMs < 1 || timeoutMs > TIMEOUT_MAX_MS)
    throw invalidArgument('timeoutMs', `${timeoutMs}`, `an integer from 1 to ${TIMEOUT_MAX_MS}`);
  // The copy keeps retries identical if the caller changes its input meanwhile.
  const fields = copyOf({ key: actor.key, ...message });
  const path = `/v1/actors/${encodeURIComponent(actor.kind)}`;
  const headers = keyHeader(idempotencyKey);
  const deadlineMs = performance.now() + timeoutMs;
  const leftMs = (): number => Math.ceil(deadlineMs - performance.now());
  let attemptMs = connection.urls.length > 1 ? FIRST_ATTEMPT_MS : timeoutMs;
  let lastError = new Error('no time was left for a request');
  let mayBeProcessed = false;

  for (let failures = 0, refusals = 0; leftMs() > 0; failures++) {
    const { url } = connection;
    const attempt = new AbortController();
    const pending = connection.credentialFor(actor);
    const credential = await awaitCredential(leftMs(), attempt, pending);
    const sentMs = performance.now();
    const limitMs = Math.max(1, Math.min(attemptMs, leftMs()));
    const mayReport = limitMs + REPORT_MS <= leftMs();
    if (credential instanceof Error) {
      connection.discard(actor, pending);
      lastError = credential;
    } else
      try {
        const body = JSON.stringify({ ...fields, timeoutMs: limitMs });
        const request = { path, body, headers, signal: attempt.signal };
        const answer = connection.sendTo(url, credential, request).then((sent) => sent.json());
        const waitMs = mayReport ? limitMs + REPORT_MS : limitMs;
        return ((await abortAfter(waitMs, attempt, answer)) as { reply: unknown }).reply;
      } catch (thrown) {
        const error = thrown instanceof SkeinHttpError ? thrown : undefined;
        if (error && connection.mayRenew(error, ++refusals)) connection.discard(actor, pending);
        else if (error && !error.retryable) throw error;
        else refusals = 0;
        if (isNodeFailure(thrown)) connection.failOver(url);
        if (attempt.signal.aborted && mayReport) connection.leaveIfSilent(url, sentMs);
        if (attempt.signal.aborted || error?.code === 'ASK_TIMEOUT') attemptMs *= 2;
        mayBeProcessed ||= error
          ? error.status === GATEWAY_TIMEOUT || error.code === 'HTTP_STATUS'
          : !wasNotSent(thrown);
        // An attempt that the deadline has cut off explains less than an earlier answer.
        const isCutOff = attempt.signal.aborted && !mayReport;
        if (isCutOff && lastError instanceof SkeinHttpError && lastError.retryable) break;
        lastError = error ?? connectionError(url, thrown, attempt.signal);
      }
    const delayMs = backoffMs(failures);
    if (delayMs >= leftMs()) break;
    await pause(delayMs);
  }
  // The last error may say that the call was not processed, which is true only of its own attempt.
  if (!mayBeProcessed && lastError instanceof SkeinHttpError) throw lastError;
  const failed = `${actor.kind}/${actor.key} did not reply to ${message.type} within ${timeoutMs} ms (${lastError.message})`;
  const problem = mayBeProcessed
    ? {
        code: 'ASK_TIMEOUT',
        status: GATEWAY_TIMEOUT,
        detail: `${failed}; ${retryAdvice(idempotencyKey)}`,
      }
    : {
        code: 'VIRTUAL_UNREACHABLE',
        status: UNAVAILABLE,
        detail: `${failed}; the call was not processed`,
      };
  throw Object.assign(new SkeinHttpError({ ...problem, retryable: true }), { cause: lastError });
}

const retryAdvice = (idempotencyKey: string): string =>
  `it may have processed the call, so retry only with the idempotency key ${idempotencyKey}` +
  (idempotencyKey.startsWith(GENERATED) ? ', within 15 minutes of the call' : '');

/** A Date would arrive as a string, although the method's parameter has the type Date. */
const copyOf = (fields: object): object => JSON.parse(requestBody(fields, { isExact: true }));
