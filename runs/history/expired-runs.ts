/** Finds the finished runs whose retention period has ended, and that no other run needs. */
import type { StatementSync } from 'node:sqlite';
import { type Result, success } from '../../contracts/index.ts';
import { ENDED, OPEN } from './run-conditions.ts';
import { MOVED } from './run-row.ts';
import type { RunSummary } from './run-summary.ts';

/** The retention periods for finished runs. */
export interface RetentionPeriods {
  readonly succeededMs: number;
  readonly failedMs: number;
}

export type ExpiredRun = Pick<RunSummary, 'runId' | 'correlationId'>;

export interface ExpiredRunsParts {
  /** Returns the SQL condition that selects the rows which may be deleted. */
  readonly scope: () => string;
  /** Returns the SQL condition that selects the rows which can be related to the row `own`. */
  readonly relatedScope: () => string;
  readonly sql: (text: string) => StatementSync;
  readonly query: <Answer>(query: () => Answer) => Promise<Result<Answer>>;
  readonly pause: () => Promise<void>;
}

interface Position {
  readonly changed: number;
  readonly runId: string;
}

type Candidate = ExpiredRun & Pick<Position, 'changed'> & { readonly isNeeded: number };

const START: Position = { changed: Number.NEGATIVE_INFINITY, runId: '' };
const PAGE = 200;
/** The runs that were needed are checked again after this long for each of them, which bounds the cost. */
const RECHECK_MS_PER_RUN = 10;

/**
 * The first run of a workflow has its ID and its idempotency key, so it outlasts the continuations. A
 * run that has not finished continuing would start its successor again. A parent reads the outcome of
 * a child's last run, and needs the child for a retry.
 */
const neededIn = (related: string): string => `
  EXISTS (SELECT 1 FROM runs INDEXED BY chains WHERE ${related} AND first_run = own.run)
  OR EXISTS (SELECT 1 FROM runs WHERE ${related} AND run = own.first_run AND +${OPEN})
  OR EXISTS (SELECT 1 FROM runs INDEXED BY chains WHERE ${related} AND first_run = own.first_run AND started <= own.started AND ${OPEN})
  OR (continued IS NULL AND EXISTS (SELECT 1 FROM runs WHERE ${related} AND run = own.parent_run AND +state <> 'succeeded'))`;

export class ExpiredRuns {
  readonly #parts: ExpiredRunsParts;
  /** For each state, the position up to which all runs were needed. */
  readonly #skipped = new Map<string, Position>();
  #skippedRuns = 0;
  #skippingSinceMs = 0;

  constructor(parts: ExpiredRunsParts) {
    this.#parts = parts;
  }

  /** Returns the oldest of them. For an imported run, the period starts at the migration. */
  async oldest(
    { succeededMs, failedMs }: RetentionPeriods,
    nowMs: number,
    limit: number,
  ): Promise<Result<readonly ExpiredRun[]>> {
    if (Math.abs(nowMs - this.#skippingSinceMs) >= this.#skippedRuns * RECHECK_MS_PER_RUN) {
      this.#skipped.clear();
      this.#skippedRuns = 0;
      this.#skippingSinceMs = nowMs;
    }
    // One index range per state, so that a pass with nothing to delete reads no rows.
    const periods = Object.entries({
      succeeded: succeededMs,
      [MOVED]: succeededMs,
      failed: failedMs,
    });
    for (;;) {
      const read = await this.#parts.query(() =>
        periods.map(([state, periodMs]) => this.#nextPage(state, nowMs - periodMs, limit)),
      );
      if (!read.ok) return read;
      const found = read.value.flatMap(({ runs }) => runs).sort((a, b) => a.changed - b.changed);
      if (found.length > 0 || read.value.every(({ isLast }) => isLast))
        return success(
          found.slice(0, limit).map(({ runId, correlationId }) => ({ runId, correlationId })),
        );
      await this.#parts.pause();
    }
  }

  #nextPage(
    state: string,
    beforeMs: number,
    limit: number,
  ): { readonly runs: readonly Candidate[]; readonly isLast: boolean } {
    const { sql, scope, relatedScope } = this.#parts;
    const { changed, runId } = this.#skipped.get(state) ?? START;
    const size = this.#skipped.has(state) ? Math.max(PAGE, limit) : limit;
    const select = `SELECT run AS runId, correlation AS correlationId, changed, ${neededIn(relatedScope())} AS isNeeded
      FROM runs AS own WHERE rowid IN (
        SELECT rowid FROM runs INDEXED BY ends WHERE ${ENDED} AND state = ?1 AND changed < ?2 AND imported < ?2
          AND changed >= ?3 AND (changed > ?3 OR run > ?4) AND ${scope()} ORDER BY changed, run LIMIT ${size}
      ) ORDER BY changed, run`;
    const page = sql(select).all(state, beforeMs, changed, runId) as unknown as Candidate[];
    for (const run of page) {
      if (!run.isNeeded) break;
      this.#skipped.set(state, run);
      this.#skippedRuns++;
    }
    return { runs: page.filter(({ isNeeded }) => !isNeeded), isLast: page.length < size };
  }
}
