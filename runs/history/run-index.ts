/**
 * The searchable index of a node's runs: a table with one row per run, derived from the journal. It
 * holds nothing that the journal does not, so it is rebuilt if it is missing, corrupt or from
 * another journal.
 */

import type { DatabaseSync, StatementSync } from 'node:sqlite';
import {
  type JournalPage,
  type Result,
  type RunId,
  reasonOf,
  resultOf,
  success,
  type Timers,
} from '../../contracts/index.ts';
import { BusyFollower, type JournalReader, openView, unavailable } from '../../store/index.ts';
import { ENDED, OPEN } from './run-conditions.ts';
import { INDEXED_TEXTS, indexEvent, VIEW } from './run-index-tables.ts';
import { MOVED } from './run-row.ts';
import { SUMMARY } from './run-search.ts';
import { measureRuns } from './run-sizes.ts';
import type { RunSummary } from './run-summary.ts';
import { RunTable } from './run-table.ts';

/** Stands in for a deleted run in the references to a value. */
const DELETED_RUN = '';

/** The number of events indexed between two turns of the event loop, which takes about a millisecond. */
const PAGE = 200;
const PAGES_TOGETHER = 100;

/** Searches the runs of one journal. */
export class RunIndex extends RunTable {
  protected readonly scope = `state <> '${MOVED}'`;
  #database: DatabaseSync;
  readonly #journal: JournalReader;
  readonly #follower: BusyFollower;
  readonly #statements = new Map<string, StatementSync>();
  #following: Promise<Result<void>> | undefined;
  #followingNext: Promise<Result<void>> | undefined;
  /** The journal sequence number up to which events are indexed. */
  #indexedUpTo: number | undefined;

  /** Stale copies are deleted too. */
  protected override get ownedScope(): string {
    return 'TRUE';
  }

  /** Without `file`, the index is kept in memory. */
  constructor(journal: JournalReader, timers: Timers, file?: string) {
    super(timers);
    this.#journal = journal;
    this.#follower = new BusyFollower(timers, () => this.#follow());
    this.#database = openView(file, VIEW);
  }

  /** Returns, in the order of their start, the runs that are unfinished or have changed since a time. A negative time selects all. */
  async changedSince(
    sinceMs: number,
    after: RunSummary | undefined,
    limit: number,
  ): Promise<Result<readonly RunSummary[]>> {
    const source =
      sinceMs < 0
        ? `runs INDEXED BY newest WHERE ${this.scope} AND changed >= ?1`
        : `runs NOT INDEXED WHERE rowid IN (SELECT rowid FROM runs WHERE ${OPEN}
            UNION ALL SELECT rowid FROM runs WHERE ${ENDED} AND state IN ('succeeded', 'failed') AND changed >= ?1)`;
    const select = `SELECT ${SUMMARY} FROM ${source} AND (started, run) > (?2, ?3) ORDER BY started, run LIMIT ?4`;
    const { startedAtMs = Number.NEGATIVE_INFINITY, runId = '' } = after ?? {};
    return this.query(() => this.sql(select).all(sinceMs, startedAtMs, runId, limit) as never);
  }

  /** Returns the time of the latest change of any finished run, or 0. */
  async lastChange(): Promise<Result<number>> {
    const latest = (state: string) =>
      `coalesce((SELECT max(changed) FROM runs WHERE ${ENDED} AND state = '${state}'), 0)`;
    const select = `SELECT max(${latest('succeeded')}, ${latest('failed')}) AS atMs`;
    return this.query(() => Number(this.sql(select).get()?.atMs));
  }

  /** Returns the size of a tenant's events and their values. */
  bytesOf(tenant: string): Promise<Result<number>> {
    return resultOf(() =>
      measureRuns(tenant, {
        journal: this.#journal,
        sql: (text) => this.sql(text),
        query: (query) => this.query(query),
        pause: () => this.pause(),
      }),
    );
  }

  /** Returns the hashes of the values that a run references. */
  referencesOf(run: RunId): readonly string[] {
    const rows = this.sql('SELECT hash FROM spoken WHERE run = ?').all(run);
    return rows.map(({ hash }) => hash as string);
  }

  /** Removes runs that have been deleted from the journal. */
  drop(runs: readonly RunId[]): void {
    const references = this.sql('DELETE FROM spoken WHERE run = ? RETURNING hash');
    const mark = this.sql('INSERT OR IGNORE INTO spoken VALUES (?, ?, 0)');
    const remove = this.sql('DELETE FROM runs WHERE run = ?');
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
    const rows = this.sql(select).all(DELETED_RUN, limit);
    return rows.map(({ hash }) => hash as string);
  }

  /** Removes values that have been deleted from the journal. */
  dropValues(hashes: readonly string[]): void {
    const remove = this.sql('DELETE FROM spoken WHERE hash = ? AND run = ?');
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
    return this.query(() =>
      this.sql(select)
        .all(overSinceMs, limit, hash ?? '', hash ?? 'g')
        .map((row) => row.hash as string),
    );
  }

  /** Returns the hash of an offloaded value, from the most recently finished run that has one. */
  async lastMoved(): Promise<Result<string | undefined>> {
    const select = `SELECT hash FROM spoken JOIN runs USING (run)
      WHERE large AND state IN ('succeeded', 'failed') AND hash NOT IN unmoved ORDER BY changed DESC LIMIT 1`;
    return this.query(() => this.sql(select).get()?.hash as string | undefined);
  }

  /** Records that a value is no longer in the journal. */
  moved(hash: string): void {
    this.sql('DELETE FROM unmoved WHERE hash = ?').run(hash);
  }

  protected get database(): DatabaseSync {
    return this.#database;
  }

  /** Returns a cached prepared statement. */
  protected sql(text: string): StatementSync {
    const statement = this.#statements.get(text) ?? this.#database.prepare(text);
    this.#statements.set(text, statement);
    return statement;
  }

  close(): void {
    this.#follower.close();
    this.#database.close();
  }

  /**
   * Runs a query after the index has caught up with the journal, unless it has been closed
   * meanwhile.
   */
  protected async query<Answer>(query: () => Answer): Promise<Result<Answer>> {
    const followed = await this.#follow();
    if (!followed.ok) return followed;
    return this.#database.isOpen ? success(query()) : unavailable('the run index is closed');
  }

  /**
   * Indexes the journal's new events. A catch-up that is under way may have read the end of the
   * journal before the caller's write, so the callers that arrive meanwhile share the next one.
   */
  #follow(): Promise<Result<void>> {
    if (!this.#following) return this.#followNow();
    this.#followingNext ??= this.#following.then(() => {
      this.#followingNext = undefined;
      return this.#followNow();
    });
    return this.#followingNext;
  }

  #followNow(): Promise<Result<void>> {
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
    const startSequence = this.#indexedUpTo;
    for (let pages = 0; ; pages++) {
      // Several pages share a transaction, because they tend to update the same rows.
      if (pages % PAGES_TOGETHER === 0) this.#database.exec('BEGIN');
      const fromSequence = this.#indexedUpTo;
      const page = await this.#journal.follow('run/', fromSequence, PAGE, [], INDEXED_TEXTS);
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
      if (isOver) this.#follower.noteRead(this.#indexedUpTo - startSequence);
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
    const { sequence = 0, hash } = this.sql('SELECT sequence, hash FROM place').get() ?? {};
    const at = Number(sequence);
    const there = await this.#journal.follow('run/', at, 0);
    if (at === 0 || (there.ok && there.value.hash === hash)) return at;
    this.#database.exec(
      'DELETE FROM runs; DELETE FROM spoken; DELETE FROM unmoved; DELETE FROM place',
    );
    return 0;
  }

  #take({ events, sequence, hash }: JournalPage): void {
    for (const event of events) indexEvent((sql) => this.sql(sql), event);
    const place = this.sql('INSERT OR REPLACE INTO place VALUES (1, ?, ?)');
    place.run(sequence, hash);
    this.#indexedUpTo = sequence;
  }
}
