/** In-memory shared state for one process, without persistence or fault injection. */

import {
  failure,
  type Result,
  type SharedState,
  type StateEntry,
  sharedStateOver,
  success,
} from '../../contracts/index.ts';
import { StateBucket } from './state-bucket.ts';
import { StateWatches } from './state-watches.ts';

/** Creates a shared state that is lost when the process exits. */
export function memoryState(maxBytes?: number): SharedState {
  const bucket = new StateBucket(undefined, maxBytes);
  const watches = new StateWatches(bucket);
  let isClosed = false;
  bucket.onWrite((write) => watches.notify(write));

  const closed = (operation: string, key: string): Result<never> =>
    failure('STATE_UNAVAILABLE', {
      operation,
      key,
      reason: 'the state store is closed',
      mayHaveHappened: false,
    });

  return sharedStateOver({
    get: async (key): Promise<Result<StateEntry | undefined>> =>
      isClosed ? closed('get', key) : success(bucket.get(key)),
    write: async (wanted) => {
      if (isClosed) return closed(wanted.operation, wanted.key);
      const written = bucket.write(wanted);
      bucket.flush(0);
      return written;
    },
    keys: async (prefix) => (isClosed ? closed('keys', prefix) : success(bucket.keys(prefix))),
    room: async () => (isClosed ? closed('room', '') : success(bucket.room())),
    watch: (prefix, onChange) =>
      isClosed ? closed('watch', prefix) : success(watches.watch(prefix, onChange)),
    close: async () => {
      isClosed = true;
      watches.end();
    },
  });
}
