/**
 * The resource that key owners write to: one counter per key, protected by a fencing token. It
 * outlives every node. Tokens are checked when a request arrives, so a delayed write from a former
 * owner is rejected.
 */

import { Fence, type FencingToken } from '../../cluster/index.ts';
import { type Random, type Result, success } from '../../contracts/index.ts';
import type { SimulatedLife, SimulatedTime } from '../environment/index.ts';
import type { Fact } from '../facts/fact.ts';

export interface Stored {
  readonly count: number;
  /** The most recent client requests that were applied, for deduplication. */
  readonly requests: readonly string[];
}

/** The activation that makes a request. */
export interface StoreUser {
  readonly copy: string;
  readonly key: string;
  readonly token: FencingToken;
  readonly life: SimulatedLife;
}

const REQUESTS_KEPT = 200;
const TRANSIT_MS = 5;
const LONG_SHARE = 0.02;
const LONG_TRANSIT_MS = 6_000;
const NOTHING: Stored = { count: 0, requests: [] };

export interface FencedStoreOptions {
  readonly time: SimulatedTime;
  readonly random: Random;
  readonly emit: (fact: Fact) => void;
  /** While this returns true, a request can be delayed for longer than a lease lasts. */
  readonly isTroubled: () => boolean;
}

export class FencedStore {
  readonly #time: SimulatedTime;
  readonly #random: Random;
  readonly #emit: (fact: Fact) => void;
  readonly #isTroubled: () => boolean;
  readonly #fences = new Map<string, Fence>();
  readonly #stored = new Map<string, Stored>();

  constructor({ time, random, emit, isTroubled }: FencedStoreOptions) {
    this.#time = time;
    this.#random = random;
    this.#emit = emit;
    this.#isTroubled = isTroubled;
  }

  /** Presents the token and reads the key. Fails with TOKEN_STALE. */
  read(user: StoreUser): Promise<Result<Stored>> {
    const { copy, key, token } = user;
    return this.#call(user, () => {
      const admitted = this.#fence(key).admit(token);
      if (!admitted.ok) return admitted;
      const stored = this.#stored.get(key) ?? NOTHING;
      this.#emit({ kind: 'resource read', copy, key, ...token, count: stored.count });
      return success(stored);
    });
  }

  /** Sets the counter. Fails with TOKEN_STALE. */
  write(user: StoreUser, count: number, request: string): Promise<Result<void>> {
    const { copy, key, token } = user;
    const sentAtMs = this.#time.clock.monotonicMs();
    return this.#call(user, () => {
      const admitted = this.#fence(key).admit(token);
      if (!admitted.ok) {
        this.#emit({ kind: 'write refused', copy, key, nonce: token.nonce, sentAtMs });
        return admitted;
      }
      const { requests } = this.#stored.get(key) ?? NOTHING;
      const newest = request === '' ? requests : [...requests, request].slice(-REQUESTS_KEPT);
      this.#stored.set(key, { count, requests: newest });
      this.#emit({ kind: 'write admitted', copy, key, ...token, count, request, sentAtMs });
      return success(undefined);
    });
  }

  #call<T>({ life }: StoreUser, serve: () => Result<T>): Promise<Result<T>> {
    const { promise, resolve } = Promise.withResolvers<Result<T>>();
    const { timers } = this.#time;
    timers.after(this.#transitMs(), () => {
      const result = serve();
      timers.after(this.#transitMs(), () => life.act(() => resolve(result)));
    });
    return promise;
  }

  #transitMs(): number {
    const isLong = this.#random.next() < LONG_SHARE && this.#isTroubled();
    return this.#random.next() * (isLong ? LONG_TRANSIT_MS : TRANSIT_MS);
  }

  #fence(key: string): Fence {
    const fence = this.#fences.get(key) ?? new Fence(key);
    this.#fences.set(key, fence);
    return fence;
  }
}
