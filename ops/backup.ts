/**
 * A copy of a data directory that is in use. It is a data directory itself: what was under way goes on from there, as it does after a loss of power.
 * Each database is copied as of one moment, the nodes of a group before what they share; everything else is written whole or not at all.
 */

import { constants, existsSync } from 'node:fs';
import { copyFile, readdir, rm, stat } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { failure, type Result, reasonOf, success } from '../contracts/index.ts';
import { makeFolder, pidIn, whilePaused } from '../host/index.ts';
import type { BackedUp } from '../runtime/index.ts';
import { refuseNewerData } from '../runtime/index.ts';
import { copyDatabase } from '../store/index.ts';

/** One node of a group: whoever may read its databases copies them. */
export interface NodeBackup {
  readonly name: string;
  readonly backUp: (folder: string) => Promise<Result<BackedUp>>;
}

/** What is made anew, speaks of processes, or stands beside a database. */
const LEFT_OUT =
  /^(nodes|logs|reports|migration\.lock|(runs|accounts)\.db.*|.*\.pid|.*\.partial|.*\.new|.*\.db-(wal|shm|journal|head))$/;
const DATABASE = /\.db$/;

/** `folder` must not be there, and is not when it fails. Failures: FILE_UNWRITABLE, and those of the nodes. */
export async function backUp(
  dataDir: string,
  folder: string,
  nodes: readonly NodeBackup[] = [],
): Promise<Result<BackedUp>> {
  // A newer format may have files that this release would copy wrongly, or leave out.
  const accepted = refuseNewerData(dataDir);
  if (!accepted.ok) return accepted;
  if (!relative(dataDir, folder).startsWith('..'))
    return unwritable(folder, 'it is inside the folder that is to be copied');
  try {
    if (!makeFolder(folder)) return unwritable(folder, 'it is there already');
  } catch (thrown) {
    return unwritable(folder, reasonOf(thrown));
  }
  const copied = await copyAll(dataDir, folder, nodes);
  if (!copied.ok) await rm(folder, { recursive: true, force: true });
  return copied;
}

async function copyAll(
  dataDir: string,
  folder: string,
  nodes: readonly NodeBackup[],
): Promise<Result<BackedUp>> {
  const parts: BackedUp[] = [];
  for (const { name, backUp: copy } of nodes) {
    const copied = await copy(join(folder, 'nodes', name));
    if (!copied.ok) return copied;
    parts.push(copied.value);
  }
  try {
    parts.push(await copyFolder(dataDir, folder, LEFT_OUT));
    return success(sumOf(parts));
  } catch (thrown) {
    return unwritable(folder, reasonOf(thrown));
  }
}

/** Of a group that does not run. */
export async function stoppedNodes(dataDir: string): Promise<readonly NodeBackup[]> {
  const names = await readdir(join(dataDir, 'nodes')).catch(() => []);
  return names.map((name) => ({
    name,
    backUp: (folder) => backUp(join(dataDir, 'nodes', name), folder),
  }));
}

async function copyFolder(from: string, to: string, leftOut?: RegExp): Promise<BackedUp> {
  makeFolder(to);
  const parts: BackedUp[] = [];
  const entries = await readdir(from, { withFileTypes: true }).catch((thrown: unknown) => {
    if (!existsSync(from)) return [];
    throw thrown;
  });
  for (const entry of entries) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (leftOut?.test(entry.name)) continue;
    if (entry.isFile()) parts.push(await copyOne(source, target));
    if (!entry.isDirectory()) continue;
    // What a server has not written yet is what a loss of power would take.
    const server = pidIn(join(source, 'nats-server.pid'));
    parts.push(await whilePaused(server, 'nats-server', () => copyFolder(source, target)));
  }
  return sumOf(parts);
}

const sumOf = (parts: readonly BackedUp[]): BackedUp => ({
  files: parts.reduce((sum, { files }) => sum + files, 0),
  bytes: parts.reduce((sum, { bytes }) => sum + bytes, 0),
});

async function copyOne(from: string, to: string): Promise<BackedUp> {
  const flags = constants.COPYFILE_FICLONE | constants.COPYFILE_EXCL;
  try {
    if (DATABASE.test(from)) await copyDatabase(from, to);
    else await copyFile(from, to, flags);
    return { files: 1, bytes: (await stat(to)).size };
  } catch (thrown) {
    // Files of runs come and go.
    if (!existsSync(from)) return { files: 0, bytes: 0 };
    throw thrown;
  }
}

const unwritable = (file: string, reason: string) => failure('FILE_UNWRITABLE', { file, reason });
