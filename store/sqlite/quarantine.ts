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
import { SIDECAR_SUFFIXES, syncFolder, writeFileDurably } from './database-file.ts';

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

interface Intent extends Recovered {
  readonly head?: ChainHead;
}

export const newFileOf = (file: string): string => `${file}.new`;
const intentFileOf = (file: string): string => `${file}-recovery`;

/** Removes a half-built database left by a crash. It holds no acknowledged data. */
export function removeUnfinished(file: string): void {
  for (const suffix of ['', ...SIDECAR_SUFFIXES])
    fs.rmSync(newFileOf(file) + suffix, { force: true });
}

/**
 * Replaces the database `file` with `<file>.new`, which must be complete and closed.
 * @throws file system errors, after which `finishReplacement` can resume
 */
export function replaceDamaged(
  file: string,
  found: { readonly sequence: number; readonly reason: string; readonly head?: ChainHead },
): Recovered {
  const intent: Intent = { ...found, setAside: freeName(`${file}.damaged-${found.sequence}`) };
  writeFileDurably(intentFileOf(file), JSON.stringify(intent));
  return finishReplacement(file) ?? intent;
}

/** Completes an interrupted replacement if its intent record exists. This is idempotent. */
export function finishReplacement(file: string): Recovered | undefined {
  if (!fs.existsSync(intentFileOf(file))) return undefined;
  const { head, ...recovered } = JSON.parse(fs.readFileSync(intentFileOf(file), 'utf8')) as Intent;
  if (fs.existsSync(newFileOf(file))) {
    for (const suffix of ['', ...SIDECAR_SUFFIXES])
      quarantine(file + suffix, recovered.setAside + suffix);
    if (head) createHeadFile(file, head);
    fs.renameSync(newFileOf(file), file);
    syncFolder(file);
  }
  fs.rmSync(intentFileOf(file));
  return recovered;
}

/**
 * Never overwrites a quarantined file: if `to` exists, `from` already belongs to the replacement.
 */
function quarantine(from: string, to: string): void {
  if (fs.existsSync(from) && !fs.existsSync(to)) fs.renameSync(from, to);
}

function freeName(wanted: string): string {
  const isTaken = (name: string): boolean =>
    ['', ...SIDECAR_SUFFIXES].some((suffix) => fs.existsSync(name + suffix));
  for (let copy = 1; copy <= 1_000; copy++) {
    const name = copy === 1 ? wanted : `${wanted}.${copy}`;
    if (!isTaken(name)) return name;
  }
  throw new Error(`${wanted} and 999 numbered variants already exist; delete some of them`);
}
