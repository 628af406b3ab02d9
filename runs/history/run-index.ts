/**
 * The searchable index of a node's runs: a table with one row per run, derived from the journal. It
 * holds nothing that the journal does not, so it is rebuilt if it is missing, corrupt or from
 * another journal.
 */

import type { DatabaseSync, StatementSync } from 'node:sqlite';
import {
  type JournalPage,
  type NodeId,
  type Result,
  type RunId,
  reasonOf,
  success,
  type TenantId,
  type Timers,
} from '../../contracts/index.ts';
import { type JournalReader, openView, unavailable } from '../../store/index.ts';
import { indexEvent, MOVED, VIEW } from './run-index-tables.ts';
import type { RunFilter, RunState, RunSummary } from './run-summary.ts';

/** Stands in for a deleted run in the references to a value. */
const DELETED_RUN = '';

/** The retention periods for finished runs. */
export interface RetentionPeriods {
  readonly succeededMs: number;
  readonly failedMs: number;
}

const SUMMARY = `run AS runId, plan, correlation AS correlationId, tenant, node, started AS startedAtMs, state, code, elapsed AS elapsedMs, changed AS changedAtMs`;
/** The maximum number of runs woken in one batch. */
const DUE_MAX = 50;
/** The number of events indexed in one batch. */
const PAGE = 1_000;
const PAGES_TOGETHER = 20;

/** Searches the runs of one journal. */
export class RunIndex {
  #database: DatabaseSync;
  readonly #journal: JournalReader;
  readonly #timers: Pick<Timers, 'immediate'>;
  readonly #statements = new Map<string, StatementSync>();
  #following: Promise<Result<void>> | undefined;
  /** The journal sequence number up to which events are indexed. */
  #indexedUpTo: number | undefined;

  /** Without `file`, the index is kept in memory. */
  constructor(journal: JournalReader, timers: Pick<Timers, 'immediate'>, file?: string) {
    this.#journal = journal;
    this.#timers = timers;
    this.#database = openView(file, VIEW);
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
    const source = filter.of
      ? 'sqlite_autoindex_runs_1'
      : tenant === null
        ? 'newest'
        : 'newest_of_tenant';
    const { longer: { thanMs, atMs } = { thanMs: 0, atMs: 0 }, isOver = false, of, limit } = filter;
    const [, part = null] = /^\*(.+)\*$/s.exec(plan ?? '') ?? [];
    const select = `SELECT ${SUMMARY} FROM runs INDEXED BY ${source}
         WHERE state <> '${MOVED}' AND (?1 IS NULL OR state = ?1) AND (?2 IS NULL OR plan = ?2 OR instr(plan, ?14) > 0) AND started >= ?3
           AND (?4 IS NULL OR EXISTS (SELECT 1 FROM json_each(skills) WHERE value = ?4))
           AND (?5 IS NULL OR EXISTS (SELECT 1 FROM json_each(labels) WHERE value = ?5))
           AND (?6 = 0 OR iif(elapsed IS NULL, ?7, changed) - started >= ?6) AND (?8 = 0 OR elapsed IS NOT NULL)
           AND ${ofRuns} AND (started, run) < (?11, ?17) AND ${ofTenant} AND (?13 = 0 OR elapsed IS NULL)
           AND (?15 = 0 OR NOT EXISTS (SELECT 1 FROM json_each(labels) WHERE value GLOB 'experiment=*')) AND (?16 IS NULL OR code = ?16)
         ORDER BY started DESC, run DESC LIMIT ?9`;
    return this.#query(
      () =>
        this.#sql(select).all(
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
    const select = `SELECT ${SUMMARY} FROM runs
      WHERE (run = ?1 OR correlation = ?1) AND state <> '${MOVED}' LIMIT 1`;
    // Users often omit the `run-` prefix.
    const named = /^[0-9a-f]{16}$/.test(id) ? `run-${id}` : id;
    return this.#query(() => this.#sql(select).get(named) as unknown as RunSummary | undefined);
  }

  /** Returns the runs of one trace. There can be several if a peer cluster requested them. */
  async correlated(correlationId: string): Promise<Result<readonly { readonly run: RunId }[]>> {
    const select = `SELECT run FROM runs WHERE correlation = ? AND state <> '${MOVED}' ORDER BY started DESC LIMIT 100`;
    return this.#query(() => this.#sql(select).all(correlationId) as unknown as { run: RunId }[]);
  }

  /** Returns a batch of suspended runs that are due, and the time at which the next one is. */
  async due(
    nowMs: number,
  ): Promise<Result<{ readonly runs: readonly RunId[]; readonly nextMs: number | null }>> {
    const select = 'SELECT run FROM runs WHERE wake <= ? ORDER BY wake LIMIT ?';
    const selectNext = 'SELECT min(wake) AS atMs FROM runs WHERE wake > ?';
    return this.#query(() => {
      const runs = this.#sql(select).all(nowMs, DUE_MAX);
      const { atMs } = this.#sql(selectNext).get(nowMs) ?? {};
      return { runs: runs.map(({ run }) => run as RunId), nextMs: atMs as number | null };
    });
  }

  /** Returns all unfinished runs, including suspended and paused ones. */
  async open(): Promise<
    Result<readonly { readonly run: RunId; readonly tenant: TenantId; readonly node: NodeId }[]>
  > {
    const select = `SELECT run, tenant, node FROM runs WHERE state IN ('running', 'waiting', 'paused')`;
    return this.#query(() => this.#sql(select).all() as never);
  }

  /** Counts the unfinished runs by state. */
  async counts(): Promise<Result<readonly (readonly [RunState, number])[]>> {
    const states = ['running', 'waiting', 'paused'] as const;
    const select = 'SELECT count(*) AS runs FROM runs WHERE state = ?';
    return this.#query(() =>
      states.map((state) => [state, Number(this.#sql(select).get(state)?.runs)] as const),
    );
  }

  /** Counts the runs that have finished since a time, by error code or OK. */
  async ends(sinceMs: number): Promise<Result<Readonly<Record<string, number>>>> {
    const select = `SELECT coalesce(code, 'OK') AS code, count(*) AS runs FROM runs
      WHERE state IN ('succeeded', 'failed') AND changed >= ? AND heard = 0 GROUP BY 1`;
    return this.#query(() => {
      const rows = this.#sql(select).all(sinceMs);
      return Object.fromEntries(rows.map(({ code, runs }) => [code, runs])) as never;
    });
  }

  /** Returns the unfinished runs that are neither suspended nor paused, oldest first. */
  async unfinished(): Promise<Result<readonly RunId[]>> {
    const select = `SELECT run FROM runs WHERE state = 'running' ORDER BY started`;
    return this.#query(() =>
      this.#sql(select)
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
    const select = `SELECT run AS runId, correlation AS correlationId FROM runs WHERE (state IN ('succeeded', '${MOVED}') AND changed < ?1 AND imported < ?1)
      OR (state = 'failed' AND changed < ?2 AND imported < ?2) ORDER BY changed LIMIT ?3`;
    return this.#query(
      () => this.#sql(select).all(nowMs - succeededMs, nowMs - failedMs, limit) as never,
    );
  }

  /** Removes runs that have been deleted from the journal. */
  drop(runs: readonly RunId[]): void {
    const references = this.#sql('DELETE FROM spoken WHERE run = ? RETURNING hash');
    const mark = this.#sql('INSERT OR IGNORE INTO spoken VALUES (?, ?, 0)');
    const remove = this.#sql('DELETE FROM runs WHERE run = ?');
    // A catch-up transaction may be open, so this uses a savepoint.
    this.#database.exec('SAVEPOINT dropping');
    for (const run of runs) {
      for (const { hash } of references.all(run)) mark.run(hash as string, DELETED_RUN);
      remove.run(run);
    }
    this.#database.exec('RELEASE dropping');
  }

  /** Returns the hashes of values that only deleted runs referenced. */
  unreferenced(limit: number): readonly string[] {
    const select = `SELECT hash FROM spoken AS one WHERE run = ?1
      AND NOT EXISTS (SELECT 1 FROM spoken WHERE hash = one.hash AND run <> ?1) LIMIT ?2`;
    const rows = this.#sql(select).all(DELETED_RUN, limit);
    return rows.map(({ hash }) => hash as string);
  }

  /** Removes values that have been deleted from the journal. */
  dropValues(hashes: readonly string[]): void {
    const remove = this.#sql('DELETE FROM spoken WHERE hash = ? AND run = ?');
    for (const hash of hashes) {
      remove.run(hash, DELETED_RUN);
      this.moved(hash);
    }
  }

  /**
   * Returns the hashes of large values that may still be in the journal, and that are referenced
   * only by runs that had finished by `overSinceMs`. `hash` restricts the result to one value.
   */
  async movable(
    overSinceMs: number,
    limit: number,
    hash?: string,
  ): Promise<Result<readonly string[]>> {
    const select = `SELECT hash FROM unmoved WHERE hash BETWEEN ?3 AND ?4 AND NOT EXISTS (
      SELECT 1 FROM spoken JOIN runs USING (run)
      WHERE spoken.hash = unmoved.hash AND (state NOT IN ('succeeded', 'failed') OR changed > ?1)) LIMIT ?2`;
    return this.#query(() =>
      this.#sql(select)
        .all(overSinceMs, limit, hash ?? '', hash ?? 'g')
        .map((row) => row.hash as string),
    );
  }

  /** Returns the hash of an offloaded value, from the most recently finished run that has one. */
  async lastMoved(): Promise<Result<string | undefined>> {
    const select = `SELECT hash FROM spoken JOIN runs USING (run)
      WHERE large AND state IN ('succeeded', 'failed') AND hash NOT IN unmoved ORDER BY changed DESC LIMIT 1`;
    return this.#query(() => this.#sql(select).get()?.hash as string | undefined);
  }

  /** Records that a value is no longer in the journal. */
  moved(hash: string): void {
    this.#sql('DELETE FROM unmoved WHERE hash = ?').run(hash);
  }

  /** Returns a cached prepared statement. */
  #sql(text: string): StatementSync {
    const statement = this.#statements.get(text) ?? this.#database.prepare(text);
    this.#statements.set(text, statement);
    return statement;
  }

  /** Yields to the event loop during a long catch-up. */
  pause(): Promise<void> {
    return new Promise((go) => this.#timers.immediate(go));
  }

  close(): void {
    this.#database.close();
  }

  /**
   * Runs a query after the index has caught up with the journal, unless it has been closed
   * meanwhile.
   */
  async #query<Answer>(query: () => Answer): Promise<Result<Answer>> {
    const followed = await this.#follow();
    if (!followed.ok) return followed;
    return this.#database.isOpen ? success(query()) : unavailable('the run index is closed');
  }

  /** Indexes the journal's new events. Concurrent callers share one catch-up. */
  #follow(): Promise<Result<void>> {
    this.#following ??= this.#catchUp()
      .catch((thrown: unknown) => {
        if (!this.#database.isOpen) return unavailable(reasonOf(thrown));
        // Operators need the index most when the disk is full, so it is rebuilt in memory.
        this.#database.close();
        this.#database = openView(undefined, VIEW);
        this.#statements.clear();
        this.#indexedUpTo = undefined;
        return this.#catchUp();
      })
      .catch((thrown: unknown) => unavailable(reasonOf(thrown)))
      .finally(() => {
        this.#following = undefined;
      });
    return this.#following;
  }

  async #catchUp(): Promise<Result<void>> {
    this.#indexedUpTo ??= await this.#checkpoint();
    for (let pages = 0; ; pages++) {
      // Several pages share a transaction, because they tend to update the same rows.
      if (pages % PAGES_TOGETHER === 0) this.#database.exec('BEGIN');
      const fromSequence = this.#indexedUpTo;
      const page = await this.#journal.follow('run/', fromSequence, PAGE);
      if (!this.#database.isOpen) return unavailable('the run index is closed');
      const isOver = page.ok
        ? page.value.sequence === this.#indexedUpTo
        : page.error.code !== 'JOURNAL_CORRUPT';
      if (page.ok && !isOver) this.#take(page.value);
      // A corrupt event is skipped so that it does not hide other runs. Reading its run reports the
      // error.
      else if (!page.ok && !isOver)
        this.#indexedUpTo = (page.error.details as { readonly sequence: number }).sequence;
      if (isOver || (pages + 1) % PAGES_TOGETHER === 0) this.#database.exec('COMMIT');
      if (isOver) return page.ok ? success(undefined) : page;
      // A long catch-up must not block the node.
      if (this.#indexedUpTo - fromSequence >= PAGE) await this.pause();
      if (!this.#database.isOpen) return unavailable('the run index is closed');
    }
  }

  /**
   * Returns the sequence number indexed so far. Resets the index and returns 0 if it belongs to
   * another journal.
   */
  async #checkpoint(): Promise<number> {
    const { sequence = 0, hash } = this.#sql('SELECT sequence, hash FROM place').get() ?? {};
    const at = Number(sequence);
    const there = await this.#journal.follow('run/', at, 0);
    if (at === 0 || (there.ok && there.value.hash === hash)) return at;
    this.#database.exec(
      'DELETE FROM runs; DELETE FROM spoken; DELETE FROM unmoved; DELETE FROM place',
    );
    return 0;
  }

  #take({ events, sequence, hash }: JournalPage): void {
    for (const event of events) indexEvent((sql) => this.#sql(sql), event);
    const place = this.#sql('INSERT OR REPLACE INTO place VALUES (1, ?, ?)');
    place.run(sequence, hash);
    this.#indexedUpTo = sequence;
  }
}
