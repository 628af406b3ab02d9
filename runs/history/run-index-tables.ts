/** The tables of the run index, and how each journal event updates them. */

import type { StatementSync } from 'node:sqlite';
import { type Json, LIMITS, type RecordedEvent } from '../../contracts/index.ts';
import { hashesIn, valuesIn } from '../../store/index.ts';
import type { RunEvent } from './events.ts';
import { BACKLOGGED, RELATION_COLUMNS, UNSUCCEEDED } from './run-conditions.ts';
import { firstRow, MOVED, rowChanges } from './run-row.ts';

const SCHEMA = `
  CREATE TABLE runs (
    run TEXT PRIMARY KEY, correlation TEXT NOT NULL, tenant TEXT NOT NULL, node TEXT NOT NULL, plan TEXT NOT NULL, skills TEXT NOT NULL, labels TEXT NOT NULL,
    started REAL NOT NULL, state TEXT NOT NULL, code TEXT, elapsed REAL, wake REAL, changed REAL NOT NULL,
    heard INTEGER NOT NULL DEFAULT 0, imported REAL NOT NULL DEFAULT 0, arriving REAL, midway INTEGER, continued INTEGER, queued REAL,
    bytes INTEGER NOT NULL DEFAULT 0, measured INTEGER NOT NULL DEFAULT 0, measured_end REAL, ${RELATION_COLUMNS}
  ) STRICT;
  CREATE INDEX newest ON runs (started, run);
  CREATE INDEX newest_of_tenant ON runs (tenant, started, run);
  CREATE INDEX newest_unsucceeded ON runs (started, run) WHERE ${UNSUCCEEDED};
  CREATE INDEX unfinished ON runs (state) WHERE state IN ('running', 'waiting', 'paused');
  CREATE INDEX wakes ON runs (wake) WHERE wake IS NOT NULL;
  CREATE INDEX arrivals ON runs (tenant, plan, arriving) WHERE arriving IS NOT NULL;
  CREATE INDEX backlog ON runs (tenant, plan, queued, changed, code, state) WHERE ${BACKLOGGED};
  CREATE INDEX chains ON runs (first_run, started) WHERE first_run IS NOT NULL;
  CREATE INDEX generations ON runs (generation) WHERE generation IS NOT NULL AND first_run IS NULL;
  CREATE INDEX correlations ON runs (correlation);
  CREATE INDEX ends ON runs (state, changed, run) WHERE state IN ('succeeded', 'failed', '${MOVED}');
  CREATE TABLE spoken (hash TEXT, run TEXT, large INTEGER NOT NULL, PRIMARY KEY (hash, run)) STRICT, WITHOUT ROWID;
  CREATE TABLE unmoved (hash TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
  CREATE INDEX large ON spoken (run) WHERE large;
  CREATE INDEX speakers ON spoken (run);
  CREATE TABLE place (one INTEGER PRIMARY KEY CHECK (one = 1), sequence INTEGER NOT NULL, hash TEXT NOT NULL) STRICT`;
export const VIEW = { schema: SCHEMA, version: 16 };
const UNMOVED = 'INSERT OR IGNORE INTO unmoved SELECT hash FROM spoken WHERE run = ? AND large';

/**
 * Returns the hashes of the packages that an event references, when a run starts or is retried with
 * new skills.
 */
export const packagesIn = (body: Json): readonly string[] => {
  const { packages = [], skills = [] } = Object(body) as Readonly<Record<string, Json>>;
  return hashesIn([packages, Object.values(Object(skills) as Record<string, Json>)]);
};

type Prepare = (sql: string) => StatementSync;

/**
 * Records the values that an event references. A package is stored once for all its runs, so it is
 * never worth offloading.
 */
function indexReferences(prepare: Prepare, run: string, body: Json): void {
  const insert = prepare('INSERT OR IGNORE INTO spoken VALUES (?, ?, ?)');
  for (const hash of packagesIn(body)) insert.run(hash, run, 0);
  for (const { hash, bytes } of valuesIn(body))
    insert.run(hash, run, bytes >= LIMITS.movedValueBytes ? 1 : 0);
}

/** An event changes the tables only if it is about the run as a whole, or references a stored value. */
export const INDEXED_TEXTS = ['"type":"run.', '"hash":"'] as const;

/** Updates the tables for one journal event. */
export function indexEvent(
  prepare: Prepare,
  { stream, type, body, atMs: writtenAtMs }: RecordedEvent,
): void {
  const run = stream.slice('run/'.length);
  // An event with its own `atMs` was copied from the cluster. The node that wrote it counts the run's outcome.
  const { atMs = writtenAtMs, atMs: copiedAtMs } = body as { readonly atMs?: number };
  indexReferences(prepare, run, body);
  const event = { type, ...(body as object) } as RunEvent;
  if (event.type === 'run.started') {
    const columns =
      'run, correlation, tenant, node, plan, skills, labels, started, state, code, elapsed, wake, changed, imported, arriving, continued';
    const row = Object.values(firstRow(event, atMs));
    prepare(`INSERT OR REPLACE INTO runs (${columns}) VALUES (?${', ?'.repeat(row.length)})`).run(
      run,
      ...row,
    );
    return;
  }
  const state = () => prepare('SELECT state FROM runs WHERE run = ?').get(run)?.state;
  const changes = rowChanges(event, atMs, state);
  if (!changes) return;
  const isEnd = event.type === 'run.completed';
  const all = isEnd ? { ...changes, heard: copiedAtMs === undefined ? 0 : 1 } : changes;
  const assignments = Object.keys(all).map((column) => `${column} = ?`);
  prepare(`UPDATE runs SET ${assignments.join(', ')} WHERE run = ?`).run(
    ...Object.values(all),
    run,
  );
  if (isEnd) prepare(UNMOVED).run(run);
}
