/** The queries on a table with one row per run. A node's own index and a cluster's catalog share them. */

import type { StatementSync } from 'node:sqlite';
import type { NodeId, Result, RunId, TenantId, Timers } from '../../contracts/index.ts';
import { isRunId } from '../../contracts/index.ts';
import { MOVED } from './run-row.ts';
import type { RunFilter, RunState, RunSummary } from './run-summary.ts';

/** The retention periods for finished runs. */
export interface RetentionPeriods {
  readonly succeededMs: number;
  readonly failedMs: number;
}

/** The columns of a `RunSummary`. */
export const SUMMARY = `run AS runId, plan, correlation AS correlationId, tenant, node, started AS startedAtMs, state, code, elapsed AS elapsedMs, changed AS changedAtMs`;
/** The maximum number of runs woken in one batch. */
const DUE_MAX = 50;
/** The conditions of the partial indexes. SQLite uses such an index only if a query repeats its condition. */
export const OPEN = `state IN ('running', 'waiting', 'paused')`;
export const ENDED = `state IN ('succeeded', 'failed', '${MOVED}')`;
export const UNSUCCEEDED = `state <> 'succeeded'`;

/** Returns the run ID that a user means. Users often omit the `run-` prefix. */
export const runIdOf = (id: string): RunId | undefined => [id, `run-${id}`].find(isRunId);

/** Searches runs. */
export abstract class RunTable {
  /** An SQL condition that selects the rows which queries may see. */
  protected abstract readonly scope: string;
  readonly #timers: Pick<Timers, 'immediate'>;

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

  /** Returns a cached prepared statement. */
  protected abstract sql(text: string): StatementSync;

  /** Runs a query once the table is up to date. */
  protected abstract query<Answer>(query: () => Answer): Promise<Result<Answer>>;

  /** Yields to the event loop during long work. */
  pause(): Promise<void> {
    return new Promise((go) => this.#timers.immediate(go));
  }

  /** Returns the matching runs, newest first, or an error of the journal. */
  async search(filter: RunFilter): Promise<Result<readonly RunSummary[]>> {
    const { state = null, plan = null, skill = null, label = null, tenant = null } = filter;
    const { isOpen = false, after } = filter;
    const [sinceMs, untilMs] = [filter.sinceMs ?? -Infinity, filter.untilMs ?? Infinity];
    const end = after && after.startedAtMs < untilMs ? after : { startedAtMs: untilMs, runId: '' };
    // SQLite cannot use an index for `? IS NULL OR …`, so the conditions that have one avoid it.
    const ofTenant = tenant === null ? '?12 IS NULL' : 'tenant = ?12';
    const ofRuns = filter.of ? 'run IN (SELECT value FROM json_each(?10))' : '?10 IS NULL';
    const isUnsucceeded =
      isOpen || filter.code !== undefined || (state !== null && state !== 'succeeded');
    const ordered = isUnsucceeded
      ? 'newest_unsucceeded'
      : tenant === null
        ? 'newest'
        : 'newest_of_tenant';
    const source = filter.of ? 'sqlite_autoindex_runs_1' : ordered;
    const { longer: { thanMs, atMs } = { thanMs: 0, atMs: 0 }, isOver = false, of, limit } = filter;
    const [, part = null] = /^\*(.+)\*$/s.exec(plan ?? '') ?? [];
    const select = `SELECT ${SUMMARY} FROM runs INDEXED BY ${source}
         WHERE ${this.scope} AND ${isUnsucceeded ? UNSUCCEEDED : 'TRUE'} AND (?1 IS NULL OR state = ?1) AND (?2 IS NULL OR plan = ?2 OR instr(plan, ?14) > 0) AND started >= ?3
           AND (?4 IS NULL OR EXISTS (SELECT 1 FROM json_each(skills) WHERE value = ?4))
           AND (?5 IS NULL OR EXISTS (SELECT 1 FROM json_each(labels) WHERE value = ?5))
           AND (?6 = 0 OR iif(elapsed IS NULL, ?7, changed) - started >= ?6) AND (?8 = 0 OR elapsed IS NOT NULL)
           AND ${ofRuns} AND (started, run) < (?11, ?17) AND ${ofTenant} AND (?13 = 0 OR elapsed IS NULL)
           AND (?15 = 0 OR NOT EXISTS (SELECT 1 FROM json_each(labels) WHERE value GLOB 'experiment=*')) AND (?16 IS NULL OR code = ?16)
         ORDER BY started DESC, run DESC LIMIT ?9`;
    return this.query(
      () =>
        this.sql(select).all(
          state,
          plan,
          sinceMs,
          skill,
          label,
          thanMs,
          atMs,
          isOver ? 1 : 0,
          limit,
          of === undefined ? null : JSON.stringify(of),
          end.startedAtMs,
          tenant,
          isOpen ? 1 : 0,
          part,
          filter.withoutExperiments ? 1 : 0,
          filter.code ?? null,
          end.runId,
        ) as unknown as readonly RunSummary[],
    );
  }

  /** Finds a run by its run ID or correlation ID. */
  async find(id: string): Promise<Result<RunSummary | undefined>> {
    const runId = runIdOf(id);
    const select = `SELECT ${SUMMARY} FROM runs WHERE ${runId || id.startsWith('run-') ? 'run' : 'correlation'} = ? AND ${this.scope} LIMIT 1`;
    return this.query(() => this.sql(select).get(runId ?? id) as unknown as RunSummary | undefined);
  }

  /** Returns the runs of one trace. There can be several if a peer cluster requested them. */
  async correlated(correlationId: string): Promise<Result<readonly { readonly run: RunId }[]>> {
    const select = `SELECT run FROM runs INDEXED BY correlations WHERE correlation = ? AND ${this.scope} ORDER BY started DESC LIMIT 100`;
    return this.query(() => this.sql(select).all(correlationId) as unknown as { run: RunId }[]);
  }

  /** Returns a batch of suspended runs that are due, and the time at which the next one is. */
  async due(
    nowMs: number,
  ): Promise<Result<{ readonly runs: readonly RunId[]; readonly nextMs: number | null }>> {
    const select = `SELECT run FROM runs WHERE wake <= ? AND ${this.dueScope} ORDER BY wake LIMIT ?`;
    const selectNext = `SELECT wake AS atMs FROM runs WHERE wake > ? AND ${this.dueScope} ORDER BY wake LIMIT 1`;
    return this.query(() => {
      const runs = this.sql(select).all(nowMs, DUE_MAX);
      const { atMs = null } = this.sql(selectNext).get(nowMs) ?? {};
      return { runs: runs.map(({ run }) => run as RunId), nextMs: atMs as number | null };
    });
  }

  /** Returns all unfinished runs, including suspended and paused ones. */
  async open(): Promise<
    Result<readonly { readonly run: RunId; readonly tenant: TenantId; readonly node: NodeId }[]>
  > {
    const select = `SELECT run, tenant, node FROM runs WHERE ${OPEN} AND ${this.scope}`;
    return this.query(() => this.sql(select).all() as never);
  }

  /** Counts the unfinished runs by state. */
  async counts(): Promise<Result<readonly (readonly [RunState, number])[]>> {
    const states = ['running', 'waiting', 'paused'] as const;
    const select = `SELECT count(*) AS runs FROM runs WHERE ${OPEN} AND state = ? AND ${this.scope}`;
    return this.query(() =>
      states.map((state) => [state, Number(this.sql(select).get(state)?.runs)] as const),
    );
  }

  /** Counts the runs that have finished since a time, by error code or OK. */
  async ends(sinceMs: number): Promise<Result<Readonly<Record<string, number>>>> {
    const select = `SELECT coalesce(code, 'OK') AS code, count(*) AS runs FROM runs
      WHERE ${ENDED} AND state IN ('succeeded', 'failed') AND changed >= ? AND heard = 0 AND ${this.scope} GROUP BY 1`;
    return this.query(() => {
      const rows = this.sql(select).all(sinceMs);
      return Object.fromEntries(rows.map(({ code, runs }) => [code, runs])) as never;
    });
  }

  /** Returns the unfinished runs that are neither suspended nor paused, oldest first. */
  async unfinished(): Promise<Result<readonly RunId[]>> {
    const select = `SELECT run FROM runs WHERE ${OPEN} AND state = 'running' AND ${this.scope} ORDER BY +started`;
    return this.query(() =>
      this.sql(select)
        .all()
        .map(({ run }) => run as RunId),
    );
  }

  /**
   * Returns the finished runs whose retention period has ended, oldest first. For an imported run,
   * that period starts at the migration.
   */
  async expired(
    { succeededMs, failedMs }: RetentionPeriods,
    nowMs: number,
    limit: number,
  ): Promise<Result<readonly Pick<RunSummary, 'runId' | 'correlationId'>[]>> {
    // One index range per state, so that a pass with nothing to delete reads no rows.
    const inState = (state: string, before: string) =>
      `SELECT * FROM (SELECT run, correlation, changed FROM runs WHERE ${ENDED} AND state = '${state}' AND changed < ${before}
        AND imported < ${before} AND ${this.ownedScope} ORDER BY changed LIMIT ?3)`;
    const all = [inState('succeeded', '?1'), inState(MOVED, '?1'), inState('failed', '?2')].join(
      ' UNION ALL ',
    );
    const select = `SELECT run AS runId, correlation AS correlationId FROM (${all}) ORDER BY changed LIMIT ?3`;
    return this.query(
      () => this.sql(select).all(nowMs - succeededMs, nowMs - failedMs, limit) as never,
    );
  }
}
