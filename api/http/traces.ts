/** Where the time of a run went, for people who look and programs that draw it. */

import Type, { type Static } from 'typebox';
import { closed, type ErrorCode, type Result, success } from '../../contracts/index.ts';
import {
  criticalPath,
  labelOf,
  runIn,
  type SpanRecord,
  type Stretch,
} from '../../telemetry/index.ts';
import { operation } from './operation.ts';
import { detailOf } from './run-views.ts';
import { ownRun, withNodeNames } from './tenant-runs.ts';

const text = Type.String();
const textOrNull = Type.Union([text, Type.Null()]);
const ms = Type.Number({ minimum: 0 });
const atMs = Type.Number({ description: 'After the run began.' });

const SpanSchema = Type.Object(
  {
    id: text,
    parentId: textOrNull,
    name: text,
    label: Type.Union([text, Type.Null()], {
      description: 'What people call it; null: a part of the machinery.',
    }),
    place: Type.String({ description: 'The thread, and its node.', examples: ['n2/t1'] }),
    startedAt: Type.String({ format: 'date-time' }),
    atMs,
    elapsedMs: ms,
    isOpen: Type.Boolean({ description: 'It is not over yet.' }),
    failed: Type.Boolean(),
    why: Type.Union([text, Type.Null()], { description: 'Why it failed.' }),
    faults: Type.Union([text, Type.Null()], {
      description: 'That somebody injected on purpose, and that it met.',
    }),
  },
  closed,
);
const StretchSchema = Type.Object(
  {
    kind: Type.Unsafe<Stretch['kind']>({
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
      description: 'What the end of the run depended on at each moment: it adds up to the whole.',
    }),
  },
  closed,
);
/** What was done in a run, where, and what its end depended on. */
export type TraceView = Static<typeof TraceSchema>;
/** One thing that was done, or waited for. */
export type SpanView = Static<typeof SpanSchema>;
/** A while in which a run stood still for one thing, or was busy with it. */
export type StretchView = Static<typeof StretchSchema>;

const rounded = (value: number): number => Math.round(value * 100) / 100;

const spanOf = (span: SpanRecord, beganMs: number): SpanView => {
  const { 'skein.error': code, 'skein.faults': faults, 'skein.open': isOpen } = span.attributes;
  // Only what has a code is known to be about what was asked for.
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
    atMs: rounded(span.startMs - beganMs),
    elapsedMs: rounded(Math.max(0, span.endMs - span.startMs)),
  };
};

/** Of a run of the caller. */
export const TRACE = operation('traceRun', {
  method: 'GET',
  path: '/v1/runs/{id}/trace',
  role: 'reader',
  status: 200,
  summary: 'Shows where the time of a run went, on whichever node: spans that lie in each other.',
  answer: TraceSchema,
  isCostly: true,
  does: async (asked): Promise<Result<TraceView>> => {
    const found = await ownRun(asked, asked.name);
    if (!found.ok) return found;
    const { correlationId } = found.value.run;
    const spans = await asked.node.get<readonly SpanRecord[]>(`/v1/traces/${correlationId}`);
    if (!spans.ok) return spans;
    const beganMs = runIn(spans.value)?.startMs ?? 0;
    const trace = {
      spans: spans.value.map((span) => spanOf(span, beganMs)),
      path: criticalPath(spans.value).map(({ kind, what, spanId, startMs, endMs }) => ({
        kind,
        what,
        spanId,
        atMs: rounded(startMs - beganMs),
        elapsedMs: rounded(endMs - startMs),
      })),
    };
    return success(await withNodeNames(asked.node, trace));
  },
});
