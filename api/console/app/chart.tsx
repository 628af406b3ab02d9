/** A chart of figures over time, which can be read with a pointer or the keyboard. */
import { useEffect, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { clockTime, day, dayAndTime } from './format.ts';

/** One line, or one set of bars. */
export interface Series {
  readonly name: string;
  /** The CSS variable `--chart-COLOR` holds its colour. */
  readonly color: 'runs' | 'failed' | 'p50' | 'p95' | 'p99';
  /** One value for each bucket. Null leaves a gap. */
  readonly values: readonly (number | null)[];
}

interface ChartProps {
  readonly title: string;
  /** The unit of the values, shown after the title. */
  readonly unit: string;
  readonly kind: 'bars' | 'lines';
  /** The start of each bucket. */
  readonly timesMs: readonly number[];
  readonly bucketMs: number;
  readonly series: readonly Series[];
  readonly format: (value: number) => string;
  /** Returns the link to the runs of a bucket. */
  readonly linkOf: (bucket: number) => string;
}

const HEIGHT = 170;
const FONT = '12px system-ui, sans-serif';
/** The chart's height has space for this many steps between labels. */
const STEPS_MAX = 4;
const WHOLE_STEPS = Array.from({ length: 12 }, (_, power) =>
  [1, 2, 5].map((step) => step * 10 ** power),
).flat();
const darkTheme = matchMedia('(prefers-color-scheme: dark)');

/** uPlot calls the result at each redraw, so the canvas follows the theme. */
const themed = (name: string) => (): string =>
  getComputedStyle(document.documentElement).getPropertyValue(name);

/** Returns evenly spaced labels from zero up to the first that no value exceeds. */
function ticksUpTo(max: number): number[] {
  const step = WHOLE_STEPS.find((each) => each * STEPS_MAX >= max) ?? max;
  return Array.from({ length: Math.max(1, Math.ceil(max / step)) + 1 }, (_, at) => at * step);
}

function seriesOptions({ color }: Series, kind: ChartProps['kind']): uPlot.Series {
  const stroke = themed(`--chart-${color}`);
  const bars = uPlot.paths.bars?.({ size: [0.8, 40] });
  if (kind === 'bars' && bars)
    return { fill: stroke, width: 0, paths: bars, points: { show: false } };
  // A value between two gaps has no line, so it needs a point.
  const isolated: uPlot.Series.Points.Filter = ({ data }, index) => {
    const has = (at: number): boolean => typeof data[index]?.[at] === 'number';
    return [...data[0].keys()].filter((at) => has(at) && !has(at - 1) && !has(at + 1));
  };
  // With few runs p99 equals p95, which must stay visible under it.
  const dash = color === 'p99' ? [5, 4] : [];
  return {
    stroke,
    dash,
    width: 1.75,
    points: { show: false, filter: isolated, size: 5, fill: stroke },
  };
}

function optionsOf(latest: () => ChartProps, onCursor: (bucket?: number) => void): uPlot.Options {
  const { kind, series } = latest();
  const axis = { stroke: themed('--dim'), font: FONT, ticks: { show: false } };
  const tickOf = (atMs: number): string =>
    clockTime(atMs) === '00:00' ? day(atMs) : clockTime(atMs);
  return {
    width: 0,
    height: HEIGHT,
    ms: 1,
    padding: [10, 18, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false, y: false }, points: { show: false } },
    scales: {
      x: { range: (_, min, max) => [min - latest().bucketMs / 2, max + latest().bucketMs / 2] },
      y: { range: (_, _min, max) => [0, ticksUpTo(max ?? 0).at(-1) ?? 1] },
    },
    axes: [
      {
        ...axis,
        size: 30,
        // The gap keeps the first time clear of the label for zero.
        gap: 12,
        space: 70,
        grid: { show: false },
        values: (_, ticks) => ticks.map(tickOf),
      },
      {
        ...axis,
        size: 58,
        grid: { stroke: themed('--line'), width: 1 },
        values: (_, ticks) => ticks.map(latest().format),
        splits: (_, _axis, _min, max) => ticksUpTo(max),
      },
    ],
    series: [{}, ...series.map((each) => seriesOptions(each, kind))],
    hooks: { setCursor: [({ cursor }) => onCursor(cursor.idx ?? undefined)] },
  };
}

/** The arrow keys move between buckets, and Enter or a click opens the runs of one. */
export function Chart(props: ChartProps) {
  const { title, unit, timesMs, bucketMs, series, format, linkOf } = props;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  const latest = useRef(props);
  latest.current = props;
  const [pointed, setPointed] = useState<number | undefined>();
  const last = timesMs.length - 1;
  const bucket = Math.min(pointed ?? last, last);

  useEffect(() => {
    const element = box.current;
    if (!element) return;
    const options = optionsOf(() => latest.current, setPointed);
    const chart = new uPlot({ ...options, width: element.clientWidth }, [[]], element);
    plot.current = chart;
    const resized = new ResizeObserver(() =>
      chart.setSize({ width: element.clientWidth, height: HEIGHT }),
    );
    resized.observe(element);
    const redraw = (): void => chart.redraw();
    darkTheme.addEventListener('change', redraw);
    return () => {
      darkTheme.removeEventListener('change', redraw);
      resized.disconnect();
      chart.destroy();
    };
  }, []);
  useEffect(() => {
    const middles = timesMs.map((atMs) => atMs + bucketMs / 2);
    plot.current?.setData([middles, ...series.map(({ values }) => [...values])]);
  }, [timesMs, series]);

  const pointAt = (at: number | undefined): void => {
    const atMs = at === undefined ? undefined : timesMs[Math.max(0, Math.min(last, at))];
    const left = atMs === undefined ? undefined : plot.current?.valToPos(atMs + bucketMs / 2, 'x');
    plot.current?.setCursor(left === undefined ? { left: -10, top: -10 } : { left, top: 1 });
  };
  const open = (): void => location.assign(linkOf(bucket));
  const onKeyDown = (event: KeyboardEvent): void => {
    const target = { ArrowLeft: bucket - 1, ArrowRight: bucket + 1, Home: 0, End: last }[event.key];
    if (event.key === 'Enter') open();
    if (target === undefined) return;
    event.preventDefault();
    pointAt(target);
  };
  const textOf = ({ values }: Series): string => {
    const value = values[bucket];
    return typeof value === 'number' ? format(value) : 'none';
  };
  const time = dayAndTime(timesMs[bucket] ?? 0);
  return (
    <section class="card chart">
      <div class="row">
        <h2>
          {title} <span class="dim">{unit}</span>
        </h2>
        <span class="end key" aria-hidden="true">
          {pointed !== undefined && <span class="dim">{time}</span>}
          {series.map((each) => (
            <span key={each.name}>
              <i class={`swatch of-${each.color}`} />
              {each.name} {pointed !== undefined && <strong>{textOf(each)}</strong>}
            </span>
          ))}
        </span>
      </div>
      <div
        ref={box}
        class="plot"
        role="slider"
        tabIndex={0}
        aria-label={`${title} ${unit}. Enter opens the runs.`}
        aria-valuemin={0}
        aria-valuemax={last}
        aria-valuenow={bucket}
        aria-valuetext={`${time}: ${series.map((each) => `${each.name} ${textOf(each)}`).join(', ')}`}
        onKeyDown={onKeyDown}
        onFocus={() => pointAt(bucket)}
        onBlur={() => pointAt(undefined)}
        onClick={() => pointed !== undefined && open()}
      />
    </section>
  );
}
