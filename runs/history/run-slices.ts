/**
 * Reads a table of runs in slices of start time, so that a query over a million runs never blocks
 * the node. The totals of each slice are cached until one of its runs changes. A repeated query
 * therefore reads only the slices that are still active.
 */

import type { DatabaseSync, StatementSync } from 'node:sqlite';
import { type Result, success } from '../../contracts/index.ts';
import { allOf, type Condition, type RunSource } from './run-conditions.ts';
import { UNFINISHED_MS } from './run-order.ts';
import { CANCELLED } from './run-states.ts';
import {
  busiestPlans,
  type CountedField,
  LATENCY_BIN,
  type RunStatisticsQuery,
  type RunTotals,
} from './run-statistics.ts';

/** The start times from `sinceMs` up to, but not including, `untilMs`. */
export interface TimeRange {
  readonly sinceMs: number;
  readonly untilMs: number;
}

/** The matching runs that started in one time range. */
export interface Slice extends TimeRange {
  readonly totals: RunTotals;
  /** The longest execution time, or undefined if no run matches. */
  readonly slowestMs: number | undefined;
}

/** The runs to count, and how to break down their totals. */
export interface SliceSource extends RunSource {
  readonly by?: RunStatisticsQuery['by'] | undefined;
}

export interface RunSlicesParts {
  /** Returns the current database, which a table replaces after an error. */
  readonly database: () => DatabaseSync;
  readonly sql: (text: string) => StatementSync;
  readonly query: <Answer>(query: () => Answer) => Promise<Result<Answer>>;
  readonly pause: () => Promise<void>;
}

/** A range that has too many runs for one slice. */
interface Split {
  readonly atMs: number;
}

interface Group {
  /** Present in a breakdown by plan. */
  readonly plan?: string;
  readonly state: string;
  readonly code: string | null;
  readonly bin: number | null;
  readonly runs: number;
  readonly slowestMs: number | null;
}

/** Reading this many runs takes a few milliseconds. */
const SLICE_RUNS = 4_000;
/** A million runs take about 700 entries for each filter. */
const CACHED_MAX = 5_000;
/** Changes are tracked by the start time of their run, at this resolution. */
const CHANGE_MS = 10_000;
const CHANGES_MAX = 1_000;
/** A power of two that is later than any start time. */
const END_MS = 2 ** 46;

/** Temporary triggers change nothing in the file. `INSERT OR REPLACE` fires them only if they are recursive. */
const TRIGGERS = `PRAGMA recursive_triggers = ON;
  CREATE TEMP TRIGGER run_inserted AFTER INSERT ON runs BEGIN SELECT run_changed(new.started); END;
  CREATE TEMP TRIGGER run_deleted AFTER DELETE ON runs BEGIN SELECT run_changed(old.started); END;
  CREATE TEMP TRIGGER run_updated AFTER UPDATE OF state, code, elapsed, changed, labels ON runs
    BEGIN SELECT run_changed(new.started); END`;

/** Selects the runs that started in a range. */
export const startedIn = ({ sinceMs, untilMs }: TimeRange): Condition => [
  'started >= ? AND started < ?',
  sinceMs,
  untilMs,
];

/** Divides the runs of one table into slices. */
export class RunSlices {
  readonly #parts: RunSlicesParts;
  /** The least recently used entry comes first. */
  readonly #cached = new Map<string, Slice | Split>();
  readonly #changes = new Set<number>();
  #watched: DatabaseSync | undefined;
  #readSincePause = 0;

  constructor(parts: RunSlicesParts) {
    this.#parts = parts;
  }

  /** Discards all totals. A table calls it when its queries start to see other rows. */
  clear(): void {
    this.#cached.clear();
    this.#changes.clear();
  }

  /** Brings the table up to date. Call it before `within`, which reads only what is not cached. */
  refresh(): Promise<Result<void>> {
    return this.#parts.query(() => this.#watch());
  }

  /** Yields the slices that cover a range, newest first unless `isOldestFirst`. It ends after a failure. */
  async *within(
    source: SliceSource,
    { sinceMs, untilMs }: TimeRange,
    isOldestFirst = false,
  ): AsyncGenerator<Result<Slice>> {
    const filter = JSON.stringify([source.matching, source.by]);
    const pending = [{ sinceMs: Math.max(sinceMs, 0), untilMs: Math.min(untilMs, END_MS) }];
    for (let range = pending.pop(); range; range = pending.pop()) {
      const found = await this.#entry(filter, source, range);
      if (!found.ok) return yield found;
      if ('totals' in found.value) yield success(found.value);
      else {
        const { atMs } = found.value;
        const halves = [
          { ...range, untilMs: atMs },
          { ...range, sinceMs: atMs },
        ];
        pending.push(...(isOldestFirst ? halves.reverse() : halves));
      }
    }
  }

  async #entry(
    filter: string,
    source: SliceSource,
    range: TimeRange,
  ): Promise<Result<Slice | Split>> {
    const key = `${range.sinceMs} ${range.untilMs} ${filter}`;
    this.#dropChanged();
    const cached = this.#cached.get(key);
    if (cached) return success(this.#keep(key, cached));
    if (this.#readSincePause >= SLICE_RUNS) {
      this.#readSincePause = 0;
      await this.#parts.pause();
    }
    return this.#parts.query(() => {
      this.#watch();
      this.#dropChanged();
      return this.#keep(key, this.#read(source, range));
    });
  }

  #read({ index, indexed, matching, by }: SliceSource, range: TimeRange): Slice | Split {
    const { sql } = this.#parts;
    const [isVisited, ...bounds] = allOf(indexed, startedIn(range));
    const count = `SELECT count(*) AS runs FROM (SELECT 1 FROM runs INDEXED BY ${index} WHERE ${isVisited} LIMIT ${SLICE_RUNS})`;
    const visited = Number(sql(count).get(...bounds)?.runs);
    this.#readSincePause += visited;
    const atMs = visited === SLICE_RUNS ? roundestTimeIn(range) : undefined;
    if (atMs !== undefined) return { atMs };
    const [isMatch, ...values] = allOf(matching, startedIn(range));
    const plan = by === 'plan' ? ', plan' : '';
    const select = `SELECT ${LATENCY_BIN} AS bin, state, code${plan}, count(*) AS runs, max(elapsed) AS slowestMs
      FROM runs INDEXED BY ${index} WHERE ${isMatch} GROUP BY 1, 2, 3${plan}`;
    return sliceOf(range, sql(select).all(...values) as unknown as readonly Group[], by);
  }

  #keep(key: string, entry: Slice | Split): Slice | Split {
    this.#cached.delete(key);
    this.#cached.set(key, entry);
    if (this.#cached.size > CACHED_MAX) this.#cached.delete(this.#cached.keys().next().value ?? '');
    return entry;
  }

  /** The triggers are created at first use, so that writes cost nothing more on a node that never needs them. */
  #watch(): void {
    const database = this.#parts.database();
    if (database === this.#watched) return;
    this.clear();
    database.function('run_changed', RunSlices.#listenerOf(new WeakRef(this)));
    database.exec(TRIGGERS);
    this.#watched = database;
  }

  /**
   * SQLite keeps a function alive until its database is closed. A simulated node that crashes closes
   * nothing, so a strong reference would keep the whole node in memory.
   */
  static #listenerOf(reference: WeakRef<RunSlices>): (startedMs: unknown) => null {
    return (startedMs) => {
      const slices = reference.deref();
      if (!slices) return null;
      slices.#changes.add(Math.floor(Number(startedMs) / CHANGE_MS) * CHANGE_MS);
      if (slices.#changes.size > CHANGES_MAX) slices.clear();
      return null;
    };
  }

  #dropChanged(): void {
    if (this.#changes.size === 0) return;
    const changes = [...this.#changes];
    this.#changes.clear();
    for (const [key, entry] of this.#cached) {
      if (!('totals' in entry)) continue;
      if (changes.some((atMs) => atMs < entry.untilMs && atMs + CHANGE_MS > entry.sinceMs))
        this.#cached.delete(key);
    }
  }
}

/** Returns the multiple of the largest power of two inside a range, so that overlapping ranges share most slices. */
function roundestTimeIn({ sinceMs, untilMs }: TimeRange): number | undefined {
  for (let stepMs = END_MS; stepMs >= 1; stepMs /= 2) {
    const atMs = (Math.floor(sinceMs / stepMs) + 1) * stepMs;
    if (atMs < untilMs) return atMs;
  }
  return undefined;
}

function sliceOf(range: TimeRange, groups: readonly Group[], by: SliceSource['by']): Slice {
  const totals = { ...totalsOf(groups), ...(by === 'plan' && { plans: plansOf(groups) }) };
  const times = groups.map(({ slowestMs }) => slowestMs ?? UNFINISHED_MS);
  return { ...range, totals, slowestMs: times.length === 0 ? undefined : Math.max(...times) };
}

function plansOf(groups: readonly Group[]): NonNullable<RunTotals['plans']> {
  const byPlan = Map.groupBy(groups, ({ plan = '' }) => plan);
  return busiestPlans([...byPlan].map(([plan, own]) => ({ plan, totals: totalsOf(own) })));
}

function totalsOf(groups: readonly Group[]): RunTotals {
  const totals: Record<CountedField, Record<string, number>> = {
    states: {},
    codes: {},
    latency: {},
  };
  for (const { state, code, bin, runs } of groups) {
    const count = (field: CountedField, name: string | number | null): void => {
      if (name !== null) totals[field][name] = (totals[field][name] ?? 0) + runs;
    };
    count('states', code === CANCELLED ? 'cancelled' : state);
    if (code === CANCELLED) continue;
    if (state === 'failed') count('codes', code);
    count('latency', bin);
  }
  return totals;
}
