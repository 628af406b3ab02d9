/** Whole values of some megabytes under their names, kept for good: packages of skills, which a key of the shared state could not hold. */
import { createHmac } from 'node:crypto';
import { failure, LIMITS, type Result, success } from '../../contracts/index.ts';
import type { BlobStore } from '../content/blob-store.ts';

/** Nothing throws or rejects. Failures of both: STATE_UNAVAILABLE; in a store of the operator's STORE_UNAVAILABLE and CONTENT_DAMAGED. */
export interface Objects {
  /** Kept when it settles with success. The same name again: the later one counts. */
  readonly put: (name: string, bytes: Uint8Array) => Promise<Result<void>>;
  /** Undefined when there is none, which a store of the operator's takes for damage. Whether it is what was put is for the reader to see. */
  readonly get: (name: string) => Promise<Result<Uint8Array | undefined>>;
}

/** In memory, for one process. */
export function memoryObjects(): Objects {
  const all = new Map<string, Uint8Array>();
  return {
    put: async (name, bytes) => {
      all.set(name, bytes.slice());
      return success(undefined);
    },
    get: async (name) => success(all.get(name)?.slice()),
  };
}

/** In the operator's store, for whoever has the secret of the cluster. A name is the hash of its bytes. `before`: has what was put without a store. */
export function objectsIn(store: BlobStore, secret: Uint8Array, before: Objects): Objects {
  // Other clusters may have the same store, and the store may know the package.
  const content = (name: string) => {
    const own = createHmac('sha256', secret).update(`skein package 1 ${name}`).digest('hex');
    return { name: `packages/${own}`, secret };
  };
  return {
    put: (name, bytes) => store.put(content(name), bytes),
    get: async (name) => {
      const older = await before.get(name);
      return !older.ok || older.value ? older : store.get(content(name), LIMITS.packageBytes);
    },
  };
}

export const objectsAway = (
  operation: 'put' | 'get',
  key: string,
  reason: string,
): Result<never> => {
  const mayHaveHappened = operation === 'put';
  return failure('STATE_UNAVAILABLE', { operation, key, reason, mayHaveHappened });
};
