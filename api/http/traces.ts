/** The trace of a run, as the HTTP API presents it. */

import Type, { type Static } from 'typebox';
import { closed, type ErrorCode, type Result, success } from '../../contracts/index.ts';
import {
  criticalPath,
  labelOf,
  type PathSegment,
  runIn,
  type SpanRecord,
} from '../../telemetry/index.ts';
import { operation } from './operation.ts';
import { detailOf } from './run-views.ts';
import { tenantRun, withNodeNames } from './tenant-runs.ts';
import { withVisibleTurns } from './visible-turns.ts';

const text = Type.String();
const textOrNull = Type.Union([text, Type.Null()]);
const ms = Type.Number({ minimum: 0 });
const atMs = Type.Number({ description: 'The time since the run started.' });

const SpanSchema = Type.Object(
  {
    id: text,
    parentId: textOrNull,
    name: text,
    label: Type.Union([text, Type.Null()], {
      description: 'A display name, or null for an internal span.',
    }),
    place: Type.String({ description: 'The node and thread.', examples: ['n2/t1'] }),
    startedAt: Type.String({ format: 'date-time' }),
    atMs,
    elapsedMs: ms,
    isOpen: Type.Boolean({ description: 'The span has not ended.' }),
    failed: Type.Boolean(),
    why: Type.Union([text, Type.Null()], { description: 'The reason for the failure.' }),
    faults: Type.Union([text, Type.Null()], {
      description: 'Injected faults that affected the span.',
    }),
  },
  closed,
);
const StretchSchema = Type.Object(
  {
    kind: Type.Unsafe<PathSegment['kind']>({
      type: 'string',
      enum: ['waiting', 'calling', 'computing', 'overhead'],
    }),
    what: Type.String({ examples: ['waiting for a free slot, in step order'] }),
    spanId: text,
    atMs,
    elapsedMs: ms,
  },
  closed,
);
const TraceSchema = Type.Object(
  {
    spans: Type.Array(SpanSchema),
    path: Type.Array(StretchSchema, {
      description:
        'The critical path: what the run depended on at each moment. The segments add up to its whole duration.',
    }),
  },
  closed,
);
/** The spans and the critical path of a run. */
export type TraceView = Static<typeof TraceSchema>;
/** One span of a trace. */
export type SpanView = Static<typeof SpanSchema>;
/** One segment of a critical path. */
export type StretchView = Static<typeof StretchSchema>;

const rounded = (value: number): number => Math.round(value * 100) / 100;

const spanOf = (span: SpanRecord, startedMs: number): SpanView => {
  const { 'skein.error': code, 'skein.faults': faults, 'skein.open': isOpen } = span.attributes;
  // An error without a code may be internal, so its message is not shown.
  const why =
    code && span.error ? detailOf({ code: code as ErrorCode, message: span.error }) : null;
  return {
    id: span.spanId,
    parentId: span.parentSpanId,
    name: span.name,
    label: labelOf(span) ?? null,
    place: span.thread,
    why,
    isOpen: isOpen === true,
    failed: span.error !== null,
    faults: faults === undefined ? null : String(faults),
    startedAt: new Date(span.startMs).toISOString(),
    atMs: rounded(span.startMs - startedMs),
    elapsedMs: rounded(Math.max(0, span.endMs - span.startMs)),
  };
};

/** Sees only the runs of the caller's tenant. */
export const TRACE = operation('traceRun', {
  method: 'GET',
  path: '/v1/runs/{id}/trace',
  role: 'reader',
  status: 200,
  summary: 'Returns the trace of a run across all nodes: its spans and its critical path.',
  answer: TraceSchema,
  isCostly: true,
  handle: async (request): Promise<Result<TraceView>> => {
    const found = await tenantRun(request, request.name);
    if (!found.ok) return found;
    const { correlationId } = found.value.run;
    const all = await request.node.get<readonly SpanRecord[]>(`/v1/traces/${correlationId}`);
    const spans = all.ok ? await withVisibleTurns(request, all.value) : all;
    if (!spans.ok) return spans;
    const startedMs = runIn(spans.value)?.startMs ?? 0;
    const trace = {
      spans: spans.value.map((span) => spanOf(span, startedMs)),
      path: criticalPath(spans.value).map(({ kind, what, spanId, startMs, endMs }) => ({
        kind,
        what,
        spanId,
        atMs: rounded(startMs - startedMs),
        elapsedMs: rounded(endMs - startMs),
      })),
    };
    return success(await withNodeNames(request.node, trace));
  },
});
