/** Reloads configuration files when they change. Changes are detected by `stat`, not by watching. */
import { type Result, type SkeinError, success } from '../contracts/index.ts';
import { fileStamp } from './file-stamp.ts';

const stampOf = (files: readonly string[]): string => files.map(fileStamp).join();

/** Tells whether any of a set of files has been written, replaced, created or deleted. */
export class FileChanges {
  readonly #files: readonly string[];
  #reported: string | undefined;
  #lastSeen: string | undefined;

  constructor(...files: readonly string[]) {
    this.#files = files;
  }

  /** Whether `hasChangedAndSettled` has seen a change that it has not reported yet. */
  get isSettling(): boolean {
    return this.#lastSeen !== this.#reported;
  }

  /** Returns true on the first call, and then once for each change. */
  hasChanged(): boolean {
    const before = this.#reported;
    this.#reported = stampOf(this.#files);
    this.#lastSeen = this.#reported;
    return this.#reported !== before;
  }

  /**
   * Like `hasChanged`, but reports a change only once two calls in a row have seen the same state. A
   * poller uses it to avoid reading a file that an editor is still writing.
   */
  hasChangedAndSettled(): boolean {
    const before = this.#lastSeen;
    this.#lastSeen = stampOf(this.#files);
    if (this.#lastSeen !== before || this.#lastSeen === this.#reported) return false;
    this.#reported = this.#lastSeen;
    return true;
  }
}

/** What a `ConfigReloader` reads, and what it does when the content is invalid. */
export interface ConfigReloaderOptions<T> {
  /** A change to any of these files causes a reload. */
  readonly files: readonly string[];
  /** Reads and validates the files. `previous` is the last valid value. */
  readonly read: (previous: T | undefined) => Result<T>;
  /**
   * Keeps the last valid value in effect while the files are invalid, so that a typo does not take a
   * running node down. `undefined` means "not configured" and is never kept. Default: fail instead.
   */
  readonly keepsLastValid?: boolean;
  /** Called once for each invalid version of the files. */
  readonly onError?: (error: SkeinError) => void;
}

/** A value that follows its configuration files. */
export class ConfigReloader<T> {
  readonly #options: ConfigReloaderOptions<T>;
  readonly #changes: FileChanges;
  #current: Result<T> | undefined;

  constructor(options: ConfigReloaderOptions<T>) {
    this.#options = options;
    this.#changes = new FileChanges(...options.files);
  }

  /** Returns the current value. A failure is not cached, because its cause may be transient. */
  current(): Result<T> {
    const { read, keepsLastValid, onError } = this.#options;
    const hasChanged = this.#changes.hasChanged();
    if (!hasChanged && this.#current?.ok) return this.#current;
    const previous = this.#current?.ok ? this.#current.value : undefined;
    const loaded = read(previous);
    if (!loaded.ok && hasChanged) onError?.(loaded.error);
    const keeps = !loaded.ok && keepsLastValid && previous !== undefined;
    this.#current = keeps ? success(previous) : loaded;
    return this.#current;
  }
}
