/**
 * Chooses the `AsyncLocalStorage` stores that the embedding program's code sees. Queues, batches and
 * timers serve many callers, and continue in the async context of whichever one woke them. A call
 * from there into the program must therefore enter its own caller's context, or an empty one.
 */
import { AsyncResource } from 'node:async_hooks';

/** Runs `work` in one particular async context. */
export type AsyncContext = <T>(work: () => T) => T;

const newResource = (): AsyncResource => new AsyncResource('skein', { requireManualDestroy: true });

/** Returns the current async context. */
export function captureContext(): AsyncContext {
  const resource = newResource();
  return (work) => resource.runInAsyncScope(work);
}

// Node has no public way to leave every store, and a program may import Skein while it serves a
// request. Apart from its two async IDs, the properties of a resource are the stores that it captured.
const empty = newResource();
for (const key of Object.getOwnPropertySymbols(empty))
  if (!key.description?.includes('async_id')) Reflect.set(empty, key, undefined);

/** Runs `work` in a context in which no `AsyncLocalStorage` has a store. */
export const inEmptyContext: AsyncContext = (work) => empty.runInAsyncScope(work);

/** Returns a function that calls `callback` in `context`, by default the current one. */
export function bindContext<Args extends readonly unknown[], T>(
  callback: (...args: Args) => T,
  context: AsyncContext = captureContext(),
): (...args: Args) => T {
  return (...args) => context(() => callback(...args));
}
