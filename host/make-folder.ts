/**
 * Creates folders one level at a time, because Node's recursive `mkdir` never returns below
 * `/proc`.
 */
import { existsSync, mkdirSync } from 'node:fs';
import { dirname } from 'node:path';

/**
 * Creates a folder and its parents, by default for the owner only.
 * @returns whether the folder is new
 * @throws the file system's error
 */
export function makeFolder(path: string, mode = 0o700): boolean {
  if (existsSync(path)) return false;
  makeFolder(dirname(path), mode);
  try {
    mkdirSync(path, { mode });
    return true;
  } catch (thrown) {
    // Another process created it first.
    if ((thrown as { readonly code?: string }).code === 'EEXIST') return false;
    throw thrown;
  }
}
