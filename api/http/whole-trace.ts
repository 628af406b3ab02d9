/** Everything in one trace, as the HTTP API presents it. */

import Type, { type Static } from 'typebox';
import { closed, type ErrorCode, failure, type Result, success } from '../../contracts/index.ts';
import type { WholeTrace } from '../../runtime/index.ts';
import { partsOfTrace, type TracePart } from '../../telemetry/index.ts';
import { hasRole } from './api-keys.ts';
import { operation } from './operation.ts';
import { detailOf } from './run-views.ts';
import { withVisibleTurns } from './visible-turns.ts';

const text = Type.String();
const orNull = (description: string) => Type.Union([text, Type.Null()], { description });

const PartSchema = Type.Object(
  {
    id: Type.String({ description: 'The ID of its span.' }),
    kind: Type.Unsafe<TracePart['kind']>({ type: 'string', enum: ['run', 'turn', 'request'] }),
    name: Type.String({ examples: ['order', 'account/ada.add', 'POST /v1/runs'] }),
    depth: Type.Integer({
      description: 'A part follows the one that has caused it, one level deeper.',
    }),
    tenant: orNull('Null for an actor type without tenants.'),
    correlationId: text,
    run: orNull('The ID of a run, or of the run that a request is about.'),
    actor: Type.Union([Type.Object({ kind: text, key: text }, closed), Type.Null()]),
    linkedTrace: orNull('For a reminder or a continuation, the earlier trace that has caused it.'),
    startedAt: Type.String({ format: 'date-time' }),
    elapsedMs: Type.Number({ minimum: 0 }),
    isOpen: Type.Boolean(),
    error: Type.Union([Type.Object({ code: text, detail: text }, closed), Type.Null()]),
  },
  closed,
);
const WholeTraceSchema = Type.Object(
  {
    traceId: Type.String({ description: 'The ID under which a tracing backend has the trace.' }),
    parts: Type.Array(PartSchema),
    isTruncated: Type.Boolean({
      description: 'A limit was reached, so the trace may have further parts.',
    }),
  },
  closed,
);
/** A run, an actor turn or a request in a trace. */
export type TracePartView = Static<typeof PartSchema>;
/** The runs, actor turns and requests of one trace. */
export type WholeTraceView = Static<typeof WholeTraceSchema>;

function viewOf({ kind, name, depth, linkedTrace, span }: TracePart): TracePartView {
  const textIn = (attribute: string): string | null =>
    span.attributes[attribute]?.toString() ?? null;
  const code = (textIn('skein.error') ?? 'INTERNAL') as ErrorCode;
  return {
    id: span.spanId,
    kind,
    name,
    depth,
    tenant: textIn('skein.tenant'),
    correlationId: span.traceId,
    run: textIn('skein.run'),
    actor:
      kind === 'turn' ? { kind: textIn('skein.kind') ?? '', key: textIn('skein.key') ?? '' } : null,
    linkedTrace: linkedTrace ?? null,
    startedAt: new Date(span.startMs).toISOString(),
    elapsedMs: Math.round(Math.max(0, span.endMs - span.startMs) * 100) / 100,
    isOpen: span.attributes['skein.open'] === true,
    error: span.error === null ? null : { code, detail: detailOf({ code, message: span.error }) },
  };
}

export const WHOLE_TRACE = operation('getTrace', {
  method: 'GET',
  path: '/v1/traces/{id}',
  role: 'reader',
  status: 200,
  summary:
    "Lists the runs, actor turns and requests in a trace, by its ID or the correlation ID of any of them. Only an admin sees other tenants' parts.",
  answer: WholeTraceSchema,
  isCostly: true,
  handle: async (request): Promise<Result<WholeTraceView>> => {
    const { node, caller, name } = request;
    const id = name.toLowerCase();
    const missing = failure('TRACE_NOT_FOUND', { correlationId: name.slice(0, 80) });
    if (!/^[0-9a-f]{32}$/.test(id)) return missing;
    const tenant = hasRole(caller.role, 'admin') ? undefined : caller.tenant;
    const found = await node.post<WholeTrace>('/v1/traces', { id, tenant });
    if (!found.ok) return found;
    const { traceId, isTruncated } = found.value;
    const spans = await withVisibleTurns(request, found.value.spans);
    if (!spans.ok) return spans;
    const parts = partsOfTrace(spans.value).map(viewOf);
    return parts.length > 0 ? success({ traceId, parts, isTruncated }) : missing;
  },
});
