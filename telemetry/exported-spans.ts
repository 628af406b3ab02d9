/** Prepares stored spans for a tracing backend: decides which are exported, names them, and joins them to the caller's trace. */
import { isSampledByCaller, traceparentFields } from '../contracts/index.ts';
import type { ExportConfig } from './otlp-config.ts';
import { callerOf, exportedTraceIdOf, OF_TURN, partKindOf } from './span-attributes.ts';
import type { SpanRecord } from './span-record.ts';
import { HOST_CALL } from './trace-summary.ts';

/**
 * Which spans are exported. `application` has runs, steps, turns and their calls. `all` adds the runtime's own.
 * `legacy` is `all` under the stored names, such as `run` and `attempt 1`.
 */
export type SpanExport = 'application' | 'all' | 'legacy';

/** Returns whether the sampler keeps a trace. Every node decides alike, so a trace is exported whole or not at all. */
export function isSampled(
  { ratio, isParentBased }: ExportConfig,
  correlationId: string,
  traceparent: string | undefined,
): boolean {
  const byCaller = isParentBased && traceparent ? isSampledByCaller(traceparent) : undefined;
  if (byCaller !== undefined) return byCaller;
  const traceId = traceparent ? traceparentFields(traceparent).traceId : correlationId;
  // The last digits of a trace ID are random: https://www.w3.org/TR/trace-context-2/#random-trace-id-flag
  return Number.parseInt(traceId.slice(-8), 16) / 2 ** 32 < ratio;
}

const RUNTIME_NAMES = /^(ask|turn|mailbox|thread hop|sandbox call|plain call|host call log)\b/;
/** A shorter wait explains nothing about a request. */
const WAIT_MS_MIN = 10;

function isOfRuntime(span: SpanRecord): boolean {
  const { name, attributes, startMs, endMs } = span;
  if (partKindOf(span)) return false;
  if (name === 'wait') return endMs - startMs < WAIT_MS_MIN;
  // `withGaps` adds these in place of spans of the runtime.
  const isPlaceholder = name === 'under way' || name === 'lost' || 'skein.full' in attributes;
  return isPlaceholder || RUNTIME_NAMES.test(name);
}

/** The targets of these routes are names that the application has chosen. */
const NAMED_ROUTES: ReadonlySet<unknown> = new Set(['skill', 'tool', 'actor', 'workflow']);

/** A step of a workflow has a number for its ID, so it is named after what it calls. */
function subjectOf({ attributes }: SpanRecord): string {
  const { 'skein.target': target, 'skein.via': via, 'skein.step': step } = attributes;
  return String(target || via || step);
}

function nameOf(span: SpanRecord, parent: SpanRecord | undefined): string {
  const { name, attributes } = span;
  const { 'skein.plan': plan, 'skein.via': via, 'skein.target': target } = attributes;
  if (name === 'run' && plan !== undefined) return `run ${plan}`;
  // A caller can name any method, and backends make a metric series of each span name.
  if (partKindOf(span) === 'turn' && attributes['skein.error'] === 'MESSAGE_UNHANDLED')
    return `turn ${attributes['skein.kind']}.(other)`;
  if (name.startsWith('step ') && via)
    return NAMED_ROUTES.has(via) ? `${via} ${target}` : `step ${subjectOf(span)}`;
  if (name.startsWith('attempt ') && parent) return `attempt ${subjectOf(parent)}`;
  if (!name.startsWith(HOST_CALL)) return name;
  const call = name.slice(HOST_CALL.length);
  // The detail of an HTTP request is its URL, followed by the error if there is one.
  const [url = ''] = String(attributes['skein.detail']).split(' ', 1);
  const host = call.startsWith('http.') ? URL.parse(url)?.host : undefined;
  return host ? `${call} ${host}` : call;
}

/** Hides the query and the fragment of each URL in a text, because they often carry a token or a signature. */
export const withoutQueries = (text: string): string =>
  text.replace(/https?:\/\/\S+/gi, (url) => url.replace(/[?#].*/, '?REDACTED'));

/** OpenTelemetry's conventions count a response with status 400 or above as an error, and a cancellation not. */
function errorOf({ error, attributes }: SpanRecord): string | null {
  const { 'skein.error': code, 'http.response.status_code': status } = attributes;
  if (code === 'RUN_CANCELLED') return null;
  return error ?? (Number(status) >= 400 ? `status ${status}` : null);
}

/** Returns the spans of one run, turn or request as they are exported. */
export function exportedSpans(
  spans: readonly SpanRecord[],
  which: SpanExport = 'application',
): readonly SpanRecord[] {
  const root = spans.find(partKindOf);
  const caller = root && callerOf(root);
  const byId = new Map(spans.map((span) => [span.spanId, span]));
  const isShown = (span: SpanRecord): boolean => which !== 'application' || !isOfRuntime(span);
  const parentIdOf = ({ parentSpanId }: SpanRecord): string | null => {
    let id = parentSpanId;
    // The bound ends a cycle, which a caller can make by naming a span of the turn as its own.
    for (
      let hops = 0, above = byId.get(id ?? '');
      above && !isShown(above) && hops < byId.size;
      hops++
    ) {
      id = above.parentSpanId;
      above = byId.get(id ?? '');
    }
    return id ?? (caller === undefined ? null : traceparentFields(caller).spanId);
  };
  return spans.filter(isShown).map((span) => {
    const { [OF_TURN]: _, ...attributes } = span.attributes;
    const detail = attributes['skein.detail'];
    const redacted = typeof detail === 'string' && { 'skein.detail': withoutQueries(detail) };
    const error = which === 'legacy' ? span.error : errorOf(span);
    return {
      ...span,
      traceId: root ? exportedTraceIdOf(root) : span.traceId,
      parentSpanId: parentIdOf(span),
      name: which === 'legacy' ? span.name : nameOf(span, byId.get(span.parentSpanId ?? '')),
      error: error && withoutQueries(error),
      attributes: { ...attributes, ...redacted, 'skein.correlation_id': span.traceId },
    };
  });
}
