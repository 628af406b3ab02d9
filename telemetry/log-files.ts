/**
 * A node's searchable log files: one JSON Lines file per ten minutes, to which all threads append.
 * The oldest files are deleted when the total size exceeds the limit.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import type { DestinationStream } from 'pino';
import type { Clock } from '../contracts/index.ts';
import { makeFolder } from '../host/index.ts';
import type { LogLine } from './log-line.ts';

/** The log folder in the data directory of a node or group. */
export const LOG_FOLDER = 'logs';
const BYTES_MAX = 256 * 1_048_576;
/** Bytes that one thread may write to one file. Further lines go only to stderr. */
const THREAD_BYTES_MAX = 16 * 1_048_576;
const FILE_MS = 600_000;
const OWNER_ONLY = 0o600;
const ENDING = '.jsonl';

/**
 * Appends to the log files in a folder. It never throws, because a full disk must not stop the
 * node. A file stays open only until the current task ends, because a log has no end at which to close it.
 */
export function logFiles(folder: string, clock: Clock): DestinationStream {
  let file = { period: Number.NaN, path: '', bytes: 0 };
  let descriptor: number | undefined;
  const close = (): void => {
    try {
      if (descriptor !== undefined) fs.closeSync(descriptor);
    } catch {
      // A network file system reports a failed write here.
    }
    descriptor = undefined;
  };
  return {
    write: (line) => {
      try {
        const nowMs = clock.wallMs();
        const period = Math.floor(nowMs / FILE_MS);
        if (period !== file.period) {
          close();
          file = { period, path: join(folder, fileAt(nowMs)), bytes: 0 };
          makeFolder(folder);
          removeOldest(folder);
        }
        file.bytes += line.length;
        if (file.bytes > THREAD_BYTES_MAX) return;
        if (descriptor === undefined) {
          descriptor = fs.openSync(file.path, 'a', OWNER_ONLY);
          queueMicrotask(close);
        }
        // One write per line keeps the lines of different threads apart:
        // https://man7.org/linux/man-pages/man2/open.2.html (O_APPEND)
        fs.writeSync(descriptor, line);
      } catch {
        // The line still goes to stderr.
      }
    },
  };
}

/** Returns the name of the file for a time. Names sort chronologically. */
export const fileAt = (ms: number): string =>
  `${new Date(Math.floor(ms / FILE_MS) * FILE_MS).toISOString().slice(0, 16).replace(':', '-')}${ENDING}`;

/** Lists the log files of a folder, oldest first. */
export const filesIn = (folder: string): readonly string[] =>
  fs.existsSync(folder)
    ? fs
        .readdirSync(folder)
        .filter((name) => name.endsWith(ENDING))
        .sort()
    : [];

/**
 * Deletes the files whose lines are all older than a time.
 * @throws file system errors
 */
export function removeLogsBefore(folder: string, beforeMs: number): void {
  const kept = fileAt(Math.max(0, beforeMs));
  for (const name of filesIn(folder))
    if (name < kept) fs.rmSync(join(folder, name), { force: true });
}

function removeOldest(folder: string): void {
  let bytes = 0;
  for (const name of filesIn(folder).toReversed()) {
    const path = join(folder, name);
    bytes += fs.statSync(path, { throwIfNoEntry: false })?.size ?? 0;
    if (bytes > BYTES_MAX) fs.rmSync(path, { force: true });
  }
}

/** A cursor into the log files of a folder. */
export interface LogCursor {
  /** Older lines are skipped. */
  readonly sinceMs: number;
  readonly file: string;
  /** The byte offset in `file`. */
  readonly offset: number;
}

const CHUNK_BYTES = 262_144;

/**
 * Reads the next batch of lines after a cursor, in file order. Returns undefined if there are none
 * yet.
 */
export async function linesAfter(
  folder: string,
  place: LogCursor,
): Promise<{ readonly items: readonly LogLine[]; readonly place: LogCursor } | undefined> {
  const first = place.file === '' ? fileAt(place.sinceMs) : place.file;
  for (const file of filesIn(folder).filter((name) => name >= first)) {
    const offset = file === place.file ? place.offset : 0;
    const piece = Buffer.alloc(CHUNK_BYTES);
    const descriptor = fs.openSync(join(folder, file), 'r');
    const bytes = fs.readSync(descriptor, piece, 0, CHUNK_BYTES, offset);
    fs.closeSync(descriptor);
    const end = piece.subarray(0, bytes).lastIndexOf(NEWLINE) + 1;
    // Skip a line that is longer than the read buffer.
    const taken = end > 0 ? end : bytes === CHUNK_BYTES ? bytes : 0;
    if (taken === 0) continue;
    const since = new Date(place.sinceMs).toISOString();
    const lines = piece
      .toString('utf8', 0, end)
      .split('\n')
      .flatMap((text) => parsed(text) ?? []);
    const items = lines.filter(({ time }) => time >= since);
    return { items, place: { ...place, file, offset: offset + taken } };
  }
  return undefined;
}
const NEWLINE = 10;

/** Returns undefined for a line that a full disk truncated. */
export function parsed(text: string): LogLine | undefined {
  try {
    return JSON.parse(text) as LogLine;
  } catch {
    return undefined;
  }
}
