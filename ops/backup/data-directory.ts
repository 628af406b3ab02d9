/**
 * Backs up a data directory while it is in use. The backup is itself a data directory, and work in
 * progress resumes from it as after a power failure. Each database is a point-in-time snapshot, and
 * the nodes of a group are copied before their shared data, so that JetStream has everything that a
 * journal has. All other files are written atomically, so a plain copy is safe.
 */

import { constants, existsSync } from 'node:fs';
import { copyFile, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { basename, dirname, join, relative } from 'node:path';
import { CLUSTER_JSON, readClusterPlace } from '../../cluster/index.ts';
import {
  failure,
  omitStoreCredentials,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { makeFolder, pidIn, realClock, realRandom, whilePaused } from '../../host/index.ts';
import { LAST_START_FILE, refuseNewerData } from '../../runtime/data-directory/index.ts';
import type { BackedUp } from '../../runtime/index.ts';
import { copyDatabase, isMessageBlock, liveMessageReader } from '../../store/index.ts';
import { withoutUserInfo } from '../../transport/index.ts';

/** One node of a group. The process that can read its databases makes the copy. */
export interface NodeBackup {
  readonly name: string;
  readonly backUp: (folder: string) => Promise<Result<BackedUp>>;
}

/** Excludes derived files, process state, the side files of databases, and what an earlier backup added. */
export const EXCLUDED =
  /^(nodes|logs|reports|streams|(backup|last-backup|failed-starts)\.json|(migration|member-keys|api-keys)\.lock|(runs|partitions|actor-partitions|node-logs|accounts)\.db.*|.*\.pid|.*\.partial|.*\.new|.*\.db-(wal|shm|journal|head))$/;
/** A folder of the data directory, through which a node hands its copy to a command. It is excluded too. */
export const STAGING_FOLDER = /^backup-[\w-]+\.partial$/;
/** Returns a new path of that form. */
export const stagingFolderIn = (folder: string): string =>
  join(folder, `backup-${Buffer.from(realRandom.bytes(8)).toString('hex')}.partial`);
const OWNER_ONLY = 0o600;
export const DATABASE = /\.db$/;
/** A file of the server that is this old is copied ahead. Any later write then changes its time. */
export const SETTLED_MS = 2_000;

/**
 * `folder` must not exist, and is removed on failure. Fails with FILE_UNWRITABLE, or as a node's
 * backup does.
 */
export async function backUp(
  dataDir: string,
  folder: string,
  nodes: readonly NodeBackup[] = [],
): Promise<Result<BackedUp>> {
  // A newer format may have files that this release would copy wrongly, or leave out.
  const accepted = refuseNewerData(dataDir);
  if (!accepted.ok) return accepted;
  const outside = refuseInside(dataDir, folder);
  if (!outside.ok && !STAGING_FOLDER.test(relative(dataDir, folder))) return outside;
  try {
    if (!makeFolder(folder)) return unwritable(folder, 'the target already exists');
  } catch (thrown) {
    return unwritable(folder, reasonOf(thrown));
  }
  const copied = await copyAll(dataDir, folder, nodes);
  if (!copied.ok) await rm(folder, { recursive: true, force: true });
  return copied;
}

/** Fails with FILE_UNWRITABLE if the copy would contain itself. */
export const refuseInside = (dataDir: string, folder: string): Result<void> =>
  relative(dataDir, folder).startsWith('..')
    ? success(undefined)
    : unwritable(folder, 'the target is inside the data directory');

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
    parts.push(await copyFolder(dataDir, folder, EXCLUDED));
    return success(sumOf(parts));
  } catch (thrown) {
    return unwritable(folder, reasonOf(thrown));
  }
}

/** Returns the backup functions for the nodes of a stopped group. */
export async function stoppedNodes(dataDir: string): Promise<readonly NodeBackup[]> {
  const names = await readdir(join(dataDir, 'nodes')).catch(() => []);
  return names.map((name) => ({
    name,
    backUp: (folder) => backUp(join(dataDir, 'nodes', name), folder),
  }));
}

async function copyFolder(from: string, to: string, excluded?: RegExp): Promise<BackedUp> {
  makeFolder(to);
  const parts: BackedUp[] = [];
  const entries = await readdir(from, { withFileTypes: true }).catch((thrown: unknown) => {
    if (!existsSync(from)) return [];
    throw thrown;
  });
  // The server comes last, so that it has everything that the other files have seen of it.
  entries.sort((a, b) => Number(a.name === 'nats') - Number(b.name === 'nats'));
  for (const entry of entries) {
    const [source, target] = [join(from, entry.name), join(to, entry.name)];
    if (excluded?.test(entry.name)) continue;
    if (entry.isFile())
      parts.push(await copyOne(source, target, excluded ? copyOwnFile : copyPlainFile));
    if (!entry.isDirectory()) continue;
    const isServer = excluded !== undefined && entry.name === 'nats';
    parts.push(await (isServer ? copyServer(source, target) : copyFolder(source, target)));
  }
  return sumOf(parts);
}

/**
 * Copies the managed nats-server's folder as of one moment. The cluster is unavailable while the
 * server is paused, so the files that have not changed recently are copied before that.
 */
async function copyServer(from: string, to: string): Promise<BackedUp> {
  const read = await serverReader(from);
  const copyBlock = async (source: string, target: string): Promise<void> =>
    writeFile(target, await read(source), { flag: 'wx', mode: OWNER_ONLY });
  const copy = async (name: string): Promise<BackedUp> => {
    makeFolder(dirname(join(to, name)));
    return copyOne(
      join(from, name),
      join(to, name),
      isMessageBlock(name) ? copyBlock : copyPlainFile,
    );
  };
  const settledMs = realClock.wallMs() - SETTLED_MS;
  const early = new Map<string, BackedUp & { readonly changedMs: number }>();
  // The running server may delete a folder while it is listed.
  for (const [name, { changedMs }] of await filesIn(from).catch(() => []))
    if (changedMs < settledMs) early.set(name, { ...(await copy(name)), changedMs });
  return whilePaused(pidIn(join(from, 'nats-server.pid')), 'nats-server', async () => {
    const now = await filesIn(from);
    for (const [name, { changedMs }] of early) {
      if (now.get(name)?.changedMs === changedMs) continue;
      early.delete(name);
      await rm(join(to, name), { force: true });
    }
    const parts: BackedUp[] = [];
    for (const name of now.keys()) parts.push(early.get(name) ?? (await copy(name)));
    return sumOf(parts);
  });
}

/** Returns a function that reads a file of the server without the messages that have been deleted by now. */
export async function serverReader(folder: string): Promise<(file: string) => Promise<Buffer>> {
  const names = await readdir(folder, { recursive: true }).catch(() => []);
  return liveMessageReader(
    names.map((name) => join(folder, name)),
    realClock.wallMs(),
  );
}

/** Returns the size of each file below a folder and when it last changed, by its relative path. */
export async function filesIn(folder: string) {
  const files = new Map<string, { readonly changedMs: number; readonly bytes: number }>();
  for (const entry of await readdir(folder, { recursive: true, withFileTypes: true })) {
    const path = join(entry.parentPath, entry.name);
    if (!entry.isFile()) continue;
    const { ctimeMs: changedMs, size: bytes } = await stat(path);
    files.set(relative(folder, path), { changedMs, bytes });
  }
  return files;
}

const sumOf = (parts: readonly BackedUp[]): BackedUp => ({
  files: parts.reduce((sum, { files }) => sum + files, 0),
  bytes: parts.reduce((sum, { bytes }) => sum + bytes, 0),
});

const copyPlainFile = (from: string, to: string): Promise<void> =>
  copyFile(from, to, constants.COPYFILE_FICLONE | constants.COPYFILE_EXCL);

/** Copies a file at the top of a data directory. A database further down belongs to a run, and is not opened. */
async function copyOwnFile(from: string, to: string): Promise<void> {
  if (DATABASE.test(from)) return copyDatabase(from, to);
  const edited = await withoutCredentials(from);
  return edited ? writeFile(to, edited, { flag: 'wx', mode: OWNER_ONLY }) : copyPlainFile(from, to);
}

/**
 * Leaves out the credentials of the blob store, and the NATS password that an earlier release has
 * stored. Returns undefined for a file that is copied as it is.
 */
export async function withoutCredentials(file: string): Promise<Buffer | undefined> {
  if (basename(file) === LAST_START_FILE) {
    const text = await readFile(file, 'utf8');
    // It is edited as text, so that a damaged file is still copied, and still without them.
    return Buffer.from(text.replace(/(?<="store"\s*:\s*")(?:[^"\\]|\\.)*/g, omitStoreCredentials));
  }
  const read = basename(file) === CLUSTER_JSON ? readClusterPlace(dirname(file)) : undefined;
  if (!read?.ok || !read.value?.nats?.includes('@')) return undefined;
  const place = { ...read.value, nats: withoutUserInfo(read.value.nats) };
  return Buffer.from(`${JSON.stringify(place, null, 2)}\n`);
}

async function copyOne(
  from: string,
  to: string,
  copy: (from: string, to: string) => Promise<unknown>,
): Promise<BackedUp> {
  try {
    await copy(from, to);
    return { files: 1, bytes: (await stat(to)).size };
  } catch (thrown) {
    // Workspace files of runs can be deleted during the backup.
    if (!existsSync(from)) return { files: 0, bytes: 0 };
    throw thrown;
  }
}

const unwritable = (file: string, reason: string) => failure('FILE_UNWRITABLE', { file, reason });
