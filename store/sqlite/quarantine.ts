/**
 * Replaces a damaged database so that a crash leaves either the old state or a replacement that the
 * next open completes. The damaged files are never deleted. They are renamed to
 * `<file>.damaged-<sequence>`, where SQLite can still open them.
 *
 * The steps are: build `<file>.new`, write the intent record (the commit point), rename the old
 * files, write the head file, rename `<file>.new` to `<file>`, and remove the intent record.
 */
import fs from 'node:fs';
import type { ChainHead } from '../journal/hash-chain.ts';
import { createHeadFile } from '../journal/head-file.ts';
import { COMPANIONS, syncFolder, writeFileDurably } from './database-file.ts';

/** Describes a recovery from damage. */
export interface Recovered {
  /** The first event or entry that was lost. Everything before it was kept. */
  readonly sequence: number;
  readonly reason: string;
  /**
   * The path of the quarantined database. Its sidecar files have the same name with their suffix.
   */
  readonly setAside: string;
}

interface Note extends Recovered {
  readonly head?: ChainHead;
}

export const newFileOf = (file: string): string => `${file}.new`;
const noteOf = (file: string): string => `${file}-recovery`;

/** Removes a half-built database left by a crash. It holds no acknowledged data. */
export function removeUnfinished(file: string): void {
  for (const suffix of ['', ...COMPANIONS]) fs.rmSync(newFileOf(file) + suffix, { force: true });
}

/**
 * Replaces the database `file` with `<file>.new`, which must be complete and closed.
 * @throws file system errors, after which `finishReplacement` can resume
 */
export function replaceDamaged(
  file: string,
  found: { readonly sequence: number; readonly reason: string; readonly head?: ChainHead },
): Recovered {
  const note: Note = { ...found, setAside: freeName(`${file}.damaged-${found.sequence}`) };
  writeFileDurably(noteOf(file), JSON.stringify(note));
  return finishReplacement(file) ?? note;
}

/** Completes an interrupted replacement if its intent record exists. This is idempotent. */
export function finishReplacement(file: string): Recovered | undefined {
  if (!fs.existsSync(noteOf(file))) return undefined;
  const { head, ...recovered } = JSON.parse(fs.readFileSync(noteOf(file), 'utf8')) as Note;
  if (fs.existsSync(newFileOf(file))) {
    for (const suffix of ['', ...COMPANIONS]) moveAside(file + suffix, recovered.setAside + suffix);
    if (head) createHeadFile(file, head);
    fs.renameSync(newFileOf(file), file);
    syncFolder(file);
  }
  fs.rmSync(noteOf(file));
  return recovered;
}

/**
 * Never overwrites a quarantined file: if `to` exists, `from` already belongs to the replacement.
 */
function moveAside(from: string, to: string): void {
  if (fs.existsSync(from) && !fs.existsSync(to)) fs.renameSync(from, to);
}

function freeName(wanted: string): string {
  const isTaken = (name: string): boolean =>
    ['', ...COMPANIONS].some((suffix) => fs.existsSync(name + suffix));
  for (let copy = 1; copy <= 1_000; copy++) {
    const name = copy === 1 ? wanted : `${wanted}.${copy}`;
    if (!isTaken(name)) return name;
  }
  throw new Error(`${wanted} and 999 numbered variants already exist; delete some of them`);
}
