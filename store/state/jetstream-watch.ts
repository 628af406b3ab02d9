/** A watch of a bucket that begins again whenever its following ended. Also the listing of keys, which is a short one. */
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
import type { Bucket } from '../jetstream/bucket.ts';
import type { BucketFeed, BucketMessage } from '../jetstream/bucket-feed.ts';
import type { SealedValues } from './sealed-values.ts';

export interface WatchedBucket {
  readonly nats: Nats;
  readonly js: JetStreamClient;
  readonly jsm: JetStreamManager;
  readonly bucket: Bucket;
  readonly feed: BucketFeed;
  readonly timers: Timers;
  readonly log: Log;
  readonly values: SealedValues | undefined;
  /** Makes the bucket again when it is gone: what its readers still know they put back. */
  readonly reopen: () => Promise<unknown>;
}

/** Null for what is no JSON, as for a sealed value that is foreign: whoever may write there can write anything. */
export function valueIn(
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
const OPERATION = 'KV-Operation';

export const isDelete = (headers: { readonly get: (name: string) => string } | undefined) =>
  ['DEL', 'PURGE'].includes(headers?.get(OPERATION) ?? '');

/** A change that a message of the bucket tells of. */
function changeIn(message: BucketMessage, watched: WatchedBucket): KeyChange {
  const { seq: revision, subject, headers } = message;
  const key = subject.slice(watched.bucket.subjectPrefix.length);
  if (isDelete(headers)) return { kind: 'deleted', key, revision };
  return { kind: 'entry', key, value: valueIn(watched, message), revision };
}

/** The server looks for whole parts of a key; what remains of the prefix is compared here. */
function wholeParts({ subjectPrefix }: Bucket, prefix: string): string {
  return `${subjectPrefix}${prefix.slice(0, prefix.lastIndexOf('.') + 1)}`;
}

export function watchBucket(
  watched: WatchedBucket,
  prefix: string,
  onChange: (change: StateChange) => void,
): () => void {
  const { nats, bucket, feed, timers, log } = watched;
  let isOver = false;
  let stopFollowing = (): void => undefined;
  const retry = (): void => {
    if (isOver || nats.connection.isClosed()) return;
    timers.after(RETRY_MS, () => void follow());
  };
  const follow = async (): Promise<void> => {
    if (isOver) return;
    if (!nats.isConnected()) return retry();
    const round = watchRound(prefix, onChange);
    try {
      const stop = await feed.follow({
        prefix: wholeParts(bucket, prefix),
        onMessage: (message) => round.tell(changeIn(message, watched)),
        onCaughtUp: round.caughtUp,
        onEnd: (reason) => {
          round.lost(reason);
          retry();
        },
      });
      if (isOver) stop();
      else stopFollowing = stop;
    } catch (thrown) {
      log.debug('shared state: a watch could not begin', { prefix, reason: reasonOf(thrown) });
      await watched.reopen().catch(() => undefined);
      retry();
    }
  };
  timers.immediate(() => void follow());
  return () => {
    isOver = true;
    stopFollowing();
  };
}

/** One round from `begin` to `lost`. Deletes of what this round has not told yet are none of the watcher's business. */
function watchRound(prefix: string, onChange: (change: StateChange) => void) {
  const told = new Set<string>();
  let hasBegun = false;
  let isCaughtUp = false;
  const begin = (): void => {
    if (!hasBegun) onChange({ kind: 'begin' });
    hasBegun = true;
  };
  return {
    tell: (change: KeyChange): void => {
      begin();
      if (!change.key.startsWith(prefix)) return;
      if (!isCaughtUp && change.kind === 'deleted' && !told.has(change.key)) return;
      if (!isCaughtUp) told.add(change.key);
      onChange(change);
    },
    caughtUp: (): void => {
      begin();
      isCaughtUp = true;
      told.clear();
      onChange({ kind: 'caught-up' });
    },
    lost: (reason: string): void => {
      if (hasBegun) onChange({ kind: 'lost', reason });
    },
  };
}

/** All keys of the prefix that exist, in order. Rejects with what client or server said, or after `timeoutMs`. */
export async function listKeys(
  watched: WatchedBucket,
  prefix: string,
  timeoutMs: number,
): Promise<Result<readonly string[]>> {
  const { bucket, feed, timers } = watched;
  const keys = new Set<string>();
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const timer = timers.after(timeoutMs, () => reject(new Error(`not listed in ${timeoutMs} ms`)));
  promise.catch(() => undefined);
  const stop = await feed.follow({
    prefix: wholeParts(bucket, prefix),
    onMessage: ({ subject, headers }) => {
      const key = subject.slice(bucket.subjectPrefix.length);
      if (isDelete(headers)) keys.delete(key);
      else if (key.startsWith(prefix)) keys.add(key);
    },
    onCaughtUp: resolve,
    onEnd: (reason) => reject(new Error(reason)),
  });
  try {
    await promise;
  } finally {
    timer.cancel();
    stop();
  }
  return success([...keys].sort());
}
