/**
 * Checks the integrity of a journal, key-value store, state file or actor file in place. Nothing is created,
 * moved or locked.
 */
import fs from 'node:fs';
import type { DatabaseSync } from 'node:sqlite';
import { failure, type Result, success, type Timers } from '../contracts/index.ts';
import { damageOf } from './actors/actor-file.ts';
import type { Damage } from './journal/chain-verifier.ts';
import { readHeadFile } from './journal/head-file.ts';
import { checkJournalFile } from './journal/journal-file.ts';
import { isVersion1, rejectNewerJournal } from './journal/journal-schema.ts';
import { checkKeyValueFile } from './kv/key-value-file.ts';
import { openInPlace } from './sqlite/database-file.ts';
import { indicatesCorruption, isBusy, openFailure } from './sqlite/errors.ts';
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
      return neverWritten && !fs.existsSync(`${file}-wal`) ? { kind: 'missing' } : FILE_MISSING;
    }
    const integrity = await checkJournalFile(file, timers, { inPlace: true, verifyAll: true });
    if (integrity.kind === 'damaged') return integrity.damage;
    return { kind: 'sound', events: integrity.head.count };
  });
}

/** Verifies every entry of a key-value store. Fails with JOURNAL_CORRUPT or JOURNAL_UNAVAILABLE. */
export function inspectKeyValue(file: string): Promise<Result<Inspection>> {
  return inspect(file, async () => {
    if (!fs.existsSync(file))
      return fs.existsSync(`${file}-wal`) ? FILE_MISSING : { kind: 'missing' };
    return checkKeyValueFile(file, true) ?? { kind: 'sound' };
  });
}

/** Verifies every entry of a state file. Fails with JOURNAL_CORRUPT or JOURNAL_UNAVAILABLE. */
export function inspectState(file: string): Promise<Result<Inspection>> {
  return inspect(file, async () => {
    if (!fs.existsSync(file))
      return fs.existsSync(`${file}-wal`) ? FILE_MISSING : { kind: 'missing' };
    const content = readStateFile(file, true);
    return 'reason' in content ? content : { kind: 'sound' };
  });
}

/** Verifies an actor file, by default every row. Fails with JOURNAL_CORRUPT, JOURNAL_UNAVAILABLE or DATA_TOO_NEW. */
export function inspectActors(
  file: string,
  { isThorough = true } = {},
): Promise<Result<Inspection>> {
  return inspect(file, async () => {
    const reason = damageOf(file, { isThorough, inPlace: true });
    if (reason !== undefined) return { sequence: 1, reason };
    return { kind: fs.existsSync(file) ? 'sound' : 'missing' };
  });
}

/**
 * Whether a process has this database open for writing. An unreadable file counts as not in use.
 */
export async function isInUse(file: string): Promise<boolean> {
  const result = await inspect(file, async () => {
    if (!fs.existsSync(file)) return { kind: 'missing' };
    using database = openInPlace(file);
    database.prepare('SELECT name FROM sqlite_schema').all();
    return { kind: 'sound' };
  });
  return result.ok && result.value.kind === 'in use';
}

/**
 * Whether a journal was created in data format 1. Its table version does not tell, because the first release of format 2 upgraded the
 * tables before it failed on the events. Failures: DATA_TOO_NEW, JOURNAL_UNAVAILABLE.
 */
export async function journalOrigin(
  file: string,
): Promise<Result<'format 1' | 'later' | 'in use'>> {
  let isOld = false;
  const result = await inspect(file, async () => {
    try {
      using database = openInPlace(file);
      rejectNewerJournal(database);
      isOld = isVersion1(database) || isFirstRunWithoutTenant(database);
    } catch (thrown) {
      // The code that opens the journal reports its damage.
      if (!indicatesCorruption(thrown)) throw thrown;
    }
    return { kind: 'sound' };
  });
  if (!result.ok) return result;
  return success(result.value.kind === 'in use' ? 'in use' : isOld ? 'format 1' : 'later');
}

function isFirstRunWithoutTenant(database: DatabaseSync): boolean {
  const select = `SELECT event ->> '$.body.tenant' AS tenant FROM events WHERE event GLOB '*"type":"run.started"}' LIMIT 1`;
  return database.prepare(select).get()?.tenant === null;
}

const FILE_MISSING: Damage = { sequence: 1, reason: 'the database file is missing' };

/**
 * Reading through a write-ahead log creates an index file (`-shm`), which is removed afterwards
 * unless it already existed.
 */
async function inspect(
  file: string,
  check: () => Promise<Inspection | Damage>,
): Promise<Result<Inspection>> {
  const index = `${file}-shm`;
  const hadIndex = fs.existsSync(index);
  try {
    const result = await check();
    if ('kind' in result) return success(result);
    return failure('JOURNAL_CORRUPT', { file, ...result });
  } catch (thrown) {
    if (isBusy(thrown)) return success({ kind: 'in use' });
    return openFailure(thrown);
  } finally {
    if (!hadIndex) fs.rmSync(index, { force: true });
  }
}
