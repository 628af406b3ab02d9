/** Converts Skein's stored spans and log lines to OpenTelemetry's data model and sends them. */

import { hostname } from 'node:os';
import {
  type HrTime,
  type SpanContext,
  SpanKind,
  SpanStatusCode,
  TraceFlags,
} from '@opentelemetry/api';
import type { Resource } from '@opentelemetry/resources';
import type { ReadableSpan } from '@opentelemetry/sdk-trace';
import { type Log, type NodeId, reasonOf, traceparentFields } from '../contracts/index.ts';
import { withoutQueries } from './exported-spans.ts';
import type { LogLine } from './log-line.ts';
import type { MetricPush } from './metrics.ts';
import {
  type Exporter,
  type Exporters,
  exporterOf,
  logExporters,
  metricReaders,
  onPartialSuccess,
  onRetryAfter,
  type PartialSuccess,
  spanExporters,
} from './otel-sdk.ts';
import { HTTP_ROUTE, LINK } from './span-attributes.ts';
import type { SpanRecord } from './span-record.ts';
import { HOST_CALL } from './trace-summary.ts';

/** Why a collector did not accept a batch, or a part of it. */
export interface ExportFailure {
  readonly reason: string;
  /**
   * `unavailable`: the collector accepts no batch at present. `failed`: it failed on this batch, and
   * may do so again. `rejected`: it will never accept this batch. `partial`: it accepted the batch
   * except for `rejectedItems`.
   */
  readonly kind: (typeof FAILURE_KINDS)[number];
  readonly rejectedItems?: number;
  /** The delay that the collector asked for with `Retry-After`, or 0. */
  readonly retryAfterMs?: number;
}

/** If several exporters fail, the kind that is listed first decides whether the batch is resent. */
const FAILURE_KINDS = ['unavailable', 'failed', 'rejected', 'partial'] as const;

/** The HTTP statuses, and gRPC's INVALID_ARGUMENT, for a batch that is malformed or too large. */
const REJECTED: ReadonlySet<number> = new Set([400, 413, 422, 3]);
/** https://opentelemetry.io/docs/specs/otlp/#failures lists these HTTP and gRPC statuses. */
const RETRYABLE = [429, 502, 503, 504, 1, 4, 8, 10, 11, 14, 15];
/** A wrong credential or endpoint fails every batch, so dropping one would only lose it. */
const MISCONFIGURED = [401, 403, 404, 407, 7, 12, 16];
const UNAVAILABLE: ReadonlySet<number> = new Set([...RETRYABLE, ...MISCONFIGURED]);

/** An error without a status comes from the network, or from the exporter's own retries. */
function kindOf(status: unknown): ExportFailure['kind'] {
  if (typeof status !== 'number' || UNAVAILABLE.has(status)) return 'unavailable';
  return REJECTED.has(status) ? 'rejected' : 'failed';
}

/** Sends batches to the configured exporters. */
export interface Sender<T> {
  /** Resolves with undefined when every exporter has accepted the batch. Calls must not overlap. */
  readonly send: (items: readonly T[]) => Promise<ExportFailure | undefined>;
  readonly close: () => Promise<void>;
}

/** Describes a node. OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES override the defaults. */
async function resourceOf(node: NodeId, version: string): Promise<Resource> {
  const { detectResources, envDetector, resourceFromAttributes } = await import(
    '@opentelemetry/resources'
  );
  const defaults = {
    'service.name': 'skein',
    'service.version': version,
    'service.instance.id': node,
    'host.name': hostname(),
  };
  return resourceFromAttributes(defaults).merge(detectResources({ detectors: [envDetector] }));
}

/** Creates what `startMetrics` needs to push a node's metrics. `version` is Skein's version. */
export async function metricPush(
  node: NodeId,
  version: string,
  log: Log,
  intervalMs?: number,
): Promise<MetricPush> {
  const readers = await metricReaders(intervalMs);
  let loggedReason: string | undefined;
  for (const reader of readers)
    onPartialSuccess(exporterOf(reader), (report) => {
      const { reason, rejectedItems } = partialFailureOf(report) ?? {};
      // Each push has the same series, so the collector repeats its reason.
      if (reason === undefined || reason === loggedReason) return;
      loggedReason = reason;
      log.warn('collector accepted only part of a batch of metrics', { reason, rejectedItems });
    });
  return { readers, resource: await resourceOf(node, version) };
}

/** An empty report means that the collector accepted the whole batch. */
function partialFailureOf(report: PartialSuccess): ExportFailure | undefined {
  const { rejectedSpans, rejectedLogRecords, rejectedDataPoints, errorMessage } = report;
  const rejectedItems = Number(rejectedSpans ?? rejectedLogRecords ?? rejectedDataPoints ?? 0);
  if (rejectedItems === 0 && !errorMessage) return undefined;
  return { kind: 'partial', reason: errorMessage || 'the collector gave no reason', rejectedItems };
}

function exportBatch<T>(exporter: Exporter<T>, batch: T[]): Promise<ExportFailure | undefined> {
  return new Promise((resolve) => {
    let partial: ExportFailure | undefined;
    onPartialSuccess(exporter, (report) => {
      partial = partialFailureOf(report);
    });
    exporter.export(batch, ({ code, error }) => {
      const reason = error === undefined ? 'the exporter gave no reason' : reasonOf(error);
      resolve(code === 0 ? partial : { kind: kindOf(Object(error).code), reason });
    });
  });
}

function createSender<T, W>(
  exporters: Exporters<W>,
  convert: (item: T) => Promise<W> | W,
): Sender<T> {
  let retryAfterMs = 0;
  for (const exporter of exporters.all)
    onRetryAfter(exporter, (delayMs) => {
      retryAfterMs = Math.max(retryAfterMs, delayMs);
    });
  return {
    send: async (items) => {
      retryAfterMs = 0;
      const batch = await Promise.all(items.map(convert));
      const results = await Promise.all(exporters.all.map((each) => exportBatch(each, batch)));
      const [first] = FAILURE_KINDS.flatMap((kind) =>
        results.filter((each) => each?.kind === kind),
      );
      return first && { ...first, retryAfterMs };
    },
    close: exporters.shutdown,
  };
}

/** Starts a sender of spans. Each span is attributed to the node that recorded it. */
export async function startSpanSender(node: NodeId, version: string): Promise<Sender<SpanRecord>> {
  const resources = new Map<string, Promise<Resource>>();
  return createSender(await spanExporters(), async (span) => {
    const [origin = node] = span.thread.includes('/') ? span.thread.split('/') : [];
    const resource = resources.get(origin) ?? resourceOf(origin as NodeId, version);
    resources.set(origin, resource);
    return readable(span, await resource);
  });
}

/** Starts a sender of a node's log lines. */
export async function startLogSender(node: NodeId, version: string): Promise<Sender<LogLine>> {
  const resource = await resourceOf(node, version);
  return createSender(await logExporters(), (line) => {
    const {
      level,
      time,
      message,
      node: _,
      correlationId,
      traceId = correlationId,
      ...fields
    } = line;
    const own = traceId === correlationId ? {} : { correlationId };
    const attributes = JSON.parse(JSON.stringify({ ...own, ...fields }));
    if (typeof attributes.error === 'string') attributes.error = withoutQueries(attributes.error);
    const atMs = hrTime(Date.parse(time));
    return {
      hrTime: atMs,
      hrTimeObserved: atMs,
      severityText: level.toUpperCase(),
      body: message,
      severityNumber: SEVERITY[level],
      // A log line knows its trace but not its span. Backends link the two by the trace ID.
      ...(traceId
        ? { spanContext: { traceId, spanId: NO_SPAN, traceFlags: TraceFlags.SAMPLED } }
        : {}),
      attributes,
      resource,
      instrumentationScope: SCOPE,
      droppedAttributesCount: 0,
    };
  });
}

const NO_SPAN = '0'.repeat(16);
/** https://opentelemetry.io/docs/specs/otel/logs/data-model/#field-severitynumber */
const SEVERITY = { debug: 5, info: 9, warn: 13, error: 17 } as const;

const hrTime = (ms: number): HrTime => {
  const seconds = Math.floor(ms / 1_000);
  return [seconds, Math.round((ms - seconds * 1_000) * 1e6)];
};

const SCOPE = { name: 'skein' };

/** https://opentelemetry.io/docs/specs/semconv/messaging/messaging-spans/#span-kind */
function spanKindOf({ name, attributes }: SpanRecord): SpanKind {
  const trigger = attributes['skein.trigger'];
  if (HTTP_ROUTE in attributes || trigger === 'call') return SpanKind.SERVER;
  if (trigger !== undefined) return SpanKind.CONSUMER;
  const isRequest = name.replace(HOST_CALL, '').startsWith('http.');
  return isRequest ? SpanKind.CLIENT : SpanKind.INTERNAL;
}

function contextIn(traceparent: string): SpanContext {
  const { traceId, spanId } = traceparentFields(traceparent);
  return { traceId, spanId, traceFlags: TraceFlags.SAMPLED };
}

function readable(span: SpanRecord, resource: Resource): ReadableSpan {
  const { traceId, spanId, parentSpanId, name, startMs, endMs, error, attributes, thread } = span;
  const context = { traceId, traceFlags: TraceFlags.SAMPLED };
  const { [LINK]: link, ...own } = attributes;
  return {
    name,
    kind: spanKindOf(span),
    spanContext: () => ({ ...context, spanId }),
    ...(parentSpanId === null ? {} : { parentSpanContext: { ...context, spanId: parentSpanId } }),
    startTime: hrTime(startMs),
    endTime: hrTime(endMs),
    duration: hrTime(endMs - startMs),
    status:
      error === null
        ? { code: SpanStatusCode.UNSET }
        : { code: SpanStatusCode.ERROR, message: error },
    attributes: { ...own, 'skein.thread': thread },
    links: typeof link === 'string' ? [{ context: contextIn(link) }] : [],
    events: [],
    ended: true,
    resource,
    instrumentationScope: SCOPE,
    droppedAttributesCount: 0,
    droppedEventsCount: 0,
    droppedLinksCount: 0,
  };
}
