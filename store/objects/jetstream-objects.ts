/**
 * Stores objects as chunks in a JetStream bucket. The object's own key holds the chunk count and is
 * written last. Readers fetch each chunk by its key.
 */
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { failure, LIMITS, type Result, reasonOf, success } from '../../contracts/index.ts';
import { type Nats, payloadBytesOf } from '../../transport/index.ts';
import { type BucketOptions, openBucket } from '../jetstream/bucket.ts';
import { retryingDuringReloads } from '../jetstream/reloads.ts';
import { type Objects, objectsUnavailable } from './objects.ts';

export interface JetStreamObjectsOptions extends BucketOptions {
  /** The connection may be shared, and this store never closes it. */
  readonly nats: Nats;
  /** The timeout for one chunk. Default: 5,000. */
  readonly timeoutMs?: number;
}

const TIMEOUT_MS = 5_000;
/** Chunks have half this size if the server's `max_payload` requires it. */
const CHUNK_BYTES = 512 * 1024;
const CHUNKS_MAX = Math.ceil(LIMITS.packageBytes / (CHUNK_BYTES / 2));
/** A name must be valid as part of a subject. */
const NAME = /^[^\s*>.][^\s*>]{0,199}$/;

/**
 * Opens the bucket `SKEIN_<cluster>_<name>`, creating it if necessary. Fails with ARGUMENT_INVALID
 * or NATS_FAILED.
 */
export async function openJetStreamObjects(
  options: JetStreamObjectsOptions,
): Promise<Result<Objects>> {
  const { nats, timeoutMs = TIMEOUT_MS } = options;
  try {
    const connection = retryingDuringReloads(nats.connection);
    const js = jetstream(connection, { timeout: timeoutMs });
    const jsm = await jetstreamManager(connection, { timeout: timeoutMs, checkAPI: false });
    const bucket = await openBucket(jsm, options, { valueBytes: CHUNK_BYTES });
    if (!bucket.ok) return bucket;
    const { stream, subjectPrefix } = bucket.value;
    const read = async (subject: string): Promise<Uint8Array | undefined> =>
      (await jsm.streams.getMessage(stream, { last_by_subj: subject }))?.data;
    const call = async <T>(
      operation: 'put' | 'get',
      name: string,
      run: (subject: string) => Promise<T>,
    ): Promise<Result<T>> => {
      if (!NAME.test(name))
        return objectsUnavailable(operation, name, 'the name is not valid in a NATS subject');
      if (!nats.isConnected())
        return objectsUnavailable(operation, name, `no connection to ${nats.url}`);
      try {
        return success(await run(`${subjectPrefix}${name}`));
      } catch (thrown) {
        return objectsUnavailable(operation, name, reasonOf(thrown));
      }
    };
    return success({
      put: (name, bytes) =>
        call('put', name, async (subject) => {
          const chunkBytes = payloadBytesOf(nats) > CHUNK_BYTES ? CHUNK_BYTES : CHUNK_BYTES / 2;
          const count = Math.ceil(bytes.byteLength / chunkBytes);
          for (let at = 0; at < count; at++) {
            const chunk = bytes.subarray(at * chunkBytes, (at + 1) * chunkBytes);
            await js.publish(`${subject}.${at}`, chunk);
          }
          await js.publish(subject, String(count));
        }),
      // Anyone who can write to the bucket can forge the count, so it is capped at the size of the
      // largest package.
      get: (name) =>
        call('get', name, async (subject) => {
          const head = await read(subject);
          if (head === undefined) return undefined;
          const count = Math.min(Number(Buffer.from(head).toString()) || 0, CHUNKS_MAX);
          const chunks: Uint8Array[] = [];
          for (let bytes = 0; chunks.length < count && bytes < LIMITS.packageBytes;) {
            const chunk = (await read(`${subject}.${chunks.length}`)) ?? new Uint8Array();
            chunks.push(chunk);
            bytes += chunk.byteLength;
          }
          return Buffer.concat(chunks);
        }),
    });
  } catch (thrown) {
    return failure('NATS_FAILED', { reason: reasonOf(thrown) });
  }
}
