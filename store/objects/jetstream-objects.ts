/**
 * Objects in a bucket like those of the shared state, in pieces: the key of the object says how many there are, and is written last. Who
 * reads asks for each piece by its name.
 */
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { failure, LIMITS, type Result, reasonOf, success } from '../../contracts/index.ts';
import type { Nats } from '../../transport/index.ts';
import { type BucketOptions, openBucket } from '../jetstream/bucket.ts';
import { type Objects, objectsAway } from './objects.ts';

export interface JetStreamObjectsOptions extends BucketOptions {
  /** May serve others too; it is not closed by this. */
  readonly nats: Nats;
  /** For one piece; default 5,000. */
  readonly timeoutMs?: number;
}

const TIMEOUT_MS = 5_000;
/** Below the payload that NATS takes by default. */
const PIECE_BYTES = 512 * 1024;
const PIECES_MAX = Math.ceil(LIMITS.packageBytes / PIECE_BYTES);
/** A name becomes a part of a subject. */
const NAME = /^[^\s*>.][^\s*>]{0,199}$/;

/** Opens the bucket `SKEIN_<cluster>_<name>`, or makes it. Failures: ARGUMENT_INVALID, NATS_FAILED. */
export async function openJetStreamObjects(
  options: JetStreamObjectsOptions,
): Promise<Result<Objects>> {
  const { nats, timeoutMs = TIMEOUT_MS } = options;
  try {
    const js = jetstream(nats.connection, { timeout: timeoutMs });
    const jsm = await jetstreamManager(nats.connection, { timeout: timeoutMs, checkAPI: false });
    const size = { valueBytes: PIECE_BYTES, bytes: LIMITS.objectBytes };
    const bucket = await openBucket(jsm, options, size);
    if (!bucket.ok) return bucket;
    const { stream, subjectPrefix } = bucket.value;
    const read = async (subject: string): Promise<Uint8Array | undefined> =>
      (await jsm.streams.getMessage(stream, { last_by_subj: subject }))?.data;
    const call = async <T>(
      operation: 'put' | 'get',
      name: string,
      run: (subject: string) => Promise<T>,
    ): Promise<Result<T>> => {
      if (!NAME.test(name)) return objectsAway(operation, name, 'it has no name for a subject');
      if (!nats.isConnected()) return objectsAway(operation, name, `no connection to ${nats.url}`);
      try {
        return success(await run(`${subjectPrefix}${name}`));
      } catch (thrown) {
        return objectsAway(operation, name, reasonOf(thrown));
      }
    };
    return success({
      put: (name, bytes) =>
        call('put', name, async (subject) => {
          const count = Math.ceil(bytes.byteLength / PIECE_BYTES);
          for (let at = 0; at < count; at++) {
            const piece = bytes.subarray(at * PIECE_BYTES, (at + 1) * PIECE_BYTES);
            await js.publish(`${subject}.${at}`, piece);
          }
          await js.publish(subject, String(count));
        }),
      // Whoever can write there can say that there are many: no more are read than a package may have.
      get: (name) =>
        call('get', name, async (subject) => {
          const head = await read(subject);
          if (head === undefined) return undefined;
          const count = Math.min(Number(Buffer.from(head).toString()) || 0, PIECES_MAX);
          const pieces: Uint8Array[] = [];
          for (let at = 0; at < count; at++)
            pieces.push((await read(`${subject}.${at}`)) ?? new Uint8Array());
          return Buffer.concat(pieces);
        }),
    });
  } catch (thrown) {
    return failure('NATS_FAILED', { reason: reasonOf(thrown) });
  }
}
