/** Maps file system errors to typed failures that reveal nothing outside the workspace. */
import type { BigIntStats } from 'node:fs';
import { type Failure, failure, type Result, success } from '../../contracts/index.ts';
import { printable } from '../printable.ts';

export interface FileInfo {
  readonly kind: 'file' | 'folder';
  readonly bytes: number;
  readonly inode: bigint;
}

const PATH_SHOWN = 200;

/** Creates a refusal, which the jail throws and `resultOf` returns. */
export const refuse = (path: string, reason: string): Failure =>
  failure('PATH_REFUSED', { path: printable(path, PATH_SHOWN), reason });

/** Accepts a folder or a regular file with a single hard link, and refuses everything else. */
export function fileInfoOf(path: string, stats: BigIntStats): FileInfo {
  if (stats.isDirectory()) return { kind: 'folder', bytes: 0, inode: stats.ino };
  if (!stats.isFile()) throw refuse(path, 'it is not a regular file');
  if (stats.nlink !== 1n) throw refuse(path, 'it has more than one hard link');
  return { kind: 'file', bytes: Number(stats.size), inode: stats.ino };
}

const NOT_FOUND_CODES = new Set(['ENOENT', 'ENOTDIR', 'ENAMETOOLONG']);
const REFUSALS: Readonly<Record<string, string>> = {
  ELOOP: 'links are not followed',
  ENXIO: 'it is not a regular file',
  EISDIR: 'it is a folder',
  EEXIST: 'it already exists',
  ENOTEMPTY: 'the folder is not empty',
  EINVAL: 'a folder cannot be moved into itself',
};

export async function resultOf<T>(path: string, work: () => Promise<T>): Promise<Result<T>> {
  try {
    return success(await work());
  } catch (thrown) {
    if (isFailure(thrown)) return named(thrown, path);
    const { code = 'unknown' } = thrown as NodeJS.ErrnoException;
    const shown = printable(path, PATH_SHOWN);
    if (NOT_FOUND_CODES.has(code)) return failure('FILE_NOT_FOUND', { path: shown });
    const reason = REFUSALS[code];
    return reason === undefined
      ? failure('FILE_FAILED', { path: shown, reason: code })
      : refuse(path, reason);
  }
}

/** A refusal reports the whole path as the skill wrote it, whichever component caused it. */
const named = (refusal: Failure, path: string): Failure =>
  refusal.error.code === 'PATH_REFUSED'
    ? refuse(path, (refusal.error.details as { readonly reason: string }).reason)
    : refusal;

const isFailure = (thrown: unknown): thrown is Failure =>
  typeof thrown === 'object' && thrown !== null && 'ok' in thrown && thrown.ok === false;
