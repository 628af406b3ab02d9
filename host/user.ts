/** The user of this process. In a container it often has no passwd entry and no home directory. */
import { accessSync, constants, existsSync, lstatSync, type Stats } from 'node:fs';
import { homedir, tmpdir, userInfo } from 'node:os';
import { dirname, join } from 'node:path';
import { makeFolder } from './make-folder.ts';

/** Returns the numeric user ID, which every process has. */
export const userId = (): number => process.getuid?.() ?? 0;

/** Returns the user's login name, or else the user ID. */
export function loginName(): string {
  try {
    return userInfo().username;
  } catch {
    return String(userId());
  }
}

/** Returns the home directory, or undefined if neither `HOME` nor a passwd entry names one. */
export function homeFolder(): string | undefined {
  try {
    return homedir() || undefined;
  } catch {
    return undefined;
  }
}

/** Returns Skein's folder below `base`, or else below `inHome` in the home directory, if there is one. */
export function userFolder(base: string | undefined, inHome: string): string | undefined {
  if (base) return join(base, 'skein');
  const home = homeFolder();
  return home && join(home, inHome, 'skein');
}

/** Returns whether these are the stats of a folder that only this user can access. */
export const isPrivateFolder = (found: Stats): boolean =>
  found.isDirectory() && found.uid === userId() && (found.mode & 0o077) === 0;

/**
 * Returns the folder for downloaded programs. A user who cannot create `~/.cache/skein` gets a private
 * one in the temporary directory.
 * @throws if that one cannot be created, or if another user could put programs into it
 */
export function cacheFolder(cacheHome: string | undefined): string {
  const usual = userFolder(cacheHome, '.cache');
  if (usual !== undefined && (existsSync(usual) || canCreate(usual))) return usual;
  const temporary = join(tmpdir(), `skein-cache-${userId()}`);
  makeFolder(temporary);
  if (isPrivateFolder(lstatSync(temporary))) return temporary;
  throw new Error(`other users can access ${temporary}; set XDG_CACHE_HOME to a writable folder`);
}

function canCreate(path: string): boolean {
  try {
    accessSync(dirname(path), constants.W_OK);
    return true;
  } catch (thrown) {
    return (thrown as NodeJS.ErrnoException).code === 'ENOENT' && canCreate(dirname(path));
  }
}
