/**
 * Copies all streams of a running cluster as of one moment, without pausing it.
 *
 * Each round notes where every stream ends, and then copies what is new. Nodes also delete messages,
 * when they compact a log or replace a value, so a round may miss one that its end still depends on.
 * A round that has read every sequence has missed nothing, and its end is the moment of the backup.
 * Rounds get shorter until that happens.
 *
 * JetStream's own snapshots are not used. They cover one stream each, and nats-server 2.9 does not
 * replace or delete messages while it takes one.
 */
import type { StreamInfo } from '@nats-io/jetstream';
import { BUCKETS, type Clock, LOG_STREAMS, PACKAGES_BUCKET } from '../../contracts/index.ts';
import type { Nats } from '../../transport/index.ts';
import { RESERVATION } from '../budget/measure-storage.ts';
import { type CopiedStream, StreamCopy } from './stream-copy.ts';
import { discoverStreams, type StreamMessage, shortNameOf } from './stream-messages.ts';
import { StreamReader } from './stream-reader.ts';

/** The cluster to copy, and where its messages go. */
export interface CopyStreamsOptions {
  readonly nats: Nats;
  readonly cluster: string;
  readonly clock: Clock;
  /** Is called while NATS is unavailable, and may throw to cancel. */
  readonly onWait: (text: string) => void;
  /** Receives the messages of each stream in order, one call at a time. */
  readonly write: (stream: string, message: StreamMessage) => Promise<void>;
}

/** The streams of a cluster at one moment. */
export interface CopiedStreams {
  /** Every write that was acknowledged before this time is in the copy. */
  readonly atMs: number;
  readonly streams: readonly CopiedStream[];
}

const ROUNDS_MAX = 1_000;

/** @throws the error of the NATS client or of `write`, or an Error if no round is complete. */
export async function copyStreams(options: CopyStreamsOptions): Promise<CopiedStreams> {
  const { nats, cluster, clock, write } = options;
  const reader = new StreamReader(nats.connection, clock, options.onWait);
  const copies = new Map<string, StreamCopy>();
  try {
    for (let round = 1; round <= ROUNDS_MAX; round++) {
      const atMs = clock.wallMs();
      const incomplete: StreamCopy[] = [];
      for (const { config, state } of await readEnds(reader, cluster, copies.keys())) {
        const copy =
          copies.get(config.name) ??
          new StreamCopy(reader, config, (message) => write(config.name, message));
        copies.set(config.name, copy);
        if (!(await copy.advance(state))) incomplete.push(copy);
      }
      if (round > 1 && incomplete.length === 0)
        return { atMs, streams: [...copies.values()].map((copy) => copy.result()) };
      for (const copy of copies.values()) copy.listen(nats.connection);
      // A missed message of a bucket may have deleted a key. In a log, leftovers only take space.
      const swept = round === 1 ? copies.values() : incomplete.filter((copy) => copy.isBucket);
      for (const copy of swept) await copy.sweep();
    }
    throw new Error(`the cluster wrote faster than it could be copied, for ${ROUNDS_MAX} rounds`);
  } finally {
    for (const copy of copies.values()) copy.close();
  }
}

/**
 * Nodes write data before whatever refers to it. The log of runs and actors is therefore read first
 * and the immutable objects last, so that no reference within the ends leads beyond them.
 */
async function readEnds(
  reader: StreamReader,
  cluster: string,
  known: Iterable<string>,
): Promise<readonly StreamInfo[]> {
  // A server that is starting or stopping lists only some of its streams.
  const listed = await reader.ask((jsm) => discoverStreams(jsm, cluster));
  const stages = Object.groupBy(new Set([...listed, ...known]), (stream) => {
    const name = shortNameOf(stream, cluster);
    if (name === BUCKETS.probe || name === RESERVATION) return 'scratch';
    if (name === LOG_STREAMS.partitions) return 'log';
    return name === LOG_STREAMS.data || name === PACKAGES_BUCKET ? 'objects' : 'others';
  });
  const ends: StreamInfo[] = [];
  for (const streams of [stages.log, stages.others, stages.objects])
    ends.push(...(await Promise.all((streams ?? []).map((name) => reader.info(name)))));
  return ends;
}
