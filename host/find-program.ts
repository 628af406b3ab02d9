/**
 * Finds a program that Skein runs but does not ship. It searches PATH and the usual server folders,
 * and otherwise unpacks the Debian package into the user's cache. It needs no root and installs
 * nothing.
 */

import { type ExecFileOptions, execFile } from 'node:child_process';
import { constants, existsSync } from 'node:fs';
import { access, mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { basename, delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { failure, type Result, reasonOf, success } from '../contracts/index.ts';
import { makeFolder } from './make-folder.ts';
import { cacheFolder } from './user.ts';

export interface WantedProgram {
  readonly program: string;
  readonly debianPackage: string;
  /** Default: `$XDG_CACHE_HOME/skein`, `~/.cache/skein` or a private temporary folder. */
  readonly cacheDir?: string;
  /** Downloads the package if the program is not found. Default: true. */
  readonly isFetched?: boolean;
  readonly env?: Readonly<Record<string, string | undefined>>;
}

const run = (file: string, args: readonly string[], options: ExecFileOptions): Promise<unknown> =>
  promisify(execFile)(file, args, options);
const SERVER_FOLDERS = ['/usr/local/sbin', '/usr/sbin', '/usr/local/bin', '/usr/bin'];
const UNPACKED_FOLDERS = ['usr/bin', 'usr/sbin'];
const DOWNLOAD_TIMEOUT_MS = 120_000;

/**
 * Returns the path of a program. Fails with PROGRAM_MISSING, which includes the command to install
 * it.
 */
export async function findProgram(wanted: WantedProgram): Promise<Result<string>> {
  const { program, debianPackage, env = process.env } = wanted;
  const missing = (reason: string) =>
    failure('PROGRAM_MISSING', { program, package: debianPackage, reason });
  const path = (env.PATH ?? '').split(delimiter).filter((folder) => folder !== '');
  const installed = await firstExecutable([...path, ...SERVER_FOLDERS], program);
  if (installed !== undefined) return success(installed);
  try {
    const cache = wanted.cacheDir ?? cacheFolder(env.XDG_CACHE_HOME);
    const unpacked = join(cache, debianPackage);
    const folders = UNPACKED_FOLDERS.map((folder) => join(unpacked, folder));
    const cached = await firstExecutable(folders, program);
    if (cached !== undefined) return success(cached);
    if (wanted.isFetched === false) return missing('downloading is disabled');
    await unpackDebian(debianPackage, cache, unpacked);
    const fetched = await firstExecutable(folders, program);
    return fetched ? success(fetched) : missing(`the package does not contain ${program}`);
  } catch (thrown) {
    return missing(reasonOf(thrown));
  }
}

/**
 * Returns whether an optional program exists. Programs in the comma-separated
 * `SKEIN_HIDDEN_PROGRAMS` count as missing, to test a machine without them.
 */
export const hasProgram = (file: string): boolean =>
  !HIDDEN.has(basename(file)) && existsSync(file);

const HIDDEN: ReadonlySet<string> = new Set(process.env.SKEIN_HIDDEN_PROGRAMS?.split(','));

async function firstExecutable(
  folders: readonly string[],
  program: string,
): Promise<string | undefined> {
  for (const folder of folders) {
    const file = join(folder, program);
    const isRunnable = await access(file, constants.X_OK).then(
      () => true,
      () => false,
    );
    if (isRunnable && hasProgram(file)) return file;
  }
  return undefined;
}

/**
 * Unpacks into a temporary folder and renames it, so that concurrent or interrupted downloads do no
 * harm.
 */
async function unpackDebian(debianPackage: string, cache: string, place: string): Promise<void> {
  makeFolder(cache);
  const work = await mkdtemp(join(cache, 'download-'));
  try {
    await download(debianPackage, work);
    const [file] = (await readdir(work)).filter((name) => name.endsWith('.deb'));
    if (file === undefined) throw new Error(`apt-get download ${debianPackage} produced no file`);
    const tree = join(work, 'tree');
    await run('dpkg', ['-x', join(work, file), tree], { timeout: DOWNLOAD_TIMEOUT_MS });
    await rename(tree, place).catch((thrown: { readonly code?: string }) => {
      if (thrown.code !== 'ENOTEMPTY' && thrown.code !== 'EEXIST') throw thrown;
    });
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

/** If the machine has no package lists, they are fetched into the download folder. */
async function download(debianPackage: string, work: string): Promise<void> {
  const at = { cwd: work, timeout: DOWNLOAD_TIMEOUT_MS };
  if (HIDDEN.has('apt-get')) throw new Error('apt-get is not available');
  try {
    await run('apt-get', ['download', debianPackage], at);
  } catch {
    makeFolder(join(work, 'lists/partial'));
    const own = ['-o', `Dir::State::Lists=${join(work, 'lists')}`, '-o', `Dir::Cache=${work}`];
    await run('apt-get', [...own, 'update'], at);
    await run('apt-get', [...own, 'download', debianPackage], at);
  }
}
