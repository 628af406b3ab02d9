/** The tables of the run index, and how each journal event updates them. */

import type { StatementSync } from 'node:sqlite';
import { type Json, LIMITS, type RecordedEvent } from '../../contracts/index.ts';
import { hashesIn, valuesIn } from '../../store/index.ts';
import type { RunEvent } from './events.ts';

/** The state of a run that another node has taken over. Queries on this node omit such runs. */
export const MOVED = 'moved';

const SCHEMA = `
  CREATE TABLE runs (
    run TEXT PRIMARY KEY, correlation TEXT NOT NULL, tenant TEXT NOT NULL, node TEXT NOT NULL, plan TEXT NOT NULL, skills TEXT NOT NULL, labels TEXT NOT NULL,
    started REAL NOT NULL, state TEXT NOT NULL, code TEXT, elapsed REAL, wake REAL, changed REAL NOT NULL,
    heard INTEGER NOT NULL DEFAULT 0, imported REAL NOT NULL DEFAULT 0
  ) STRICT;
  CREATE INDEX newest ON runs (started, run);
  CREATE INDEX newest_of_tenant ON runs (tenant, started, run);
  CREATE INDEX unfinished ON runs (state) WHERE state IN ('running', 'waiting', 'paused');
  CREATE INDEX wakes ON runs (wake) WHERE wake IS NOT NULL;
  CREATE INDEX correlations ON runs (correlation);
  CREATE INDEX ends ON runs (state, changed) WHERE state IN ('succeeded', 'failed', '${MOVED}');
  CREATE TABLE spoken (hash TEXT, run TEXT, large INTEGER NOT NULL, PRIMARY KEY (hash, run)) STRICT, WITHOUT ROWID;
  CREATE TABLE unmoved (hash TEXT PRIMARY KEY) STRICT, WITHOUT ROWID;
  CREATE INDEX large ON spoken (run) WHERE large;
  CREATE INDEX speakers ON spoken (run);
  CREATE TABLE place (one INTEGER PRIMARY KEY CHECK (one = 1), sequence INTEGER NOT NULL, hash TEXT NOT NULL) STRICT`;
export const VIEW = { schema: SCHEMA, version: 10 };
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

/** Updates the tables for one journal event. */
export function indexEvent(
  prepare: Prepare,
  { stream, type, body, atMs: writtenAtMs }: RecordedEvent,
): void {
  const run = stream.slice('run/'.length);
  // An event with its own `atMs` was replicated from another node, which counts the run's outcome.
  const { atMs = writtenAtMs, atMs: replicatedAtMs } = body as { readonly atMs?: number };
  indexReferences(prepare, run, body);
  const event = { type, ...(body as object) } as RunEvent;
  const change = (sql: string, ...values: (string | number | null)[]) =>
    prepare(`UPDATE runs SET ${sql}, changed = ? WHERE run = ?`).run(...values, atMs, run);
  switch (event.type) {
    case 'run.started': {
      const { correlationId, tenant, node, plan, skills, labels = {} } = event;
      const row = [
        run,
        correlationId,
        tenant,
        node,
        plan,
        JSON.stringify(skills),
        JSON.stringify(Object.entries(labels).map((pair) => pair.join('='))),
        atMs,
        atMs,
        event.imported?.atMs ?? 0,
      ] as const;
      prepare(
        `INSERT OR REPLACE INTO runs VALUES (?, ?, ?, ?, ?, ?, ?, ?, 'running', NULL, NULL, NULL, ?, 0, ?)`,
      ).run(...row);
      return;
    }
    case 'run.parked':
      change(`state = 'waiting', wake = ?`, event.wakeAtMs);
      return;
    // The event may have arrived while no node was running, or while one was stopping. Making the
    // run due lets the next node resume it.
    case 'run.signalled':
    case 'run.approval':
      change(`wake = iif(state = 'waiting', ?, wake)`, atMs);
      return;
    case 'run.moved':
      change(`state = '${MOVED}', wake = NULL`);
      return;
    case 'run.paused':
      change(`state = 'paused', wake = NULL`);
      return;
    case 'run.resumed':
      change(`state = ?, wake = NULL`, event.isPaused ? 'paused' : 'running');
      return;
    case 'run.undoing':
      change(`state = 'running', code = NULL, elapsed = NULL, wake = NULL`);
      return;
    case 'run.retried':
      change(`state = 'running', code = NULL, elapsed = NULL`);
      return;
    case 'run.completed': {
      const { outcome } = event;
      const code = outcome.ok ? null : outcome.error.code;
      const state = outcome.ok ? 'succeeded' : 'failed';
      const heard = replicatedAtMs === undefined ? 0 : 1;
      const ended = [state, code, outcome.elapsedMs, heard];
      change('state = ?, code = ?, elapsed = ?, heard = ?, wake = NULL', ...ended);
      prepare(UNMOVED).run(run);
      return;
    }
    default:
  }
}
