/** The place that holds a backup: a folder, or a prefix in S3-compatible storage. */
import { readFile, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { failure, type Result, S3_URL, shownStore, success } from '../../contracts/index.ts';
import { makeFolder, realPorts, S3Client } from '../../host/index.ts';
import { writeFileDurably } from '../../store/index.ts';

/** Stores the objects of one backup by their relative paths. Methods throw on failure. */
export interface Archive {
  /** The address without credentials. */
  readonly shown: string;
  /** Undefined unless the archive is a folder. */
  readonly folder: string | undefined;
  readonly isEncrypted?: boolean;
  /** Stores an object where no concurrent backup writes, and returns its path. */
  readonly put: (name: string, bytes: Uint8Array) => Promise<string>;
  /** Stores the object that completes the backup. Returns false if another backup has done so first. */
  readonly commit: (name: string, bytes: Buffer) => Promise<boolean>;
  /** Returns undefined if the object does not exist. */
  readonly get: (name: string) => Promise<Buffer | undefined>;
  /** Deletes what `put` has written, as far as possible. */
  readonly discard: () => Promise<void>;
}

const OBJECT_BYTES_MAX = 256 * 1024 * 1024;
const REMOVE_MS = 10_000;

/** Opens nothing yet. `signal` cancels requests to S3. Fails with ARGUMENT_INVALID. */
export function archiveAt(
  address: string,
  signal: AbortSignal = new AbortController().signal,
): Result<Archive> {
  if (!address.includes('://')) return success(folderArchive(resolve(address)));
  if (new RegExp(`^${S3_URL}$`).test(address) && URL.canParse(address.slice('s3+'.length)))
    return success(s3Archive(address, signal));
  const found = shownStore(address);
  const detail = found.startsWith('s3://')
    ? `, such as s3+https://s3.REGION.amazonaws.com/${found.slice('s3://'.length)}`
    : ' with only letters, digits and _ . : = - in the names';
  const expected = `a folder, or s3+https://HOST/BUCKET/PREFIX${detail}`;
  return failure('ARGUMENT_INVALID', { argument: 'location', found, expected });
}

/** Creating the folder excludes other backups. */
function folderArchive(folder: string): Archive {
  const put = async (name: string, bytes: Uint8Array): Promise<string> => {
    makeFolder(dirname(join(folder, name)));
    writeFileDurably(join(folder, name), bytes);
    return name;
  };
  return {
    shown: folder,
    folder,
    put,
    commit: (name, bytes) => put(name, bytes).then(() => true),
    get: (name) =>
      readFile(join(folder, name)).catch((thrown: NodeJS.ErrnoException) =>
        thrown.code === 'ENOENT' ? undefined : Promise.reject(thrown),
      ),
    discard: () => rm(folder, { recursive: true, force: true }).catch(() => undefined),
  };
}

function s3Archive(address: string, signal: AbortSignal): Archive {
  const client = new S3Client(address, undefined, { isPatient: true });
  const own = Buffer.from(realPorts.random.bytes(8)).toString('hex');
  const written: string[] = [];
  const get = (name: string) => client.get(name, OBJECT_BYTES_MAX, signal);
  return {
    shown: shownStore(address),
    folder: undefined,
    put: async (name, bytes) => {
      const path = `${own}/${name}`;
      written.push(path);
      await client.put(path, bytes, signal);
      return path;
    },
    commit: async (name, bytes) => {
      // Some servers ignore the condition of `create`.
      if (await get(name)) return false;
      // If the outcome stays unknown, the backup may be complete, and must keep its objects.
      const parts = written.splice(0);
      await client.create(name, bytes, signal);
      if ((await get(name))?.equals(bytes)) return true;
      for (const path of parts) written.push(path);
      return false;
    },
    get,
    discard: async () => {
      try {
        for (const name of written) await client.remove(name, AbortSignal.timeout(REMOVE_MS));
      } catch {
        // Without a manifest, the remaining objects are never taken for a backup.
      }
    },
  };
}
