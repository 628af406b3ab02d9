/**
 * Watches the operator's `trusted-signers.yaml` and reloads it on change, so that keys can rotate
 * while the node runs. An invalid edit is logged, and the last valid content stays in effect.
 */

import {
  LIMITS,
  type Log,
  type Result,
  type SkeinError,
  success,
  type TimerHandle,
  type Timers,
} from '../../contracts/index.ts';
import { fileStamp, readBounded } from '../../host/index.ts';
import { NO_TRUST, readTrustedSigners, type Trust } from './trusted-signers.ts';

export interface TrustFileOptions {
  readonly file: string;
  readonly timers: Timers;
  readonly log: Log;
}

const POLL_MS = 500;

export class TrustFile {
  readonly #options: TrustFileOptions;
  readonly #listeners = new Set<() => void>();
  #trust: Trust = NO_TRUST;
  #stamp = '';
  #problem: SkeinError | undefined;
  #timer: TimerHandle | undefined;
  #isClosed = false;

  private constructor(options: TrustFileOptions) {
    this.#options = options;
  }

  /**
   * Opens the file. While it is missing, no signer is trusted. Fails with CONFIG_INVALID or
   * FILE_UNREADABLE.
   */
  static async open(options: TrustFileOptions): Promise<Result<TrustFile>> {
    const trust = new TrustFile(options);
    const read = await trust.refresh();
    if (!read.ok) return read;
    trust.#schedulePoll();
    return success(trust);
  }

  get file(): string {
    return this.#options.file;
  }

  trust(): Trust {
    return this.#trust;
  }

  /** Returns the error in the current file, if older content is still in effect. */
  problem(): SkeinError | undefined {
    return this.#problem;
  }

  /** Adds a listener and returns a function that removes it. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Reloads the file if it has changed. */
  async refresh(): Promise<Result<void>> {
    const { file, log } = this.#options;
    const stamp = stampOf(file);
    if (stamp === this.#stamp) return success(undefined);
    const read = stamp === MISSING ? success(NO_TRUST) : await readSigners(file);
    this.#stamp = stamp;
    this.#problem = read.ok ? undefined : read.error;
    if (!read.ok) {
      log.error('trusted signers reload failed; keeping the previous signers', {
        reason: read.error.message,
      });
      return read;
    }
    this.#trust = read.value;
    log.info('trusted signers loaded', { file, signers: read.value.signers.length });
    for (const listener of [...this.#listeners]) listener();
    return success(undefined);
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #schedulePoll(): void {
    if (this.#isClosed) return;
    this.#timer = this.#options.timers.after(POLL_MS, () => {
      void this.refresh().then(() => this.#schedulePoll());
    });
  }
}

const MISSING = 'missing';
const stampOf = (file: string): string => fileStamp(file) ?? MISSING;

async function readSigners(file: string): Promise<Result<Trust>> {
  const text = await readBounded(file, LIMITS.manifestBytes);
  return text.ok ? readTrustedSigners(text.value, file) : text;
}
