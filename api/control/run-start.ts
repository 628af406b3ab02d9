/**
 * Authorises a run, starts it once, and reports on it. A gateway sends all of this to its node as one
 * request. It performs the steps itself only if it has a part in them, or the node lacks the route.
 */
import {
  failure,
  type Json,
  type Result,
  type RunId,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { IdempotentStarts, type RunEvent, type RunReport, runIdForKey } from '../../runs/index.ts';
import type { ApiCall } from '../../runtime/index.ts';
import type { ControlClient, ControlRun, RunAnswer } from './client.ts';
import { isDisconnection, isUnknownRoute, RUN_STARTS_PATH } from './protocol.ts';
import { StartStream } from './start-stream.ts';

/** The body of a request to `RUN_STARTS_PATH`. */
export type RunStart = ControlRun & {
  readonly tenant: TenantId;
  readonly start: {
    /** The policy must permit each of these. */
    readonly calls: readonly ApiCall[];
    /** An idempotency key, and the digest that a repeat must have. */
    readonly once?: { readonly key: string; readonly digest: string } | undefined;
    /** How long the caller waits for the run to finish. The answer may come sooner. */
    readonly waitMs: number;
    readonly withReport: boolean;
    /** How long the node waits for the output of a new run, after it has confirmed the start. It replaces `waitMs`. */
    readonly outputMs?: number;
  };
};

export interface StartedRun {
  readonly runId: RunId;
  /** What remains of `waitMs`. It is 0 if the run has finished. */
  readonly leftMs: number;
  /** Present if it was requested, no time is left, and the run could be read. */
  readonly report?: RunReport | undefined;
  /** Present if the request has `outputMs`. It resolves to undefined if the caller must ask for the result. */
  readonly output?: Promise<Json | undefined>;
}

/** The last line of the response. */
type StartAnswer = Omit<StartedRun, 'output'> & { readonly value?: Json | undefined };

/** Names the run before the answer, in case the connection is lost. */
type Progress = { readonly named: RunId } | { readonly running: RunId };

/** The operations of a node, of a group or of their client. */
export interface RunStarter {
  readonly query: (query: object) => Promise<Result<unknown>>;
  readonly run: (
    run: ControlRun,
    onEvent: (event: RunEvent) => void,
    signal: AbortSignal,
    onNamed: (runId: RunId) => void,
  ) => Promise<Result<RunAnswer>>;
}

export interface StartOptions {
  /** Aborts when the caller has left. */
  readonly signal: AbortSignal;
  /** Wraps the start of a new run, and may refuse it. A repeat does not pass through it. */
  readonly admit?: ((start: () => Promise<Result<RunId>>) => Promise<Result<RunId>>) | undefined;
  /** Receives the run's events until `signal` aborts. */
  readonly onEvent?: ((event: RunEvent) => void) | undefined;
  readonly write?: (line: Progress) => void;
}

const starts = new IdempotentStarts(realPorts.timers);

/** Fails with POLICY_DENIED, with IDEMPOTENCY_KEY_REUSED, or if the run does not start. */
export async function startWith(
  starter: RunStarter,
  { start: { calls, once, waitMs, withReport, outputMs }, ...run }: RunStart,
  options: StartOptions,
): Promise<Result<StartAnswer>> {
  const { signal, admit = (start) => start(), write } = options;
  const { tenant } = run;
  for (const call of calls) {
    const permitted = await starter.query({ kind: 'permit', ...call });
    if (!permitted.ok) return permitted;
  }
  const read = (runId: RunId, more: object) =>
    starter.query({ kind: 'run', run: runId, tenant, ...more }) as Promise<Result<RunReport>>;
  const stream = new StartStream();
  const submit = (request: ControlRun) => admit(() => begin(starter, request, stream, options));
  let existing: RunId | undefined;
  const started = await (once
    ? starts.startOnce({
        ...once,
        tenant,
        signal,
        find: async (runId) => {
          const found = await read(runId, { orContinuation: true });
          if (found.ok) existing = found.value.run.runId;
          return found;
        },
        start: (runId, labels) => submit({ ...run, runId, labels: { ...run.labels, ...labels } }),
      })
    : submit(run));
  if (started.ok) write?.({ running: existing ?? started.value });
  if (started.ok && outputMs !== undefined) {
    const value = await stream.output(outputMs, signal);
    return success({ runId: existing ?? started.value, leftMs: 0, value });
  }
  const leftMs = await stream.watch(started.ok ? waitMs : 0);
  if (!started.ok) return started;
  const runId = existing ?? started.value;
  const found = withReport && leftMs === 0 ? await read(runId, { withOutput: true }) : undefined;
  return success({ runId, leftMs, report: found?.ok ? found.value : undefined });
}

/** Resolves as soon as the run has started. The run continues without the caller. */
async function begin(
  starter: RunStarter,
  run: ControlRun,
  stream: StartStream,
  { signal, onEvent, write }: StartOptions,
): Promise<Result<RunId>> {
  const started = Promise.withResolvers<RunId>();
  const hear = (event: RunEvent): void => {
    if (event.type === 'run.started') started.resolve(event.runId);
    stream.onEvent(event);
    onEvent?.(event);
  };
  const answer = starter.run(run, hear, onEvent ? signal : stream.signal, (named) =>
    write?.({ named }),
  );
  stream.endsWith(answer);
  const first = await Promise.race([started.promise, answer]);
  if (typeof first === 'string') return success(first);
  if (!first.ok) return first;
  const { outcome } = first.value;
  return outcome.ok ? success(outcome.runId) : { ok: false, error: outcome.error };
}

/** Fails as `startWith` does. If the connection is lost, it fails as `ControlClient.run` does. */
export async function startThrough(
  node: ControlClient,
  request: RunStart,
  options: StartOptions,
): Promise<Result<StartedRun>> {
  const answer =
    options.admit || options.onEvent ? undefined : await send(node, request, options.signal);
  if (answer && (answer.ok || !isUnknownRoute(answer.error))) return answer;
  const starter: RunStarter = {
    query: (query) => node.postFrequent('/v1/queries', query),
    run: (run, onEvent, signal) => node.run(run, onEvent, signal, { isFrequent: !options.onEvent }),
  };
  return startWith(starter, request, options);
}

async function send(
  node: ControlClient,
  request: RunStart,
  left: AbortSignal,
): Promise<Result<StartedRun>> {
  const { clock } = realPorts;
  const { once, waitMs, outputMs } = request.start;
  const untilMs = clock.monotonicMs() + waitMs;
  const heard: Partial<{ named: RunId; running: RunId } & StartAnswer> = {};
  let isSent = false;
  const onSent = (): void => {
    isSent = true;
  };
  // The node drops a waiting repeat whose caller has left. Without a key, only the answer names the run.
  const signal = once && !left.aborted ? left : undefined;
  const confirmed = Promise.withResolvers<Result<void>>();
  const take = (line: object): void => {
    Object.assign(heard, line);
    if (outputMs !== undefined && heard.running) confirmed.resolve(success(undefined));
  };
  const ended = node.lines(RUN_STARTS_PATH, request, take, { signal, onSent, isFrequent: true });
  const sent = await Promise.race([ended, confirmed.promise]);
  const { runId = heard.running, leftMs, report } = heard;
  if (runId && outputMs !== undefined)
    return success({ runId, leftMs: 0, output: ended.then(() => heard.value) });
  if (runId)
    return success({ runId, leftMs: leftMs ?? Math.max(0, untilMs - clock.monotonicMs()), report });
  if (!sent.ok && (!isSent || !isDisconnection(sent.error))) return sent;
  const reason = 'the node closed the connection';
  const named = once ? runIdForKey(request.tenant, once.key) : heard.named;
  if (named) return failure('RUN_INTERRUPTED', { runId: named, reason });
  // Only the owner of a business key knows which run such a request has reached.
  if (request.key !== undefined) return failure('PEER_LOST', { peer: 'the node', reason });
  return sent.ok ? failure('NODE_AWAY', { reason }) : sent;
}
