/** `skein nuke`: deletes the files that Skein created in a data directory, and nothing else. */
import { readFile, rmdir, unlink } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { readGreeting } from '../../host/index.ts';
import { isInUse } from '../../store/index.ts';
import { CONFIG_FILE } from '../../transport/index.ts';
import type { NukePlan } from './plan.ts';

export { type NukePlan, type PlannedFile, planNuke } from './plan.ts';

/** What was removed, and what could not be. */
export interface Nuked {
  readonly files: number;
  readonly folders: number;
  readonly sizeBytes: number;
  /**
   * The folders that remain because they contain files that Skein did not create, possibly
   * including the data directory.
   */
  readonly left: readonly string[];
  /** What could not be removed, and why. */
  readonly failed: readonly { readonly path: string; readonly reason: string }[];
}

/**
 * Fails with NODE_RUNNING if the files are still used by an unresponsive node or an orphaned
 * nats-server. The process ID is unknown and reported as 0.
 */
export async function refuseInUse(plan: NukePlan): Promise<Result<void>> {
  for (const { path } of plan.files) {
    const isDatabase = /\/(journal|kv|state|actors)\.db$/.test(path);
    const port = path.endsWith(`/nats/${CONFIG_FILE}`) ? await portIn(path) : undefined;
    const isServed = port !== undefined && (await readGreeting({ host: '127.0.0.1', port })).ok;
    if (isServed || (isDatabase && (await isInUse(path))))
      return failure('NODE_RUNNING', { dataDir: dirname(path), pid: 0 });
  }
  return success(undefined);
}

async function portIn(config: string): Promise<number | undefined> {
  const [, port] = /^port: (\d+)$/m.exec(await readFile(config, 'utf8')) ?? [];
  return port === undefined ? undefined : Number(port);
}

/**
 * Deletes the plan's files, then its empty folders, and the data directory last. A directory
 * without any of Skein's files is left untouched. Never rejects.
 */
export async function nuke(dataDir: string, plan: NukePlan): Promise<Nuked> {
  const failed: { path: string; reason: string }[] = [];
  const left: string[] = [];
  let [files, folders, sizeBytes] = [0, 0, 0];
  for (const file of plan.files) {
    try {
      await unlink(file.path);
      files++;
      sizeBytes += file.sizeBytes;
    } catch (thrown) {
      failed.push({ path: file.path, reason: reasonOf(thrown) });
    }
  }
  for (const path of plan.files.length > 0 ? [...plan.folders, dataDir] : []) {
    try {
      await rmdir(path);
      folders++;
    } catch (thrown) {
      const { code } = thrown as { readonly code?: string };
      if (code === 'ENOTEMPTY' || code === 'EEXIST') left.push(path);
      else failed.push({ path, reason: reasonOf(thrown) });
    }
  }
  return { files, folders, sizeBytes, left, failed };
}

/** Returns the data directories in a plan: the top-level one, and one per node of a group. */
export const dataDirsIn = (dataDir: string, plan: NukePlan): readonly string[] => [
  dataDir,
  ...plan.folders.filter((path) => dirname(path) === join(dataDir, 'nodes')),
];
