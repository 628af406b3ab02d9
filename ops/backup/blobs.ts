/** Copies the objects of a blob store into a backup and back. They stay encrypted. Functions throw on failure. */
import type { Archive } from './archive-location.ts';
import { BLOB_NAME, type BlobPart, STREAMS_FOLDER } from './manifest.ts';
import { readPart, writePart } from './parts.ts';

/** Direct access to the objects of a blob store. */
export interface BlobObjects {
  /** The address without credentials. */
  readonly shown: string;
  /** Returns the names of all objects below a folder. */
  readonly list: (folder: string, signal: AbortSignal) => Promise<readonly string[]>;
  readonly get: (
    name: string,
    maxBytes: number,
    signal: AbortSignal,
  ) => Promise<Uint8Array | undefined>;
  readonly put: (name: string, bytes: Uint8Array, signal: AbortSignal) => Promise<unknown>;
}

const OBJECT_BYTES_MAX = 255 * 1024 * 1024;
const OBJECT_MS = 300_000;
/** Each copy holds its whole object in memory. */
const OBJECTS_AT_ONCE = 8;
const LIST_MS = 900_000;

const read = (store: BlobObjects, name: string) =>
  store.get(name, OBJECT_BYTES_MAX, AbortSignal.timeout(OBJECT_MS));

/** After a failure it starts no more copies, and throws once those in flight have ended. */
async function copyAll<Item, Copy>(
  items: readonly Item[],
  copy: (item: Item, at: number) => Promise<Copy>,
  onProgress: (counts: string) => void,
): Promise<Copy[]> {
  const pending = items.entries();
  const copies: Copy[] = [];
  const failures: unknown[] = [];
  let done = 0;
  const work = async (): Promise<void> => {
    for (const [at, item] of pending) {
      if (failures.length > 0) return;
      onProgress(`${done} of ${items.length} objects`);
      copies[at] = await copy(item, at);
      done++;
    }
  };
  const workers = Array.from({ length: OBJECTS_AT_ONCE }, work);
  await Promise.all(workers.map((worker) => worker.catch((thrown) => failures.push(thrown))));
  if (failures.length > 0) throw failures[0];
  return copies;
}

export async function storeBlobs(
  store: BlobObjects,
  archive: Archive,
  onProgress: (text: string) => void,
): Promise<BlobPart[]> {
  const signal = AbortSignal.timeout(LIST_MS);
  const listed = [await store.list('packages', signal), await store.list('values', signal)].flat();
  const copy = async (object: string, at: number): Promise<BlobPart[]> => {
    const bytes = await read(store, object);
    // The runs that used it have expired since it was listed.
    if (bytes === undefined) return [];
    if (bytes.byteLength === 0 || bytes.byteLength > OBJECT_BYTES_MAX)
      throw new Error(`${object} in the blob store is damaged`);
    return [{ ...(await writePart(archive, `${STREAMS_FOLDER}/blobs/${at}`, bytes)), object }];
  };
  const names = listed.filter((name) => BLOB_NAME.test(name));
  const report = (counts: string): void => onProgress(`copying the blob store: ${counts}`);
  return (await copyAll(names, copy, report)).flat();
}

/** Reads each object back after writing it. */
export async function restoreBlobs(
  parts: readonly BlobPart[],
  { archive, store }: { readonly archive: Archive; readonly store: BlobObjects },
  onProgress: (text: string) => void,
): Promise<void> {
  const copy = async (part: BlobPart): Promise<void> => {
    const bytes = await readPart(archive, part);
    await store.put(part.object, bytes, AbortSignal.timeout(OBJECT_MS));
    const stored = await read(store, part.object);
    if (!stored || !bytes.equals(stored)) throw new Error(`${part.object} was not stored intact`);
  };
  await copyAll(parts, copy, (counts) => onProgress(`restoring the blob store: ${counts}`));
}
