/**
 * Checks the integrity of a journal, key-value store or state file in place. Nothing is created,
 * moved or locked.
 */
import fs from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { failure, type Result, success, type Timers } from '../contracts/index.ts';
import type { Damage } from './journal/chain-verifier.ts';
import { readHeadFile } from './journal/head-file.ts';
import { isFirst, JOURNAL_SHAPE, judgeJournal } from './journal/journal-file.ts';
import { judgeKeyValue } from './kv/key-value-file.ts';
import { openUntouched, refuseLater } from './sqlite/database-file.ts';
import { isBusy, notOpened, speaksOfContent } from './sqlite/errors.ts';
import { readStateFile } from './state/state-file.ts';

/**
 * The result of an inspection: the file does not exist yet, a process is writing it, or it is valid
 * (`sound`).
 */
export type Inspection =
  | { readonly kind: 'missing' }
  | { readonly kind: 'in use' }
  | { readonly kind: 'sound'; readonly events?: number };

/** Verifies every hash and sequence. Fails with JOURNAL_CORRUPT or JOURNAL_UNAVAILABLE. */
export function inspectJournal(file: string, timers: Timers): Promise<Result<Inspection>> {
  return inspect(file, async () => {
    if (!fs.existsSync(file)) {
      const head = readHeadFile(file);
      const neverWritten = head === 'missing' || (typeof head === 'object' && head.count === 0);
      return neverWritten && !fs.existsSync(`${file}-wal`) ? { kind: 'missing' } : GONE;
    }
    const judgement = await judgeJournal(file, timers, { isUntouched: true, isAll: true });
    if (judgement.kind === 'damaged') return judgement.damage;
    return { kind: 'sound', events: judgement.head.count };
  });
}

/** Verifies every entry of a key-value store. Fails with JOURNAL_CORRUPT or JOURNAL_UNAVAILABLE. */
export function inspectKeyValue(file: string): Promise<Result<Inspection>> {
  return inspect(file, async () => {
    if (!fs.existsSync(file)) return fs.existsSync(`${file}-wal`) ? GONE : { kind: 'missing' };
    return judgeKeyValue(file, true) ?? { kind: 'sound' };
  });
}

/** Verifies every entry of a state file. Fails with JOURNAL_CORRUPT or JOURNAL_UNAVAILABLE. */
export function inspectState(file: string): Promise<Result<Inspection>> {
  return inspect(file, async () => {
    if (!fs.existsSync(file)) return fs.existsSync(`${file}-wal`) ? GONE : { kind: 'missing' };
    const content = readStateFile(file, true);
    return 'reason' in content ? content : { kind: 'sound' };
  });
}

/**
 * Whether a process has this database open for writing. An unreadable file counts as not in use.
 */
export async function isInUse(file: string): Promise<boolean> {
  const seen = await inspect(file, async () => {
    if (!fs.existsSync(file)) return { kind: 'missing' };
    using database = openUntouched(file);
    database.prepare('SELECT name FROM sqlite_schema').all();
    return { kind: 'sound' };
  });
  return seen.ok && seen.value.kind === 'in use';
}

/**
 * Whether a journal was created in data format 1. Its table version does not tell, because the first release of format 2 upgraded the
 * tables before it failed on the events. Failures: DATA_TOO_NEW, JOURNAL_UNAVAILABLE.
 */
export async function journalOrigin(
  file: string,
): Promise<Result<'format 1' | 'later' | 'in use'>> {
  let isOld = false;
  const seen = await inspect(file, async () => {
    try {
      using database = openUntouched(file);
      refuseLater(database, JOURNAL_SHAPE);
      isOld = isFirst(database) || isFirstRunWithoutTenant(database);
    } catch (thrown) {
      // The code that opens the journal reports its damage.
      if (!speaksOfContent(thrown)) throw thrown;
    }
    return { kind: 'sound' };
  });
  if (!seen.ok) return seen;
  return success(seen.value.kind === 'in use' ? 'in use' : isOld ? 'format 1' : 'later');
}

function isFirstRunWithoutTenant(database: DatabaseSync): boolean {
  const select = `SELECT event ->> '$.body.tenant' AS tenant FROM events WHERE event GLOB '*"type":"run.started"}' LIMIT 1`;
  return database.prepare(select).get()?.tenant === null;
}

const GONE: Damage = { sequence: 1, reason: 'the database file is missing' };

/**
 * Reading through a write-ahead log creates an index file (`-shm`), which is removed afterwards
 * unless it already existed.
 */
async function inspect(
  file: string,
  look: () => Promise<Inspection | Damage>,
): Promise<Result<Inspection>> {
  const index = `${file}-shm`;
  const hadIndex = fs.existsSync(index);
  try {
    const seen = await look();
    if ('kind' in seen) return success(seen);
    return failure('JOURNAL_CORRUPT', { file, ...seen });
  } catch (thrown) {
    if (isBusy(thrown)) return success({ kind: 'in use' });
    return notOpened(thrown);
  } finally {
    if (!hadIndex) fs.rmSync(index, { force: true });
  }
}
