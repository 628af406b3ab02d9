/**
 * The index entry that tells all nodes when an actor's next reminder is due. It may be too early
 * but never too late: it is written before the record when the time moves earlier, and after it
 * when the time moves later. Each activation of an actor with reminders rewrites the entry, which
 * fences off writes in flight from an earlier owner.
 */
import { type Json, type Result, type SharedState, success } from '../../contracts/index.ts';

/** An index entry as watchers see it. */
export interface DueEntry {
  readonly key: string;
  readonly atMs: number;
}

export function readDueEntry(value: Json): DueEntry | undefined {
  const { key, atMs } = Object(value) as Readonly<Record<string, unknown>>;
  return typeof key === 'string' && typeof atMs === 'number' ? { key, atMs } : undefined;
}

const TRIES = 5;

export class ReminderIndex {
  readonly #state: SharedState;
  readonly #stateKey: string;
  readonly #key: string;
  /** The last entry that this activation wrote. */
  #own: { readonly atMs: number; readonly revision: number } | undefined;

  constructor(state: SharedState, stateKey: string, key: string) {
    this.#state = state;
    this.#stateKey = stateKey;
    this.#key = key;
  }

  /**
   * Ensures that the entry is no later than `atMs`. Call it before writing the record. Fails with
   * STATE_UNAVAILABLE or JOURNAL_CONFLICT.
   */
  async notAfter(atMs: number): Promise<Result<void>> {
    if (this.#own && this.#own.atMs <= atMs) return success(undefined);
    let failed: Result<void> = success(undefined);
    for (let tries = 0; tries < TRIES; tries++) {
      const found = await this.#state.get(this.#stateKey);
      if (!found.ok) return found;
      failed = await this.#write(atMs, found.value?.revision);
      if (failed.ok || failed.error.code !== 'JOURNAL_CONFLICT') return failed;
    }
    return failed;
  }

  /**
   * Updates the entry after the record is written, or deletes it if `atMs` is undefined. A failure
   * leaves it too early, which is harmless.
   */
  async settle(atMs: number | undefined): Promise<void> {
    const own = this.#own;
    if (!own || own.atMs === atMs) return;
    if (atMs !== undefined) return void (await this.#write(atMs, own.revision));
    const deleted = await this.#state.delete(this.#stateKey, own.revision);
    if (deleted.ok) this.#own = undefined;
  }

  async #write(atMs: number, over: number | undefined): Promise<Result<void>> {
    const value = { key: this.#key, atMs };
    const written = await (over === undefined
      ? this.#state.create(this.#stateKey, value)
      : this.#state.update(this.#stateKey, value, over));
    // A failed write may still have happened, so the next attempt reads the entry first.
    this.#own = written.ok ? { atMs, revision: written.value.revision } : undefined;
    return written.ok ? success(undefined) : written;
  }
}
