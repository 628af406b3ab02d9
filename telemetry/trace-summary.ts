/**
 * Summarizes a trace for display: the steps of the run with their attempts, waits, host calls and
 * errors, and its critical path. Actor messages are left out. All functions are pure.
 */

import { LIMITS } from '../contracts/index.ts';
import { LINK, partKindOf } from './span-attributes.ts';
import type { SpanRecord } from './span-record.ts';
import { partNameOf } from './trace-parts.ts';

/** The prefix of the names of host call spans. */
export const HOST_CALL = 'host call ';

/** One row of a trace summary: something that the run did or waited for. */
export interface SummaryRow {
  readonly label: string;
  /** The thread that it ran on, or undefined if that is not informative. */
  readonly thread: string | undefined;
  readonly startMs: number;
  readonly endMs: number;
  readonly isOpen: boolean;
  readonly error: string | null;
  readonly parts: readonly SummaryRow[];
}

type Children = ReadonlyMap<string | null, readonly SpanRecord[]>;

/** Groups spans by parent, in start order. A span whose parent is missing counts as a root. */
export function childrenIn(spans: readonly SpanRecord[]): Children {
  const known = new Set(spans.map((span) => span.spanId));
  const children = new Map<string | null, SpanRecord[]>();
  for (const span of spans.toSorted((a, b) => a.startMs - b.startMs)) {
    const parent =
      span.parentSpanId !== null && known.has(span.parentSpanId) ? span.parentSpanId : null;
    const siblings = children.get(parent);
    if (siblings) siblings.push(span);
    else children.set(parent, [span]);
  }
  return children;
}

/**
 * Adds a placeholder for each parent span that is missing, because it has not ended or was lost
 * with its node. The placeholder goes under the attempt that was active at the time.
 */
export function withGaps(spans: readonly SpanRecord[]): readonly SpanRecord[] {
  const run = runIn(spans);
  if (!run) return spans;
  const known = new Set(spans.map(({ spanId }) => spanId));
  const attempts = spans.filter(({ name }) => name.startsWith('attempt '));
  const gaps = new Map<string, SpanRecord>();
  const why = run.attributes['skein.open']
    ? ['under way', 'skein.open']
    : spans.length >= LIMITS.spansPerTrace
      ? ['left out', 'skein.full']
      : ['lost', 'skein.lost'];
  const [name = '', attribute = ''] = why;
  for (const span of spans) {
    const { parentSpanId: spanId, startMs, endMs, thread } = span;
    // The parent of a forwarded run is on the peer cluster that requested it, and that of a turn may be anywhere.
    if (spanId === null || known.has(spanId) || partKindOf(span)) continue;
    const gap = gaps.get(spanId);
    const under = attempts.findLast((each) => each.startMs <= startMs && startMs <= each.endMs);
    gaps.set(spanId, {
      traceId: run.traceId,
      spanId,
      parentSpanId: (under ?? run).spanId,
      thread,
      error: null,
      name,
      startMs: Math.min(startMs, gap?.startMs ?? startMs),
      endMs: Math.max(endMs, gap?.endMs ?? endMs),
      attributes: { [attribute]: true },
    });
  }
  return [...spans, ...gaps.values()];
}

/** The maximum number of children shown. Failed ones come first, then the longest. */
const PARTS_SHOWN = 6;
/** Each call and timer of a workflow is a step, so even a small one has more steps than a plan. */
const COMMANDS_SHOWN = 30;

/** Returns the span of the run, or undefined if the trace is not of a run. */
export const runIn = (spans: readonly SpanRecord[]): SpanRecord | undefined =>
  spans.find(({ name }) => name === 'run');

/** Returns the top-level rows of the trace's summary. */
export function summarizeTrace(spans: readonly SpanRecord[]): readonly SummaryRow[] {
  const children = childrenIn(spans);
  const rows = (children.get(null) ?? []).flatMap((span) => rowsOf(span, children));
  const isWorkflow = spans.some(({ attributes }) => 'skein.via' in attributes);
  return shortened(rows, isWorkflow ? COMMANDS_SHOWN : PARTS_SHOWN);
}

/**
 * The run actor's own messages are hidden: its steps say more, and they form one long causal chain.
 */
const isMessageOfRun = (span: SpanRecord, parent: SpanRecord): boolean =>
  parent.name === 'run' && isMessage(span);

const isMessage = (span: SpanRecord): boolean =>
  /^(ask|turn|mailbox|thread hop)/.test(span.name) && !partKindOf(span);

function rowsOf(span: SpanRecord, children: Children): readonly SummaryRow[] {
  const parts = (children.get(span.spanId) ?? [])
    .filter((child) => !isMessageOfRun(child, span))
    .flatMap((child) => rowsOf(child, children));
  const label = labelOf(span);
  if (label === undefined) return parts;
  const { startMs, endMs, error, attributes, thread } = span;
  const isOpen = attributes['skein.open'] === true;
  const isPlaced = attributes['skein.attempt'] !== undefined;
  const work = { label, startMs, endMs, error, isOpen, thread: isPlaced ? thread : undefined };
  const [only] = parts;
  // Collapse a step that has a single attempt into one row.
  if (attributes['skein.calls'] === 1 && parts.length === 1 && only?.label === 'attempt 1')
    return [{ ...work, thread: only.thread, error: error ?? only.error, parts: only.parts }];
  const isReportedByChild = parts.some((part) => part.error !== null && part.error === error);
  return [{ ...work, error: isReportedByChild ? null : error, parts: shortened(parts) }];
}

/** Returns the display label of a span, or undefined for internal spans and the run itself. */
export function labelOf(span: SpanRecord): string | undefined {
  const { name, attributes } = span;
  const part = partKindOf(span);
  if (part && part !== 'run') return `${part} ${partNameOf(span)}`;
  if (LINK in attributes) return `received the ${name}`;
  const { 'skein.wait': reason, 'skein.detail': detail, 'skein.skill': skill } = attributes;
  if (reason !== undefined) return `waited ${reason}`;
  if (name.startsWith('step ')) {
    const step = name.slice(5);
    return skill === undefined ? step : `${step} (${skill})`;
  }
  if (attributes['skein.full']) return 'further spans dropped: the trace reached its size limit';
  if (attributes['skein.lost']) return 'further spans still in progress, or lost with their node';
  if (name === 'verification') return 're-executed for verification';
  if (name.startsWith('attempt ')) {
    const call = Number(attributes['skein.call'] ?? 0);
    const attempts = skill === undefined ? `call ${call}` : `call ${call} (${skill})`;
    return call === 0 ? name : `${attempts}, ${name}`;
  }
  if (!name.startsWith(HOST_CALL)) return undefined;
  const call = name.slice(HOST_CALL.length);
  return call.startsWith('http.') && detail ? String(detail) : `${call} ${detail ?? ''}`.trim();
}

/** The start and the end of a span or a row. */
export type Times = Pick<SummaryRow, 'startMs' | 'endMs'>;

/** Returns the earliest start and the latest end. A trace can have more spans than a call can have arguments. */
export const extentOf = (all: readonly Times[]): Times => ({
  startMs: all.reduce((earliest, { startMs }) => Math.min(earliest, startMs), Infinity),
  endMs: all.reduce((latest, { endMs }) => Math.max(latest, endMs), -Infinity),
});

const lengthOf = ({ startMs, endMs }: Times): number => endMs - startMs;

function shortened(parts: readonly SummaryRow[], most = PARTS_SHOWN): readonly SummaryRow[] {
  if (parts.length <= most) return parts;
  const isBad = ({ error }: SummaryRow): number => (error === null ? 0 : 1);
  const chosen = new Set(
    parts.toSorted((a, b) => isBad(b) - isBad(a) || lengthOf(b) - lengthOf(a)).slice(0, most - 1),
  );
  const rest = parts.filter((part) => !chosen.has(part));
  const failed = rest.filter((part) => part.error !== null).length;
  const more: SummaryRow = {
    thread: undefined,
    isOpen: false,
    error: null,
    parts: [],
    label: `and ${rest.length} more${failed > 0 ? `, ${failed} of them failed` : ''}`,
    ...extentOf(rest),
  };
  return [...parts.filter((part) => chosen.has(part)), more];
}

/** A segment of the critical path, in which the run was doing or waiting for one thing. */
export interface PathSegment {
  readonly kind: 'waiting' | 'calling' | 'computing' | 'overhead';
  /** A human-readable description. */
  readonly what: string;
  /** The span that the segment belongs to. */
  readonly spanId: string;
  readonly startMs: number;
  readonly endMs: number;
}

/** Breaks the duration of a run down by activity, longest first. The parts add up to the whole. */
export function timeBreakdown(
  spans: readonly SpanRecord[],
): readonly { readonly what: string; readonly ms: number }[] {
  const spent = new Map<string, number>();
  for (const { what, startMs, endMs } of criticalPath(spans))
    spent.set(what, (spent.get(what) ?? 0) + endMs - startMs);
  return [...spent].map(([what, ms]) => ({ what, ms })).sort((a, b) => b.ms - a.ms);
}

/** Returns, in chronological order, what the completion of the run depended on at each moment. */
export function criticalPath(spans: readonly SpanRecord[]): readonly PathSegment[] {
  const run = runIn(spans);
  if (!run) return [];
  const children = partsIn(run, spans);
  const ofRun = (children.get(run.spanId) ?? []).filter(({ name }) => name === 'wait');
  const path: PathSegment[] = [];
  const isFull = spans.length >= LIMITS.spansPerTrace;
  const ends = new Map<SpanRecord, number>();
  // A span that sends a message ends long before its children do.
  const endOf = (span: SpanRecord): number => {
    const known = ends.get(span);
    if (known !== undefined) return known;
    // Steps and attempts have recorded ends. Work that they triggered may continue for others.
    if (/^(step|attempt) /.test(span.name)) return span.endMs;
    const parts = children.get(span.spanId) ?? [];
    const endMs = parts.reduce((latest, part) => Math.max(latest, endOf(part)), span.endMs);
    ends.set(span, endMs);
    return endMs;
  };
  const walk = (span: SpanRecord, place: string, fromMs: number, untilMs: number): void => {
    const step = span.name.startsWith('step ') ? `, in ${span.name}` : place;
    // The child spans of a call are reported when it ends, and are lost if its node fails first.
    const isBlank = span.name.startsWith('attempt ') && !children.has(span.spanId);
    const [kind, activity] = isBlank ? blankOf(span, isFull) : activityOf(span);
    const spend = (startMs: number, endMs: number): void => {
      const what = `${activity}${step || (kind === 'overhead' ? ', outside the steps' : '')}`;
      if (endMs > startMs) path.push({ kind, what, spanId: span.spanId, startMs, endMs });
    };
    // Walk backwards from the end: the span was waiting for the child that ended last.
    let atMs = untilMs;
    // While the whole run was suspended, its steps were too.
    const isOfRun = /^(step|attempt) /.test(span.name);
    const below = children.get(span.spanId) ?? [];
    // The messages that carry an actor call stand beside its turn, and would hide it.
    const own = below.some(partKindOf) ? below.filter((part) => !isMessage(part)) : below;
    const parts = [...own, ...(isOfRun ? ofRun : [])]
      // A workflow did not wait for a step that it abandoned, such as the timer of a race.
      .filter((part) => !isMessageOfRun(part, span) && !part.attributes['skein.abandoned'])
      .toSorted((a, b) => endOf(b) - endOf(a));
    for (const part of parts) {
      const [startMs, endMs] = [Math.max(part.startMs, fromMs), Math.min(endOf(part), atMs)];
      // A step starts after its dependencies finish, so a step that was still running is not one of
      // them.
      const isBeside = part.name.startsWith('step ') && endOf(part) > atMs;
      if (endMs <= startMs || isBeside) continue;
      spend(endMs, atMs);
      walk(part, step, startMs, endMs);
      atMs = startMs;
    }
    spend(fromMs, atMs);
  };
  walk(run, '', run.startMs, run.endMs);
  return path.reverse();
}

/**
 * Moves a span that starts after its parent has ended up to the nearest ancestor that was still
 * running.
 */
function partsIn(run: SpanRecord, spans: readonly SpanRecord[]): Children {
  const known = new Map(spans.map((span) => [span.spanId, span]));
  const parentOf = ({ parentSpanId }: SpanRecord) => known.get(parentSpanId ?? '');
  return childrenIn(
    spans.map((span) => {
      let parent = parentOf(span);
      while (parent && parent !== run && span.startMs > parent.endMs) parent = parentOf(parent);
      return parent ? { ...span, parentSpanId: parent.spanId } : span;
    }),
  );
}

type Activity = readonly [PathSegment['kind'], string];

function blankOf({ attributes }: SpanRecord, isFull: boolean): Activity {
  if (attributes['skein.peer'])
    return ['computing', `running on peer cluster ${attributes['skein.peer']}`];
  if (attributes['skein.open']) return ['computing', 'in a call that has not finished'];
  if (attributes['skein.via'] === 'tool') return ['calling', 'calling a tool'];
  if (attributes['skein.via'] === 'actor') return ['calling', 'calling an actor'];
  if (attributes['skein.via'] === 'runs') return ['calling', 'sending a request to another run'];
  return isFull
    ? ['computing', 'in calls whose spans exceeded the trace’s size limit']
    : ['computing', 'in a call whose spans were lost with its node'];
}

function activityOf({ name, attributes }: SpanRecord): Activity {
  const { 'skein.wait': reason, 'skein.detail': detail } = attributes;
  if (/^before attempt/.test(String(reason))) return ['waiting', 'waiting to retry'];
  if (reason !== undefined) return ['waiting', `waiting ${reason}`];
  // The detail is the URL followed by the error, if any.
  if (name.startsWith(`${HOST_CALL}http.`))
    return ['calling', `calling ${String(detail).split(' ', 1)}`];
  if (name.startsWith(HOST_CALL)) return ['calling', `calling ${name.slice(HOST_CALL.length)}`];
  if (/^(sandbox|plain) call /.test(name)) return ['computing', 'running in the sandbox'];
  if (attributes['skein.trigger']) return ['computing', 'in a turn of an actor'];
  if (attributes['skein.worker']) return ['computing', `on worker ${attributes['skein.worker']}`];
  return ['overhead', 'Skein overhead'];
}

/**
 * Returns the first failure in a run, if any. In a failed run, it ignores attempts whose retry
 * succeeded.
 */
export function firstFailure(spans: readonly SpanRecord[]): SpanRecord | undefined {
  const attempts = spans.filter(({ name }) => /^(attempt|run)/.test(name));
  const callOf = ({ parentSpanId, attributes }: SpanRecord): string =>
    `${parentSpanId} ${attributes['skein.call']}`;
  const hasFailed = attempts.some(({ name, error }) => name === 'run' && error !== null);
  const recovered = new Set(
    hasFailed ? attempts.filter(({ error }) => error === null).map(callOf) : [],
  );
  const failed = attempts.filter((span) => span.error !== null && !recovered.has(callOf(span)));
  return failed.toSorted((a, b) => a.endMs - b.endMs || (a.name === 'run' ? 1 : -1))[0];
}
