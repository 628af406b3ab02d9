/**
 * Offloads the large values of finished runs from a node's journal to the blob store, and deletes
 * them there together with their runs. An unfinished run has all its values in the journal, so it
 * never waits for the blob store. If the store fails, the node is degraded but keeps working.
 */

import type { Clock, Journal, Log, NodeId, Random, Result } from '../../contracts/index.ts';
import { success } from '../../contracts/index.ts';
import type { BlobStore } from '../../store/index.ts';
import {
  type Contents,
  FRESH_MS,
  loadValue,
  OffloadedValues,
  readContentText,
} from '../../store/index.ts';
import type { RunIndex } from './run-index.ts';

export interface ValueMoverParts {
  readonly node: NodeId;
  readonly journal: Journal;
  /**
   * Without a store nothing is offloaded, and deletions of offloaded values wait until there is one
   * again.
   */
  readonly store: BlobStore | undefined;
  readonly contents: Pick<Contents, 'forget'>;
  readonly index: Pick<RunIndex, 'movable' | 'moved' | 'lastMoved'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** The time limit for one round, after which the rest of the cleanup gets its turn. */
const ROUND_MS = 10_000;
const AT_ONCE = 25;
const PROBE = { secret: new Uint8Array(32), bytes: Buffer.from('skein') };

/** Offloads large values from the journal to the blob store. */
export class ValueMover {
  readonly #parts: ValueMoverParts;
  readonly #moved: OffloadedValues;
  #isSampled = false;
  /** The hash of a value that has yet to be read back from the store. */
  #sample: string | undefined;
  /** The store's problem in the last round, if there was one. */
  problem: string | undefined;

  constructor(parts: ValueMoverParts) {
    this.#parts = parts;
    this.#moved = new OffloadedValues(parts.journal, parts.random);
  }

  get hasStore(): boolean {
    return this.#parts.store !== undefined;
  }

  /** Schedules the deletion of values that no run references. Must not be called during a round. */
  forget(hashes: readonly string[]): Promise<Result<unknown>> {
    return this.#moved.forget(hashes);
  }

  /**
   * Probes the store and does the work that is due. If `mayForget` is false, the journal is left
   * unchanged.
   */
  async round(isClosed: () => boolean, mayForget = true): Promise<void> {
    const { store, log } = this.#parts;
    const sampled = await this.#readSample();
    const worked = store ? await this.#work(store, () => mayForget && !isClosed()) : sampled;
    if (isClosed()) return;
    const problem = [worked, sampled].find((each) => !each.ok)?.error.message;
    if (problem !== undefined && this.problem === undefined)
      log.warn('blob store unavailable; node is degraded', { reason: problem });
    if (problem === undefined && this.problem !== undefined)
      log.warn('blob store recovered', { store: store?.shown ?? null });
    // The store may be empty when it returns.
    if (!worked.ok) this.#isSampled = false;
    this.problem = problem;
  }

  /**
   * A store that accepts writes may still be a different one than before. An offloaded value is
   * therefore read back, in every round until that succeeds.
   */
  async #readSample(): Promise<Result<unknown>> {
    const { index, journal } = this.#parts;
    const last = this.#isSampled ? undefined : await index.lastMoved();
    const hash = this.#sample ?? (last?.ok ? last.value : undefined);
    const read = hash === undefined ? undefined : await loadValue({ hash, bytes: 0 }, journal);
    // A journal error means that the value has been deleted, which is not the store's problem.
    const isMissed = read?.ok === false && !read.error.code.startsWith('JOURNAL_');
    this.#isSampled = true;
    this.#sample = isMissed ? hash : undefined;
    return isMissed ? read : success(undefined);
  }

  async #work(store: BlobStore, mayContinue: () => boolean): Promise<Result<unknown>> {
    const { node, clock } = this.#parts;
    const endMs = clock.monotonicMs() + ROUND_MS;
    const hasTime = (): boolean => mayContinue() && clock.monotonicMs() < endMs;
    const repeatWhile = async (work: () => Promise<Result<boolean>>): Promise<Result<boolean>> => {
      let last: Result<boolean> = success(true);
      while (last.ok && last.value && hasTime()) last = await work();
      return last;
    };
    const probed = await store.put({ name: `probes/${node}`, secret: PROBE.secret }, PROBE.bytes);
    // The sweep runs even if the probe failed, because it may free space in a full store.
    const swept = await repeatWhile(() => this.#moved.sweep(store));
    // If a node died between the two steps of a deletion, a name on the garbage list may still be
    // in use. The sweep must therefore finish first.
    const isClean = probed.ok && swept.ok && !swept.value;
    const moved = isClean ? await repeatWhile(() => this.#moveSome(store, hasTime)) : swept;
    return probed.ok ? moved : probed;
  }

  /** Offloads one batch, and returns whether any value left the journal. */
  async #moveSome(store: BlobStore, hasTime: () => boolean): Promise<Result<boolean>> {
    const { index, journal, contents, clock, node, random } = this.#parts;
    const overSinceMs = clock.wallMs() - FRESH_MS;
    const due = await index.movable(overSinceMs, AT_ONCE);
    if (!due.ok) return due;
    let count = 0;
    for (const hash of due.value) {
      if (!hasTime()) break;
      const text = await readContentText(hash, journal);
      // After a restore, the index is new and does not know what was offloaded before.
      if (text.ok && text.value === undefined) this.#sample ??= hash;
      // A missing or corrupt value must not block the others.
      if (text.ok && text.value !== undefined) {
        // The random name reveals nothing about the content, and cannot collide with another node's
        // object or one that awaits deletion.
        const name = `values/${node}/${Buffer.from(random.bytes(16)).toString('hex')}`;
        const copied = await this.#moved.copy({ hash, text: text.value, name }, store);
        if (!copied.ok) return copied;
        // A new run may have referenced the value in the meantime.
        const still = await index.movable(overSinceMs, 1, hash);
        const gone = still.ok ? await contents.forget(still.value) : still;
        if (!gone.ok) return gone;
        if (gone.value.length === 0) continue;
      }
      if (hasTime()) index.moved(hash);
      count++;
    }
    return success(count > 0);
  }
}
