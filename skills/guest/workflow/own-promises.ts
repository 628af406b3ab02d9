/**
 * The promises that the code settles itself, as in `new Promise((done) => setTimeout(done, ms))`. They are
 * waits too, which a cancellation must be able to reject.
 */
import { perRun } from './run-state.ts';

type Settle = (value: unknown) => void;
type Executor = (resolve: Settle, reject: Settle) => unknown;

export interface OwnPromise {
  readonly reject: Settle;
  /** What the code has done with it. One that is `resolved` follows another promise. */
  state: 'pending' | 'resolved' | 'settled';
  /** Its executor has set a timer. */
  hasTimer: boolean;
}

const NativePromise = Promise;
const resolvers = perRun(() => new WeakSet<object>());
const executing = perRun((): { promise: OwnPromise | undefined } => ({ promise: undefined }));
/** The promises that neither the code nor a cancellation has settled. */
export const pendingPromises = perRun(() => new Set<OwnPromise>());

/** Returns the promise whose executor is running. */
export const executingPromise = (): OwnPromise | undefined => executing().promise;

export const isResolver = (value: unknown): boolean => resolvers().has(value as object);

/** Returns the executor with which to call `new Promise`, where `type` is what the code means by that name. */
export function watchedExecutor(type: unknown, executor: Executor): Executor {
  if (type !== NativePromise || typeof executor !== 'function') return executor;
  return (resolve, reject) => {
    const own: OwnPromise = { reject, state: 'pending', hasTimer: false };
    const [onValue, onError] = [resolve, reject].map((settle) => (value: unknown) => {
      if (own.state === 'pending')
        own.state = value instanceof NativePromise ? 'resolved' : 'settled';
      pendingPromises().delete(own);
      settle(value);
    }) as [Settle, Settle];
    resolvers().add(onValue);
    pendingPromises().add(own);
    const outer = executing().promise;
    executing().promise = own;
    try {
      return executor(onValue, onError);
    } finally {
      executing().promise = outer;
    }
  };
}
