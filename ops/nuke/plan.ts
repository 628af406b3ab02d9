/** Walks a data directory to find Skein's files. Symbolic links are not followed. */
import type { Dirent } from 'node:fs';
import { lstat, open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { readMarker } from '../../runtime/data-directory/index.ts';
import { DATA_DIRECTORY, type ManifestEntry } from './known-files.ts';

export interface PlannedFile {
  readonly path: string;
  readonly sizeBytes: number;
  readonly by: string;
}

/** Lists what `skein nuke` would delete from a data directory, and what it would keep. */
export interface NukePlan {
  readonly files: readonly PlannedFile[];
  /**
   * Skein's folders, deepest first. Each is deleted once it is empty. The list is empty if there
   * are no files.
   */
  readonly folders: readonly string[];
  /** The paths that Skein did not create. The contents of such folders are not listed. */
  readonly foreign: readonly string[];
  readonly sizeBytes: number;
}

/** The maximum number of directory entries that are scanned. */
const ENTRIES_MAX = 1_000_000;

/**
 * Lists what `nuke` would delete, without changing anything. Fails with ARGUMENT_INVALID (not a
 * directory, or a symbolic link), DATA_TOO_NEW or FILE_UNREADABLE.
 */
export async function planNuke(dataDir: string): Promise<Result<NukePlan>> {
  // This release does not know all files of a newer format, and would remove only a part.
  const marker = readMarker(dataDir);
  if (!marker.ok && marker.error.code === 'DATA_TOO_NEW') return marker;
  const files: PlannedFile[] = [];
  const folders: string[] = [];
  const foreign: string[] = [];
  let entries = 0;

  const walk = async (folder: string, manifest: readonly ManifestEntry[]): Promise<void> => {
    for (const entry of await readdir(folder, { withFileTypes: true })) {
      if (++entries > ENTRIES_MAX)
        throw new Error(`the directory has more than ${ENTRIES_MAX} entries`);
      const path = join(folder, entry.name);
      const own = await ownerOf(entry, path, manifest);
      if (own?.kind === 'file') {
        files.push({ path, sizeBytes: (await lstat(path)).size, by: own.by });
      } else if (own?.kind === 'folder') {
        await walk(path, own.inside());
        folders.push(path);
      } else foreign.push(path);
    }
  };
  try {
    const found = await lstat(dataDir);
    if (!found.isDirectory()) {
      const kind = found.isSymbolicLink() ? 'a symbolic link' : 'a path that is not a directory';
      const expected = 'the data directory itself';
      return failure('ARGUMENT_INVALID', { argument: '--data', found: kind, expected });
    }
    await walk(dataDir, DATA_DIRECTORY);
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file: dataDir, reason: reasonOf(thrown) });
  }
  const sizeBytes = files.reduce((sum, file) => sum + file.sizeBytes, 0);
  // Without any of Skein's files, a matching folder name may be a coincidence.
  return success({ files, folders: files.length > 0 ? folders : [], foreign, sizeBytes });
}

async function ownerOf(
  entry: Dirent,
  path: string,
  manifest: readonly ManifestEntry[],
): Promise<ManifestEntry | undefined> {
  const isFile =
    entry.isFile() ||
    ((entry.isSocket() || entry.isSymbolicLink()) && entry.name === 'control.sock');
  const kind = isFile ? 'file' : entry.isDirectory() ? 'folder' : undefined;
  const own = manifest.find((each) => each.kind === kind && each.name.test(entry.name));
  if (own?.kind !== 'file' || own.begins.length === 0) return own;
  for (const header of own.begins) if (await beginsWith(path, header)) return own;
  return undefined;
}

async function beginsWith(path: string, text: string): Promise<boolean> {
  const handle = await open(path, 'r');
  try {
    const { buffer, bytesRead } = await handle.read(Buffer.alloc(text.length), 0, text.length, 0);
    return buffer.toString('latin1', 0, bytesRead) === text;
  } finally {
    await handle.close();
  }
}
