/** The file `format.json`, which names the format of a data directory. */
import fs from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { DATA_FORMAT, failure, type Result, reasonOf, success } from '../../../contracts/index.ts';
import { writeFileDurably } from '../../../store/index.ts';

export const FORMAT_FILE = 'format.json';

/** From this format on, a migration converts nothing, so it can wait until the node is certain to start. */
export const DEFERRABLE_FORMAT = 3;

export interface FormatMarker {
  readonly format: number;
  /** The format of the state in NATS, while that is behind the directory's. It is migrated at the next start in a cluster. */
  readonly clusterFormat?: number;
  /** The directory has entered a cluster, and has yet to halt the nodes of older releases there. */
  readonly needsFence?: true;
}

const isFormat = (value: unknown): value is number =>
  Number.isSafeInteger(value) && (value as number) >= 1;

/**
 * Returns undefined for a directory without a marker. Fails with DATA_TOO_NEW or FILE_UNREADABLE.
 */
export function readMarker(dataDir: string): Result<FormatMarker | undefined> {
  const file = join(dataDir, FORMAT_FILE);
  let stored: Partial<FormatMarker>;
  try {
    stored = Object(JSON.parse(fs.readFileSync(file, 'utf8')));
  } catch (thrown) {
    const { code } = thrown as { readonly code?: string };
    if (code === 'ENOENT' || code === 'ENOTDIR') return success(undefined);
    return damaged(file, reasonOf(thrown));
  }
  const { format, clusterFormat } = stored;
  if (!isFormat(format)) return damaged(file, 'the file has no valid format number');
  if (format > DATA_FORMAT)
    return failure('DATA_TOO_NEW', { file: dataDir, format, known: DATA_FORMAT });
  return success({
    format,
    ...(isFormat(clusterFormat) && { clusterFormat }),
    ...(stored.needsFence === true && { needsFence: true }),
  });
}

const damaged = (file: string, reason: string): Result<never> =>
  failure('FILE_UNREADABLE', { file, reason: `${reason}. Restore the file from a backup` });

/**
 * Fails as `readMarker` does if a newer release has written the directory, or the directory of its
 * group.
 */
export function refuseNewerData(dataDir: string): Result<void> {
  const parent = dirname(resolve(dataDir));
  const dirs = basename(parent) === 'nodes' ? [dataDir, dirname(parent)] : [dataDir];
  for (const dir of dirs) {
    const marker = readMarker(dir);
    if (!marker.ok) return marker;
  }
  return success(undefined);
}

/** Replaces the marker atomically. @throws what the file system threw */
export function writeMarker(dataDir: string, marker: FormatMarker): void {
  writeFileDurably(join(dataDir, FORMAT_FILE), `${JSON.stringify(marker)}\n`);
}

/** Returns the format that a directory is marked with, if it has a valid marker. */
export function markedFormat(dataDir: string): number | undefined {
  const marker = readMarker(dataDir);
  return marker.ok ? marker.value?.format : undefined;
}

/** Returns the format of the directory's state in NATS. Fails with FILE_UNREADABLE. */
export function pendingFormat(dataDir: string): Result<number> {
  const marker = readMarker(dataDir);
  return marker.ok
    ? success(marker.value?.clusterFormat ?? marker.value?.format ?? DATA_FORMAT)
    : marker;
}
