/**
 * Removes a folder tree of any depth. A skill can nest folders beyond the maximum path length, so
 * subfolders are hoisted to the root until none contains another, and no path exceeds the root plus
 * two names. Symbolic links are removed, never followed.
 */
import type { Dirent } from 'node:fs';
import { readdir, rename, rmdir, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import { TEMPORARY } from './path-name.ts';

const codeOf = (thrown: unknown): string | undefined => (thrown as NodeJS.ErrnoException).code;

/**
 * Does nothing if the folder does not exist.
 * @throws any other file system error
 */
export async function removeTree(root: string): Promise<void> {
  let moved = 0;
  /**
   * Moves a folder to a name that skills cannot use, skipping names left by an interrupted removal.
   */
  const hoist = async (folder: string): Promise<void> => {
    for (;;) {
      try {
        return await rename(folder, join(root, `${TEMPORARY}${++moved}`));
      } catch (thrown) {
        if (codeOf(thrown) !== 'ENOTEMPTY' && codeOf(thrown) !== 'EEXIST') throw thrown;
      }
    }
  };
  for (;;) {
    const entries = await entriesOf(root);
    if (!entries) return;
    if (entries.length === 0) return rmdir(root);
    for (const entry of entries) {
      const path = join(root, entry.name);
      if (!entry.isDirectory()) {
        await unlink(path);
        continue;
      }
      for (const inner of (await entriesOf(path)) ?? []) {
        const innerPath = join(path, inner.name);
        await (inner.isDirectory() ? hoist(innerPath) : unlink(innerPath));
      }
      await rmdir(path);
    }
  }
}

async function entriesOf(folder: string): Promise<readonly Dirent[] | undefined> {
  try {
    return await readdir(folder, { withFileTypes: true });
  } catch (thrown) {
    if (codeOf(thrown) === 'ENOENT') return undefined;
    throw thrown;
  }
}
