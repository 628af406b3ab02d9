/**
 * Lets the work that submitted code has started without `await` finish, as a Node.js script would.
 * Otherwise `main();` or `forEach(async …)` would succeed with only some of its calls made.
 */

import type { WorkflowContext } from '../../../contracts/authoring/workflow/index.ts';
import { CODE_AWAITED } from '../../../contracts/runs/code-protocol.ts';
import { type Run, runOf } from '../../guest/platform/context.ts';
import { peek, Task } from '../../guest/workflow/tasks.ts';
import type { Timers } from '../../guest/workflow/timers.ts';

/** The microtasks in which other functions can make their first call after the code has returned. */
const REACTION_TICKS = 64;
const AsyncFunction = (async () => undefined).constructor;

type Callback = (...values: unknown[]) => unknown;

/** An interval that makes calls would otherwise keep the run going for ever. */
function neverFires({ timers }: Run & { readonly timers?: Timers }): Promise<never> {
  if (timers) timers.isStopped = true;
  console.warn(
    'a timer was dropped, because the code had returned; await the function that uses it',
  );
  return new Promise(() => undefined);
}

export class UnfinishedWork {
  /** The promises that the code has dropped, and whose failures are its own. */
  readonly #dropped: unknown[] = [];
  readonly #calls = new Set<Promise<unknown>>();
  readonly #ctx: WorkflowContext;
  /** Set while nothing is known of the code that waits for the open calls. */
  #onSettled: (() => void) | undefined;

  constructor(ctx: WorkflowContext) {
    this.#ctx = ctx;
  }

  install(): void {
    const dropped = this.#dropped;
    for (const { prototype } of [Promise, Array]) {
      // biome-ignore lint/nursery/noFloatingPromises: The result is a prototype, not a promise.
      Object.defineProperty(prototype, CODE_AWAITED, {
        get(this: unknown) {
          return void dropped.push(Array.isArray(this) ? Promise.all(this) : this);
        },
      });
    }
    for (const { prototype } of [Array, Map, Set]) {
      const native = prototype.forEach as Callback;
      function forEach(this: unknown, callback: Callback, self?: unknown): unknown {
        const kept: Callback = (...values) => dropped.push(Reflect.apply(callback, self, values));
        return native.call(this, callback instanceof AsyncFunction ? kept : callback, self);
      }
      Object.assign(prototype, { forEach });
    }
    const platform = runOf('a timer');
    const { wait, startFetch } = platform as Required<Run>;
    Object.assign(platform, {
      startFetch: (...values: Parameters<typeof startFetch>) => {
        const started = startFetch(...values);
        void this.watch('fetch', started.response);
        return started;
      },
      wait: (ms: number) => (this.#onSettled ? neverFires(platform) : wait(ms)),
    });
  }

  watch<Value>(name: string, call: Promise<Value>): Promise<Value> {
    const settled = (): void => {
      this.#calls.delete(call);
      this.#onSettled?.();
    };
    const failed = (thrown: unknown): void => {
      if (this.#onSettled) console.warn(`${name} failed after the code had returned:`, thrown);
      settled();
    };
    this.#calls.add(call);
    void peek(call, settled, failed);
    return call;
  }

  /** Settles when only timers, and calls that have lost a race, are left. */
  async finish(): Promise<void> {
    for (;;) {
      for (let tick = 0; tick < REACTION_TICKS; tick++) await undefined;
      if (this.#dropped.length > 0) await Promise.all(this.#dropped.splice(0));
      else if (this.#calls.values().some((call) => Task.of(call)?.isWanted)) await this.#next();
      else return;
    }
  }

  async #next(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#onSettled = resolve;
    });
    // A timer fires only after all the microtasks that the result has caused.
    if (this.#calls.size === 0) await this.#ctx.sleep(0);
    this.#onSettled = undefined;
  }
}
