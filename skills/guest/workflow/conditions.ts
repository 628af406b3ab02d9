/**
 * The waits of `ctx.until`. They are checked whenever the code is idle, and end one at a time, so a
 * condition still holds when the code that awaited it continues.
 */

import { type Interruptible, onAbort } from './abort.ts';
import type { Commands } from './commands.ts';
import { servesShield } from './shields.ts';
import { type Pending, peek, pending } from './tasks.ts';

interface Wait extends Pending<boolean>, Interruptible {
  readonly condition: () => unknown;
  readonly deadlineMs: number | undefined;
  timer?: Promise<unknown>;
  hasExpired?: boolean;
}

export class Conditions {
  readonly #commands: Commands;
  readonly #waits = new Set<Wait>();

  constructor(commands: Commands) {
    this.#commands = commands;
  }

  get isAnyOpen(): boolean {
    return this.#waits.size > 0;
  }

  get isAnyShielded(): boolean {
    return this.#waits.values().some(servesShield);
  }

  add(request: Pick<Wait, 'condition' | 'deadlineMs' | keyof Interruptible>): Promise<boolean> {
    const wait: Wait = { ...pending<boolean>(), ...request };
    this.#waits.add(wait);
    onAbort(wait.signal, wait.promise, (reason) => this.#remove(wait).reject(reason));
    // A timer that is started here has the position of the call.
    if (wait.deadlineMs !== undefined) this.#check(wait);
    return wait.promise;
  }

  /** Ends the oldest wait that is over, and returns whether there was one. */
  step(): boolean {
    for (const wait of this.#waits) {
      const result = this.#check(wait);
      if (result === undefined) continue;
      this.#remove(wait).resolve(result);
      return true;
    }
    return false;
  }

  /** Rejects the waits that are not shielded. */
  cancel(error: () => Error): void {
    for (const wait of this.#waits)
      if (!wait.shield?.isOpen && this.#waits.delete(wait)) wait.reject(error());
  }

  /** Returns undefined if the wait goes on. A condition that throws rejects it. */
  #check(wait: Wait): boolean | undefined {
    const { condition, deadlineMs, shield } = wait;
    try {
      const holds = condition();
      if (holds instanceof Promise)
        throw new TypeError('the condition of ctx.until must not be async');
      if (holds || wait.hasExpired) return Boolean(holds);
    } catch (thrown) {
      this.#remove(wait).reject(thrown);
      return false;
    }
    if (deadlineMs === undefined || wait.timer) return undefined;
    wait.timer = this.#commands.issue('sleep', 'sleep', deadlineMs, { shield });
    const expire = (): void => {
      wait.hasExpired = true;
    };
    void peek(wait.timer, expire, () => undefined);
    return undefined;
  }

  #remove(wait: Wait): Wait {
    this.#waits.delete(wait);
    if (wait.timer) this.#commands.abort(wait.timer);
    return wait;
  }
}
