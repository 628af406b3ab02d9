/** Folders in the user's cache. They are private to the user, because Skein executes what they hold. */
import { existsSync, mkdirSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';

/**
 * @param {string} name
 * @returns {string | undefined} undefined for a user without a home directory
 */
export function cachePath(name) {
  if (process.env.XDG_CACHE_HOME) return join(process.env.XDG_CACHE_HOME, 'skein', name);
  const home = homeFolder();
  return home && join(home, '.cache/skein', name);
}

/** @returns {string | undefined} */
export function homeFolder() {
  try {
    return homedir() || undefined;
  } catch {
    return undefined;
  }
}

/**
 * Creates one level at a time, because a recursive `mkdirSync` never returns below /proc.
 * @param {string} path
 * @returns {boolean} whether the folder exists now
 */
export function ensureFolder(path) {
  if (existsSync(path)) return true;
  if (dirname(path) === path || !ensureFolder(dirname(path))) return false;
  try {
    mkdirSync(path, { mode: 0o700 });
    return true;
  } catch (thrown) {
    return /** @type {NodeJS.ErrnoException} */ (thrown).code === 'EEXIST';
  }
}
