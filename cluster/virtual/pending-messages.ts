/**
 * The messages on a node that wait for their actor's activation, by key. Each has its own timeout.
 */
import type { Timers } from '../../contracts/index.ts';
import type { LiveActor } from './live-actor.ts';
import { notHere, type VirtualAnswer } from './virtual-actor.ts';

export type ActivationOutcome =
  | { readonly kind: 'live'; readonly live: LiveActor }
  | { readonly kind: 'answer'; readonly answer: VirtualAnswer };

export class PendingMessages {
  readonly #timers: Timers;
  readonly #byKey = new Map<string, Set<(outcome: ActivationOutcome) => void>>();
  #count = 0;

  constructor(timers: Timers) {
    this.#timers = timers;
  }

  get count(): number {
    return this.#count;
  }

  get keys(): readonly string[] {
    return [...this.#byKey.keys()];
  }

  has(key: string): boolean {
    return this.#byKey.has(key);
  }

  async wait(key: string, waitMs: number): Promise<ActivationOutcome> {
    const { promise, resolve } = Promise.withResolvers<ActivationOutcome>();
    const waiters = this.#byKey.get(key) ?? new Set();
    this.#byKey.set(key, waiters.add(resolve));
    this.#count++;
    const timer = this.#timers.after(waitMs, () => {
      waiters.delete(resolve);
      if (waiters.size === 0 && this.#byKey.get(key) === waiters) this.#byKey.delete(key);
      resolve({ kind: 'answer', answer: notHere('the actor was not activated in time') });
    });
    const outcome = await promise;
    this.#count--;
    timer.cancel();
    return outcome;
  }

  resolve(key: string, outcome: ActivationOutcome): void {
    const waiters = this.#byKey.get(key) ?? [];
    this.#byKey.delete(key);
    for (const resolve of waiters) resolve(outcome);
  }

  reject(key: string, answer: VirtualAnswer): void {
    this.resolve(key, { kind: 'answer', answer });
  }
}
