/** The blob store backends: a folder, a JetStream object store, S3, and the files of an IPFS node. */
import { constants } from 'node:fs';
import fs from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import type { ObjectStore } from '@nats-io/obj';
import { type Log, lacksStoreCredentials, reasonOf, valueIn } from '../../contracts/index.ts';
import { callKubo, S3Client } from '../../host/index.ts';
import type { BlobStore } from '../../store/index.ts';
import { dialNats, type Nats } from '../../transport/index.ts';

/** Stores bytes by name. Methods throw on failure. The caller makes one call at a time. */
export interface Backend {
  readonly put: (name: string, bytes: Uint8Array, signal: AbortSignal) => Promise<unknown>;
  /**
   * Returns undefined if the object does not exist. For an object larger than `maxBytes`, returns
   * something other than its full content.
   */
  readonly get: (
    name: string,
    maxBytes: number,
    signal: AbortSignal,
  ) => Promise<Uint8Array | undefined>;
  /** Succeeds even if the object does not exist. */
  readonly remove: (name: string, signal: AbortSignal) => Promise<unknown>;
  /** Returns the names of all objects below a folder. */
  readonly list: (folder: string, signal: AbortSignal) => Promise<readonly string[]>;
  readonly usage?: () => BlobStore['usage'];
  readonly close?: () => Promise<void>;
}

export interface BackendOptions {
  /** The size limit of a bucket in NATS. */
  readonly bucketBytes?: number | undefined;
  /** Retries requests to S3 for as long as a backup does. */
  readonly isPatient?: boolean;
}

/** `address` is the value of the `store` setting. Nothing is opened before the first call. */
export function backendAt(
  address: string,
  log: Log,
  { bucketBytes, isPatient }: BackendOptions = {},
): Backend {
  if (lacksStoreCredentials(address)) return withoutCredentials();
  if (address.startsWith('s3+')) return new S3Client(address, undefined, { isPatient });
  if (address.startsWith('ipfs+')) return ipfsFiles(new URL(address.slice('ipfs+'.length)));
  return address.includes('://') ? objectStore(address, log, bucketBytes) : folder(address);
}

function withoutCredentials(): Backend {
  const reason = 'the backup left out its credentials; pass them again in SKEIN_STORE or --store';
  const refuse = () => Promise.reject(new Error(reason));
  return { put: refuse, get: refuse, remove: refuse, list: refuse };
}

const { O_CREAT, O_NOFOLLOW, O_NONBLOCK, O_RDONLY, O_WRONLY } = constants;
const NOTHING = new Uint8Array();

const ignoreCode =
  (code: string) =>
  (thrown: unknown): undefined => {
    if ((thrown as NodeJS.ErrnoException).code !== code) throw thrown;
  };

/** The root folder is never created, because its absence may mean that a disk is not mounted. */
function folder(root: string): Backend {
  const fileOf = async (name: string): Promise<string> => {
    await fs.access(join(root, '/'));
    return join(root, name);
  };
  return {
    put: async (name, bytes) => {
      const file = await fileOf(name);
      const partial = `${file}.partial`;
      let above = root;
      for (const part of dirname(name).split('/')) {
        above = join(above, part);
        await fs.mkdir(above).catch(ignoreCode('EEXIST'));
      }
      // The file is not truncated on open: nodes that store the same package concurrently write the
      // same bytes, and must not erase each other's.
      await using opened = await fs.open(partial, O_WRONLY | O_CREAT | O_NOFOLLOW | O_NONBLOCK);
      try {
        await opened.writeFile(bytes);
        await opened.truncate(bytes.byteLength);
        await opened.sync();
      } catch (thrown) {
        await fs.rm(partial, { force: true });
        throw thrown;
      }
      await fs.rename(partial, file).catch(ignoreCode('ENOENT'));
      await using parent = await fs.open(dirname(file));
      await parent.sync();
    },
    get: async (name, maxBytes) => {
      const file = await fileOf(name);
      try {
        // Without O_NONBLOCK, opening a named pipe would block until it has a writer.
        await using opened = await fs.open(file, O_RDONLY | O_NONBLOCK);
        const stats = await opened.stat();
        return stats.isFile() && stats.size <= maxBytes ? await opened.readFile() : NOTHING;
      } catch (thrown) {
        return ignoreCode('ENOENT')(thrown);
      }
    },
    remove: async (name) => {
      for (const ending of ['', '.partial'])
        await fs.rm(`${await fileOf(name)}${ending}`, { force: true });
    },
    list: async (name) => {
      const options = { recursive: true, withFileTypes: true } as const;
      const entries = await fs.readdir(await fileOf(name), options).catch(ignoreCode('ENOENT'));
      const files = entries?.filter((entry) => entry.isFile()) ?? [];
      return files.map((entry) => relative(root, join(entry.parentPath, entry.name)));
    },
  };
}

/**
 * Creates the bucket if needed. A call that fails or is aborted closes the connection, and the next
 * call reconnects.
 */
function objectStore(address: string, log: Log, bucketBytes: number | undefined): Backend {
  const cut = address.lastIndexOf('/');
  const [url, bucket] = [address.slice(0, cut), address.slice(cut + 1)];
  let nats: Nats | undefined;
  let objects: ObjectStore | undefined;
  const close = async (): Promise<void> => {
    const before = nats;
    [nats, objects] = [undefined, undefined];
    await before?.close();
  };
  const open = async (signal: AbortSignal): Promise<ObjectStore> => {
    const { openObjectBucket } = await import('./nats-bucket.ts');
    const dialled = valueIn(
      await dialNats({ url, name: 'skein store', log, isSecond: true, isForeign: true }),
    );
    if (signal.aborted) await dialled.close();
    signal.throwIfAborted();
    nats = dialled;
    objects = await openObjectBucket(dialled, bucket, bucketBytes);
    return objects;
  };
  const call = async <T>(signal: AbortSignal, run: (of: ObjectStore) => Promise<T>): Promise<T> => {
    if (nats?.isConnected() === false) await close();
    signal.throwIfAborted();
    const aborted = new Promise<never>((_, fail) => signal.addEventListener('abort', fail));
    try {
      return await Promise.race([Promise.resolve(objects ?? open(signal)).then(run), aborted]);
    } catch (thrown) {
      await close();
      if (reasonOf(thrown).includes('maximum bytes exceeded'))
        throw new Error('its bucket is full; raise the limit with --stream-storage blobs=SIZE');
      throw thrown;
    }
  };
  let usage: BlobStore['usage'];
  const change = (signal: AbortSignal, run: (of: ObjectStore) => Promise<unknown>) =>
    call(signal, async (of) => {
      await run(of);
      const { state, config } = (await of.status()).streamInfo;
      usage = config.max_bytes > 0 ? { bytes: state.bytes, maxBytes: config.max_bytes } : undefined;
    });
  return {
    usage: () => usage,
    put: (name, bytes, signal) => change(signal, (of) => of.putBlob({ name }, bytes)),
    get: (name, maxBytes, signal) =>
      call(signal, async (of) => {
        const found = await of.get(name);
        if (!found) return undefined;
        found.error.catch(() => undefined);
        const chunks: Uint8Array[] = [];
        let bytes = 0;
        for await (const chunk of found.data) {
          bytes += chunk.byteLength;
          if (bytes > maxBytes) return NOTHING;
          chunks.push(chunk);
        }
        return Buffer.concat(chunks);
      }),
    remove: (name, signal) => change(signal, (of) => of.delete(name)),
    list: (name, signal) =>
      call(signal, async (of) =>
        (await of.list()).map((each) => each.name).filter((each) => each.startsWith(`${name}/`)),
      ),
    close,
  };
}

type KuboEntry = { readonly Name: string; readonly Type: number };
const KUBO_FOLDER = 1;
const LISTING_BYTES = 256 * 1024 * 1024;

/** Stores objects in a folder of the node's MFS, which protects them from garbage collection. */
function ipfsFiles(api: URL): Backend {
  const arg = (name: string): string => `${api.pathname}/${name}`;
  const written = { create: 'true', parents: 'true', truncate: 'true', 'cid-version': '1' };
  const maxBytes = 0;
  const ifExists = (request: Parameters<typeof callKubo>[1]): Promise<Buffer | undefined> =>
    callKubo(api, request).catch((thrown) =>
      `${thrown}`.endsWith('does not exist') ? undefined : Promise.reject(thrown),
    );
  const list: Backend['list'] = async (name, signal) => {
    const args = { arg: arg(name), long: 'true' };
    const answer = await ifExists({ command: 'files/ls', args, maxBytes: LISTING_BYTES, signal });
    const entries: readonly KuboEntry[] = JSON.parse(`${answer ?? '{}'}`).Entries ?? [];
    const found: (readonly string[])[] = [];
    for (const { Name, Type } of entries)
      found.push(
        Type === KUBO_FOLDER ? await list(`${name}/${Name}`, signal) : [`${name}/${Name}`],
      );
    return found.flat();
  };
  return {
    list,
    put: (name, file, signal) => {
      const args = { arg: arg(name), ...written };
      return callKubo(api, { command: 'files/write', args, file, maxBytes, signal });
    },
    get: (name, maxBytes, signal) =>
      ifExists({ command: 'files/read', args: { arg: arg(name) }, maxBytes, signal }),
    remove: (name, signal) => {
      const args = { arg: arg(name), force: 'true' };
      return callKubo(api, { command: 'files/rm', args, maxBytes, signal });
    },
  };
}
