/**
 * Formats 1 and 2 must be converted before a node can make its checks. A copy of what the conversion
 * changes lets a refused start put the directory back. Functions throw file system errors.
 */
import fs from 'node:fs';
import { basename, dirname, join, relative } from 'node:path';
import { memberListsOf, readClusterPlace } from '../../../cluster/index.ts';
import { makeFolder } from '../../../host/index.ts';
import { syncFolder } from '../../../store/index.ts';
import { nodeDirsIn } from '../last-start.ts';
import { namesIn } from './format-1/layout.ts';

/** Backups leave out names with this ending. */
const COPY = 'migration-copy.partial';
/** The copy has this name while it is put back, so that the next start can complete that. */
const RESTORING = 'migration-undo.partial';
const DROPPED = 'migration-done.partial';
/** Keys, member lists, halt orders, logs and the operator's files are never rolled back. */
const CONVERTED =
  /^((accounts|actors|actor-partitions|journal|kv|memories|node-logs|partitions|runs|state)\.db(-wal|-shm|-head)?|(format|last-start|cluster-config|stream-marks)\.json|format-1|skills|nats)$/;

const remove = (path: string): void => fs.rmSync(path, { recursive: true, force: true });

export const hasRollbackCopy = (dataDir: string): boolean =>
  [COPY, RESTORING, DROPPED].some((name) => fs.existsSync(join(dataDir, name)));

/** Leaves no copy if it fails. */
export function makeRollbackCopy(dataDir: string): void {
  try {
    for (const path of convertedIn(dataDir)) mirror(join(dataDir, path), join(dataDir, COPY, path));
  } catch (thrown) {
    dropRollbackCopy(dataDir);
    throw thrown;
  }
}

/** Makes the conversion final. */
export function dropRollbackCopy(dataDir: string): void {
  const dropped = join(dataDir, DROPPED);
  remove(dropped);
  if (!fs.existsSync(join(dataDir, COPY))) return;
  // A process that is killed meanwhile must not leave part of a copy for its supervisor to put back.
  fs.renameSync(join(dataDir, COPY), dropped);
  remove(dropped);
}

/** Call this before the state in NATS is converted, which cannot be undone if others use that NATS. */
export function dropRollbackCopyIfShared(dataDir: string): void {
  if (sharesNats(dataDir)) dropRollbackCopy(dataDir);
}

/** Only the process that has made the copy may call this, once it has closed the stores and its nats-server. */
export function rollBack(dataDir: string): void {
  if (!fs.existsSync(join(dataDir, COPY))) return;
  fs.renameSync(join(dataDir, COPY), join(dataDir, RESTORING));
  syncFolder(join(dataDir, RESTORING));
  settleRollback(dataDir);
}

/** Completes a rollback that has begun, and otherwise drops the copy. */
export function settleRollback(dataDir: string): void {
  const copy = join(dataDir, RESTORING);
  if (fs.existsSync(copy)) {
    const paths = new Set([...convertedIn(dataDir), ...convertedIn(copy)]);
    if (sharesNats(dataDir)) paths.delete('nats');
    // An earlier release refuses a converted journal, and so a directory that is half restored.
    const rankOf = (path: string): number => Number(basename(path) === 'journal.db');
    for (const path of [...paths].sort((a, b) => rankOf(a) - rankOf(b)))
      mirror(join(copy, path), join(dataDir, path));
    fs.renameSync(copy, join(dataDir, COPY));
    syncFolder(copy);
  }
  dropRollbackCopy(dataDir);
}

function sharesNats(dataDir: string): boolean {
  const place = readClusterPlace(dataDir);
  if (!place.ok || place.value?.nats !== undefined) return true;
  return memberListsOf(dataDir).own.some(({ kind }) => kind === 'group');
}

const convertedIn = (root: string): readonly string[] =>
  nodeDirsIn(root).flatMap((dir) =>
    namesIn(dir)
      .filter((name) => CONVERTED.test(name))
      .map((name) => relative(root, join(dir, name))),
  );

/** Makes `to` durably equal to `from`. Its folders stay in place, because they may be links or mount points. */
function mirror(from: string, to: string): void {
  const source = fs.statSync(from, { throwIfNoEntry: false });
  makeFolder(source?.isDirectory() ? to : dirname(to));
  if (!source) remove(to);
  for (const name of new Set([...namesIn(to), ...namesIn(from)]))
    mirror(join(from, name), join(to, name));
  if (source?.isFile()) {
    fs.copyFileSync(from, to, fs.constants.COPYFILE_FICLONE);
    const descriptor = fs.openSync(to, 'r');
    try {
      fs.fsyncSync(descriptor);
    } finally {
      fs.closeSync(descriptor);
    }
  }
  syncFolder(to);
}
