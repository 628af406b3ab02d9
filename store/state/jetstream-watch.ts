/**
 * Lists the keys of a bucket, and watches it. A watch restarts whenever its feed ends.
 */
import type { JetStreamClient, JetStreamManager } from '@nats-io/jetstream';
import {
  type Json,
  type Log,
  type Result,
  reasonOf,
  type StateChange,
  success,
  type Timers,
} from '../../contracts/index.ts';
import type { Nats } from '../../transport/index.ts';
import { type Bucket, isDelete } from '../jetstream/bucket.ts';
import type { BucketFeed, BucketMessage } from '../jetstream/bucket-feed.ts';
import { type SequencedStream, sequenceAt } from '../jetstream/renumbering.ts';
import type { SealedValues } from './sealed-values.ts';

export interface WatchedBucket {
  readonly nats: Nats;
  readonly js: JetStreamClient;
  readonly jsm: JetStreamManager;
  readonly bucket: Bucket;
  readonly entries: SequencedStream;
  readonly feed: BucketFeed;
  readonly timers: Timers;
  readonly log: Log;
  readonly values: SealedValues | undefined;
  /**
   * Recreates the bucket if it was deleted. Its clients then restore the entries that they still
   * have.
   */
  readonly reopen: () => Promise<unknown>;
}

/**
 * Decodes a value. Anyone with write access can store arbitrary bytes, so invalid JSON and values
 * that fail authentication yield null.
 */
export function decodeValue(
  { values }: WatchedBucket,
  { subject, data }: Pick<BucketMessage, 'subject' | 'data'>,
): Json {
  if (values) return values.open(subject, data);
  try {
    return JSON.parse(Buffer.from(data).toString('utf8')) as Json;
  } catch {
    return null;
  }
}

type KeyChange = Extract<StateChange, { readonly key: string }>;

const RETRY_MS = 250;

/** Converts a bucket message to a state change. */
function changeIn(message: BucketMessage, watched: WatchedBucket): KeyChange {
  const { seq, subject, headers } = message;
  const revision = sequenceAt(seq, headers);
  const key = subject.slice(watched.bucket.subjectPrefix.length);
  if (isDelete(headers)) return { kind: 'deleted', key, revision };
  return { kind: 'entry', key, value: decodeValue(watched, message), revision };
}

/** The server filters by whole subject tokens. The rest of the prefix is matched by the client. */
function subjectFilter({ subjectPrefix }: Bucket, prefix: string): string {
  return `${subjectPrefix}${prefix.slice(0, prefix.lastIndexOf('.') + 1)}`;
}

export function watchBucket(
  watched: WatchedBucket,
  prefix: string,
  onChange: (change: StateChange) => void,
): () => void {
  const { nats, bucket, feed, timers, log } = watched;
  let isStopped = false;
  let stopFollowing = (): void => undefined;
  const retry = (): void => {
    if (isStopped || nats.connection.isClosed()) return;
    timers.after(RETRY_MS, () => void follow());
  };
  const follow = async (): Promise<void> => {
    if (isStopped) return;
    if (!nats.isConnected()) return retry();
    const session = watchSession(prefix, onChange);
    let hasEnded = false;
    let stop = (): void => undefined;
    const onEnd = (reason: string): void => {
      if (hasEnded) return;
      hasEnded = true;
      stop();
      session.lost(reason);
      retry();
    };
    const onMessage = (message: BucketMessage): void => {
      let change: KeyChange;
      try {
        change = changeIn(message, watched);
      } catch (thrown) {
        // The value has a data key that has not reached this node yet.
        return onEnd(reasonOf(thrown));
      }
      if (!hasEnded) session.deliver(change);
    };
    try {
      stop = await feed.follow({
        prefix: subjectFilter(bucket, prefix),
        onMessage,
        onCaughtUp: () => hasEnded || session.caughtUp(),
        onEnd,
      });
      if (isStopped || hasEnded) stop();
      else stopFollowing = stop;
    } catch (thrown) {
      log.debug('shared state watch failed to start', { prefix, reason: reasonOf(thrown) });
      await watched.reopen().catch(() => undefined);
      retry();
    }
  };
  timers.immediate(() => void follow());
  return () => {
    isStopped = true;
    stopFollowing();
  };
}

/**
 * Tracks one watch session, from `begin` to `lost`. While catching up, it suppresses deletes of
 * keys that it has not delivered. It also suppresses the copy that a key rotation makes of an entry.
 */
function watchSession(prefix: string, onChange: (change: StateChange) => void) {
  const delivered = new Map<string, number>();
  let hasBegun = false;
  let isCaughtUp = false;
  const begin = (): void => {
    if (!hasBegun) onChange({ kind: 'begin' });
    hasBegun = true;
  };
  return {
    deliver: (change: KeyChange): void => {
      begin();
      if (!change.key.startsWith(prefix)) return;
      if (!isCaughtUp && change.kind === 'deleted' && !delivered.has(change.key)) return;
      if (delivered.get(change.key) === change.revision) return;
      if (change.kind === 'deleted') delivered.delete(change.key);
      else delivered.set(change.key, change.revision);
      onChange(change);
    },
    caughtUp: (): void => {
      begin();
      isCaughtUp = true;
      onChange({ kind: 'caught-up' });
    },
    lost: (reason: string): void => {
      if (hasBegun) onChange({ kind: 'lost', reason });
    },
  };
}

/**
 * Lists the existing keys with a prefix, sorted. Each request has a timeout, but the listing has
 * none, because its duration grows with the bucket. Rejects with the client or server error.
 */
export async function listKeys(
  watched: WatchedBucket,
  prefix: string,
): Promise<Result<readonly string[]>> {
  const { bucket } = watched;
  const list = bucket.listsSubjects ? storedSubjects : liveSubjects;
  const subjects = await list(watched, subjectFilter(bucket, prefix));
  const keys = subjects.map((subject) => subject.slice(bucket.subjectPrefix.length));
  return success(keys.filter((key) => key.startsWith(prefix)).sort());
}

/** Fetches no value, so it includes a deleted key whose marker has not been removed. */
async function storedSubjects({ jsm, bucket }: WatchedBucket, prefix: string): Promise<string[]> {
  const { state } = await jsm.streams.info(bucket.stream, { subjects_filter: `${prefix}>` });
  return Object.keys(state.subjects ?? {});
}

/** Fetches the last message of each subject, because only that shows whether its key is deleted. */
async function liveSubjects({ feed }: WatchedBucket, prefix: string): Promise<string[]> {
  const subjects = new Set<string>();
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  promise.catch(() => undefined);
  const stop = await feed.follow({
    prefix,
    onMessage: ({ subject, headers }) => {
      if (isDelete(headers)) subjects.delete(subject);
      else subjects.add(subject);
    },
    onCaughtUp: resolve,
    onEnd: (reason) => reject(new Error(reason)),
  });
  await promise.finally(stop);
  return [...subjects];
}
