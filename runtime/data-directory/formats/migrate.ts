/**
 * Brings a data directory to the current format. The marker is the only commit point: it names the old format until every step of a
 * migration has finished, so a process that is killed at any moment leaves work that the next start repeats.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import {
  DATA_FORMAT,
  failure,
  OLDEST_WRITABLE_FORMAT,
  type Ports,
  type Result,
  reasonOf,
  sleep,
  success,
} from '../../../contracts/index.ts';
import { isInUse, tryLock } from '../../../store/index.ts';
import { makeDataDir } from '../create-directory.ts';
import { groupDirOf, nodeDirsIn } from '../last-start.ts';
import { detectFormat } from './detect.ts';
import {
  DEFERRABLE_FORMAT,
  FORMAT_FILE,
  type FormatMarker,
  markedFormat,
  readMarker,
  refuseNewerData,
  writeMarker,
} from './marker.ts';
import type { MigrationStep, StepContext } from './migration.ts';
import {
  dropRollbackCopy,
  hasRollbackCopy,
  makeRollbackCopy,
  rollBack,
  settleRollback,
} from './rollback-copy.ts';

const LOCK_FILE = 'migration.lock';
const LOCK_RETRY_MS = 50;
const PROGRESS_EVERY_MS = 1_000;

export interface MigrateOptions {
  readonly ports: Ports;
  /** Whether a damaged database may be quarantined. Default: the migration fails on it. */
  readonly recovers?: boolean | undefined;
  /** Until `commitFormat` is called, the directory keeps its format, or `undoMigration` can bring that back. */
  readonly defers?: boolean | undefined;
  /** Receives one line for each step, and one each second during a long step. Every line starts with `migration`. */
  readonly onProgress?: ((line: string) => void) | undefined;
}

/**
 * Creates or migrates the directory. A node in a group is migrated together with the whole group.
 * Fails with DATA_TOO_NEW, NODE_RUNNING, FILE_UNREADABLE or FILE_UNWRITABLE, or as the stores that
 * a migration opens do.
 */
export async function prepareDataDir(
  dataDir: string,
  options: MigrateOptions,
): Promise<Result<void>> {
  const accepted = refuseNewerData(dataDir);
  if (!accepted.ok) return accepted;
  const group = groupDirOf(dataDir);
  // The copy is that of another start, which must not put it back once this one has used the directory.
  if (hasRollbackCopy(dataDir)) {
    const settled = await underLock(dataDir, options, async () => success(settleRollback(dataDir)));
    if (!settled.ok) return settled;
  }
  for (const dir of group === undefined ? [dataDir] : [group, dataDir]) {
    const marker = readMarker(dir);
    if (!marker.ok) return marker;
    if (marker.value?.format === DATA_FORMAT) continue;
    // The group's supervisor has prepared the directories, and other nodes may be running by now.
    if (group !== undefined && isDeferred(marker.value?.format, options)) continue;
    const migrated = await underLock(dir, options, () => migrateOrRollBack(dir, options));
    if (!migrated.ok) return migrated;
  }
  return success(undefined);
}

const isDeferred = (format: number | undefined, { defers }: MigrateOptions): boolean =>
  defers === true && format !== undefined && format >= DEFERRABLE_FORMAT;

/** Completes a deferred migration, after which the previous release refuses the directory. Fails as `prepareDataDir` does. */
export async function commitFormat(dataDir: string, ports: Ports): Promise<Result<void>> {
  const root = groupDirOf(dataDir) ?? dataDir;
  const copied = () => [root, dataDir].filter(hasRollbackCopy);
  const outdated = () =>
    nodeDirsIn(root).flatMap((dir) => {
      const marker = readMarker(dir);
      return marker.ok &&
        marker.value &&
        marker.value.format < DATA_FORMAT &&
        marker.value.format >= DEFERRABLE_FORMAT
        ? { dir, ...marker.value }
        : [];
    });
  if (outdated().length === 0 && copied().length === 0) return success(undefined);
  return underLock(root, { ports }, async () => {
    for (const dir of copied()) dropRollbackCopy(dir);
    for (const { dir, format, clusterFormat = format } of outdated())
      writeMarker(dir, { format: DATA_FORMAT, ...(dir === root && { clusterFormat }) });
    return success(undefined);
  });
}

/**
 * Returns a directory to the format 1 or 2 that this process found, unless a node has started since.
 * The stores and the managed nats-server must be closed. A failure is only reported, and the next start retries.
 */
export async function undoMigration(dataDir: string, options: MigrateOptions): Promise<void> {
  if (!hasRollbackCopy(dataDir)) return;
  const undone = await underLock(dataDir, options, async () => {
    for (const dir of nodeDirsIn(dataDir))
      if (await isInUse(join(dir, 'journal.db')))
        return failure('NODE_RUNNING', { dataDir, pid: 0 });
    return success(rollBack(dataDir));
  });
  options.onProgress?.(
    undone.ok
      ? 'migration: undone, because no node has started'
      : `migration: not undone: ${undone.error.message}`,
  );
}

/** Returns whether the previous release can still use the directory if this start is refused. */
export const isUpgrading = (dataDir: string): boolean =>
  (markedFormat(dataDir) ?? DATA_FORMAT) < DATA_FORMAT ||
  hasRollbackCopy(groupDirOf(dataDir) ?? dataDir);

async function migrateOrRollBack(dataDir: string, options: MigrateOptions): Promise<Result<void>> {
  settleRollback(dataDir);
  let migrated: Result<void> | undefined;
  try {
    migrated = await migrate(dataDir, options);
    return migrated;
  } finally {
    if (!migrated?.ok) rollBack(dataDir);
  }
}

function tryRollbackCopy(dataDir: string, { onProgress }: MigrateOptions): void {
  try {
    makeRollbackCopy(dataDir);
  } catch (thrown) {
    onProgress?.(
      `migration: it cannot be undone, because the data could not be copied: ${reasonOf(thrown)}`,
    );
  }
}

async function migrate(dataDir: string, options: MigrateOptions): Promise<Result<void>> {
  const detected = await detectFormat(dataDir);
  if (!detected.ok) return detected;
  const running = failure('NODE_RUNNING', { dataDir, pid: 0 });
  if (!detected.value) return running;
  const { format, clusterFormat = format } = detected.value;
  const isMarked = fs.existsSync(join(dataDir, FORMAT_FILE));
  if (format === DATA_FORMAT) {
    // A new directory may enter a cluster whose upgrade is not finalised, and must then suit the previous release.
    if (!isMarked)
      writeMarker(dataDir, { format: options.defers ? OLDEST_WRITABLE_FORMAT : format });
    return success(undefined);
  }
  const nodeDirs = nodeDirsIn(dataDir).filter((dir) => fs.existsSync(join(dir, 'journal.db')));
  for (const dir of nodeDirs) if (await isInUse(join(dir, 'journal.db'))) return running;
  if (options.defers && format < DEFERRABLE_FORMAT) tryRollbackCopy(dataDir, options);
  // The steps remove the evidence by which a directory without a marker is recognised.
  if (!isMarked) writeMarker(dataDir, detected.value);
  const { migrationsFrom } = await import('./migrations.ts');
  for (const { from, diskSteps } of migrationsFrom(format)) {
    const context = { dataDir, recovers: options.recovers ?? false };
    const done = await runSteps(`migration to format ${from + 1}`, diskSteps, context, options);
    if (!done.ok) return done;
    if (isDeferred(format, options)) continue;
    const next: FormatMarker = { format: from + 1, clusterFormat };
    for (const dir of nodeDirs) if (dir !== dataDir) writeMarker(dir, { format: next.format });
    writeMarker(dataDir, next);
  }
  return success(undefined);
}

/** Runs the steps in order, and stops at the first failure. */
export async function runSteps<Given extends { readonly dataDir: string }>(
  title: string,
  steps: readonly MigrationStep<Given & StepContext>[],
  given: Given,
  { ports, onProgress }: MigrateOptions,
): Promise<Result<void>> {
  for (const [at, { name, run }] of steps.entries()) {
    const heading = `${title}, step ${at + 1} of ${steps.length}: ${name}`;
    onProgress?.(heading);
    let reportedAtMs = ports.clock.monotonicMs();
    const progress = (detail: string): void => {
      if (ports.clock.monotonicMs() - reportedAtMs < PROGRESS_EVERY_MS) return;
      reportedAtMs = ports.clock.monotonicMs();
      onProgress?.(`${heading}: ${detail}`);
    };
    const notice = (text: string): void => onProgress?.(`${title}: ${text}`);
    const done = await run({ ...given, ports, progress, notice });
    if (!done.ok) return done;
  }
  return success(undefined);
}

/** Waits for any other process that migrates the directory. `work` must therefore read the marker again. */
export async function underLock(
  dataDir: string,
  { ports, onProgress }: MigrateOptions,
  work: () => Promise<Result<void>>,
): Promise<Result<void>> {
  const file = join(dataDir, LOCK_FILE);
  try {
    makeDataDir(dataDir);
    let lock = tryLock(file);
    for (let waitedMs = 0; !lock; waitedMs += LOCK_RETRY_MS) {
      if (waitedMs === PROGRESS_EVERY_MS)
        onProgress?.(`migration: waiting for another process that migrates ${dataDir}`);
      await sleep(ports.timers, LOCK_RETRY_MS);
      lock = tryLock(file);
    }
    using _held = lock;
    const done = await work();
    // From now on two processes could hold different lock files, but both would find the work done.
    if (done.ok) fs.rmSync(file, { force: true });
    return done;
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file: dataDir, reason: reasonOf(thrown) });
  }
}
