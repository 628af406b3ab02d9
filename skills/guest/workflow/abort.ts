import { perRun } from './run-state.ts';
import type { Shield } from './shields.ts';
import { peek } from './tasks.ts';

/** What may interrupt a call or a wait. */
export interface Interruptible {
  readonly shield?: Shield | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** One signal may cover thousands of calls, and an event target compares a new listener with all that it has. */
const listeners = perRun(() => new WeakMap<AbortSignal, Set<(reason: unknown) => void>>());

/** Calls `listener` if the signal aborts before the promise has settled. */
export function onAbort(
  signal: AbortSignal | undefined,
  promise: Promise<unknown>,
  listener: (reason: unknown) => void,
): void {
  if (!signal) return;
  const all = listeners().get(signal) ?? new Set();
  if (!listeners().has(signal))
    signal.addEventListener('abort', () => {
      for (const each of all) each(signal.reason);
    });
  listeners().set(signal, all.add(listener));
  const remove = (): void => void all.delete(listener);
  void peek(promise, remove, remove);
}

/** Returns whether a wait has a signal that only the code aborts. That of `AbortSignal.timeout` has `endsMs`. */
export const awaitsAbort = ({ signal }: Interruptible): boolean =>
  signal?.aborted === false && Reflect.get(signal, 'endsMs') === undefined;
