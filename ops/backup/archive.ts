/** The place that holds a backup: a folder, or a prefix in S3-compatible storage. */
import { readFile, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { failure, type Result, S3_URL, shownStore, sleep, success } from '../../contracts/index.ts';
import { makeFolder, realPorts, S3Client, S3Error } from '../../host/index.ts';
import { writeFileDurably } from '../../store/index.ts';

/** Stores the objects of one backup by their relative paths. Methods throw on failure. */
export interface Archive {
  /** The address without credentials. */
  readonly shown: string;
  /** Undefined unless the archive is a folder. */
  readonly folder: string | undefined;
  readonly put: (name: string, bytes: Uint8Array) => Promise<void>;
  /** Returns undefined if the object does not exist. */
  readonly get: (name: string) => Promise<Buffer | undefined>;
  /** Deletes what this archive has written, as far as possible. */
  readonly discard: () => Promise<void>;
}

const OBJECT_BYTES_MAX = 256 * 1024 * 1024;
const REQUEST_MS = 120_000;
const RETRY_WAITS_MS = [200, 1_000, 4_000];

/** Opens nothing yet. Fails with ARGUMENT_INVALID. */
export function archiveAt(address: string): Result<Archive> {
  if (!address.includes('://')) return success(folderArchive(resolve(address)));
  if (new RegExp(`^${S3_URL}$`).test(address) && URL.canParse(address.slice('s3+'.length)))
    return success(s3Archive(address));
  return failure('ARGUMENT_INVALID', {
    argument: 'the backup location',
    found: shownStore(address),
    expected: 'a folder, or s3+https://HOST/BUCKET/PREFIX',
  });
}

function folderArchive(folder: string): Archive {
  return {
    shown: folder,
    folder,
    put: async (name, bytes) => {
      makeFolder(dirname(join(folder, name)));
      writeFileDurably(join(folder, name), bytes);
    },
    get: (name) =>
      readFile(join(folder, name)).catch((thrown: NodeJS.ErrnoException) =>
        thrown.code === 'ENOENT' ? undefined : Promise.reject(thrown),
      ),
    discard: () => rm(folder, { recursive: true, force: true }).catch(() => undefined),
  };
}

function s3Archive(address: string): Archive {
  const client = new S3Client(address);
  const written: string[] = [];
  return {
    shown: shownStore(address),
    folder: undefined,
    put: (name, bytes) => {
      written.push(name);
      return withRetries((signal) => client.put(name, bytes, signal));
    },
    get: (name) => withRetries((signal) => client.get(name, OBJECT_BYTES_MAX, signal)),
    discard: async () => {
      try {
        for (const name of written) await client.remove(name, AbortSignal.timeout(REQUEST_MS));
      } catch {
        // Without a manifest, the remaining objects are never taken for a backup.
      }
    },
  };
}

/** Retries a request after a network error, a timeout, throttling or a server error. */
async function withRetries<T>(request: (signal: AbortSignal) => Promise<T>): Promise<T> {
  for (const waitMs of RETRY_WAITS_MS) {
    try {
      return await request(AbortSignal.timeout(REQUEST_MS));
    } catch (thrown) {
      const isTransient =
        thrown instanceof S3Error
          ? thrown.status >= 500 || thrown.status === 429
          : (thrown as { readonly code?: unknown }).code !== undefined;
      if (!isTransient) throw thrown;
    }
    await sleep(realPorts.timers, waitMs);
  }
  return request(AbortSignal.timeout(REQUEST_MS));
}
