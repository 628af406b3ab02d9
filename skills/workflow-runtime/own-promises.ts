/**
 * The promises that the code settles itself, as in `new Promise((done) => setTimeout(done, ms))`. They are
 * waits too, which a cancellation must be able to reject.
 */
import { Task } from './tasks.ts';

type Settle = (value: unknown) => void;
type Executor = (resolve: Settle, reject: Settle) => unknown;

const NativePromise = Promise;
const resolvers = new WeakSet<object>();
/** The `reject` functions of the promises that are pending. */
export const pendingRejects = new Set<Settle>();

export const isResolver = (value: unknown): boolean => resolvers.has(value as object);

/** Returns the executor with which to call `new Promise`, where `type` is what the code means by that name. */
export function watchedExecutor(type: unknown, executor: Executor): Executor {
  if (type !== NativePromise || typeof executor !== 'function') return executor;
  return (resolve, reject) => {
    const creator = { isSettled: false };
    const [onValue, onError] = [resolve, reject].map((settle) => (value: unknown) => {
      if (pendingRejects.delete(reject)) creator.isSettled = !(value instanceof NativePromise);
      settle(value);
    }) as [Settle, Settle];
    resolvers.add(onValue);
    pendingRejects.add(reject);
    const outer = Task.creator;
    Task.creator = creator;
    try {
      return executor(onValue, onError);
    } finally {
      Task.creator = outer;
    }
  };
}
