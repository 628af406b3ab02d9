/** Shows everything in a trace: its runs, actor turns and requests. */
import { DEFAULT_TENANT, printable } from '../../contracts/index.ts';
import type { WholeTrace } from '../../runtime/index.ts';
import type { SpanRecord } from '../../telemetry/index.ts';
import { partsOfTrace, type TracePart } from '../../telemetry/trace-parts.ts';
import { extentOf } from '../../telemetry/trace-summary.ts';
import { addressed } from '../shared/hints.ts';
import { bold, dim, printLine, red, wrap } from '../shared/output.ts';
import { type Row, table, truncate } from '../shared/table.ts';
import { LABEL_COLUMNS, TIME_COLUMNS, timeCells } from './waterfall.ts';

const PARTS_MAX = 100;
const DEPTH_MAX = 8;
const ERROR_LENGTH = 400;
const INCOMPLETE = 'The trace is large, so some of its runs, turns or requests may be missing.';

const errorOf = ({ error, attributes }: SpanRecord): string | null =>
  error && printable(`${attributes['skein.error']}: ${error}`).slice(0, ERROR_LENGTH);

/** Summarises the parts of a trace other than those with this correlation ID. It is empty if all is well. */
export function troubleElsewhere(
  { spans, isTruncated }: WholeTrace,
  correlationId: string,
): readonly string[] {
  const [first] = partsOfTrace(spans)
    .filter(({ span }) => span.error !== null && span.traceId !== correlationId)
    .toSorted((a, b) => a.span.endMs - b.span.endMs);
  const failed = first && [
    `First failure elsewhere in the trace: ${first.kind} ${printable(first.name)}: ${red(errorOf(first.span) ?? '')}`,
    addressed(`To inspect it: skein trace ${first.span.traceId}`),
  ];
  return [...(failed ?? []), ...(isTruncated ? [INCOMPLETE] : [])];
}

/** The JSON of a part. */
export const partSummary = ({ kind, name, depth, linkedTrace, span }: TracePart) => ({
  kind,
  name,
  depth,
  correlationId: span.traceId,
  runId: span.attributes['skein.run'] ?? null,
  tenant: span.attributes['skein.tenant'] ?? null,
  startMs: span.startMs,
  endMs: span.endMs,
  error: span.error,
  linkedTrace: linkedTrace ?? null,
});

export function showWholeTrace({ traceId, spans, isTruncated }: WholeTrace): void {
  const parts = partsOfTrace(spans);
  const whole = extentOf(parts.map(({ span }) => span));
  const hasTenants = new Set(parts.map(({ span }) => span.attributes['skein.tenant'])).size > 1;
  const rowsOf = ({ kind, name, depth, linkedTrace, span }: TracePart): readonly Row[] => {
    const indent = ' '.repeat(2 * Math.min(depth, DEPTH_MAX));
    const { 'skein.run': run, 'skein.open': isOpen } = span.attributes;
    const label = truncate(`${indent}${kind} ${printable(name)}`, LABEL_COLUMNS);
    const error = errorOf(span);
    const why = error ? wrap(error, indent.length + 2).split('\n') : [];
    const owner = hasTenants && `tenant ${span.attributes['skein.tenant'] ?? DEFAULT_TENANT}`;
    const facts = [run, owner].filter(Boolean);
    return [
      [error ? red(label) : label, ...timeCells(span, whole, isOpen ? '…' : '')],
      ...(facts.length === 0 ? [] : [dim(`${indent}  ${printable(facts.join(', '))}`)]),
      ...(linkedTrace === undefined ? [] : [dim(`${indent}  caused by trace ${linkedTrace}`)]),
      ...why.map((text) => `${indent}  ${red(text.trim())}`),
    ];
  };
  printLine(bold(`everything in trace ${traceId}`));
  const rows = parts.slice(0, PARTS_MAX).flatMap(rowsOf);
  const layout = { gap: 1, right: [1], widths: [LABEL_COLUMNS, TIME_COLUMNS] };
  for (const line of table(rows, layout)) printLine(line);
  if (parts.length > PARTS_MAX)
    printLine(dim(`… ${parts.length - PARTS_MAX} more; use --json to see them`));
  if (isTruncated) printLine(dim(INCOMPLETE));
}
