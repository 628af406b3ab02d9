/**
 * Moves large values of runs that are over from the journal of a node to the operator's store, and removes them there with their runs. A run that is
 * not over has all its values in the journal, so none ever waits for the store: without it the node is degraded, and works on.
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
  /** Undefined: nothing moves, and what has moved before is removed when there is one again. */
  readonly store: BlobStore | undefined;
  readonly contents: Pick<Contents, 'forget'>;
  readonly index: Pick<RunIndex, 'movable' | 'moved' | 'lastMoved'>;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
}

/** Then the node has other things to tidy. */
const ROUND_MS = 10_000;
const AT_ONCE = 25;
const PROBE = { secret: new Uint8Array(32), bytes: Buffer.from('skein') };

export class ValueMover {
  readonly #parts: ValueMoverParts;
  readonly #moved: OffloadedValues;
  #isSampled = false;
  /** The hash of a value that the store has not given back. */
  #sample: string | undefined;
  /** What was wrong with the store in the last round. */
  problem: string | undefined;

  constructor(parts: ValueMoverParts) {
    this.#parts = parts;
    this.#moved = new OffloadedValues(parts.journal, parts.random);
  }

  get hasStore(): boolean {
    return this.#parts.store !== undefined;
  }

  /** No run speaks of these any more. Never during a round. */
  forget(hashes: readonly string[]): Promise<Result<unknown>> {
    return this.#moved.forget(hashes);
  }

  /** Tries whether the store takes anything, and does what is due. `mayForget`: without it the journal stays as it is. */
  async round(isClosed: () => boolean, mayForget = true): Promise<void> {
    const { store, log } = this.#parts;
    const sampled = await this.#readSample();
    const worked = store ? await this.#work(store, () => mayForget && !isClosed()) : sampled;
    if (isClosed()) return;
    const problem = [worked, sampled].find((each) => !each.ok)?.error.message;
    if (problem !== undefined && this.problem === undefined)
      log.warn('the node is degraded, and works on', { reason: problem });
    if (problem === undefined && this.problem !== undefined)
      log.warn('the store is back', { store: store?.shown ?? null });
    // It may come back empty.
    if (!worked.ok) this.#isSampled = false;
    this.problem = problem;
  }

  /** One that takes what it is given may still be another store than before: a value that has moved is read, and again until that works. */
  async #readSample(): Promise<Result<unknown>> {
    const { index, journal } = this.#parts;
    const last = this.#isSampled ? undefined : await index.lastMoved();
    const hash = this.#sample ?? (last?.ok ? last.value : undefined);
    const read = hash === undefined ? undefined : await loadValue({ hash, bytes: 0 }, journal);
    // One that is forgotten is nowhere.
    const isMissed = read?.ok === false && !read.error.code.startsWith('JOURNAL_');
    this.#isSampled = true;
    this.#sample = isMissed ? hash : undefined;
    return isMissed ? read : success(undefined);
  }

  async #work(store: BlobStore, mayGoOn: () => boolean): Promise<Result<unknown>> {
    const { node, clock } = this.#parts;
    const endMs = clock.monotonicMs() + ROUND_MS;
    const goesOn = (): boolean => mayGoOn() && clock.monotonicMs() < endMs;
    const asLongAs = async (work: () => Promise<Result<boolean>>): Promise<Result<boolean>> => {
      let last: Result<boolean> = success(true);
      while (last.ok && last.value && goesOn()) last = await work();
      return last;
    };
    const probed = await store.put({ name: `probes/${node}`, secret: PROBE.secret }, PROBE.bytes);
    // Where it is full, there may be room afterwards.
    const swept = await asLongAs(() => this.#moved.sweep(store));
    // A name on the list of garbage may still be in a note, where a node has ended between the two.
    const isClean = probed.ok && swept.ok && !swept.value;
    const moved = isClean ? await asLongAs(() => this.#moveSome(store, goesOn)) : swept;
    return probed.ok ? moved : probed;
  }

  /** @returns whether any has left the journal */
  async #moveSome(store: BlobStore, goesOn: () => boolean): Promise<Result<boolean>> {
    const { index, journal, contents, clock, node, random } = this.#parts;
    const overSinceMs = clock.wallMs() - FRESH_MS;
    const due = await index.movable(overSinceMs, AT_ONCE);
    if (!due.ok) return due;
    let count = 0;
    for (const hash of due.value) {
      if (!goesOn()) break;
      const text = await readContentText(hash, journal);
      // One that is not here, or is damaged, is not to hold up the others.
      if (text.ok && text.value !== undefined) {
        // The name says nothing of the content, and is no other node's, nor that of an object that is to be removed.
        const name = `values/${node}/${Buffer.from(random.bytes(16)).toString('hex')}`;
        const copied = await this.#moved.copy({ hash, text: text.value, name }, store);
        if (!copied.ok) return copied;
        // A run may have begun to speak of it meanwhile.
        const still = await index.movable(overSinceMs, 1, hash);
        const gone = still.ok ? await contents.forget(still.value) : still;
        if (!gone.ok) return gone;
        if (gone.value.length === 0) continue;
      }
      if (goesOn()) index.moved(hash);
      count++;
    }
    return success(count > 0);
  }
}
