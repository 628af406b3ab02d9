/**
 * Starts at most one run for each idempotency key. The run ID follows from the tenant and the key,
 * so every node looks for the same run. A label on the run tells a repeat from a different request.
 */

import { hash } from 'node:crypto';
import {
  CALLER_ID_LABEL,
  type CorrelationId,
  checkedCanonicalJson,
  DEFAULT_TENANT,
  failure,
  KeyedMutex,
  keyReused,
  NO_USAGE,
  newCorrelationId,
  newRunId,
  onAbortDuring,
  type Ports,
  plainCopy,
  type Result,
  type RunId,
  runIdForKey,
  type SkeinError,
  type StructuredOutcome,
  sleep,
  success,
  type Timers,
} from '../../../contracts/index.ts';
import type { RunEvent } from '../../history/events.ts';
import type { RunReport } from '../../history/run-report.ts';
import { FIRST_LABEL } from '../../workflow/definition.ts';
import type { RunControl } from '../control/run-control.ts';
import type { ExecuteRequest } from './prepare-run.ts';
import { readRequest } from './run-request.ts';

/** Holds the hash of the request that started the run. */
const REQUEST_LABEL = 'skein/request';
/** Errors that mean another caller started the same run first. */
const ALREADY_STARTED: ReadonlySet<string> = new Set(['RUN_CONFLICT', 'JOURNAL_CONFLICT']);
const POLLS_MAX = 100;
const POLL_MS = 50;

const digestOf = (text: string): string => hash('sha256', text).slice(0, 16);

export { runIdForKey };

/** Identifies the JSON of a request. Fails if it is not JSON. */
export function requestDigest(body: unknown): Result<string> {
  const text = checkedCanonicalJson(body, 'body');
  return text.ok ? success(digestOf(text.value)) : text;
}

/** A request with an idempotency key, and the operations that find and start its run. */
export interface KeyedStart {
  readonly tenant: string;
  readonly key: string;
  /** The result of `requestDigest`, which must be equal in a repeat. */
  readonly digest: string;
  /** Must fail with RUN_NOT_FOUND only if the run is known not to exist. */
  readonly find: (runId: RunId) => Promise<Result<Pick<RunReport, 'labels'>>>;
  /** Resolves once the run has started with this ID and these labels. */
  readonly start: (
    runId: RunId,
    labels: Readonly<Record<string, string>>,
  ) => Promise<Result<unknown>>;
  /** Aborts when the caller has left. */
  readonly signal?: AbortSignal | undefined;
}

/** Starts the run of an idempotency key unless it exists. */
export class IdempotentStarts {
  readonly #timers: Timers;
  /** Keeps concurrent repeats from being admitted and prepared only to lose the race. */
  readonly #mutex = new KeyedMutex();

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  /**
   * Returns the ID of the new or existing run. Fails with IDEMPOTENCY_KEY_REUSED if the body
   * differs, with JOURNAL_UNAVAILABLE while an earlier start is not stored yet, with
   * RUN_INTERRUPTED if the caller has left while an earlier request was being served, or with the
   * error of `find` or `start`.
   */
  async startOnce({
    tenant,
    key,
    digest,
    find,
    start,
    signal,
  }: KeyedStart): Promise<Result<RunId>> {
    const runId = runIdForKey(tenant, key);
    const existing = async (): Promise<Result<RunId> | undefined> => {
      const found = await find(runId);
      if (!found.ok) return found.error.code === 'RUN_NOT_FOUND' ? undefined : found;
      // A continuation stands for a first run that has been deleted, together with its request.
      const marks = [`${REQUEST_LABEL}=${digest}`, `${FIRST_LABEL}=${runId}`];
      const isRepeat = marks.some((mark) => found.value.labels.includes(mark));
      return isRepeat ? success(runId) : keyReused(key);
    };
    const isQueued = this.#mutex.isTaken(runId);
    return this.#mutex.take(runId, async (): Promise<Result<RunId>> => {
      // During an outage, a client that times out adds repeats faster than they fail.
      if (isQueued && signal?.aborted)
        return failure('RUN_INTERRUPTED', { runId, reason: 'the client has detached' });
      const found = await existing();
      if (found) return found;
      const started = await start(runId, { [REQUEST_LABEL]: digest });
      if (started.ok) return success(runId);
      if (!ALREADY_STARTED.has(started.error.code)) return started;
      // The run that won the race becomes visible as soon as its first event is written.
      for (let polls = 0; polls < POLLS_MAX && !signal?.aborted; polls++) {
        const other = await existing();
        if (other) return other;
        await sleep(this.#timers, POLL_MS);
      }
      return failure('JOURNAL_UNAVAILABLE', {
        reason:
          'an earlier request with this idempotency key is still waiting to be stored; retry with the same key',
      });
    });
  }
}

type OnEvent = (event: RunEvent) => void;
type Execute = (
  request: ExecuteRequest,
  onEvent: OnEvent,
  left?: AbortSignal,
) => Promise<StructuredOutcome>;

export interface IdempotentExecuteParts {
  /** Executes a request without a key. A `runId` that is in use gives RUN_CONFLICT. */
  readonly execute: Execute;
  /** Looks for a run in the whole cluster. */
  readonly find: (runId: RunId) => Promise<Result<Pick<RunReport, 'labels' | 'run'>>>;
  readonly follow: RunControl['follow'];
  readonly ports: Pick<Ports, 'clock' | 'random' | 'timers'>;
}

/** Extends `execute` with `idempotencyKey`. Like `execute`, the result never rejects. */
export function withIdempotencyKeys(parts: IdempotentExecuteParts): Execute {
  const starts = new IdempotentStarts(parts.ports.timers);
  return (request, onEvent, left) =>
    hasKey(request)
      ? executeOnce(request, { onEvent, left }, starts, parts)
      : parts.execute(request, onEvent, left);
}

/** A request that cannot even be read is left to `execute`, which reports it. */
function hasKey(request: unknown): boolean {
  try {
    const { idempotencyKey, key } = request as ExecuteRequest;
    // The owner of a business key recognises repeats itself.
    return idempotencyKey !== undefined && key === undefined;
  } catch {
    return false;
  }
}

interface Listener {
  readonly onEvent: OnEvent;
  readonly left: AbortSignal | undefined;
}

async function executeOnce(
  given: ExecuteRequest,
  listener: Listener,
  starts: IdempotentStarts,
  { execute, find, follow, ports: { clock, random } }: IdempotentExecuteParts,
): Promise<StructuredOutcome> {
  const startMs = clock.monotonicMs();
  let correlationId: CorrelationId | undefined;
  const failed = (error: SkeinError, runId: RunId): StructuredOutcome => ({
    ok: false,
    error,
    runId,
    correlationId: correlationId ?? newCorrelationId(random),
    attempts: 0,
    usage: NO_USAGE,
    elapsedMs: clock.monotonicMs() - startMs,
  });
  // The copy is taken now, because the caller may change its request during the lookup.
  const copied = plainCopy(given);
  const copy = (copied.ok ? copied.value : given) as ExecuteRequest;
  const read = readRequest(copy);
  if (!read.ok) return failed(read.error, newRunId(random));
  const { idempotencyKey: key = '', ...request } = copy;
  const { tenant = DEFAULT_TENANT } = request;
  // As in the HTTP API, a run with a caller's ID is identified by its target and its input alone.
  const { target, input } = request;
  const hasId = request.labels?.[CALLER_ID_LABEL] === key;
  const digest = requestDigest(bodyOf(hasId ? ({ target, input } as ExecuteRequest) : request));
  if (!digest.ok) return failed(digest.error, runIdForKey(tenant, key));
  let own: Promise<StructuredOutcome> | undefined;
  const started = await starts.startOnce({
    tenant,
    key,
    digest: digest.value,
    signal: listener.left,
    find: async (runId) => {
      const found = await find(runId);
      if (found.ok) correlationId = found.value.run.correlationId;
      return found;
    },
    start: async (runId, labels) => {
      const labelled = { ...request, runId, labels: { ...request.labels, ...labels } };
      const { outcome, refusal } = await begin(execute, labelled, listener);
      if (!refusal || !ALREADY_STARTED.has(refusal.code)) own = outcome;
      return refusal ? { ok: false, error: refusal } : success(undefined);
    },
  });
  if (own) return own;
  const followed = started.ok
    ? await follow(started.value, listener.onEvent, listener.left)
    : started;
  return followed.ok ? followed.value : failed(followed.error, runIdForKey(tenant, key));
}

/** Resolves when the run has started, or with `refusal` when it has failed to start. */
async function begin(
  execute: Execute,
  request: ExecuteRequest,
  { onEvent, left }: Listener,
): Promise<{ readonly outcome: Promise<StructuredOutcome>; readonly refusal?: SkeinError }> {
  const started = Promise.withResolvers<undefined>();
  const detach = new AbortController();
  const hear = (event: RunEvent): void => {
    if (event.type === 'run.started') started.resolve(undefined);
    if (!left?.aborted) onEvent(event);
  };
  const outcome = execute(request, hear, detach.signal);
  const early = await Promise.race([started.promise, outcome]);
  // Repeats wait for the start, so it must be observed even if this caller has left.
  void onAbortDuring(outcome, left, () => detach.abort());
  return early?.ok === false ? { outcome, refusal: early.error } : { outcome };
}

/**
 * Returns what identifies a request, in the form of the HTTP API's body, so that a repeat may come
 * either way. The plan's location is left out, because it differs between machines.
 */
function bodyOf({
  target,
  tenant: _,
  origin: __,
  callerTrace: ___,
  startByMs: _deadline,
  ...rest
}: ExecuteRequest): object {
  if (target.kind === 'workflow') return { skill: target.workflow, ...rest };
  if (target.kind === 'skill') return { skill: target.skill, ...rest };
  if (target.kind === 'code') return { ...target, ...rest };
  return target.kind === 'plan'
    ? { plan: target.plan ?? null, ...rest }
    : { text: target.text, ...rest };
}
