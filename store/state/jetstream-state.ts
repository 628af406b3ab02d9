/**
 * Shared state in a JetStream bucket. The stream orders the writes and rejects those with a stale
 * revision. Nothing is sent while disconnected, so a write that is reported as not having happened
 * never will.
 *
 * JetStream acknowledges a write before fsync (by default it syncs every two minutes). With one
 * replica, a power failure loses the latest writes. With three replicas on separate machines, a
 * majority still has them.
 */
import { jetstream, jetstreamManager } from '@nats-io/jetstream';
import { headers } from '@nats-io/transport-node';
import {
  type ErrorDetails,
  failure,
  LIMITS,
  type Log,
  type Result,
  reasonOf,
  type SharedState,
  type StateEntry,
  type StateWrite,
  sharedStateOver,
  success,
  type Timers,
  type WriteRequest,
} from '../../contracts/index.ts';
import type { Nats } from '../../transport/index.ts';
import { type BucketOptions, isDelete, openBucket } from '../jetstream/bucket.ts';
import { BucketFeed } from '../jetstream/bucket-feed.ts';
import { watchingElections } from '../jetstream/elections.ts';
import { retryingDuringReloads } from '../jetstream/reloads.ts';
import { SequencedStream, sequenceOf } from '../jetstream/renumbering.ts';
import { isStreamFull, isWriteRefused, streamReasonOf } from '../jetstream/write-errors.ts';
import { decodeValue, listKeys, type WatchedBucket, watchBucket } from './jetstream-watch.ts';
import { ReplacedValues } from './replaced-values.ts';
import type { SealedValues } from './sealed-values.ts';

/** Names a JetStream bucket and the connection to it. */
export interface JetStreamStateOptions extends BucketOptions {
  /** Several states may share the connection. Closing a state leaves it open. */
  readonly nats: Nats;
  readonly timers: Timers;
  readonly log: Log;
  /** Encrypts the values. Without it, anyone with access to NATS can read and write them. */
  readonly values?: SealedValues;
  /**
   * The timeout for one request. A `create` of a deleted key makes three requests. Default: 2,000.
   */
  readonly timeoutMs?: number;
}

/**
 * Opens the bucket `SKEIN_<cluster>_<name>`, creating it if necessary. Fails with ARGUMENT_INVALID
 * or NATS_FAILED.
 */
export async function openJetStreamState(
  options: JetStreamStateOptions,
): Promise<Result<SharedState>> {
  const { nats, timers, log, values, timeoutMs = LIMITS.stateTimeoutMs } = options;
  try {
    const connection = watchingElections(retryingDuringReloads(nats.connection));
    const js = jetstream(connection, { timeout: timeoutMs });
    const jsm = await jetstreamManager(connection, { timeout: timeoutMs, checkAPI: false });
    const bucket = await openBucket(jsm, options);
    if (!bucket.ok) return bucket;
    const reopen = () => openBucket(jsm, options, { bytes: bucket.value.maxBytes });
    const feed = new BucketFeed({ nats, jsm, bucket: bucket.value, timers });
    const entries = new SequencedStream(jsm, bucket.value.stream, () => values?.isRotated === true);
    const parts = { nats, js, jsm, entries, feed, timers, log, values, reopen };
    return success(
      stateOver({ ...parts, bucket: bucket.value, replaced: new ReplacedValues(entries) }),
    );
  } catch (thrown) {
    return failure('NATS_FAILED', { reason: reasonOf(thrown) });
  }
}

interface OpenBucket extends WatchedBucket {
  readonly replaced: ReplacedValues;
}

function stateOver(watched: OpenBucket): SharedState {
  const { nats } = watched;
  const watches = new Set<() => void>();
  let isClosed = false;

  const call = async <T>(
    operation: string,
    key: string,
    isWrite: boolean,
    run: () => Promise<Result<T>>,
  ): Promise<Result<T>> => {
    const unavailable = (reason: string, mayHaveHappened: boolean): Result<never> =>
      failure('STATE_UNAVAILABLE', { operation, key, reason, mayHaveHappened });
    if (isClosed) return unavailable('the state store is closed', false);
    if (!nats.isConnected()) return unavailable(`no connection to ${nats.url}`, false);
    try {
      return await run();
    } catch (thrown) {
      const isRefused = thrown instanceof NothingWritten || isWriteRefused(thrown);
      return unavailable(streamReasonOf(thrown), isWrite && !isRefused);
    }
  };
  const state = sharedStateOver({
    get: (key) => call('get', key, false, async () => success((await read(watched, key)).entry)),
    write: (request) =>
      call(request.operation, request.key, true, () =>
        request.expected === 'absent-or-deleted'
          ? create(watched, request)
          : write(watched, request).catch((thrown) => deleteIfFull(watched, request, thrown)),
      ),
    room: () =>
      call('room', '', false, async () => {
        const { state, config } = await watched.jsm.streams.info(watched.bucket.stream);
        return success(Math.max(0, 1 - state.bytes / config.max_bytes));
      }),
    keys: (prefix) => call('keys', prefix, false, () => listKeys(watched, prefix)),
    watch: (prefix, onChange) => {
      if (isClosed) {
        const details = { operation: 'watch', key: prefix, mayHaveHappened: false };
        return failure('STATE_UNAVAILABLE', { ...details, reason: 'the state store is closed' });
      }
      const end = watchBucket(watched, prefix, onChange);
      const stop = (): void => {
        watches.delete(stop);
        end();
      };
      watches.add(stop);
      return success(stop);
    },
    close: async () => {
      isClosed = true;
      for (const stop of [...watches]) stop();
    },
  });
  const purge = async (key: string): Promise<Result<StateWrite>> => {
    const deleted = await state.delete(key);
    if (deleted.ok) await removeMarker(watched, key, deleted.value.revision);
    return deleted;
  };
  return { ...state, purge };
}

/** If this fails, the delete marker only wastes a little space. */
const removeMarker = (
  { replaced, bucket }: Pick<OpenBucket, 'replaced' | 'bucket'>,
  key: string,
  revision: number,
): Promise<void> =>
  replaced.removeUpTo(bucket.subjectPrefix + key, revision).catch(() => undefined);

interface LastWrite {
  /** This is 0 if the key was never written. */
  readonly revision: number;
  /** This is undefined if the last write was a delete. */
  readonly entry: StateEntry | undefined;
}

async function read(watched: WatchedBucket, key: string): Promise<LastWrite> {
  const stored = await watched.entries.last(`${watched.bucket.subjectPrefix}${key}`);
  if (stored === null) return { revision: 0, entry: undefined };
  const revision = sequenceOf(stored);
  if (isDelete(stored.header)) return { revision, entry: undefined };
  return { revision, entry: { key, value: decodeValue(watched, stored), revision } };
}

async function write(
  { js, entries, replaced, bucket, values }: OpenBucket,
  { key, text = '', operation, expected }: WriteRequest,
): Promise<Result<StateWrite>> {
  const head = headers();
  if (operation === 'delete') head.set('KV-Operation', 'DEL');
  const subject = `${bucket.subjectPrefix}${key}`;
  const body = values && operation !== 'delete' ? values.seal(subject, text) : text;
  let revision: number;
  if (typeof expected === 'number') {
    const written = await entries.write({ subject, body, expected, headers: head });
    if (!written.isStored)
      return failure('JOURNAL_CONFLICT', { stream: key, expected, current: written.current });
    revision = written.sequence;
  } else revision = (await js.publish(subject, body, { headers: head })).seq;
  if (!bucket.removesDeleteMarkers) return success({ revision });
  if (operation === 'delete') await removeMarker({ replaced, bucket }, key, revision);
  else if (expected !== 0) void replaced.removeBefore(subject, revision);
  return success({ revision });
}

/** A full bucket has no room for a delete marker, so the value goes first. Any other error is thrown again. */
async function deleteIfFull(
  watched: OpenBucket,
  request: WriteRequest,
  thrown: unknown,
): Promise<Result<StateWrite>> {
  const { bucket, replaced } = watched;
  const { key, operation, expected } = request;
  if (operation !== 'delete' || !bucket.removesDeleteMarkers || !isStreamFull(thrown)) throw thrown;
  const { revision } = await readBetween(watched, key);
  if (typeof expected === 'number' && expected !== revision)
    return failure('JOURNAL_CONFLICT', { stream: key, expected, current: revision });
  await replaced.removeUpTo(bucket.subjectPrefix + key, revision);
  // The marker tells the watchers, if there is room for it now.
  const marked = await write(watched, { ...request, expected: 0 }).catch(() => undefined);
  return marked?.ok ? marked : success({ revision });
}

/**
 * The server has no "absent or deleted" condition, so creating a deleted key takes a second write
 * with the revision of the delete.
 */
async function create(watched: OpenBucket, request: WriteRequest): Promise<Result<StateWrite>> {
  const first = await write(watched, { ...request, expected: 0 });
  if (first.ok || first.error.code !== 'JOURNAL_CONFLICT') return first;
  const { revision, entry } = await readBetween(watched, request.key);
  if (entry) {
    const details = { stream: request.key, expected: 0, current: revision };
    return failure('JOURNAL_CONFLICT', details);
  }
  const second = await write(watched, { ...request, expected: revision });
  if (second.ok || second.error.code !== 'JOURNAL_CONFLICT') return second;
  const { current } = second.error.details as ErrorDetails['JOURNAL_CONFLICT'];
  return failure('JOURNAL_CONFLICT', { stream: request.key, expected: 0, current });
}

/** Marks a failed read between two write attempts, when it is certain that nothing was written. */
class NothingWritten extends Error {}

async function readBetween(watched: WatchedBucket, key: string): Promise<LastWrite> {
  try {
    return await read(watched, key);
  } catch (thrown) {
    throw new NothingWritten(reasonOf(thrown));
  }
}
