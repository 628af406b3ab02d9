/**
 * Runs a task on a folder, and again whenever a file in it, or one that it imports, changes. A change aborts the round in
 * progress, so that no child process outlives the watcher.
 */
import { existsSync, type FSWatcher, realpathSync, watch } from 'node:fs';
import { basename, dirname, resolve, sep } from 'node:path';
import {
  failure,
  type Result,
  reasonOf,
  success,
  type TimerHandle,
  type Timers,
} from '../../contracts/index.ts';
import { isActorFile, loadSkillPackage, originOf } from '../../skills/index.ts';
import { TYPES_FILE } from './skill-types.ts';
import { WatchedFiles } from './watch-files.ts';

export interface WatchOptions {
  readonly folder: string;
  readonly timers: Timers;
  /** Stops watching. */
  readonly signal: AbortSignal;
  /** Additional files to watch, outside the folder. */
  readonly extraFiles?: readonly string[];
  /**
   * Runs one round. `changed` names the trigger and is undefined in the first round. `signal`
   * aborts when the next round is due.
   */
  readonly round: (signal: AbortSignal, changed: string | undefined) => Promise<void>;
}

/** Changes are debounced because editors save a file in several steps. */
const DEBOUNCE_MS = 80;
const POLL_MS = 500;

/**
 * Resolves once the signal has aborted and the last round has ended. Fails with FILE_UNREADABLE.
 */
export async function watchFolder(options: WatchOptions): Promise<Result<void>> {
  const { timers, signal, extraFiles = [] } = options;
  const folder = isActorFile(options.folder) ? dirname(options.folder) : options.folder;
  let wake: () => void = () => undefined;
  let changed: string | undefined;
  let isDue = true;
  let round = new AbortController();
  let quiet: TimerHandle | undefined;
  let back: TimerHandle | undefined;
  const startRound = (): void => {
    isDue = true;
    round.abort();
    wake();
  };
  const onChange = (file: string): void => {
    changed = file;
    quiet?.cancel();
    quiet = timers.after(DEBOUNCE_MS, startRound);
  };
  const stop = (): void => {
    round.abort();
    wake();
  };
  const outside = new WatchedFiles(POLL_MS, (file) => onChange(basename(file)));
  const watchImports = async (): Promise<void> => {
    for (const file of await importsOutside(folder, options.folder)) outside.add(file);
  };
  try {
    let watcher: FSWatcher | undefined;
    const follow = (): void => {
      watcher?.close();
      watcher = watch(folder, { recursive: true }, (_kind, file) => {
        if (!existsSync(folder)) awaitReturn();
        else if (file !== null && isWatched(file)) onChange(file);
      });
      watcher.on('error', (thrown) => onChange(reasonOf(thrown)));
    };
    /** Waits for a moved folder to reappear, because its watcher has moved with it. */
    const awaitReturn = (): void => {
      watcher?.close();
      back?.cancel();
      back = timers.after(POLL_MS, () => {
        if (!existsSync(folder)) return awaitReturn();
        follow();
        onChange('the folder');
      });
    };
    follow();
    for (const file of extraFiles) outside.add(file);
    signal.addEventListener('abort', stop);
    while (!signal.aborted) {
      if (!isDue)
        await new Promise<void>((resolve) => {
          wake = resolve;
        });
      if (signal.aborted) break;
      isDue = false;
      round = new AbortController();
      await Promise.all([options.round(round.signal, changed), watchImports()]);
    }
    quiet?.cancel();
    back?.cancel();
    watcher?.close();
    return success(undefined);
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file: folder, reason: reasonOf(thrown) });
  } finally {
    outside.close();
    signal.removeEventListener('abort', stop);
  }
}

/** Returns the project's files that the code imports from outside the folder or, if it does not build, the file at fault. */
async function importsOutside(folder: string, path: string): Promise<readonly string[]> {
  const loaded = await loadSkillPackage(path);
  if (!existsSync(folder)) return [];
  const real = realpathSync(folder);
  const files = loaded.ok
    ? (originOf(loaded.value)?.files ?? [])
    : [Object(loaded.error.details).file];
  return files
    .filter((file) => typeof file === 'string')
    .map((file) => resolve(real, file))
    .filter((file) => !file.startsWith(real + sep) && !file.split(sep).includes('node_modules'));
}

/**
 * Ignores files that a round writes itself, and editors' temporary files, which have no extension.
 */
function isWatched(file: string): boolean {
  const parts = file.split(sep);
  return (
    parts.at(-1) !== TYPES_FILE &&
    /\.\w+$/.test(file) &&
    !/\.(?:skein\.json|sw\w|tmp)$/.test(file) &&
    !parts.some((part) => part === 'node_modules' || part.startsWith('.'))
  );
}
