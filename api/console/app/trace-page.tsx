/** The trace of a run: its critical path, the activity of each thread, and every span. */

import { useMemo, useState } from 'preact/hooks';
import type { SkeinClient, SpanView, TraceView } from 'skein/client';
import { StaleNotice } from './components.tsx';
import { inCustomerWords, useIsCustomer } from './customer.ts';
import { span as lasting, useQuery } from './session.ts';
import { type Axis, axisOf, type Interval, isWork, kindOf, Lane, Legend } from './timelines.tsx';

const CAUSES = 6;
const EVERY_MS = 5_000;

/** Sums the critical path by cause, largest first. */
function causesOf({ path }: TraceView) {
  const causes = new Map<
    string,
    { kind: string; ms: number; longest: Interval & { spanId: string } }
  >();
  for (const part of path) {
    const known = causes.get(part.what);
    const longest = known && known.longest.elapsedMs >= part.elapsedMs ? known.longest : part;
    causes.set(part.what, { kind: part.kind, ms: (known?.ms ?? 0) + part.elapsedMs, longest });
  }
  return [...causes].sort(([, a], [, b]) => b.ms - a.ms);
}

type Cause = ReturnType<typeof causesOf>[number];
/** Merges the remaining causes into one row, so that the rows add up. */
const restOf = (causes: readonly Cause[]) =>
  causes.length === 0
    ? []
    : [
        [
          `${causes.length} more`,
          { kind: 'none', ms: causes.reduce((sum, [, { ms }]) => sum + ms, 0), longest: undefined },
        ] as const,
      ];

const percentOf = (share: number): string => (share < 0.005 ? '' : `${Math.round(100 * share)} %`);

/** `choose` receives the longest segment of the cause that the user clicks. */
export function Causes({
  trace,
  choose,
}: {
  trace: TraceView;
  choose?: (stretch: Interval & { readonly spanId: string }) => void;
}) {
  const axis = axisOf(trace);
  const isCustomer = useIsCustomer();
  const causes = causesOf(trace).map(
    ([what, cause]): Cause => [isCustomer ? inCustomerWords(what) : what, cause],
  );
  const whole = causes.reduce((sum, [, { ms }]) => sum + ms, 0);
  return (
    <>
      <div class="strip">
        <Lane axis={axis} parts={trace.path} />
        {axis.cut.map(({ atMs, elapsedMs }) => (
          <span
            key={atMs}
            class="cut"
            style={{
              left: `${100 * axis.at(atMs)}%`,
              width: `${100 * (axis.at(atMs + elapsedMs) - axis.at(atMs))}%`,
            }}
          >
            {lasting(elapsedMs)}, not to scale
          </span>
        ))}
      </div>
      <ul class="plain causes">
        {[...causes.slice(0, CAUSES), ...restOf(causes.slice(CAUSES))].map(
          ([what, { kind, ms, longest }]) => (
            <li key={what}>
              <i class={kind} />
              {choose && longest ? (
                <button type="button" onClick={() => choose(longest)}>
                  {what}
                </button>
              ) : (
                <span>{what}</span>
              )}
              <span class="right">{lasting(ms)}</span>
              <span class="right dim">{percentOf(ms / whole)}</span>
            </li>
          ),
        )}
      </ul>
    </>
  );
}

interface Row {
  readonly span: SpanView;
  readonly depth: number;
  /** The span and its descendants that do work. */
  readonly parts: SpanView[];
  readonly under: Row | undefined;
}

/** Flattens the span tree in order. `isAll` includes internal spans. */
function rowsOf(spans: readonly SpanView[], isAll: boolean): readonly Row[] {
  const known = new Set(spans.map(({ id }) => id));
  const children = new Map<string | null, SpanView[]>();
  for (const span of spans.toSorted((a, b) => a.atMs - b.atMs)) {
    const parent = span.parentId !== null && known.has(span.parentId) ? span.parentId : null;
    const siblings = children.get(parent);
    if (siblings) siblings.push(span);
    else children.set(parent, [span]);
  }
  const rows: Row[] = [];
  // The walk uses a stack, because a chain of messages can be thousands of spans deep.
  const open: { span: SpanView; under: Row | undefined }[] = [];
  const add = (parent: string | null, under: Row | undefined): void => {
    for (const span of (children.get(parent) ?? []).toReversed()) open.push({ span, under });
  };
  add(null, undefined);
  for (let next = open.pop(); next; next = open.pop()) {
    const { span, under } = next;
    const row: Row = { span, under, depth: under ? under.depth + 1 : 0, parts: [span] };
    const isShown = isAll || span.label !== null;
    if (isShown) rows.push(row);
    if (!isAll && isWork(span)) for (let at = under; at; at = at.under) at.parts.push(span);
    add(span.id, isShown ? row : under);
  }
  return rows;
}

const ROW = 26;
const DEPTH_MAX = 12;
const VISIBLE_ROWS = 20;

/** A virtual list that renders only the visible rows. */
function Rows({
  rows,
  axis,
  chosen,
  choose,
}: {
  rows: readonly Row[];
  axis: Axis;
  chosen: string | undefined;
  choose: (span: SpanView) => void;
}) {
  const isCustomer = useIsCustomer();
  const [top, scroll] = useState(0);
  const first = Math.max(0, Math.floor(top / ROW) - 5);
  const height = ROW * Math.min(rows.length, VISIBLE_ROWS);
  // Scrolls a span that was selected elsewhere into view.
  const lead = (list: HTMLElement | null): void => {
    const at = rows.findIndex(({ span }) => span.id === chosen);
    if (!list || at < 0 || list.dataset.chosen === chosen) return;
    list.dataset.chosen = chosen;
    list.scrollTop = Math.max(0, (at - VISIBLE_ROWS / 2) * ROW);
  };
  return (
    <div
      class="spans"
      ref={lead}
      style={{ height: `${height}px` }}
      onScroll={(event) => scroll(event.currentTarget.scrollTop)}
    >
      <div style={{ height: `${rows.length * ROW}px` }}>
        {rows.slice(first, first + VISIBLE_ROWS + 10).map(({ span, depth, parts }, at) => (
          <button
            type="button"
            key={span.id}
            aria-pressed={span.id === chosen}
            style={{ top: `${(first + at) * ROW}px` }}
            onClick={() => choose(span)}
          >
            <span
              class={`name ${span.failed ? 'error' : ''}`}
              style={{ paddingLeft: `${10 * Math.min(depth, DEPTH_MAX)}px` }}
            >
              {span.label ?? span.name}
            </span>
            <span class="dim place">{!isCustomer && span.place}</span>
            <Lane axis={axis} parts={parts.map((each) => ({ ...each, kind: kindOf(each) }))} />
            <span class="right dim">{lasting(span.elapsedMs)}</span>
          </button>
        ))}
      </div>
    </div>
  );
}

/** Aggregates spans by type, for traces that are too large to read span by span. */
function Kinds({ spans }: { spans: readonly SpanView[] }) {
  const kinds = new Map<string, SpanView[]>();
  for (const span of spans) {
    const name = span.name === 'wait' ? (span.label ?? span.name) : span.name;
    const kind = name.replace(/^(step|attempt) .*/, '$1');
    kinds.set(kind, [...(kinds.get(kind) ?? []), span]);
  }
  const rows = [...kinds].map(([kind, of]) => {
    const times = of.map(({ elapsedMs }) => elapsedMs).sort((a, b) => a - b);
    const sum = times.reduce((all, each) => all + each, 0);
    const p99 = times[Math.min(times.length - 1, Math.floor(0.99 * times.length))] ?? 0;
    return { kind, count: of.length, sum, p99, failed: of.filter(({ failed }) => failed).length };
  });
  return (
    <section class="card scrolls" aria-label="Spans by type">
      <h2>Spans by type</h2>
      <table class="stacked">
        <thead>
          <tr>
            {['', 'Count', 'Total', 'p99', 'Failed'].map((title) => (
              <th key={title}>{title || <span class="sr">Type</span>}</th>
            ))}
          </tr>
        </thead>
        <tbody>
          {rows
            .sort((a, b) => b.sum - a.sum)
            .slice(0, 30)
            .map(({ kind, count, sum, p99, failed }) => (
              <tr key={kind}>
                <td>{kind}</td>
                <td data-name="Count">{count}</td>
                <td data-name="Total">{lasting(sum)}</td>
                <td data-name="p99">{lasting(p99)}</td>
                <td data-name="Failed" class={failed > 0 ? 'error' : 'dim'}>
                  {failed}
                </td>
              </tr>
            ))}
        </tbody>
      </table>
    </section>
  );
}

/** One lane for each node and thread, which shows a request's path through the cluster. */
function Places({ spans, axis }: { spans: readonly SpanView[]; axis: Axis }) {
  const places = Map.groupBy(
    spans.filter((span) => isWork(span) || span.name.startsWith('turn ')),
    ({ place }) => place,
  );
  const broken = spans.filter(({ faults }) => faults !== null);
  return (
    <ul class="plain places">
      {broken.length > 0 && (
        <li>
          <span class="error">faults</span>
          <Lane axis={axis} parts={broken.map((span) => ({ ...span, kind: 'fault' as const }))} />
        </li>
      )}
      {[...places].sort().map(([place, of]) => (
        <li key={place}>
          <span class="dim">{place}</span>
          <Lane axis={axis} parts={of.map((span) => ({ ...span, kind: kindOf(span) }))} />
        </li>
      ))}
    </ul>
  );
}

export function TracePage({ client, id }: { client: SkeinClient; id: string }) {
  const isCustomer = useIsCustomer();
  const [isOver, setIsOver] = useState(false);
  const query = useQuery(
    async () => {
      const trace = await client.trace(id);
      setIsOver(trace.spans.every(({ isOpen }) => !isOpen));
      return trace;
    },
    isOver ? 0 : EVERY_MS,
    [id],
  );
  const [isAll, showAll] = useState(false);
  const [within, zoom] = useState<Interval | undefined>();
  const [chosen, choose] = useState<SpanView | undefined>();
  const { spans = [], path = [] } = query.value ?? {};
  const rows = useMemo(() => rowsOf(spans, isAll), [spans, isAll]);
  const axis = useMemo(() => axisOf({ path }, within), [path, within]);
  const places = useMemo(() => <Places spans={spans} axis={axis} />, [spans, axis]);
  const kinds = useMemo(
    () => (
      <Kinds spans={isAll ? spans : spans.filter((each) => each.label !== null || isWork(each))} />
    ),
    [spans, isAll],
  );
  if (!query.value) return <StaleNotice seen={query} />;
  const faults = [...new Set(spans.flatMap((span) => span.faults ?? []))];
  // The innermost span that failed first is the cause. The spans around it failed as a result.
  const failure = spans
    .filter(({ failed, label }) => failed && label !== null)
    .sort((a, b) => a.atMs + a.elapsedMs - b.atMs - b.elapsedMs || a.elapsedMs - b.elapsedMs)[0];
  const lead = ({ atMs, elapsedMs, spanId }: Interval & { readonly spanId: string }): void => {
    zoom({ atMs: atMs - elapsedMs / 10, elapsedMs: 1.2 * elapsedMs });
    const span = spans.find((each) => each.id === spanId);
    const isInternal = span?.label === null;
    choose(isInternal && isCustomer ? undefined : span);
    if (isInternal && !isCustomer) showAll(true);
  };
  return (
    <>
      <StaleNotice seen={query} />
      <section class="card">
        <div class="row">
          <h1>Trace</h1>
          <a href={`#/runs/${id}`}>Back to the run</a>
          <Legend />
        </div>
        <Causes trace={query.value} choose={lead} />
        {faults.length > 0 && (
          <p class="waits">Faults injected during this run: {faults.join('; ')}</p>
        )}
      </section>
      <section class="card" aria-label="spans">
        <div class="row">
          <h2>{isAll ? `${spans.length} spans` : 'Activity'}</h2>
          {failure && (
            <button type="button" onClick={() => lead({ ...failure, spanId: failure.id })}>
              Show first failure
            </button>
          )}
          {within && (
            <button type="button" onClick={() => zoom(undefined)}>
              Reset zoom
            </button>
          )}
          {!isCustomer && (
            <label class="end">
              <input
                type="checkbox"
                checked={isAll}
                onChange={(event) => showAll(event.currentTarget.checked)}
              />{' '}
              Include actor messages
            </label>
          )}
        </div>
        {!isCustomer && places}
        <Rows rows={rows} axis={axis} chosen={chosen?.id} choose={choose} />
        {chosen && (
          <dl class="facts">
            <dt>{chosen.name}</dt>
            <dd>
              {chosen.label}
              {!isCustomer && ` on ${chosen.place}`}, {lasting(chosen.elapsedMs)}, starting{' '}
              {lasting(chosen.atMs)} into the run
            </dd>
            {chosen.why && <dt class="error">Error</dt>}
            {chosen.why && <dd>{chosen.why}</dd>}
            {chosen.faults && <dt class="waits">Faults</dt>}
            {chosen.faults && <dd>{chosen.faults}</dd>}
          </dl>
        )}
      </section>
      {!isCustomer && kinds}
    </>
  );
}
