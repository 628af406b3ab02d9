import type { Timers } from '../interfaces/ports.ts';

/**
 * Returns a function that runs at most `atOnce` tasks concurrently. Further tasks wait in FIFO
 * order.
 */
export function limitConcurrency(atOnce: number): <T>(work: () => Promise<T>) => Promise<T> {
  const waiting: (() => void)[] = [];
  let running = 0;
  return async (work) => {
    if (running < atOnce) running++;
    else await new Promise<void>((begin) => waiting.push(begin));
    try {
      return await work();
    } finally {
      // The next waiting task inherits this slot.
      const begin = waiting.shift();
      if (begin) begin();
      else running--;
    }
  };
}

/** Runs tasks with the same name one after another. */
export class KeyedMutex {
  readonly #last = new Map<string, Promise<unknown>>();

  isTaken(name: string): boolean {
    return this.#last.has(name);
  }

  take<T>(name: string, act: () => Promise<T>): Promise<T> {
    const before = this.#last.get(name);
    const turn = (async () => {
      await before;
      return act();
    })();
    const over = turn.catch(() => undefined);
    this.#last.set(name, over);
    void over.then(() => this.#last.get(name) === over && this.#last.delete(name));
    return turn;
  }
}

/**
 * Coalesces concurrent requests with the same name into one call. The call always starts after the
 * request, so the result is never stale.
 */
export class RequestCoalescer {
  readonly #timers: Pick<Timers, 'immediate'>;
  /** Calls that have not started yet, which new requests can still join. */
  readonly #waiting = new Map<string, Promise<unknown>>();
  readonly #running = new Map<string, Promise<unknown>>();

  constructor(timers: Pick<Timers, 'immediate'>) {
    this.#timers = timers;
  }

  ask<T>(name: string, act: () => Promise<T>): Promise<T> {
    const waiting = this.#waiting.get(name) ?? this.#begin(name, act);
    this.#waiting.set(name, waiting);
    return waiting as Promise<T>;
  }

  /**
   * Starts after the previous call has finished and the requests of the current tick have joined.
   */
  async #begin<T>(name: string, act: () => Promise<T>): Promise<T> {
    await this.#running.get(name);
    await new Promise<void>((go) => this.#timers.immediate(go));
    this.#waiting.delete(name);
    const now = act();
    const over = now.then(
      () => undefined,
      () => undefined,
    );
    this.#running.set(name, over);
    void over.then(() => this.#running.get(name) === over && this.#running.delete(name));
    return now;
  }
}
