/** Helpers that create, copy, damage and check on-disk journals and stores. */
import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterAll, expect } from 'vitest';
import type { RecordedEvent, Result } from '../../../contracts/index.ts';
import { realClock, realTimers } from '../../../host/index.ts';
import { openSqliteJournal, openSqliteKeyValue, type SqliteJournal } from '../../../store/index.ts';

export const SUFFIXES = ['', '-wal', '-shm', '-head'] as const;
export const STREAMS = ['a', 'b', 'c'] as const;

/** Creates a directory that is removed after the test file has run. */
export function temporaryFolder(): string {
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'skein-journal-'));
  afterAll(() => fs.rmSync(folder, { recursive: true, force: true }));
  return folder;
}

export function valueIn<T>(result: Result<T>): T {
  if (!result.ok) throw new Error(`expected success, found ${result.error.message}`);
  return result.value;
}
export const codeIn = (result: Result<unknown>): string => (result.ok ? 'ok' : result.error.code);

export const open = (file: string, onDamage: 'fail' | 'keep-prefix' = 'fail') =>
  openSqliteJournal({ file, clock: realClock, timers: realTimers, onDamage });

export const openStore = (file: string, onDamage: 'fail' | 'keep-readable' = 'fail') =>
  openSqliteKeyValue({ file, clock: realClock, timers: realTimers, onDamage });

/** Appends `count` events round-robin across the streams, each in its own transaction. */
export async function fill(journal: SqliteJournal, count: number): Promise<void> {
  for (let at = 0; at < count; at++) {
    const stream = STREAMS[at % STREAMS.length] as string;
    const body = { at, text: `event ${at} `.repeat(1 + (at % 5) * 10) };
    valueIn(await journal.append(stream, [{ type: 'noted', body }]));
  }
}

/** Returns all events of a journal in sequence order. */
export async function everything(journal: SqliteJournal): Promise<RecordedEvent[]> {
  const { events } = valueIn(await journal.follow('', 0));
  // Reading each stream must give the same events.
  for (const stream of new Set(events.map((event) => event.stream)))
    expect(valueIn(await journal.read(stream))).toEqual(
      events.filter((event) => event.stream === stream),
    );
  return [...events];
}

/**
 * Copies a database with its sidecar files. The copy is what a crash at this moment would leave.
 */
export function copyJournal(from: string, to: string): string {
  for (const suffix of SUFFIXES)
    if (fs.existsSync(from + suffix)) fs.copyFileSync(from + suffix, to + suffix);
  return to;
}

export function flipBit(file: string, { byte, bit }: { byte: number; bit: number }): void {
  const bytes = fs.readFileSync(file);
  bytes[byte] = (bytes[byte] as number) ^ (1 << bit);
  fs.writeFileSync(file, bytes);
}

/** Modifies the rows of a closed database directly. */
export function tamper(file: string, sql: string): void {
  using database = new DatabaseSync(file);
  database.exec(sql);
}

/** Lists the suffixes of the files whose names start with that of `file`. */
export const suffixesBeside = (file: string): string[] =>
  fs
    .readdirSync(path.dirname(file))
    .filter((name) => name.startsWith(path.basename(file)))
    .map((name) => name.slice(path.basename(file).length))
    .sort();

/**
 * Asserts that a damaged journal yields a typed failure, exactly the original events, or a prefix
 * of them that is reported as such.
 */
export async function expectTruthOrTypedFailure(
  file: string,
  truth: readonly RecordedEvent[],
): Promise<'refused' | 'recovered' | 'sound'> {
  const strict = await open(file);
  if (strict.ok) {
    expect(await everything(strict.value)).toEqual(truth);
    await strict.value.close();
    return 'sound';
  }
  expect(['JOURNAL_CORRUPT', 'JOURNAL_UNAVAILABLE']).toContain(strict.error.code);
  if (strict.error.code === 'JOURNAL_UNAVAILABLE') return 'refused';

  const { sequence } = strict.error.details as { sequence: number };
  const journal = valueIn(await open(file, 'keep-prefix'));
  expect(journal.recovered?.sequence).toBe(sequence);
  expect(await everything(journal)).toEqual(truth.slice(0, sequence - 1));
  expect(valueIn(await journal.verify())).toBe(Math.min(sequence - 1, truth.length));
  expect(codeIn(await journal.append('a', [{ type: 'next', body: null }]))).toBe('ok');
  await journal.close();
  const again = valueIn(await open(file));
  expect(again.recovered).toBeUndefined();
  await again.close();
  return 'recovered';
}
