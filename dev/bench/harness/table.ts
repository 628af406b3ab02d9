/** Formats results as tables: plain text for a terminal, and Markdown for the benchmarks page. */
import type { Line } from './statistics.ts';

type Row = readonly string[];

export const figure = (value: number): string =>
  Number(value.toPrecision(3)).toLocaleString('en', { maximumSignificantDigits: 3 });
const range = ({ min, max }: Line): string =>
  min === max ? '' : `${figure(min)} to ${figure(max)}`;
const baselineFigure = ({ baselineMedian, baselineRange }: Line): string =>
  baselineRange
    ? `${figure(baselineMedian)} (${baselineRange.map(figure).join(' to ')})`
    : figure(baselineMedian);

export const ratioText = ({ ratio, ratioInterval }: Line): string =>
  `${figure(ratio)}x${ratioInterval ? ` (${ratioInterval.map(figure).join(' to ')})` : ''}`;

/** One row per baseline. Skein's result appears only in the first row of a metric. */
export function plainTable(lines: readonly Line[]): string {
  const head = ['metric', 'unit', 'Skein', 'range', 'baseline', 'baseline median', 'ratio'];
  const body = lines.map((line, at) => {
    const isFirst = lines[at - 1]?.metric !== line.metric || lines[at - 1]?.suite !== line.suite;
    const own = [line.metric, line.unit, figure(line.median), range(line)];
    return [
      ...(isFirst ? own : own.map(() => '')),
      line.baseline,
      baselineFigure(line),
      ratioText(line),
    ];
  });
  const rows = [head, ...body];
  const widths = head.map((_, column) => Math.max(...rows.map((row) => row[column]?.length ?? 0)));
  return rows
    .map((row) => row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join('  '))
    .map((row) => `${row.trimEnd()}\n`)
    .join('');
}

function markdown(head: Row, body: readonly Row[]): string {
  return [head, head.map(() => '---'), ...body].map((row) => `| ${row.join(' | ')} |`).join('\n');
}

/** One row per metric, with Skein's result and all its baselines. */
export function comparisonTable(lines: readonly Line[]): string {
  const body = [...Map.groupBy(lines, ({ metric }) => metric).values()].map((group) => {
    const first = group[0] as Line;
    const baselines = group.map(
      (line) => `${line.baseline}: ${baselineFigure(line)}, ${figure(line.ratio)}x`,
    );
    return [
      first.metric,
      first.unit,
      `**${figure(first.median)}**`,
      range(first),
      baselines.join('; '),
    ];
  });
  return markdown(['metric', 'unit', 'Skein', 'range', 'baselines'], body);
}

/** One row per series, with its points in order. */
export function seriesTable(
  series: ReadonlyMap<string, readonly { readonly x: number; readonly y: number }[]>,
): string {
  const body = [...series].map(([title, points]) => [
    title,
    points.map(({ x, y }) => `${x.toLocaleString('en')}: **${figure(y)}**`).join('; '),
  ]);
  return markdown(['throughput', 'results'], body);
}
