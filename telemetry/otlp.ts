/**
 * Telemetry for tools that people have: spans, metrics and log lines by OTLP over HTTP, where the usual variables say so (OTEL_EXPORTER_OTLP_ENDPOINT,
 * https://opentelemetry.io/docs/specs/otel/protocol/exporter/). The exporters read addresses, headers, timeouts, certificates and compression from
 * them by themselves; they are loaded only where something is exported.
 */
import { hostname } from 'node:os';
import { type HrTime, SpanKind, SpanStatusCode, TraceFlags } from '@opentelemetry/api';
import type { ReadableLogRecord } from '@opentelemetry/sdk-logs';
import type { MetricReader } from '@opentelemetry/sdk-metrics';
import type { ReadableSpan } from '@opentelemetry/sdk-trace';
import { failure, type NodeId, type Result, reasonOf, success } from '../contracts/index.ts';
import type { LogLine } from './log-line.ts';
import type { SpanRecord } from './span-record.ts';
import { HOST_CALL } from './work.ts';

/** What the environment asks for. */
export interface OtlpWish {
  readonly traces: boolean;
  readonly metrics: boolean;
  readonly logs: boolean;
  /** Of the runs that went well, from 0 to 1. */
  readonly ratio: number;
  readonly metricsEveryMs: number;
}

type Environment = Readonly<Record<string, string | undefined>>;

const SIGNALS = ['traces', 'metrics', 'logs'] as const;
const PROTOCOL = 'http/protobuf';
/** As the specification has it. */
const METRICS_EVERY_MS = 60_000;

/** Undefined: nothing is to be exported. Failure: ARGUMENT_INVALID, for what Skein does not speak. */
export function otlpWish(env: Environment): Result<OtlpWish | undefined> {
  const said = (name: string): string => env[name]?.trim() ?? '';
  if (said('OTEL_SDK_DISABLED').toLowerCase() === 'true') return success(undefined);
  const wants = (signal: (typeof SIGNALS)[number]): boolean => {
    const name = signal.toUpperCase();
    const hasPlace = [`${name}_ENDPOINT`, 'ENDPOINT'].some(
      (end) => said(`OTEL_EXPORTER_OTLP_${end}`) !== '',
    );
    return hasPlace && said(`OTEL_${name}_EXPORTER`) !== 'none';
  };
  const [traces, metrics, logs] = [wants('traces'), wants('metrics'), wants('logs')];
  if (!traces && !metrics && !logs) return success(undefined);
  for (const name of ['OTEL_EXPORTER_OTLP_PROTOCOL', ...SIGNALS.map(protocolOf)]) {
    const found = said(name);
    if (found !== '' && found !== PROTOCOL)
      return failure('ARGUMENT_INVALID', { argument: name, found, expected: PROTOCOL });
  }
  const ratio = ratioIn(said('OTEL_TRACES_SAMPLER'), said('OTEL_TRACES_SAMPLER_ARG'));
  const metricsEveryMs = Number(said('OTEL_METRIC_EXPORT_INTERVAL')) || METRICS_EVERY_MS;
  if (ratio !== undefined) return success({ traces, metrics, logs, ratio, metricsEveryMs });
  const [found, expected] = [said('OTEL_TRACES_SAMPLER_ARG'), 'a number from 0 to 1'];
  return failure('ARGUMENT_INVALID', { argument: 'OTEL_TRACES_SAMPLER_ARG', found, expected });
}

const protocolOf = (signal: string): string =>
  `OTEL_EXPORTER_OTLP_${signal.toUpperCase()}_PROTOCOL`;

/** Undefined: the text is none. */
function ratioIn(sampler: string, text: string): number | undefined {
  if (sampler.endsWith('always_off')) return 0;
  if (!sampler.endsWith('traceidratio') || text === '') return 1;
  const ratio = Number(text);
  return ratio >= 0 && ratio <= 1 ? ratio : undefined;
}

/** Why a collector has not taken what it was sent. */
export interface Refused {
  readonly reason: string;
  /** It will not take the same another time either. */
  readonly isForGood: boolean;
}

/** Of HTTP: what is sent is wrong, or too large. */
const WRONG: ReadonlySet<unknown> = new Set([400, 413, 422]);

/** Sends something to a collector. */
export interface Sender<T> {
  /** Undefined: it has them. */
  readonly send: (items: readonly T[]) => Promise<Refused | undefined>;
  readonly close: () => Promise<void>;
}

/** Who the telemetry is of: the service by the usual variables, and the node. The command line, which they could add, may hold secrets. */
export async function resourceOf(node: NodeId, version: string) {
  const { detectResources, envDetector, resourceFromAttributes } = await import(
    '@opentelemetry/resources'
  );
  const own = {
    'service.name': 'skein',
    'service.version': version,
    'service.instance.id': node,
    'host.name': hostname(),
  };
  return resourceFromAttributes(own).merge(detectResources({ detectors: [envDetector] }));
}

/** Sends the metrics of a node to a collector, again and again. */
export async function otlpMetricReader({ metricsEveryMs }: OtlpWish): Promise<MetricReader> {
  const { OTLPMetricExporter } = await import('@opentelemetry/exporter-metrics-otlp-proto');
  const { PeriodicExportingMetricReader } = await import('@opentelemetry/sdk-metrics');
  const exporter = new OTLPMetricExporter();
  return new PeriodicExportingMetricReader({ exporter, exportIntervalMillis: metricsEveryMs });
}

/** What the exporters have in common. */
interface Exporter<W> {
  readonly export: (
    items: W[],
    done: (result: { readonly code: number; readonly error?: Error }) => void,
  ) => void;
  readonly shutdown: () => Promise<void>;
}

type OwnResource = Awaited<ReturnType<typeof resourceOf>>;

/** `wired`: an item as the exporter takes it. */
function senderOver<T, W>(exporter: Exporter<W>, wired: (item: T) => Promise<W> | W): Sender<T> {
  return {
    send: async (items) => {
      const batch = await Promise.all(items.map(wired));
      return new Promise((resolve) => {
        exporter.export(batch, ({ code, error }) => {
          const reason = error === undefined ? 'it says no more' : reasonOf(error);
          const isForGood = WRONG.has(Object(error).code);
          resolve(code === 0 ? undefined : { reason, isForGood });
        });
      });
    },
    close: () => exporter.shutdown(),
  };
}

/** `version`: of Skein. */
export async function startSpanSender(node: NodeId, version: string): Promise<Sender<SpanRecord>> {
  const { OTLPTraceExporter } = await import('@opentelemetry/exporter-trace-otlp-proto');
  const resources = new Map<string, Promise<OwnResource>>();
  return senderOver(new OTLPTraceExporter() as Exporter<ReadableSpan>, async (span) => {
    const [place = node] = span.thread.includes('/') ? span.thread.split('/') : [];
    const resource = resources.get(place) ?? resourceOf(place as NodeId, version);
    resources.set(place, resource);
    return readable(span, await resource);
  });
}

/** `version`: of Skein. */
export async function startLogSender(node: NodeId, version: string): Promise<Sender<LogLine>> {
  const { OTLPLogExporter } = await import('@opentelemetry/exporter-logs-otlp-proto');
  const resource = await resourceOf(node, version);
  return senderOver(new OTLPLogExporter() as Exporter<ReadableLogRecord>, (line) => {
    const { level, time, message, node: _, correlationId: traceId, ...facts } = line;
    const atMs = hrTime(Date.parse(time));
    return {
      hrTime: atMs,
      hrTimeObserved: atMs,
      severityText: level.toUpperCase(),
      body: message,
      severityNumber: SEVERITY[level],
      // The span is not known; collectors find the trace by its ID.
      ...(traceId
        ? { spanContext: { traceId, spanId: NO_SPAN, traceFlags: TraceFlags.SAMPLED } }
        : {}),
      attributes: JSON.parse(JSON.stringify(facts)),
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

function readable(span: SpanRecord, resource: ReadableSpan['resource']): ReadableSpan {
  const { traceId, spanId, parentSpanId, name, startMs, endMs, error, attributes, thread } = span;
  const context = { traceId, traceFlags: TraceFlags.SAMPLED };
  return {
    name,
    kind: name.startsWith(`${HOST_CALL}http`) ? SpanKind.CLIENT : SpanKind.INTERNAL,
    spanContext: () => ({ ...context, spanId }),
    ...(parentSpanId === null ? {} : { parentSpanContext: { ...context, spanId: parentSpanId } }),
    startTime: hrTime(startMs),
    endTime: hrTime(endMs),
    duration: hrTime(endMs - startMs),
    status:
      error === null
        ? { code: SpanStatusCode.UNSET }
        : { code: SpanStatusCode.ERROR, message: error },
    attributes: { ...attributes, 'skein.thread': thread },
    links: [],
    events: [],
    ended: true,
    resource,
    instrumentationScope: SCOPE,
    droppedAttributesCount: 0,
    droppedEventsCount: 0,
    droppedLinksCount: 0,
  };
}
