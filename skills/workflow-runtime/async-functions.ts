/** The runtime's side of the rewriting of async functions by `skills/packages/track-async.ts`. */
import { type Await, TrackedPromise } from './tracked-promise.ts';

/** The global through which a rewritten function is called. */
export const TRACK_ASYNC = '__skein_async';

type Body = (...args: unknown[]) => Promise<unknown>;

export function defineTrackAsync(): void {
  const value = (bodyOf: (awaiting: Await) => Body, args: readonly unknown[]): Promise<unknown> =>
    TrackedPromise.of((awaiting) => bodyOf(awaiting)(...args));
  Object.defineProperty(globalThis, TRACK_ASYNC, { value, configurable: true });
}
