/**
 * A node's view of all leases under a prefix, from one watch: which keys are free, and when the
 * others may be taken over. An entry counts as held for its TTL from when this node first saw it,
 * on this node's clock. The compare-and-set of the takeover, not the watch, proves that it has not
 * changed since.
 */
import type { Clock, Result, SharedState, StateChange } from '../../contracts/index.ts';
import { type LeaseRecord, type LeaseTerms, readRecord, takeOverMs } from './lease-terms.ts';

export type LeaseStatus =
  /** The watch is broken or has not caught up, so no decision is safe. */
  | { readonly kind: 'unknown' }
  /** The key may be created from `fromMs` (monotonic) onwards. */
  | { readonly kind: 'free'; readonly fromMs: number }
  /** The key may be taken over from `fromMs` (monotonic) onwards, by overwriting `revision`. */
  | {
      readonly kind: 'held';
      readonly fromMs: number;
      readonly record: LeaseRecord;
      readonly revision: number;
    };

interface Seen {
  readonly record: LeaseRecord;
  readonly revision: number;
  readonly atMs: number;
}

export interface LeaseWatchOptions {
  readonly state: SharedState;
  readonly clock: Clock;
  readonly prefix: string;
  readonly terms: LeaseTerms;
  /** Called with a key whose status changed, or with undefined if any may have. */
  readonly onChange: (key: string | undefined) => void;
}

/** Tracks the holders of the leases under a prefix. */
export class LeaseWatch {
  readonly #options: LeaseWatchOptions;
  readonly #seen = new Map<string, Seen>();
  /**
   * The keys in the watch's initial snapshot. Known entries that are missing from it have been
   * deleted.
   */
  readonly #inSnapshot = new Set<string>();
  /** The keys that this node saw released, oldest first. */
  readonly #freed = new Map<string, number>();
  #caughtUpAtMs: number | undefined;
  #round = 0;

  constructor(options: LeaseWatchOptions) {
    this.#options = options;
  }

  /** Starts the watch and returns a function that stops it. Fails as `SharedState.watch` does. */
  start(): Result<() => void> {
    return this.#options.state.watch(this.#options.prefix, (change) => this.#apply(change));
  }

  /**
   * Increases whenever the watch breaks, after which the store may have lost writes that were
   * already observed.
   */
  get round(): number {
    return this.#round;
  }

  standing(key: string): LeaseStatus {
    const { terms } = this.#options;
    const caughtUpAtMs = this.#caughtUpAtMs;
    if (caughtUpAtMs === undefined) return { kind: 'unknown' };
    const seen = this.#seen.get(key);
    if (seen) {
      const { record, revision, atMs } = seen;
      return { kind: 'held', record, revision, fromMs: atMs + takeOverMs(record.ttlMs, terms) };
    }
    const trustedFromMs =
      caughtUpAtMs + (terms.isStateForgetful ? takeOverMs(terms.ttlMs, terms) : 0);
    return { kind: 'free', fromMs: this.#freed.get(key) ?? trustedFromMs };
  }

  /** Returns a holder's keys with their revisions, or undefined if the watch has not caught up. */
  heldBy(holder: string): readonly (readonly [key: string, revision: number])[] | undefined {
    if (this.#caughtUpAtMs === undefined) return undefined;
    return [...this.#seen].flatMap(([key, { record, revision }]) =>
      record.holder === holder ? [[key, revision] as const] : [],
    );
  }

  #apply(change: StateChange): void {
    const nowMs = this.#options.clock.monotonicMs();
    const { onChange, terms } = this.#options;
    switch (change.kind) {
      case 'begin':
        this.#inSnapshot.clear();
        if (terms.isStateForgetful) this.#seen.clear();
        return;
      case 'entry': {
        const { key, revision, value } = change;
        if (this.#caughtUpAtMs === undefined) this.#inSnapshot.add(key);
        this.#freed.delete(key);
        const isKnown = this.#seen.get(key)?.revision === revision;
        if (!isKnown)
          this.#seen.set(key, { record: readRecord(value, terms), revision, atMs: nowMs });
        return onChange(key);
      }
      case 'deleted':
        this.#seen.delete(change.key);
        this.#free(change.key, nowMs);
        return onChange(change.key);
      case 'caught-up':
        this.#caughtUpAtMs = nowMs;
        for (const key of [...this.#seen.keys()])
          if (!this.#inSnapshot.has(key)) this.#seen.delete(key);
        this.#inSnapshot.clear();
        return onChange(undefined);
      case 'lost':
        this.#caughtUpAtMs = undefined;
        this.#round++;
        this.#freed.clear();
        return onChange(undefined);
    }
  }

  /** Records a release, for as long as its time affects which node may take the key first. */
  #free(key: string, nowMs: number): void {
    if (this.#caughtUpAtMs === undefined) return;
    const { terms } = this.#options;
    for (const [freed, atMs] of this.#freed) {
      if (nowMs < atMs + takeOverMs(terms.ttlMs, terms)) break;
      this.#freed.delete(freed);
    }
    this.#freed.delete(key);
    this.#freed.set(key, nowMs);
  }
}
