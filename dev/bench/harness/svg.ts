/**
 * Draws results as SVG charts. A bar chart has one group of bars per metric, each on its own scale,
 * with Skein first.
 */
import type { Line } from './statistics.ts';

const WIDTH = 720;
const LABEL = 150;
const VALUE = 110;
const BAR = 16;
const GAP = 14;
const OWN = '#1f6feb';
const OTHER = '#a8b3c2';

export const escaped = (text: string): string =>
  text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');

interface Bar {
  readonly name: string;
  readonly value: number;
}

function groupsOf(lines: readonly Line[]): ReadonlyMap<string, readonly Bar[]> {
  const groups = new Map<string, Bar[]>();
  for (const { metric, unit, median, baseline, baselineMedian } of lines) {
    const title = `${metric}, ${unit}`;
    const bars = groups.get(title) ?? [{ name: 'Skein', value: median }];
    groups.set(title, [...bars, { name: baseline, value: baselineMedian }]);
  }
  return groups;
}

export function barChart(lines: readonly Line[]): string {
  const parts: string[] = [];
  let y = GAP;
  const text = (x: number, anchor: string, label: string): string =>
    `<text x="${x}" y="${y + BAR - 4}" text-anchor="${anchor}">${escaped(label)}</text>`;
  for (const [title, bars] of groupsOf(lines)) {
    parts.push(`<g font-weight="bold">${text(8, 'start', title)}</g>`);
    y += BAR + 4;
    const largest = Math.max(...bars.map(({ value }) => value));
    for (const { name, value } of bars) {
      const width = Math.max(1, Math.round((value / largest) * (WIDTH - LABEL - VALUE)));
      const colour = name === 'Skein' ? OWN : OTHER;
      parts.push(
        text(LABEL - 8, 'end', name),
        `<rect x="${LABEL}" y="${y}" width="${width}" height="${BAR - 3}" fill="${colour}"/>`,
        text(LABEL + width + 6, 'start', String(Number(value.toPrecision(3)))),
      );
      y += BAR;
    }
    y += GAP;
  }
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${y}" font-family="sans-serif" font-size="12">`,
    `<rect width="${WIDTH}" height="${y}" fill="#ffffff"/>`,
    ...parts,
    '</svg>\n',
  ].join('\n');
}

const PLOT = { height: 240, left: 50, right: 60, bottom: 40 };

interface Point {
  readonly x: number;
  readonly y: number;
  readonly baselineY: number;
}

/** Groups the results whose metrics end in `, at X` into series. */
export function seriesIn(lines: readonly Line[]): ReadonlyMap<string, readonly Point[]> {
  const series = new Map<string, Point[]>();
  for (const { metric, unit, median, baselineMedian } of lines) {
    const cut = metric.lastIndexOf(', at ');
    const title = `${metric.slice(0, cut)}, ${unit}`;
    const point = { x: Number(metric.slice(cut + 5)), y: median, baselineY: baselineMedian };
    series.set(title, [...(series.get(title) ?? []), point]);
  }
  return series;
}

/**
 * Returns the position of each point on a logarithmic axis from 0 to 1. Zero is placed one decade
 * before the smallest other value.
 */
function positionsOf(points: readonly Point[]): readonly number[] {
  const smallest = Math.min(...points.map(({ x }) => x).filter((x) => x > 0));
  const logs = points.map(({ x }) => Math.log10(x > 0 ? x : smallest / 10));
  const [first = 0, last = 0] = [logs[0], logs.at(-1)];
  return logs.map((log) => (last > first ? (log - first) / (last - first) : 0));
}

interface LineChartOptions {
  /** The name of a baseline that gets a line of its own. */
  readonly baseline?: string;
  /** The label of the horizontal axis. */
  readonly axis?: string;
}

interface PlacedPoint {
  readonly value: number;
  readonly px: number;
  readonly py: number;
  readonly labelY: number;
}

const curve = (points: readonly PlacedPoint[], colour: string): readonly string[] => [
  `<polyline points="${points.map(({ px, py }) => `${px},${py}`).join(' ')}" fill="none" stroke="${colour}" stroke-width="2"/>`,
  ...points.flatMap(({ value, px, py, labelY }) => [
    `<circle cx="${px}" cy="${py}" r="3" fill="${colour}"/>`,
    `<text x="${px}" y="${labelY}" text-anchor="middle">${Number(value.toPrecision(3))}</text>`,
  ]),
];

/** The label of the lower of two points goes below it. If the axis leaves no space there, the upper label moves up. */
function labelHeight(py: number, otherPy: number, isLower: boolean, axisY: number): number {
  if (Math.max(py, otherPy) + 20 < axisY) return isLower ? py + 16 : py - 8;
  return isLower ? py - 8 : Math.min(py - 8, otherPy - 22);
}

/** Draws one line chart per series. */
export function lineChart(
  lines: readonly Line[],
  { baseline, axis }: LineChartOptions = {},
): string {
  const series = seriesIn(lines);
  const { height, left, right, bottom } = PLOT;
  const plots = [...series].map(([title, points], at) => {
    const top = at * (height + GAP) + 50;
    const base = top + height - bottom - 50;
    const largest = Math.max(
      ...points.map(({ y, baselineY }) => Math.max(y, baseline ? baselineY : 0)),
    );
    const xs = positionsOf(points).map((position) =>
      Math.round(left + position * (WIDTH - left - right)),
    );
    const heightOf = (value: number): number => Math.round(base - (value / largest) * (base - top));
    const place = (value: number, other: number, index: number): PlacedPoint => {
      const py = heightOf(value);
      const labelY = baseline ? labelHeight(py, heightOf(other), value < other, base) : py - 8;
      return { value, px: xs[index] ?? 0, py, labelY };
    };
    const own = points.map(({ y, baselineY }, index) => place(y, baselineY, index));
    const other = points.map(({ y, baselineY }, index) => place(baselineY, y, index));
    const legend = `<text x="${WIDTH - 8}" y="${top - 32}" text-anchor="end" font-weight="bold"><tspan fill="${OWN}">Skein</tspan> <tspan fill="${OTHER}">${baseline}</tspan></text>`;
    return [
      `<text x="8" y="${top - 32}" font-weight="bold">${escaped(title)}</text>`,
      `<line x1="${left}" y1="${base}" x2="${WIDTH - right}" y2="${base}" stroke="${OTHER}"/>`,
      ...(baseline ? [legend, ...curve(other, OTHER)] : []),
      ...curve(own, OWN),
      ...points.map(
        ({ x }, index) =>
          `<text x="${xs[index]}" y="${base + 16}" text-anchor="middle">${x.toLocaleString('en')}</text>`,
      ),
      ...(axis
        ? [`<text x="${WIDTH / 2}" y="${base + 34}" text-anchor="middle">${escaped(axis)}</text>`]
        : []),
    ].join('\n');
  });
  const y = series.size * (height + GAP) + 20;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${y}" font-family="sans-serif" font-size="12">`,
    `<rect width="${WIDTH}" height="${y}" fill="#ffffff"/>`,
    ...plots,
    '</svg>\n',
  ].join('\n');
}
