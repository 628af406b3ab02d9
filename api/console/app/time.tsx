/** Time as a picture: what waited, computed or called somebody, and when. */
import type { SpanView, TraceView } from 'skein/client';

/** In the order in which they are drawn: what computes while others wait is seen. */
const KINDS = ['waiting', 'overhead', 'computing', 'calling'] as const;
export type Kind = (typeof KINDS)[number];
/** What somebody has broken on purpose is drawn beside it. */
type Drawn = Kind | 'fault';
const DRAWN: readonly Drawn[] = [...KINDS, 'fault'];
const WORDS = {
  waiting: 'waiting',
  overhead: 'on its way',
  computing: 'computing',
  calling: 'calling others',
} satisfies Record<Kind, string>;

/** Of a step or an attempt that is waiting which nothing else in it is. */
export function kindOf({ name }: Pick<SpanView, 'name'>): Kind {
  if (/^(wait|mailbox wait|step|attempt)/.test(name)) return 'waiting';
  if (name.startsWith('host call ')) return 'calling';
  return /^(sandbox|plain) call /.test(name) ? 'computing' : 'overhead';
}

/** Whoever asks or is told something is told of by what comes of it. */
export const isWork = ({ name }: Pick<SpanView, 'name'>): boolean =>
  /^(thread hop|node hop|sandbox call|plain call|host call)/.test(name);

/** What the colours say. */
export const Key = () => (
  <span class="end dim key">
    {KINDS.map((kind) => (
      <span key={kind}>
        <i class={kind} />
        {WORDS[kind]}
      </span>
    ))}
  </span>
);

/** A while of a run, from its beginning. */
export interface While {
  readonly atMs: number;
  readonly elapsedMs: number;
}

/** Where moments stand in a picture, from 0 to 1. */
export interface Axis {
  readonly at: (ms: number) => number;
  /** Waits that take less room than time. */
  readonly cut: readonly While[];
}

/** A wait that is so much longer than all else takes as much room as that. */
const CUT = 10;

/** `within`: a part of it; default: all. */
export function axisOf({ path }: Pick<TraceView, 'path'>, within?: While): Axis {
  const whole = path.reduce((sum, { elapsedMs }) => sum + elapsedMs, 0);
  const { atMs: fromMs, elapsedMs } = within ?? { atMs: path[0]?.atMs ?? 0, elapsedMs: whole };
  const busyMs = path.reduce(
    (sum, each) => sum + (each.kind === 'waiting' ? 0 : each.elapsedMs),
    0,
  );
  const cut = within
    ? []
    : path.filter((each) => each.kind === 'waiting' && each.elapsedMs > CUT * busyMs);
  /** Room up to a moment, in milliseconds of what is not cut. */
  const room = (ms: number): number =>
    cut.reduce((sum, each) => {
      const passed = Math.min(1, Math.max(0, (ms - each.atMs) / each.elapsedMs));
      return sum - passed * (each.elapsedMs - busyMs);
    }, ms - fromMs);
  const width = Math.max(room(fromMs + elapsedMs), 0.001);
  return { cut, at: (ms) => Math.min(1, Math.max(0, room(ms) / width)) };
}

const LEAST = 1.5;
const WIDTH = 1_000;

/** Whatever was done in one place, or for one step. */
export function Lane({ axis, parts }: { axis: Axis; parts: readonly (While & { kind: Drawn })[] }) {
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
