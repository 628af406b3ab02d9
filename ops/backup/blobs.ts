/** Copies the objects of a blob store into a backup and back. They stay encrypted. Functions throw on failure. */
import type { Archive } from './archive.ts';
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
const LIST_MS = 900_000;

const read = (store: BlobObjects, name: string) =>
  store.get(name, OBJECT_BYTES_MAX, AbortSignal.timeout(OBJECT_MS));

export async function storeBlobs(
  store: BlobObjects,
  archive: Archive,
  onProgress: (text: string) => void,
): Promise<BlobPart[]> {
  const signal = AbortSignal.timeout(LIST_MS);
  const listed = [await store.list('packages', signal), await store.list('values', signal)].flat();
  const names = listed.filter((name) => BLOB_NAME.test(name));
  const parts: BlobPart[] = [];
  for (const [at, object] of names.entries()) {
    onProgress(`copying the blob store: ${at} of ${names.length} objects`);
    const bytes = await read(store, object);
    // The runs that used it have expired since it was listed.
    if (bytes === undefined) continue;
    if (bytes.byteLength === 0 || bytes.byteLength > OBJECT_BYTES_MAX)
      throw new Error(`${object} in the blob store is damaged`);
    parts.push({ ...(await writePart(archive, `${STREAMS_FOLDER}/blobs/${at}`, bytes)), object });
  }
  return parts;
}

/** Reads each object back after writing it. */
export async function restoreBlobs(
  parts: readonly BlobPart[],
  { archive, store }: { readonly archive: Archive; readonly store: BlobObjects },
  onProgress: (text: string) => void,
): Promise<void> {
  for (const [at, part] of parts.entries()) {
    onProgress(`restoring the blob store: ${at} of ${parts.length} objects`);
    const bytes = await readPart(archive, part);
    await store.put(part.object, bytes, AbortSignal.timeout(OBJECT_MS));
    const stored = await read(store, part.object);
    if (!stored || !bytes.equals(stored)) throw new Error(`${part.object} was not stored intact`);
  }
}
