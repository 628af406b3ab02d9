/** Interprets a handler's result: a promise extends the turn, and an exception fails the actor. */
import type { ExitReason, SkeinError } from '../contracts/index.ts';
import { ActorExit } from './actor.ts';

export const isThenable = (value: unknown): value is PromiseLike<unknown> =>
  typeof value === 'object' &&
  value !== null &&
  typeof (value as { then?: unknown }).then === 'function';

/** Returns the reason of an `ActorExit`, or else a failure with the stack. */
export const exitOf = (thrown: unknown, error: SkeinError): ExitReason => {
  if (thrown instanceof ActorExit) return thrown.reason;
  const stack = thrown instanceof Error ? thrown.stack : undefined;
  return { kind: 'failed', error, stack };
};
