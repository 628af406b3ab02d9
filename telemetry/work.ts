/**
 * What a person wants to know of a trace: the steps of the run, their attempts, what they waited for, whom they called and what went wrong, without
 * the messages in between; and in a few sentences where the time went. Pure.
 */
import { LIMITS } from '../contracts/index.ts';
import type { SpanRecord } from './span-record.ts';

/** What the names of spans of host calls begin with. */
export const HOST_CALL = 'host call ';

/** One thing that was done, or waited for. */
export interface Work {
  readonly label: string;
  /** Where; undefined when that says nothing. */
  readonly thread: string | undefined;
  readonly startMs: number;
  readonly endMs: number;
  readonly isOpen: boolean;
  readonly error: string | null;
  readonly parts: readonly Work[];
}

type Children = ReadonlyMap<string | null, readonly SpanRecord[]>;

/** By their parent, in the order of their beginning. Those whose parent is missing stand with those that have none. */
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
 * The same, with a span for each that others speak of and that nobody has: it has not ended yet, or is lost with its node. It stands under the attempt
 * that was made then.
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
    // What a run is done for is with the peer that has asked for it.
    if (spanId === null || known.has(spanId) || span.name === 'run') continue;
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

/** Parts of one thing that are shown; of more only those that failed and the longest. */
const PARTS_SHOWN = 6;

/** The run that a trace is of; undefined when it is of none. */
export const runIn = (spans: readonly SpanRecord[]): SpanRecord | undefined =>
  spans.find(({ name }) => name === 'run');

/** What was done in the run, from the top. */
export function workIn(spans: readonly SpanRecord[]): readonly Work[] {
  const children = childrenIn(spans);
  return shortened((children.get(null) ?? []).flatMap((span) => worksOf(span, children)));
}

/** The messages of a run itself accompany its steps, which say more; each is caused by the one before, so there is no end to them. */
const isMessageOfRun = ({ name }: SpanRecord, parent: SpanRecord): boolean =>
  parent.name === 'run' && /^(ask|turn|mailbox|thread hop)/.test(name);

function worksOf(span: SpanRecord, children: Children): readonly Work[] {
  const parts = (children.get(span.spanId) ?? [])
    .filter((child) => !isMessageOfRun(child, span))
    .flatMap((child) => worksOf(child, children));
  const label = labelOf(span);
  if (label === undefined) return parts;
  const { startMs, endMs, error, attributes, thread } = span;
  const isOpen = attributes['skein.open'] === true;
  const isPlaced = attributes['skein.attempt'] !== undefined;
  const work = { label, startMs, endMs, error, isOpen, thread: isPlaced ? thread : undefined };
  const [only] = parts;
  // A step with one attempt is that attempt.
  if (attributes['skein.calls'] === 1 && parts.length === 1 && only?.label === 'attempt 1')
    return [{ ...work, thread: only.thread, error: error ?? only.error, parts: only.parts }];
  const isTold = parts.some((part) => part.error !== null && part.error === error);
  return [{ ...work, error: isTold ? null : error, parts: shortened(parts) }];
}

/** What people call it. Undefined: a part of the machinery, or the whole run. */
export function labelOf({ name, attributes }: SpanRecord): string | undefined {
  const { 'skein.wait': reason, 'skein.detail': detail, 'skein.skill': skill } = attributes;
  if (reason !== undefined) return `waited ${reason}`;
  if (name.startsWith('step ')) {
    const step = name.slice(5);
    return skill === undefined ? step : `${step} (${skill})`;
  }
  if (attributes['skein.full']) return 'and more, for which the trace has no room';
  if (attributes['skein.lost']) return 'and more, under way or lost with its node';
  if (name === 'verification') return 'done again, and compared';
  if (name.startsWith('attempt ')) {
    const call = Number(attributes['skein.call'] ?? 0);
    const made = skill === undefined ? `call ${call}` : `call ${call} (${skill})`;
    return call === 0 ? name : `${made}, ${name}`;
  }
  if (!name.startsWith(HOST_CALL)) return undefined;
  const call = name.slice(HOST_CALL.length);
  return call.startsWith('http.') && detail ? String(detail) : `${call} ${detail ?? ''}`.trim();
}

const lengthOf = ({ startMs, endMs }: Pick<Work, 'startMs' | 'endMs'>): number => endMs - startMs;

function shortened(parts: readonly Work[]): readonly Work[] {
  if (parts.length <= PARTS_SHOWN) return parts;
  const isBad = ({ error }: Work): number => (error === null ? 0 : 1);
  const chosen = new Set(
    parts
      .toSorted((a, b) => isBad(b) - isBad(a) || lengthOf(b) - lengthOf(a))
      .slice(0, PARTS_SHOWN - 1),
  );
  const rest = parts.filter((part) => !chosen.has(part));
  const failed = rest.filter((part) => part.error !== null).length;
  const more: Work = {
    thread: undefined,
    isOpen: false,
    error: null,
    parts: [],
    label: `and ${rest.length} more${failed > 0 ? `, ${failed} of them failed` : ''}`,
    startMs: Math.min(...rest.map(({ startMs }) => startMs)),
    endMs: Math.max(...rest.map(({ endMs }) => endMs)),
  };
  return [...parts.filter((part) => chosen.has(part)), more];
}

/** A while in which a run stood still for one thing, or was busy with it. */
export interface Stretch {
  readonly kind: 'waiting' | 'calling' | 'computing' | 'overhead';
  /** For people. */
  readonly what: string;
  /** Where that was. */
  readonly spanId: string;
  readonly startMs: number;
  readonly endMs: number;
}

/** Where the time of a run went, longest first. It adds up to the whole. */
export function timeIn(
  spans: readonly SpanRecord[],
): readonly { readonly what: string; readonly ms: number }[] {
  const spent = new Map<string, number>();
  for (const { what, startMs, endMs } of criticalPath(spans))
    spent.set(what, (spent.get(what) ?? 0) + endMs - startMs);
  return [...spent].map(([what, ms]) => ({ what, ms })).sort((a, b) => b.ms - a.ms);
}

/** What its end depended on at each moment, from its beginning on. */
export function criticalPath(spans: readonly SpanRecord[]): readonly Stretch[] {
  const run = runIn(spans);
  if (!run) return [];
  const children = partsIn(run, spans);
  const ofRun = (children.get(run.spanId) ?? []).filter(({ name }) => name === 'wait');
  const path: Stretch[] = [];
  const isFull = spans.length >= LIMITS.spansPerTrace;
  const ends = new Map<SpanRecord, number>();
  // Whoever sends a message is done long before what comes of it.
  const endOf = (span: SpanRecord): number => {
    const known = ends.get(span);
    if (known !== undefined) return known;
    // Their ends are on record. What they set off may go on for others.
    if (/^(step|attempt) /.test(span.name)) return span.endMs;
    const parts = children.get(span.spanId) ?? [];
    const endMs = Math.max(span.endMs, ...parts.map(endOf));
    ends.set(span, endMs);
    return endMs;
  };
  const walk = (span: SpanRecord, place: string, fromMs: number, untilMs: number): void => {
    const step = span.name.startsWith('step ') ? `, in ${span.name}` : place;
    // Details come with the end of a call, and go with its node.
    const isBlank = span.name.startsWith('attempt ') && !children.has(span.spanId);
    const [kind, activity] = isBlank ? blankOf(span, isFull) : activityOf(span);
    const spend = (startMs: number, endMs: number): void => {
      const what = `${activity}${step}`;
      if (endMs > startMs) path.push({ kind, what, spanId: span.spanId, startMs, endMs });
    };
    // From its end: what ended last is what it waited for.
    let atMs = untilMs;
    // While the whole run stood still, so did its steps.
    const isOfRun = /^(step|attempt) /.test(span.name);
    const parts = [...(children.get(span.spanId) ?? []), ...(isOfRun ? ofRun : [])]
      .filter((part) => !isMessageOfRun(part, span))
      .toSorted((a, b) => endOf(b) - endOf(a));
    for (const part of parts) {
      const [startMs, endMs] = [Math.max(part.startMs, fromMs), Math.min(endOf(part), atMs)];
      // A step begins when those that it needs are over: one that still went on then was none of them.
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

/** What begins when the message that caused it has long been dealt with is no part of that, but of what both belong to. */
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

type Activity = readonly [Stretch['kind'], string];

function blankOf({ attributes }: SpanRecord, isFull: boolean): Activity {
  if (attributes['skein.peer']) return ['computing', `at peer ${attributes['skein.peer']}`];
  if (attributes['skein.open']) return ['computing', 'in a call that is not over yet'];
  return isFull
    ? ['computing', 'in calls for whose details the trace has no room']
    : ['computing', 'in a call whose details are lost with its node'];
}

function activityOf({ name, attributes }: SpanRecord): Activity {
  const { 'skein.wait': reason, 'skein.detail': detail } = attributes;
  if (/^before attempt/.test(String(reason))) return ['waiting', 'waiting to try again'];
  if (reason !== undefined) return ['waiting', `waiting ${reason}`];
  // What went wrong with it stands behind the address.
  if (name.startsWith(`${HOST_CALL}http.`))
    return ['calling', `calling ${String(detail).split(' ', 1)}`];
  if (name.startsWith(HOST_CALL)) return ['calling', `calling ${name.slice(HOST_CALL.length)}`];
  if (/^(sandbox|plain) call /.test(name)) return ['computing', 'running in the sandbox'];
  return ['overhead', 'work of Skein itself'];
}

/** The first thing in a run that failed; undefined: nothing did. Of a run that failed, nothing that went well when it was tried again. */
export function firstFailure(spans: readonly SpanRecord[]): SpanRecord | undefined {
  const made = spans.filter(({ name }) => /^(attempt|run)/.test(name));
  const callOf = ({ parentSpanId, attributes }: SpanRecord): string =>
    `${parentSpanId} ${attributes['skein.call']}`;
  const hasFailed = made.some(({ name, error }) => name === 'run' && error !== null);
  const mended = new Set(hasFailed ? made.filter(({ error }) => error === null).map(callOf) : []);
  const failed = made.filter((span) => span.error !== null && !mended.has(callOf(span)));
  return failed.toSorted((a, b) => a.endMs - b.endMs || (a.name === 'run' ? 1 : -1))[0];
}
