/** Timelines that show when a run was waiting, computing or calling out. */

import type { SpanView, TraceView } from 'skein/client';
import { useIsCustomer } from './customer.ts';
import { span } from './session.ts';

/** In drawing order, so that computing stays visible on top of concurrent waits. */
const KINDS = ['waiting', 'overhead', 'computing', 'calling'] as const;
export type Kind = (typeof KINDS)[number];
/** Injected faults are drawn in a lane of their own. */
type Drawn = Kind | 'fault';
const DRAWN: readonly Drawn[] = [...KINDS, 'fault'];
const LABELS = {
  waiting: 'waiting',
  overhead: 'in transit',
  computing: 'computing',
  calling: 'external calls',
} satisfies Record<Kind, string>;

/** Classifies a span. A step or attempt counts as waiting wherever no child span covers it. */
export function kindOf({ name }: Pick<SpanView, 'name'>): Kind {
  if (/^(wait|mailbox wait|step|attempt)/.test(name)) return 'waiting';
  if (name.startsWith('host call ')) return 'calling';
  return /^(sandbox|plain) call /.test(name) ? 'computing' : 'overhead';
}

/**
 * Selects the spans that do work. Ask and tell spans are represented by the work that they cause.
 */
export const isWork = ({ name }: Pick<SpanView, 'name'>): boolean =>
  /^(thread hop|node hop|sandbox call|plain call|host call)/.test(name);

/** The colour legend. */
export function Legend() {
  const labels = useIsCustomer() ? { ...LABELS, overhead: 'processing' } : LABELS;
  return (
    <span class="end dim key">
      {KINDS.map((kind) => (
        <span key={kind}>
          <i class={kind} />
          {labels[kind]}
        </span>
      ))}
    </span>
  );
}

/** A time interval, relative to the start of the run. */
export interface Interval {
  readonly atMs: number;
  readonly elapsedMs: number;
}

/** Returns the parts of an interval that lie outside the gaps, which must not overlap. */
function without({ atMs, elapsedMs }: Interval, gaps: readonly Interval[]): readonly Interval[] {
  if (gaps.length === 0) return [{ atMs, elapsedMs }];
  const sorted = gaps.toSorted((a, b) => a.atMs - b.atMs);
  return [atMs, ...sorted.map((gap) => gap.atMs + gap.elapsedMs)]
    .map((fromMs, at) => ({
      atMs: fromMs,
      elapsedMs: (sorted[at]?.atMs ?? atMs + elapsedMs) - fromMs,
    }))
    .filter((part) => part.elapsedMs >= 1);
}

/** A tool executes outside Skein and has no spans, so its calls are its attempts without their waits. */
export function toolCallsIn(spans: readonly SpanView[]): readonly (Interval & { kind: Kind })[] {
  const waits = Map.groupBy(
    spans.filter(({ name }) => name === 'wait'),
    ({ parentId }) => parentId,
  );
  return spans
    .filter(({ name }) => name.startsWith('attempt '))
    .flatMap((attempt) => without(attempt, waits.get(attempt.id) ?? []))
    .map((call) => ({ ...call, kind: 'calling' }));
}

/** Maps times to horizontal positions from 0 to 1. */
export interface Axis {
  readonly at: (ms: number) => number;
  /** The times at which the scale changes, including both ends. */
  readonly bounds: readonly number[];
  /** Long waits that are drawn shortened. */
  readonly cut: readonly Interval[];
}

/** A wait longer than this multiple of the busy time is shortened to the width of the busy time. */
const CUT = 10;

/** `within` zooms to an interval. The default is the whole run. */
export function axisOf({ path }: Pick<TraceView, 'path'>, within?: Interval): Axis {
  const whole = path.reduce((sum, { elapsedMs }) => sum + elapsedMs, 0);
  const { atMs: fromMs, elapsedMs } = within ?? { atMs: path[0]?.atMs ?? 0, elapsedMs: whole };
  const busyMs = path.reduce(
    (sum, each) => sum + (each.kind === 'waiting' ? 0 : each.elapsedMs),
    0,
  );
  const cut = within
    ? []
    : path.filter((each) => each.kind === 'waiting' && each.elapsedMs > CUT * busyMs);
  /** Returns the position of a time, in milliseconds after shortening. */
  const offsetOf = (ms: number): number =>
    cut.reduce((sum, each) => {
      const passed = Math.min(1, Math.max(0, (ms - each.atMs) / each.elapsedMs));
      return sum - passed * (each.elapsedMs - busyMs);
    }, ms - fromMs);
  const width = Math.max(offsetOf(fromMs + elapsedMs), 0.001);
  const bounds = [
    fromMs,
    ...cut.flatMap((each) => [each.atMs, each.atMs + each.elapsedMs]),
    fromMs + elapsedMs,
  ];
  return { cut, bounds, at: (ms) => Math.min(1, Math.max(0, offsetOf(ms) / width)) };
}

/** The least distance between two ticks, as a share of the width. */
const TICK_GAP = 0.19;

/** Labels an axis with the time since the start of the run. A shortened wait has ticks only at its ends. */
export function Ruler({ axis: { at, bounds, cut } }: { axis: Axis }) {
  const [fromMs = 0, toMs = 0] = [bounds[0], bounds.at(-1)];
  const inner =
    cut.length > 0 ? bounds : [1, 2, 3].map((quarter) => fromMs + ((toMs - fromMs) * quarter) / 4);
  const ticks = [fromMs];
  for (const ms of inner)
    if (at(ms) - at(ticks.at(-1) ?? fromMs) >= TICK_GAP && at(ms) <= 1 - TICK_GAP) ticks.push(ms);
  return (
    <div class="ruler dim" role="img" aria-label={`Time axis of ${span(toMs - fromMs)}`}>
      {[...ticks, toMs].map((ms) => (
        <span key={ms} style={{ left: `${100 * at(ms)}%` }}>
          {ms === fromMs ? '0' : span(ms - fromMs)}
        </span>
      ))}
    </div>
  );
}

const LEAST = 1.5;
const WIDTH = 1_000;

/** One row of a timeline, for a thread or a step. */
export function Lane({
  axis,
  parts,
}: {
  axis: Axis;
  parts: readonly (Interval & { kind: Drawn })[];
}) {
  const draw = (kind: Drawn): string =>
    parts
      .filter((part) => part.kind === kind)
      .map(({ atMs, elapsedMs }) => {
        const [from, to] = [axis.at(atMs) * WIDTH, axis.at(atMs + elapsedMs) * WIDTH];
        if (from >= WIDTH || to <= 0) return '';
        return `M${from.toFixed(1)} 0h${Math.max(LEAST, to - from).toFixed(1)}v10H${from.toFixed(1)}z`;
      })
      .join('');
  return (
    <svg class="lane" viewBox={`0 0 ${WIDTH} 10`} preserveAspectRatio="none" aria-hidden="true">
      {DRAWN.map((kind) => (
        <path key={kind} class={kind} d={draw(kind)} />
      ))}
      {axis.cut.map(({ atMs, elapsedMs }) => {
        const middle = ((axis.at(atMs) + axis.at(atMs + elapsedMs)) / 2) * WIDTH;
        return <path key={atMs} class="break" d={`M${middle - 5} 0h3v10h-3zm8 0h3v10h-3z`} />;
      })}
    </svg>
  );
}
