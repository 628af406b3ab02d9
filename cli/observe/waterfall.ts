/** Draws a trace as a text waterfall, either by step or span by span. */
import stringWidth from 'fast-string-width';
import { printable } from '../../contracts/index.ts';
import type { SpanRecord } from '../../telemetry/index.ts';
import { callerOf } from '../../telemetry/span-attributes.ts';
import {
  childrenIn,
  extentOf,
  type SummaryRow,
  summarizeTrace,
  type Times,
} from '../../telemetry/trace-summary.ts';
import { dim, formatDuration, red, wrap } from '../shared/output.ts';
import { type Row, table, truncate } from '../shared/table.ts';

/** With their separators, the three columns fill 80 characters. */
export const LABEL_COLUMNS = 43;
export const TIME_COLUMNS = 8;
const BAR_COLUMNS = 27;
const ERROR_LENGTH = 400;
const SPANS_MAX = 400;

export interface TraceSummary {
  readonly spans: number;
  /** Spans whose parent is missing, unless that is a caller's span. A complete trace has none. */
  readonly orphans: number;
}

export function summarise(spans: readonly SpanRecord[]): TraceSummary {
  const known = new Set(spans.map((span) => span.spanId));
  const orphans = spans.filter(
    (span) => span.parentSpanId !== null && !known.has(span.parentSpanId) && !callerOf(span),
  );
  return { spans: spans.length, orphans: orphans.length };
}

/** Returns two cells: a span's duration, and a bar for its position within the whole trace. */
export function timeCells({ startMs, endMs }: Times, whole: Times, suffix = ''): readonly string[] {
  const scale = BAR_COLUMNS / Math.max(whole.endMs - whole.startMs, 0.001);
  const left = Math.min(BAR_COLUMNS - 1, Math.floor((startMs - whole.startMs) * scale));
  const width = Math.round((endMs - startMs) * scale);
  const bar = '█'.repeat(Math.max(1, Math.min(BAR_COLUMNS - left, width)));
  return [formatDuration(endMs - startMs), `${' '.repeat(left)}${bar}${suffix}`];
}

/** Draws a run's steps with their calls, waits and failures, in 80 columns. */
export function workLines(spans: readonly SpanRecord[]): readonly string[] {
  const whole = extentOf(spans);
  const draw = (work: SummaryRow, depth: number, before?: SummaryRow): readonly Row[] => {
    const { error, isOpen, thread } = work;
    const isInLabel = error !== null && work.label.includes(error);
    const place = thread === undefined || thread.endsWith('main') ? '' : ` on ${thread}`;
    const label = truncate(`${' '.repeat(depth)}${printable(work.label)}`, LABEL_COLUMNS);
    const where = stringWidth(label + place) <= LABEL_COLUMNS ? place : '';
    const row = [
      `${isInLabel ? red(label) : label}${dim(where)}`,
      ...timeCells(work, whole, isOpen ? '…' : ''),
    ];
    const indent = ' '.repeat(depth + 2);
    const isSame = error !== null && error === before?.error;
    const text = isSame ? 'same error' : printable(error ?? '').slice(0, ERROR_LENGTH);
    const why = error && !isInLabel && wrap(text, indent.length);
    return [
      row,
      ...(why ? why.split('\n').map((text) => `${indent}${red(text.trim())}`) : []),
      ...drawAll(work.parts, depth + 2),
    ];
  };
  const drawAll = (works: readonly SummaryRow[], depth: number): readonly Row[] =>
    works.flatMap((work, at) =>
      draw(
        work,
        depth,
        works.slice(0, at).findLast((each) => each.error !== null),
      ),
    );
  return table(drawAll(summarizeTrace(spans), 0), {
    gap: 1,
    right: [1],
    widths: [LABEL_COLUMNS, TIME_COLUMNS],
  });
}

/** Draws every span as a tree, with the thread that it ran on. */
export function waterfall(spans: readonly SpanRecord[]): readonly string[] {
  const whole = extentOf(spans);
  const children = childrenIn(spans);
  const rows: Row[] = [];
  const draw = (span: SpanRecord, depth: number): void => {
    const name = truncate(`${' '.repeat(depth)}${printable(span.name)}`, LABEL_COLUMNS);

    const detail = span.error ?? span.attributes['skein.wait'] ?? span.attributes['skein.detail'];
    const note = detail === undefined ? '' : printable(String(detail));
    rows.push([
      name,
      span.thread,
      ...timeCells(span, whole),
      (span.error === null ? dim : red)(note),
    ]);
    for (const child of children.get(span.spanId) ?? []) draw(child, depth + 1);
  };
  for (const root of children.get(null) ?? []) draw(root, 0);
  const lines = table(rows.slice(0, SPANS_MAX), { gap: 1, right: [2] });
  if (rows.length <= SPANS_MAX) return lines;
  return [...lines, dim(`… ${rows.length - SPANS_MAX} more spans; use --json to see all`)];
}
