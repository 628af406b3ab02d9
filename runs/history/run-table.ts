/** The queries on a table with one row per run. A node's own index and a cluster's catalog share them. */

import type { DatabaseSync, StatementSync } from 'node:sqlite';
import type { NodeId, Result, RunId, TenantId, Timers } from '../../contracts/index.ts';
import { isRunId } from '../../contracts/index.ts';
import { limitClause } from '../../store/index.ts';
import { type ExpiredRun, ExpiredRuns, type RetentionPeriods } from './expired-runs.ts';
import { BACKLOGGED, ENDED, OPEN } from './run-conditions.ts';
import { DEBOUNCED } from './run-row.ts';
import { RunSearch, SUMMARY } from './run-search.ts';
import type { RunStatisticsQuery, RunTotals } from './run-statistics.ts';
import type { RunFilter, RunState, RunSummary } from './run-summary.ts';

export type { RetentionPeriods };

/** A position in the order in which suspended runs are due. */
export interface DuePosition {
  readonly wakeMs: number;
  readonly runId: string;
}

/** A suspended run whose time has come. */
export interface DueRun extends DuePosition {
  readonly runId: RunId;
  readonly tenant: TenantId;
}

/** The runs of one tenant and workflow that wait at flow control gates, or for a free replica. */
export interface WaitingRuns {
  readonly tenant: string;
  readonly workflow: string;
  readonly reason: 'flow_control' | 'replicas';
  readonly runs: number;
  /** Since when the first has waited. Null if all are only debounced. */
  readonly sinceMs: number | null;
}

/** Follows the code of an input error in the counts of runs that failed with it halfway through. */
export const MIDWAY_MARK = ' midway';

/** The maximum number of due runs in one page. */
const DUE_MAX = 500;

/** Returns the run ID that a user means. Users often omit the `run-` prefix. */
export const runIdOf = (id: string): RunId | undefined => [id, `run-${id}`].find(isRunId);

/** Searches runs. */
export abstract class RunTable {
  /** An SQL condition that selects the rows which queries may see. */
  protected abstract readonly scope: string;
  readonly #timers: Pick<Timers, 'immediate'>;
  readonly #search = new RunSearch({
    scope: () => this.scope,
    indexScope: () => this.ownedScope,
    database: () => this.database,
    sql: (text) => this.sql(text),
    query: (query) => this.query(query),
    pause: () => this.pause(),
  });
  readonly #expired = new ExpiredRuns({
    scope: () => this.ownedScope,
    relatedScope: () => this.relatedScope,
    sql: (text) => this.sql(text),
    query: (query) => this.query(query),
    pause: () => this.pause(),
  });

  constructor(timers: Pick<Timers, 'immediate'>) {
    this.#timers = timers;
  }

  /** An SQL condition that selects the runs which may be woken. */
  protected get dueScope(): string {
    return this.scope;
  }

  /** An SQL condition that selects the rows which retention may delete. */
  protected get ownedScope(): string {
    return this.scope;
  }

  /** An SQL condition that selects the rows which can be a parent or a continuation of the row `own`. */
  protected get relatedScope(): string {
    return this.scope;
  }

  protected abstract get database(): DatabaseSync;

  /** Returns a cached prepared statement. */
  protected abstract sql(text: string): StatementSync;

  /** Runs a query once the table is up to date. */
  protected abstract query<Answer>(query: () => Answer): Promise<Result<Answer>>;

  /** Runs a query that reads only continuations, once those are up to date. */
  protected queryChains<Answer>(query: () => Answer): Promise<Result<Answer>> {
    return this.query(query);
  }

  /** Yields to the event loop during long work. */
  pause(): Promise<void> {
    return new Promise((go) => this.#timers.immediate(go));
  }

  /** Must be called when `scope` starts to select other rows. */
  protected onScopeChange(): void {
    this.#search.clear();
  }

  /** Returns the matching runs, by default newest first, or an error of the journal. */
  search(filter: RunFilter): Promise<Result<readonly RunSummary[]>> {
    if (!filter.isArriving) return this.#search.list(filter);
    const { tenant = '', plan = '' } = filter;
    const select = `SELECT ${SUMMARY.replace('started AS', 'arriving AS')} FROM runs INDEXED BY arrivals
      WHERE tenant = ? AND plan = ? AND arriving IS NOT NULL AND state <> 'paused' AND ${this.scope} ORDER BY arriving LIMIT 1`;
    return this.query(() => this.sql(select).all(tenant, plan) as unknown as RunSummary[]);
  }

  /** Returns the totals of the matching runs in each bucket of start time, oldest first. */
  statistics(query: RunStatisticsQuery): Promise<Result<readonly RunTotals[]>> {
    return this.#search.statistics(query);
  }

  /** Finds a run by its run ID or correlation ID. */
  async find(id: string): Promise<Result<RunSummary | undefined>> {
    const runId = runIdOf(id);
    const select = `SELECT ${SUMMARY} FROM runs WHERE ${runId || id.startsWith('run-') ? 'run' : 'correlation'} = ? AND ${this.scope} LIMIT 1`;
    return this.query(() => this.sql(select).get(runId ?? id) as unknown as RunSummary | undefined);
  }

  /** Returns the newest continuation in the chain of a run. If that is the first, it may have been deleted. */
  async newestInChain(run: string): Promise<Result<RunSummary | undefined>> {
    const first = `coalesce((SELECT first_run FROM runs WHERE run = ?1 AND ${this.scope}), ?1)`;
    const select = `SELECT ${SUMMARY} FROM runs INDEXED BY chains WHERE first_run = ${first} AND continued IS NULL AND ${this.scope} ORDER BY started DESC LIMIT 1`;
    return this.queryChains(() => this.sql(select).get(run) as unknown as RunSummary | undefined);
  }

  /** Returns the newest runs that a business key has started, without their continuations. */
  async generations(
    keyId: RunId,
    tenant: TenantId,
    limit: number,
  ): Promise<Result<readonly { readonly runId: RunId; readonly generation: string }[]>> {
    const select = `SELECT run AS runId, generation FROM runs INDEXED BY generations
      WHERE generation > ?1 AND generation < ?1 || '~' AND first_run IS NULL AND tenant = ?2 AND ${this.scope}
      ORDER BY generation DESC ${limitClause('?3')}`;
    return this.query(() => this.sql(select).all(keyId, tenant, limit) as never);
  }

  /** Returns the labels of a run, in the form `team=a`. */
  async labelsOf(run: RunId): Promise<Result<readonly string[]>> {
    const select = `SELECT labels FROM runs WHERE run = ? AND ${this.scope}`;
    return this.query(() => JSON.parse(String(this.sql(select).get(run)?.labels ?? '[]')));
  }

  /** Returns `next`, as which a run has continued, or the latest continuation if retention has deleted that. */
  async retainedSuccessor(run: RunId, next: RunId): Promise<RunId> {
    const found = await this.find(next);
    const newest = found.ok && !found.value ? await this.newestInChain(run) : undefined;
    const latest = newest?.ok ? newest.value?.runId : undefined;
    return latest === undefined || latest === run ? next : latest;
  }

  /** Returns the runs of one trace. There can be several if a peer cluster requested them. */
  async correlated(correlationId: string): Promise<Result<readonly { readonly run: RunId }[]>> {
    const select = `SELECT run FROM runs INDEXED BY correlations WHERE correlation = ? AND ${this.scope} ORDER BY started DESC LIMIT 100`;
    return this.query(() => this.sql(select).all(correlationId) as unknown as { run: RunId }[]);
  }

  /** Returns a page of the suspended runs that are due, and the time at which there are more. */
  async due(
    nowMs: number,
    after: DuePosition = { wakeMs: Number.NEGATIVE_INFINITY, runId: '' },
  ): Promise<Result<{ readonly runs: readonly DueRun[]; readonly nextMs: number | null }>> {
    const select = `SELECT run AS runId, tenant, wake AS wakeMs FROM runs INDEXED BY wakes
      WHERE wake BETWEEN ?2 AND ?1 AND (wake > ?2 OR run > ?3) AND ${this.dueScope} ORDER BY wake, run ${limitClause('?4')}`;
    const selectNext = `SELECT wake AS atMs FROM runs WHERE wake > ? AND ${this.dueScope} ORDER BY wake LIMIT 1`;
    return this.query(() => {
      const runs = this.sql(select).all(
        nowMs,
        after.wakeMs,
        after.runId,
        DUE_MAX,
      ) as unknown as DueRun[];
      if (runs.length === DUE_MAX) return { runs, nextMs: nowMs };
      const { atMs = null } = this.sql(selectNext).get(nowMs) ?? {};
      return { runs, nextMs: atMs as number | null };
    });
  }

  /** Returns all unfinished runs, including suspended and paused ones. */
  async open(): Promise<
    Result<readonly { readonly run: RunId; readonly tenant: TenantId; readonly node: NodeId }[]>
  > {
    const select = `SELECT run, tenant, node FROM runs WHERE ${OPEN} AND ${this.scope}`;
    return this.query(() => this.sql(select).all() as never);
  }

  /** Counts the runs that wait for a missing tool. */
  async countMissingTool(): Promise<Result<number>> {
    const select = `SELECT count(*) AS runs FROM runs WHERE ${OPEN} AND code = 'TOOL_MISSING' AND ${this.scope}`;
    return this.query(() => Number(this.sql(select).get()?.runs));
  }

  /** Counts the runs that could continue if a limit allowed it. */
  backlogs(): Promise<Result<readonly WaitingRuns[]>> {
    const select = `SELECT tenant, plan AS workflow, iif(queued IS NULL, 'replicas', 'flow_control') AS reason, count(*) AS runs,
      min(nullif(coalesce(queued, changed), ${DEBOUNCED})) AS sinceMs
      FROM runs INDEXED BY backlog WHERE ${BACKLOGGED} AND ${this.scope} GROUP BY 1, 2, 3`;
    return this.query(() => this.sql(select).all() as unknown as WaitingRuns[]);
  }

  /** Returns the runs that are paused because their node lacks an embedded tool. */
  async pausedForTool(): Promise<Result<readonly RunId[]>> {
    const select = `SELECT run FROM runs WHERE ${OPEN} AND state = 'paused' AND code = 'TOOL_MISSING' AND ${this.scope}`;
    return this.query(() =>
      this.sql(select)
        .all()
        .map(({ run }) => run as RunId),
    );
  }

  /** Counts the unfinished runs by state. */
  async counts(): Promise<Result<readonly (readonly [RunState, number])[]>> {
    const states = ['running', 'waiting', 'paused'] as const;
    const select = `SELECT count(*) AS runs FROM runs WHERE ${OPEN} AND state = ? AND ${this.scope}`;
    return this.query(() =>
      states.map((state) => [state, Number(this.sql(select).get(state)?.runs)] as const),
    );
  }

  /**
   * Counts the runs that have finished since a time, by error code or OK. With `withinMs`, it counts
   * them by their duration instead, as `within` or `slower`.
   */
  async ends(
    sinceMs: number,
    withinMs?: number,
    marksMidway = false,
  ): Promise<Result<Readonly<Record<string, number>>>> {
    const mark = marksMidway ? ` || iif(midway, '${MIDWAY_MARK}', '')` : '';
    const [key, limit] =
      withinMs === undefined
        ? [`coalesce(code, 'OK')${mark}`, []]
        : ["iif(elapsed > ?, 'slower', 'within')", [withinMs]];
    const select = `SELECT ${key} AS code, count(*) AS runs FROM runs
      WHERE ${ENDED} AND state IN ('succeeded', 'failed') AND changed >= ? AND heard = 0 AND ${this.scope} GROUP BY 1`;
    return this.query(() => {
      const rows = this.sql(select).all(...limit, sinceMs);
      return Object.fromEntries(rows.map(({ code, runs }) => [code, runs])) as never;
    });
  }

  /** Returns the unfinished runs that are not suspended or wait for a replica, oldest first. A paused one may have waited for a tool. */
  async unfinished(): Promise<Result<readonly RunId[]>> {
    const select = `SELECT run FROM runs WHERE ${OPEN} AND (state <> 'waiting' OR code IS NOT NULL) AND ${this.scope} ORDER BY +started`;
    return this.query(() =>
      this.sql(select)
        .all()
        .map(({ run }) => run as RunId),
    );
  }

  /** Returns the oldest finished runs whose retention period has ended, and that no other run needs. */
  expired(
    periods: RetentionPeriods,
    nowMs: number,
    limit: number,
  ): Promise<Result<readonly ExpiredRun[]>> {
    return this.#expired.oldest(periods, nowMs, limit);
  }
}
