/**
 * The head file, `<file>-head`, records the chain head outside the database. SQLite treats a
 * truncated or deleted write-ahead log as one with fewer commits, so the database looks intact but
 * older. The head file reveals that loss.
 *
 * It is overwritten after each commit without fsync, which would double the cost of a commit. After
 * a power failure it may be older than the database but never newer, so it is a lower bound and
 * raises no false alarm.
 */

import { hash as digest } from 'node:crypto';
import fs from 'node:fs';
import { writeFileDurably } from '../sqlite/database-file.ts';
import type { ChainHead } from './hash-chain.ts';

const RECORD = /^skein-journal-head (\d{16}) ([0-9a-f]{64}) ([0-9a-f]{16})\n$/;

export const headFileOf = (file: string): string => `${file}-head`;

/** Encodes a chain head as the content of a head file. */
export function headRecord({ count, hash }: ChainHead): string {
  const fields = `${String(count).padStart(16, '0')} ${hash}`;
  return `skein-journal-head ${fields} ${digest('sha256', fields).slice(0, 16)}\n`;
}

/** Parses a head file. Returns undefined for any text that `headRecord` did not write. */
export function parseHeadRecord(text: string): ChainHead | undefined {
  const [, count, hash] = RECORD.exec(text) ?? [];
  if (count === undefined || hash === undefined) return undefined;
  const head = { count: Number(count), hash };
  return headRecord(head) === text ? head : undefined;
}

/** @throws file system errors, except for a missing file */
export function readHeadFile(file: string): ChainHead | 'missing' | 'damaged' {
  try {
    return parseHeadRecord(fs.readFileSync(headFileOf(file), 'latin1')) ?? 'damaged';
  } catch (thrown) {
    if ((thrown as { code?: unknown }).code === 'ENOENT') return 'missing';
    throw thrown;
  }
}

export const createHeadFile = (file: string, head: ChainHead): void =>
  writeFileDurably(headFileOf(file), headRecord(head));

export interface HeadFile {
  readonly write: (head: ChainHead) => void;
  readonly close: () => void;
}

/** Opens an existing head file. Each write overwrites the same bytes, within one disk sector. */
export function openHeadFile(file: string): HeadFile {
  const descriptor = fs.openSync(headFileOf(file), 'r+');
  return {
    write: (head) => {
      try {
        fs.writeSync(descriptor, headRecord(head), 0, 'latin1');
      } catch {
        // The events are durable regardless, and an older record is still a valid lower bound.
      }
    },
    close: () => fs.closeSync(descriptor),
  };
}
