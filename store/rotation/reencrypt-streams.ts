/** Replaces every message of a cluster that an earlier data key opens, while the cluster keeps working. */
import type { MsgRequest, StreamInfo } from '@nats-io/jetstream';
import { BUCKETS, type Clock, formatSize, LOG_STREAMS } from '../../contracts/index.ts';
import { logStreamOf, type Nats } from '../../transport/index.ts';
import { readMessages, type StreamMessage } from '../backup/stream-messages.ts';
import { StreamReader } from '../backup/stream-reader.ts';
import { managerOf } from '../jetstream/replication-report.ts';
import { findStream } from '../jetstream/streams.ts';
import { readStorageRecord } from '../loss/read-storage-record.ts';
import type { SealedValues } from '../state/sealed-values.ts';
import { rewriteLog } from './rewrite-log.ts';
import { rewriteValues } from './rewrite-values.ts';
import { originalSequenceOf, type StreamRewrite, staleContentOf } from './stream-rewrite.ts';

/** A record of a log counts twice, because it is first checked and then copied. */
export interface ReencryptionProgress {
  readonly stream: string;
  readonly done: number;
  readonly total: number;
}

export interface ReencryptionOptions {
  readonly nats: Nats;
  readonly cluster: string;
  readonly values: SealedValues;
  /** The number of the key with which all nodes write. */
  readonly number: number;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly onProgress: (progress: ReencryptionProgress) => void;
}

/** The other buckets hold signed and public values. */
const ENCRYPTED = [BUCKETS.skills, BUCKETS.runs, BUCKETS.actors, BUCKETS.values, BUCKETS.memories];
const AT_ONCE = { logs: 8, bytes: 16 * 1024 * 1024 };
/** What the server stores of a copy beyond its subject and body. */
const OVERHEAD_BYTES = 200;
/** The share of a stream that stays free for the nodes' own writes. */
const RESERVE = 0.05;

interface LogSize {
  lastStale: number;
  highest: number;
  records: number;
  bytes: number;
}

/**
 * It covers the messages that exist at its start. Any number of calls may run or be interrupted at the same time.
 * @throws the error of the NATS client, the signal's reason, or an Error that says what the operator has to do
 */
export async function reencryptStreams(options: ReencryptionOptions): Promise<void> {
  const { nats, cluster, values, number, clock } = options;
  const { connection } = nats;
  const jsm = await managerOf(nats);
  const lost = new AbortController();
  const signal = AbortSignal.any([options.signal, lost.signal]);
  using cleanup = new DisposableStack();
  cleanup.defer(nats.onLost(() => lost.abort(new Error('the connection to NATS was lost'))));
  const checkWanted = async (): Promise<void> => {
    const { loss } = (await readStorageRecord({ jsm, cluster })).record;
    if (loss) throw new Error(loss);
    signal.throwIfAborted();
  };
  const streamOf = (name: string): string => logStreamOf(cluster, name).stream;
  const logs = [streamOf(LOG_STREAMS.nodes), streamOf(LOG_STREAMS.partitions)];
  const buckets = ENCRYPTED.map((name) => `KV_SKEIN_${cluster}_${name}`);
  const names = [...buckets, streamOf(LOG_STREAMS.data), ...logs];
  const reader = new StreamReader(connection, clock, () => signal.throwIfAborted());
  // A server that is starting denies streams and messages that exist. The reader waits for it.
  const { used } = (await readStorageRecord({ jsm, cluster })).record;
  const found = await Promise.all(
    names.map((name) => (used.includes(name) ? reader.info(name) : findStream(jsm, name))),
  );
  const weightOf = ({ config, state }: StreamInfo): number =>
    state.messages * (logs.includes(config.name) ? 2 : 1);
  const streams = found.flatMap((info) => info ?? []);
  const total = streams.reduce((sum, info) => sum + weightOf(info), 0);
  let finished = 0;
  for (const info of streams) {
    const { name: stream, max_msgs_per_subject: history } = info.config;
    const rewrite = { connection, jsm, stream, values, number, checkWanted };
    let done = 0;
    const advance = (count = 1): void => {
      signal.throwIfAborted();
      done = Math.min(done + count, weightOf(info));
      options.onProgress({ stream, done: finished + done, total });
    };
    const latest = await reader.info(stream);
    const messages = readMessages(reader, stream, 0, latest.state.last_seq);
    const source = { messages, keepsReplaced: history !== 1, room: roomIn(latest) };
    if (logs.includes(stream)) await rewriteLogs(rewrite, reader, messages, advance);
    else await rewriteValues(rewrite, { ...source, onChecked: advance });
    finished += weightOf(info);
  }
}

async function rewriteLogs(
  rewrite: StreamRewrite,
  reader: StreamReader,
  messages: AsyncIterable<StreamMessage>,
  advance: (count?: number) => void,
): Promise<void> {
  const sizes = new Map<string, LogSize>();
  for await (const message of messages) {
    const { subject, sequence: position, data } = message;
    const size = sizes.get(subject) ?? { lastStale: 0, highest: 0, records: 0, bytes: 0 };
    sizes.set(subject, size);
    size.records++;
    const sequence = originalSequenceOf(message);
    // What an interrupted pass has left is not copied again.
    if (sequence > size.highest) size.bytes += subject.length + data.byteLength + OVERHEAD_BYTES;
    size.highest = Math.max(size.highest, sequence);
    if (staleContentOf(rewrite, message)) size.lastStale = position;
    advance();
  }
  for (const { lastStale, records } of sizes.values()) if (lastStale === 0) advance(records);
  const stale = [...sizes].filter(([, { lastStale }]) => lastStale > 0);
  while (stale.length > 0) {
    const group = stale.splice(0, await countThatFits(rewrite, stale));
    const passes = await Promise.allSettled(
      group.map(async ([subject, { lastStale }]) => {
        await rewriteLog(rewrite, { subject, lastStale, onCopied: advance });
        const query = { seq: 1, next_by_subj: subject } as MsgRequest;
        const first = await reader.message(rewrite.stream, query);
        if (first && first.seq <= lastStale)
          throw new Error(`${subject} changed while it was read`);
      }),
    );
    for (const pass of passes) if (pass.status === 'rejected') throw pass.reason;
  }
}

const roomIn = ({ config, state }: StreamInfo): number =>
  config.max_bytes > 0 ? config.max_bytes * (1 - RESERVE) - state.bytes : Infinity;

/** A log is stored twice until its pass ends, and a full stream would stop the nodes. */
async function countThatFits(
  { jsm, stream }: StreamRewrite,
  logs: readonly (readonly [subject: string, size: LogSize])[],
): Promise<number> {
  const room = roomIn(await jsm.streams.info(stream));
  let [count, bytes] = [0, 0];
  for (const [, size] of logs.slice(0, AT_ONCE.logs)) {
    bytes += size.bytes;
    if (bytes > room || (count > 0 && bytes > AT_ONCE.bytes)) break;
    count++;
  }
  if (count > 0) return count;
  throw new Error(
    `stream ${stream} lacks ${formatSize(Math.ceil(bytes - room))} for the copy of a log. Raise its size with --stream-storage`,
  );
}
