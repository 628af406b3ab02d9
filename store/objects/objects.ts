/**
 * Permanent storage for named objects of several megabytes, such as skill packages, which are too
 * large for shared state.
 */
import { createHmac } from 'node:crypto';
import { failure, LIMITS, type Result, success } from '../../contracts/index.ts';
import type { BlobStore } from '../content/blob-store.ts';

/**
 * An object store. Its methods never throw or reject. They fail with STATE_UNAVAILABLE or, over a
 * blob store, with STORE_UNAVAILABLE or CONTENT_DAMAGED.
 */
export interface Objects {
  /** The object is stored once this succeeds. A later put of the same name replaces it. */
  readonly put: (name: string, bytes: Uint8Array) => Promise<Result<void>>;
  /**
   * Returns undefined for a missing object, which a blob store reports as damage instead. The
   * caller must verify the content.
   */
  readonly get: (name: string) => Promise<Result<Uint8Array | undefined>>;
}

/** Creates an in-memory object store for one process. */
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

/**
 * Stores objects in the blob store, encrypted with the cluster's data key. A name is the hash of its
 * object. `before` holds the objects written before the blob store was configured.
 * @param secrets returns the key for new objects, followed by the others
 */
export function blobStoreObjects(
  store: BlobStore,
  secrets: () => readonly [Uint8Array, ...Uint8Array[]],
  before: Objects,
): Objects {
  // Names are keyed because other clusters may share the store, and its provider could recognise a
  // package by its hash.
  const content = (name: string, secret: Uint8Array) => {
    const own = createHmac('sha256', secret).update(`skein package 1 ${name}`).digest('hex');
    return { name: `packages/${own}`, secret };
  };
  return {
    put: (name, bytes) => store.put(content(name, secrets()[0]), bytes),
    get: async (name) => {
      const older = await before.get(name);
      if (!older.ok || older.value) return older;
      const [current, ...others] = secrets();
      let found = await store.get(content(name, current), LIMITS.packageBytes);
      for (const secret of others)
        if (!found.ok && found.error.code === 'CONTENT_DAMAGED')
          found = await store.get(content(name, secret), LIMITS.packageBytes);
      return found;
    },
  };
}

export const objectsUnavailable = (
  operation: 'put' | 'get',
  key: string,
  reason: string,
): Result<never> => {
  const mayHaveHappened = operation === 'put';
  return failure('STATE_UNAVAILABLE', { operation, key, reason, mayHaveHappened });
};
