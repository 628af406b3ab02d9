/**
 * Traces the gateway's requests. The span of a request stands beside the run or the turn that it has caused, below the
 * caller's span: a run outlives its request, and must not depend on a span that another process may lose.
 */

import type { IncomingHttpHeaders } from 'node:http';
import type { ActorMessage } from '../../actors/index.ts';
import {
  type Clock,
  type CorrelationId,
  type IdSource,
  inTraceOfCaller,
  readTraceHeaders,
  type SkeinError,
  type TimerHandle,
  type Timers,
  type TraceHeaders,
  traceparentFields,
} from '../../contracts/index.ts';
import { CALLER_TRACE, HTTP_ROUTE, type SpanRecord } from '../../telemetry/index.ts';
import { TRACEPARENT_HEADER, TRACESTATE_HEADER } from '../client/protocol.ts';
import type { ControlClient } from '../control/client.ts';
import { REQUEST_SPANS_MAX, REQUEST_SPANS_PATH } from '../control/protocol.ts';
import type { CorrelatedResponse } from './responses.ts';
import { detailOf } from './run-views.ts';

/** Returns the span that has made a request, if the caller names one. */
export const callerTraceOf = (headers: IncomingHttpHeaders): TraceHeaders | undefined =>
  readTraceHeaders({
    traceparent: headers[TRACEPARENT_HEADER],
    tracestate: headers[TRACESTATE_HEADER],
  }) ?? readTraceHeaders(headers);

/** A request that has been answered. */
export interface ServedRequest {
  /** The ID that `correlate` has given to it. */
  readonly correlationId: string | undefined;
  /** The method and the path pattern. */
  readonly route: { readonly method: string; readonly path: string };
  readonly tenant: string;
  /** The run or the actor that the request is about. */
  readonly subject: Readonly<Record<string, string>>;
  readonly callerTrace: TraceHeaders | undefined;
  readonly startMs: number;
  readonly status: number;
  readonly error: SkeinError | undefined;
}

const BATCH_MS = 200;
const ERROR_LENGTH = 1_000;
/** The kind comes from the path, and may be invalid. */
const KIND_LENGTH = 64;
/** Only a turn fails with these errors, which its own span has. */
const OF_TURNS: ReadonlySet<string> = new Set(['SKILL_THREW', 'ACTOR_FAILED']);

export class RequestTracing {
  readonly #node: Pick<ControlClient, 'post'>;
  readonly #ports: { readonly clock: Clock; readonly timers: Timers };
  readonly #ids: IdSource;
  #batch: SpanRecord[] = [];
  #timer: TimerHandle | undefined;

  constructor(
    node: Pick<ControlClient, 'post'>,
    ports: { readonly clock: Clock; readonly timers: Timers },
    ids: IdSource,
  ) {
    this.#node = node;
    this.#ports = ports;
    this.#ids = ids;
  }

  /** Gives a request a correlation ID, which its answer or its error will have. */
  correlate(response: CorrelatedResponse, callerTrace: TraceHeaders | undefined): CorrelationId {
    const id = this.#newId(callerTrace);
    response.correlationId = id;
    return id;
  }

  /** Returns the correlation ID for a request that has neither a response of its own nor a caller's trace. */
  newCorrelationId(): CorrelationId {
    return this.#newId(undefined);
  }

  /** Records a request that is part of a caller's trace, or whose correlation ID would otherwise find nothing. */
  served({
    correlationId: given,
    route,
    tenant,
    subject,
    callerTrace,
    startMs,
    status,
    error,
  }: ServedRequest): void {
    if (!callerTrace && (!error || OF_TURNS.has(error.code))) return;
    if (!callerTrace && !given) return;
    const caller = callerTrace?.traceparent;
    this.#batch.push({
      traceId: given ?? this.#newId(callerTrace),
      spanId: this.#ids.generateSpanId(),
      parentSpanId: caller === undefined ? null : traceparentFields(caller).spanId,
      name: `${route.method} ${route.path}`,
      startMs,
      endMs: this.#ports.clock.wallMs(),
      thread: 'gateway',
      attributes: {
        [HTTP_ROUTE]: route.path,
        'http.request.method': route.method,
        'http.response.status_code': status,
        'skein.tenant': tenant,
        ...subject,
        ...(error && { 'skein.error': error.code }),
        ...(caller !== undefined && { [CALLER_TRACE]: caller }),
      },
      error: error ? detailOf(error).slice(0, ERROR_LENGTH) : null,
    });
    if (this.#batch.length >= REQUEST_SPANS_MAX) void this.flush();
    else this.#timer ??= this.#ports.timers.after(BATCH_MS, () => void this.flush());
  }

  /** Passes the spans to a node. They are dropped if none answers, as a request must not wait for its span. */
  async flush(): Promise<void> {
    const spans = this.#batch;
    this.#batch = [];
    this.#timer?.cancel();
    this.#timer = undefined;
    if (spans.length > 0) await this.#node.post(REQUEST_SPANS_PATH, { spans });
  }

  #newId(callerTrace: TraceHeaders | undefined): CorrelationId {
    return inTraceOfCaller(this.#ids.generateTraceId() as CorrelationId, callerTrace);
  }
}

/** Returns the `subject` of an actor call. */
export const actorAttributes = ({ skill, key, type }: ActorMessage): Record<string, string> => ({
  'skein.kind': skill.slice(0, KIND_LENGTH),
  'skein.key': key,
  'skein.method': type,
});
