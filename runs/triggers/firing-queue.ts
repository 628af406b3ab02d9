/**
 * Limits how many tenants' schedules fire at once on a node. Schedules of many tenants are often due at the same time.
 * If all fired together, their starts would fill the event loop, and delay requests and failovers by many seconds.
 */
import type { Clock, Timers } from '../../contracts/index.ts';
import { DelayLimit } from '../engine/scheduling/delay-limit.ts';

/** Each burst begins with this limit, which then follows the delay of the event loop. */
const INITIAL_TENANTS = 8;

export class FiringQueue {
  readonly #ports: { readonly clock: Clock; readonly timers: Timers };
  readonly #waiting = new Set<() => void>();
  #limit: DelayLimit | undefined;
  #held = 0;

  constructor(ports: { readonly clock: Clock; readonly timers: Timers }) {
    this.#ports = ports;
  }

  /** Calls `fire` in the order of arrival, as soon as the limit allows. */
  readonly during = async <T>(fire: () => T | Promise<T>): Promise<T> => {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.add(resolve);
    this.#advance();
    await promise;
    try {
      return await fire();
    } finally {
      this.#held--;
      this.#advance();
      if (this.#held === 0) this.#limit = undefined;
    }
  };

  #advance(): void {
    this.#limit ??= new DelayLimit({
      clock: this.#ports.clock,
      timers: this.#ports.timers,
      min: 1,
      initial: INITIAL_TENANTS,
      held: () => this.#held,
      onRaised: () => this.#advance(),
    });
    for (const begin of this.#waiting) {
      if (this.#held >= this.#limit.value) return;
      this.#waiting.delete(begin);
      this.#held++;
      this.#limit.onTaken();
      begin();
    }
  }
}
