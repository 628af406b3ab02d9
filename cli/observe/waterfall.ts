/** Draws a trace as a text waterfall, either by step or span by span. */
import { printable } from '../../contracts/index.ts';
import type { SpanRecord } from '../../telemetry/index.ts';
import { childrenIn, type Work, workIn } from '../../telemetry/work.ts';
import { dim, formatDuration, red, wrap } from '../shared/output.ts';

/** With their separators, the three columns fill 80 characters. */
const LABEL_COLUMNS = 43;
const TIME_COLUMNS = 8;
const BAR_COLUMNS = 27;
const ERROR_LENGTH = 400;
const SPANS_MAX = 400;

export interface TraceSummary {
  readonly spans: number;
  /** Spans whose parent is missing. A complete trace has none. */
  readonly orphans: number;
}

export function summarise(spans: readonly SpanRecord[]): TraceSummary {
  const known = new Set(spans.map((span) => span.spanId));
  const orphans = spans.filter(
    ({ parentSpanId }) => parentSpanId !== null && !known.has(parentSpanId),
  );
  return { spans: spans.length, orphans: orphans.length };
}

interface Times {
  readonly startMs: number;
  readonly endMs: number;
}

const wholeOf = (spans: readonly SpanRecord[]): Times => ({
  startMs: Math.min(...spans.map((span) => span.startMs)),
  endMs: Math.max(...spans.map((span) => span.endMs)),
});

/** Draws a span's position within the whole trace. */
function barOf({ startMs, endMs }: Times, whole: Times): string {
  const scale = BAR_COLUMNS / Math.max(whole.endMs - whole.startMs, 0.001);
  const left = Math.min(BAR_COLUMNS - 1, Math.floor((startMs - whole.startMs) * scale));
  const width = Math.round((endMs - startMs) * scale);
  const bar = '█'.repeat(Math.max(1, Math.min(BAR_COLUMNS - left, width)));
  return `${formatDuration(endMs - startMs).padStart(TIME_COLUMNS)} ${' '.repeat(left)}${bar}`;
}

/** Draws a run's steps with their calls, waits and failures, in 80 columns. */
export function workLines(spans: readonly SpanRecord[]): readonly string[] {
  const whole = wholeOf(spans);
  const draw = (work: Work, depth: number, before?: Work): readonly string[] => {
    const { error, isOpen, thread } = work;
    const isInLabel = error !== null && work.label.includes(error);
    const place = thread === undefined || thread.endsWith('main') ? '' : ` on ${thread}`;
    const label = cut(`${' '.repeat(depth)}${printable(work.label)}`, LABEL_COLUMNS);
    const where = label.length + place.length <= LABEL_COLUMNS ? place : '';
    const gap = ' '.repeat(LABEL_COLUMNS - label.length - where.length);
    const name = isInLabel ? red(label) : label;
    const line = `${name}${dim(where)}${gap} ${barOf(work, whole)}${isOpen ? '…' : ''}`;
    const indent = ' '.repeat(depth + 2);
    const isSame = error !== null && error === before?.error;
    const text = isSame ? 'same error' : printable(error ?? '').slice(0, ERROR_LENGTH);
    const why = error && !isInLabel && wrap(text, indent.length);
    return [
      line,
      ...(why ? why.split('\n').map((text) => `${indent}${red(text.trim())}`) : []),
      ...drawAll(work.parts, depth + 2),
    ];
  };
  const drawAll = (works: readonly Work[], depth: number): readonly string[] =>
    works.flatMap((work, at) =>
      draw(
        work,
        depth,
        works.slice(0, at).findLast((each) => each.error !== null),
      ),
    );
  return drawAll(workIn(spans), 0);
}

/** Draws every span as a tree, with the thread that it ran on. */
export function waterfall(spans: readonly SpanRecord[]): readonly string[] {
  const whole = wholeOf(spans);
  const children = childrenIn(spans);
  const threadColumns = Math.max(...spans.map(({ thread }) => thread.length));
  const lines: string[] = [];
  const draw = (span: SpanRecord, depth: number): void => {
    const name = cut(`${' '.repeat(depth)}${printable(span.name)}`, LABEL_COLUMNS);
    const bar = barOf(span, whole).padEnd(TIME_COLUMNS + 1 + BAR_COLUMNS);
    const detail = span.error ?? span.attributes['skein.wait'] ?? span.attributes['skein.detail'];
    const note = detail === undefined ? '' : printable(String(detail));
    const place = span.thread.padEnd(threadColumns);
    const said = span.error === null ? dim(note) : red(note);
    lines.push(`${name.padEnd(LABEL_COLUMNS)} ${place} ${bar} ${said}`.trimEnd());
    for (const child of children.get(span.spanId) ?? []) draw(child, depth + 1);
  };
  for (const root of children.get(null) ?? []) draw(root, 0);
  if (lines.length <= SPANS_MAX) return lines;
  const more = dim(`… ${lines.length - SPANS_MAX} more spans; use --json to see all`);
  return [...lines.slice(0, SPANS_MAX), more];
}

const cut = (text: string, width: number): string =>
  text.length > width ? `${text.slice(0, width - 1)}…` : text;
