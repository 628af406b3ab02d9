/** Lists and counts the runs of a table that match a filter. */

import { type Result, success } from '../../contracts/index.ts';
import {
  allOf,
  type Condition,
  hasUnindexedText,
  type RunSource,
  sourceOf,
} from './run-conditions.ts';
import { RUN_ORDERS, UNFINISHED_MS } from './run-order.ts';
import {
  RunSlices,
  type RunSlicesParts,
  type Slice,
  type SliceSource,
  startedIn,
  type TimeRange,
} from './run-slices.ts';
import { type RunStatisticsQuery, type RunTotals, sumTotals } from './run-statistics.ts';
import type { RunFilter, RunOrder, RunSelection, RunSummary } from './run-summary.ts';

/** The columns of a `RunSummary`. */
export const SUMMARY = `run AS runId, plan, correlation AS correlationId, tenant, node, started AS startedAtMs, state, code, elapsed AS elapsedMs, changed AS changedAtMs`;

const ELAPSED = `coalesce(elapsed, ${UNFINISHED_MS})`;
const ORDER_BY: Readonly<Record<RunOrder, string>> = {
  newest: 'started DESC, run DESC',
  oldest: 'started, run',
  slowest: `${ELAPSED} DESC, started DESC, run DESC`,
};

export interface RunSearchParts extends RunSlicesParts {
  /** Returns the SQL condition that selects the rows which queries may see. */
  readonly scope: () => string;
  /** Returns the part of that condition that the indexes alone can decide. */
  readonly indexScope: () => string;
}

type Runs = readonly RunSummary[];

/** Searches one table. */
export class RunSearch {
  readonly #parts: RunSearchParts;
  readonly #slices: RunSlices;

  constructor(parts: RunSearchParts) {
    this.#parts = parts;
    this.#slices = new RunSlices(parts);
  }

  /** Discards cached totals. A table calls it when its scope starts to select other rows. */
  clear(): void {
    this.#slices.clear();
  }

  /** Returns the first matching runs in the filter's order. */
  async list(filter: RunFilter): Promise<Result<Runs>> {
    const { order } = filter;
    // No index serves these searches, which users repeat while they watch a list.
    const isScan = order === 'slowest' || hasUnindexedText(filter);
    if (!isScan) return this.#select(filter, rangeOf(filter));
    const refreshed = await this.#slices.refresh();
    if (!refreshed.ok) return refreshed;
    return order === 'slowest' ? this.#slowest(filter) : this.#byStart(filter);
  }

  /** Returns the totals of each bucket, oldest first. */
  async statistics(query: RunStatisticsQuery): Promise<Result<readonly RunTotals[]>> {
    const refreshed = await this.#slices.refresh();
    if (!refreshed.ok) return refreshed;
    const buckets: RunTotals[] = [];
    for (const range of bucketsOf(query)) {
      const slices = await this.#allSlices({ ...this.#sourceOf(query), by: query.by }, range);
      if (!slices.ok) return slices;
      buckets.push(sumTotals(slices.value.map(({ totals }) => totals)));
    }
    return success(buckets);
  }

  async #byStart(filter: RunFilter): Promise<Result<Runs>> {
    const { after, limit, order } = filter;
    const isOldestFirst = order === 'oldest';
    const runs: RunSummary[] = [];
    const range = rangeOf(filter);
    for await (const slice of this.#slices.within(this.#sourceOf(filter), range, isOldestFirst)) {
      if (!slice.ok) return slice;
      const { sinceMs, untilMs, slowestMs } = slice.value;
      const isPassed =
        after && (isOldestFirst ? untilMs <= after.startedAtMs : sinceMs > after.startedAtMs);
      if (slowestMs === undefined || isPassed) continue;
      const found = await this.#select({ ...filter, limit: limit - runs.length }, slice.value);
      if (!found.ok) return found;
      runs.push(...found.value);
      if (runs.length === limit) break;
      await this.#parts.pause();
    }
    return success(runs);
  }

  /** Reads the slices with the slowest runs first, until no other slice can change the result. */
  async #slowest(filter: RunFilter): Promise<Result<Runs>> {
    const slices = await this.#allSlices(this.#sourceOf(filter), rangeOf(filter));
    if (!slices.ok) return slices;
    const candidates = slices.value
      .flatMap(({ slowestMs, ...range }) => (slowestMs === undefined ? [] : { slowestMs, range }))
      .sort((a, b) => b.slowestMs - a.slowestMs);
    let runs: Runs = [];
    for (const { slowestMs, range } of candidates) {
      const last = runs[filter.limit - 1];
      const leastMs = last?.elapsedMs ?? UNFINISHED_MS;
      if (slowestMs < leastMs) break;
      const found = await this.#select(filter, range, [`${ELAPSED} >= ?`, leastMs]);
      if (!found.ok) return found;
      runs = [...runs, ...found.value].sort(RUN_ORDERS.slowest).slice(0, filter.limit);
      await this.#parts.pause();
    }
    return success(runs);
  }

  async #allSlices(source: SliceSource, range: TimeRange): Promise<Result<readonly Slice[]>> {
    const slices: Slice[] = [];
    for await (const slice of this.#slices.within(source, range)) {
      if (!slice.ok) return slice;
      slices.push(slice.value);
    }
    return success(slices);
  }

  #select(filter: RunFilter, range: TimeRange, extra?: Condition): Promise<Result<Runs>> {
    const { order = 'newest', limit, withLabels } = filter;
    const { index, matching } = this.#sourceOf(filter);
    const [isMatch, ...values] = allOf(extra, pageIn(range, filter), matching);
    const select = `SELECT ${SUMMARY}${withLabels ? ', labels' : ''} FROM runs INDEXED BY ${index}
      WHERE ${isMatch} ORDER BY ${ORDER_BY[order]} LIMIT ?`;
    return this.#parts.query(() => {
      const rows = this.#parts.sql(select).all(...values, limit);
      const parsed = withLabels
        ? rows.map((row) => ({ ...row, labels: JSON.parse(row.labels as string) }))
        : rows;
      return parsed as unknown as Runs;
    });
  }

  #sourceOf(selection: RunSelection): RunSource {
    const { index, indexed, matching } = sourceOf(selection);
    return {
      index,
      indexed: allOf([this.#parts.indexScope()], indexed),
      matching: allOf([this.#parts.scope()], matching),
    };
  }
}

const rangeOf = ({ sinceMs, untilMs }: RunSelection): TimeRange => ({
  sinceMs: sinceMs ?? -Infinity,
  untilMs: untilMs ?? Infinity,
});

function bucketsOf(query: RunStatisticsQuery): readonly TimeRange[] {
  const { bucketMs } = query;
  const { sinceMs, untilMs } = rangeOf(query);
  if (bucketMs === undefined) return [{ sinceMs, untilMs }];
  return Array.from({ length: Math.ceil((untilMs - sinceMs) / bucketMs) }, (_, at) => ({
    sinceMs: sinceMs + at * bucketMs,
    untilMs: Math.min(untilMs, sinceMs + (at + 1) * bucketMs),
  }));
}

/**
 * Selects the runs of a range that follow the previous page. SQLite seeks to only one bound at each
 * end of an index range, so the position replaces the bound that it tightens.
 */
function pageIn(range: TimeRange, { after, order = 'newest' }: RunFilter): Condition {
  if (!after) return startedIn(range);
  const { startedAtMs, runId, elapsedMs } = after;
  if (order === 'slowest')
    return allOf(startedIn(range), [
      `(${ELAPSED}, started, run) < (?, ?, ?)`,
      elapsedMs ?? UNFINISHED_MS,
      startedAtMs,
      runId,
    ]);
  if (order === 'newest' && startedAtMs < range.untilMs)
    return ['started >= ? AND (started, run) < (?, ?)', range.sinceMs, startedAtMs, runId];
  if (order === 'oldest' && startedAtMs >= range.sinceMs)
    return ['started < ? AND (started, run) > (?, ?)', range.untilMs, startedAtMs, runId];
  return startedIn(range);
}
