/**
 * The index of the runs in a node's partitions. It is a cache of the summaries in the partitions'
 * segments and logs, and queries see only the partitions that the node holds.
 */

import fs from 'node:fs';
import type { DatabaseSync, SQLInputValue, StatementSync } from 'node:sqlite';
import type { Catalog, IndexRow } from '../../cluster/index.ts';
import {
  type Json,
  type NodeId,
  type Result,
  type RunId,
  reasonOf,
  success,
  type Timers,
} from '../../contracts/index.ts';
import { openView, unavailable } from '../../store/index.ts';
import {
  BACKLOGGED,
  ENDED,
  OPEN,
  RELATION_COLUMNS,
  UNSUCCEEDED,
} from '../history/run-conditions.ts';
import type { RunSummary } from '../history/run-summary.ts';
import { RunTable, runIdOf } from '../history/run-table.ts';
import { type CatalogRow, decodeRow, FIELDS, isContinuation, summaryOf } from './catalog-row.ts';

/** Every index starts with the partition, so that loading one touches few pages, however many other runs there are. */
const SCHEMA = `
  CREATE TABLE runs (
    run TEXT NOT NULL, part INTEGER NOT NULL, segment TEXT,
    correlation TEXT NOT NULL, tenant TEXT NOT NULL, node TEXT NOT NULL, plan TEXT NOT NULL, skills TEXT NOT NULL, labels TEXT NOT NULL,
    started REAL NOT NULL, state TEXT NOT NULL, code TEXT, elapsed REAL, wake REAL, changed REAL NOT NULL, imported REAL NOT NULL,
    length INTEGER NOT NULL, last REAL NOT NULL, pinned INTEGER NOT NULL, approvals INTEGER NOT NULL, heard INTEGER NOT NULL DEFAULT 0,
    arriving REAL, midway INTEGER, continued INTEGER, packages TEXT, bytes INTEGER, queued REAL, ${RELATION_COLUMNS},
    PRIMARY KEY (part, run)
  ) STRICT;
  CREATE INDEX newest ON runs (part, started, run);
  CREATE INDEX newest_of_tenant ON runs (part, tenant, started, run);
  CREATE INDEX newest_unsucceeded ON runs (part, started, run) WHERE ${UNSUCCEEDED};
  CREATE INDEX unfinished ON runs (part, state) WHERE ${OPEN};
  CREATE INDEX wakes ON runs (part, wake) WHERE wake IS NOT NULL;
  CREATE INDEX arrivals ON runs (part, tenant, plan, arriving) WHERE arriving IS NOT NULL;
  CREATE INDEX backlog ON runs (part, tenant, plan, queued, changed, code, state) WHERE ${BACKLOGGED};
  CREATE INDEX chains ON runs (part, first_run, started) WHERE first_run IS NOT NULL;
  CREATE INDEX generations ON runs (part, generation) WHERE generation IS NOT NULL AND first_run IS NULL;
  CREATE INDEX correlations ON runs (part, correlation);
  CREATE INDEX ends ON runs (part, state, changed, run) WHERE ${ENDED};
  CREATE TABLE intact (part INTEGER, segment TEXT, PRIMARY KEY (part, segment)) STRICT, WITHOUT ROWID`;
const VIEW = { schema: SCHEMA, version: 7 };
/** The cache holds the pages of a partition that is being loaded. */
const SESSION =
  'PRAGMA cache_size = -16384; PRAGMA temp_store = MEMORY; CREATE TEMP TABLE held (part INTEGER PRIMARY KEY, staying INTEGER NOT NULL)';

const INSERT = `INSERT OR REPLACE INTO runs (run, part, segment, ${FIELDS.join(', ')}) VALUES (?, ?, ?${', ?'.repeat(FIELDS.length)})`;
const SELECT_ROW = `SELECT ${FIELDS.join(', ')} FROM runs WHERE part = ? AND run = ?`;
/** Changes are written in batches, because most runs change several times within moments. */
const UNWRITTEN_MAX = 1_000;

/** Estimates the size of a run whose row does not tell. */
const EVENT_BYTES = 400;

interface Change {
  readonly partition: number;
  readonly summary: Json;
  readonly segment: string | undefined;
}

export interface RunCatalogParts {
  /** Without it, the catalog is kept in memory. */
  readonly file: string | undefined;
  readonly timers: Pick<Timers, 'immediate'>;
  readonly partitionOf: (run: string) => number;
  readonly isHeld: (partition: number) => boolean;
  /** Returns the partitions that the node holds, and whether it keeps each. */
  readonly held: () => readonly (readonly [partition: number, isStaying: boolean])[];
  /** Called when the catalog has failed and starts empty. Every partition must be loaded again. */
  readonly onReset: (reason: string) => void;
}

/** A run that needs attention when its partition changes hands. */
export interface OpenRun {
  readonly code: string | null;
  readonly run: RunId;
  readonly state: string;
  readonly approvals: number;
}

/** Searches the runs of the partitions that this node holds. */
export class RunCatalog extends RunTable implements Catalog {
  protected readonly scope = 'part IN (SELECT part FROM held)';
  readonly #parts: RunCatalogParts;
  readonly #statements = new Map<string, StatementSync>();
  readonly #unwritten = new Map<string, Change>();
  #database: DatabaseSync;
  #held = '';
  /** An unwritten change is a deletion, or belongs to a continuation. */
  #mayChangeChains = false;

  constructor(parts: RunCatalogParts) {
    super(parts.timers);
    this.#parts = parts;
    try {
      this.#database = open(parts.file);
    } catch {
      // The disk may be full.
      this.#database = open(undefined);
    }
  }

  protected override get dueScope(): string {
    return 'part IN (SELECT part FROM held WHERE staying)';
  }

  protected override get relatedScope(): string {
    return 'part = own.part';
  }

  /** Returns a run's summary. The caller must hold its partition. */
  row(run: string): CatalogRow | undefined {
    const change = this.#unwritten.get(run);
    if (change) return change.summary === null ? undefined : decodeRow(change.summary);
    return this.#guarded(
      () =>
        this.sql(SELECT_ROW).get(this.#parts.partitionOf(run), run) as unknown as
          | CatalogRow
          | undefined,
    );
  }

  /** A run ID names its partition, so the pending changes need not be written first. */
  override async find(id: string): Promise<Result<RunSummary | undefined>> {
    const runId = runIdOf(id);
    if (!runId) return super.find(id);
    const { partitionOf, isHeld } = this.#parts;
    const row = isHeld(partitionOf(runId)) ? this.row(runId) : undefined;
    return success(row && summaryOf(runId, row));
  }

  /** Returns the runs of a partition that are running, are paused, wait for a replica or have requested an approval. */
  toResume(partition: number): Promise<Result<readonly OpenRun[]>> {
    const select = `SELECT run, state, code, approvals FROM runs INDEXED BY unfinished
      WHERE part = ? AND ${OPEN} AND (state <> 'waiting' OR code IS NOT NULL OR approvals) ORDER BY +started`;
    return this.query(() => this.sql(select).all(partition) as unknown as readonly OpenRun[]);
  }

  /**
   * Returns the unfinished runs of a partition that depend on a node's files. A suspended run that
   * started on another node has its files there, and must be free to go back.
   */
  pinnedTo(node: NodeId, partition: number): Promise<Result<readonly RunId[]>> {
    const select = `SELECT run FROM runs INDEXED BY unfinished
      WHERE part = ? AND ${OPEN} AND pinned AND (node = ? OR state = 'running')`;
    return this.query(() =>
      this.sql(select)
        .all(partition, node)
        .map(({ run }) => run as RunId),
    );
  }

  /** Returns the keys of the packages that a partition's runs use, and up to `limit` runs whose rows do not tell. */
  packagesOf(
    partition: number,
    limit: number,
  ): Promise<Result<{ readonly keys: readonly string[]; readonly unknown: readonly RunId[] }>> {
    return this.query(() => {
      const lists = this.sql('SELECT DISTINCT packages FROM runs WHERE part = ?').all(partition);
      const select = 'SELECT run FROM runs WHERE part = ? AND packages IS NULL LIMIT ?';
      const hasUnknown = lists.some(({ packages }) => packages === null);
      const unknown = hasUnknown ? this.sql(select).all(partition, limit) : [];
      return {
        keys: lists.flatMap(({ packages }) => (packages ? String(packages).split(' ') : [])),
        unknown: unknown.map(({ run }) => run as RunId),
      };
    });
  }

  /** Returns the size of a tenant's runs in a partition. */
  bytesOf(partition: number, tenant: string): Promise<Result<number>> {
    const select = `SELECT total(coalesce(bytes, length * ${EVENT_BYTES})) AS bytes
      FROM runs INDEXED BY newest_of_tenant WHERE part = ? AND tenant = ?`;
    return this.query(() => Number(this.sql(select).get(partition, tenant)?.bytes));
  }

  retain(partition: number, segments: readonly string[]): ReadonlySet<string> {
    const kept = this.#transaction(() => {
      this.sql(
        'DELETE FROM intact WHERE part = ? AND segment NOT IN (SELECT value FROM json_each(?))',
      ).run(partition, JSON.stringify(segments));
      this.sql(`DELETE FROM runs INDEXED BY newest WHERE part = ?1
        AND (segment IS NULL OR segment NOT IN (SELECT segment FROM intact WHERE part = ?1))`).run(
        partition,
      );
      return this.sql('SELECT segment FROM intact WHERE part = ?').all(partition);
    });
    return new Set(kept?.map(({ segment }) => segment as string));
  }

  addSegments(partition: number, segments: ReadonlyMap<string, readonly IndexRow[]>): void {
    this.#transaction(() => {
      for (const [segment, rows] of segments) {
        for (const [run, summary] of rows) this.#insert(run, { partition, summary, segment });
        this.sql('INSERT OR IGNORE INTO intact VALUES (?, ?)').run(partition, segment);
      }
    });
  }

  put(partition: number, run: string, summary: Json, segment: string | undefined): void {
    this.#unwritten.set(run, { partition, summary, segment });
    this.#mayChangeChains ||= summary === null || isContinuation(summary);
    if (this.#unwritten.size >= UNWRITTEN_MAX) this.#transaction(() => undefined);
  }

  hasKeys(partition: number): boolean {
    const select = 'SELECT 1 FROM runs WHERE part = ? LIMIT 1';
    return this.#transaction(() => this.sql(select).get(partition)) !== undefined;
  }

  segmentOf(run: string): string | undefined {
    const change = this.#unwritten.get(run);
    if (change) return change.segment;
    const found = this.#guarded(() =>
      this.sql('SELECT segment FROM runs WHERE part = ? AND run = ?').get(
        this.#parts.partitionOf(run),
        run,
      ),
    );
    return (found?.segment as string | null | undefined) ?? undefined;
  }

  readonly replaceSegments: Catalog['replaceSegments'] = (partition, removed, added) => {
    this.#transaction(() => {
      for (const segment of removed) this.#markChanged(partition, segment);
      for (const { segment, keys, isIntact } of added) {
        for (const run of keys)
          this.sql('UPDATE runs SET segment = ? WHERE part = ? AND run = ?').run(
            segment,
            partition,
            run,
          );
        if (isIntact)
          this.sql('INSERT OR IGNORE INTO intact VALUES (?, ?)').run(partition, segment);
      }
    });
  };

  close(): void {
    if (this.#database.isOpen) this.#database.close();
  }

  protected get database(): DatabaseSync {
    return this.#database;
  }

  protected sql(text: string): StatementSync {
    const statement = this.#statements.get(text) ?? this.#database.prepare(text);
    this.#statements.set(text, statement);
    return statement;
  }

  protected query<Answer>(query: () => Answer): Promise<Result<Answer>> {
    return this.#query(query, this.#unwritten.size > 0);
  }

  /** Every start with an idempotency key looks for a chain, and would otherwise end the batch of changes. */
  protected override queryChains<Answer>(query: () => Answer): Promise<Result<Answer>> {
    return this.#query(query, this.#mayChangeChains);
  }

  async #query<Answer>(query: () => Answer, needsChanges: boolean): Promise<Result<Answer>> {
    const held = this.#parts.held();
    const isReady = this.#guarded(() => {
      if (needsChanges) this.#commit(() => undefined);
      if (held.join() === this.#held) return true;
      this.#database.exec('DELETE FROM held');
      for (const [partition, isStaying] of held)
        this.sql('INSERT INTO held VALUES (?, ?)').run(partition, Number(isStaying));
      this.#held = held.join();
      this.onScopeChange();
      return true;
    });
    try {
      return isReady ? success(query()) : unavailable('the run catalog is closed or being rebuilt');
    } catch (thrown) {
      return unavailable(reasonOf(thrown));
    }
  }

  #insert(run: string, { partition, segment, summary }: Change): void {
    const fields = FIELDS.map((_, at) => (summary as readonly SQLInputValue[])[at] ?? null);
    this.sql(INSERT).run(run, partition, segment ?? null, ...fields);
  }

  #markChanged(partition: number, segment: string): void {
    this.sql('DELETE FROM intact WHERE part = ? AND segment = ?').run(partition, segment);
  }

  #transaction<T>(work: () => T): T | undefined {
    return this.#guarded(() => this.#commit(work));
  }

  /** Writes the pending changes and then does `work`, atomically. */
  #commit<T>(work: () => T): T {
    this.#database.exec('BEGIN');
    for (const [run, change] of this.#unwritten) {
      if (change.segment !== undefined) this.#markChanged(change.partition, change.segment);
      if (change.summary === null)
        this.sql('DELETE FROM runs WHERE part = ? AND run = ?').run(change.partition, run);
      else this.#insert(run, change);
    }
    this.#unwritten.clear();
    this.#mayChangeChains = false;
    const result = work();
    this.#database.exec('COMMIT');
    return result;
  }

  /** A catalog that lacks a run would let its key start another. After any error, it therefore starts over in memory. */
  #guarded<T>(work: () => T): T | undefined {
    if (!this.#database.isOpen) return undefined;
    try {
      return work();
    } catch (thrown) {
      const { file, onReset } = this.#parts;
      this.#database.close();
      this.#database = open(undefined);
      this.#statements.clear();
      this.#unwritten.clear();
      this.#held = '';
      if (file !== undefined)
        for (const ending of ['', '-wal', '-shm']) fs.rm(file + ending, () => undefined);
      onReset(reasonOf(thrown));
      return undefined;
    }
  }
}

function open(file: string | undefined): DatabaseSync {
  const database = openView(file, VIEW);
  database.exec(SESSION);
  return database;
}
