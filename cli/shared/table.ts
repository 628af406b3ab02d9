/** The one table layout for terminal output. Colours and wide characters do not break alignment. */
import stringWidth from 'fast-string-width';
import { COLUMNS, dim, printLine, wrap } from './output.ts';

/** The cells of a row. A plain string is a free-form line, such as a note under the row above. */
export type Row = readonly string[] | string;

export interface TableOptions {
  readonly header?: readonly string[];
  /** Spaces before each row. */
  readonly indent?: number;
  /** Spaces between columns. The default is 2. */
  readonly gap?: number;
  /** The indexes of right-aligned columns. */
  readonly right?: readonly number[];
  /** Minimum column widths, which align rows that are printed one at a time. */
  readonly widths?: readonly number[];
  /** How the last column is fitted into 80 columns. By default it overflows. */
  readonly fit?: 'wrap' | 'truncate';
}

/** A truncated column keeps at least this width, even if the row then overflows. */
const TRUNCATED_MIN = 8;

/** Formats rows as aligned lines. A wrapped row is one entry that contains line breaks. */
export function table(rows: readonly Row[], options: TableOptions = {}): string[] {
  const { header, indent = 0, gap = 2, right = [], widths: minimums = [], fit } = options;
  const all = header ? [header.map((title) => dim(title.toUpperCase())), ...rows] : rows;
  const widths = [...minimums];
  for (const row of all)
    for (const [at, cell] of typeof row === 'string' ? [] : row.entries())
      widths[at] = Math.max(widths[at] ?? 0, stringWidth(cell));
  const lastStart = widths.slice(0, -1).reduce((sum, width) => sum + width + gap, indent);
  const format = (cell: string, at: number): string => {
    const padding = ' '.repeat((widths[at] ?? 0) - stringWidth(cell));
    if (right.includes(at)) return padding + cell;
    if (at < widths.length - 1) return cell + padding;
    if (fit === 'truncate') return truncate(cell, Math.max(TRUNCATED_MIN, COLUMNS - lastStart));
    return fit === 'wrap' ? wrap(cell, lastStart) : cell;
  };
  return all.map((row) =>
    typeof row === 'string'
      ? row
      : `${' '.repeat(indent)}${row.map(format).join(' '.repeat(gap))}`.trimEnd(),
  );
}

export function printTable(rows: readonly Row[], options?: TableOptions): void {
  for (const line of table(rows, options)) printLine(line);
}

/** Formats one line of a live log: the elapsed seconds, and a wrapped message. */
export const timedLine = (elapsedMs: number, text: string): string =>
  table([[dim(`${(elapsedMs / 1_000).toFixed(1)} s`), text]], {
    right: [0],
    widths: [8],
    fit: 'wrap',
  }).join('');

// biome-ignore lint/suspicious/noControlCharactersInRegex: a colour code is kept in one piece
const TOKEN = /\u001b\[[\d;]+m|./gsu;

/** Shortens text to a display width, ending it with an ellipsis. Colour codes are kept. */
export function truncate(text: string, width: number): string {
  if (stringWidth(text) <= width) return text;
  let used = 0;
  return text.replace(TOKEN, (token) => {
    const needed = stringWidth(token);
    if (token.startsWith('\u001b')) return token;
    if (used >= width) return '';
    used += needed;
    return used < width ? token : '…';
  });
}
