/** Finds the streams of a cluster and reads their messages. Functions throw the errors of the NATS client. */
import type { JetStreamManager, MsgRequest } from '@nats-io/jetstream';
import type { MsgHdrs } from '@nats-io/transport-node';
import type { StreamReader } from './stream-reader.ts';

/** A message as a backup stores it. */
export interface StreamMessage {
  readonly sequence: number;
  readonly subject: string;
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly data: Uint8Array;
}

/** The replies to this many requests for the largest records stay below the server's limit on pending bytes. */
const WINDOW_MAX = 32;

/** Returns the part of a stream's name after the cluster, or undefined if it belongs to another cluster. */
export function shortNameOf(stream: string, cluster: string): string | undefined {
  // The last part has no underscore, which tells the cluster `shop` from the cluster `shop_eu`.
  const [, owner, name] = /^(?:KV_|OBJ_)?SKEIN_(.+)_([^_]+)$/.exec(stream) ?? [];
  return owner === cluster ? name : undefined;
}

/** Asks the server for all streams and buckets of a cluster. */
export async function discoverStreams(
  jsm: JetStreamManager,
  cluster: string,
): Promise<readonly string[]> {
  const found: string[] = [];
  for await (const stream of jsm.streams.names())
    if (shortNameOf(stream, cluster) !== undefined) found.push(stream);
  return found.sort();
}

/** The `Nats-` headers are left out, because they instruct the server that first stored the message. */
export function streamMessageOf(
  sequence: number,
  subject: string,
  data: Uint8Array,
  head: MsgHdrs | undefined,
): StreamMessage {
  const headers = [...(head ?? [])]
    .filter(([name]) => !name.startsWith('Nats-'))
    .flatMap(([name, values]) => values.map((value) => [name, value] as const));
  return { sequence, subject, headers, data };
}

/**
 * Yields the messages after one sequence and up to another, from the stream's leader. It skips a gap
 * with one request, and requests consecutive messages concurrently.
 */
export async function* readMessages(
  reader: StreamReader,
  stream: string,
  after: number,
  upTo: number,
): AsyncGenerator<StreamMessage> {
  let window = 4;
  for (let next = after + 1; next <= upTo;) {
    // Asking for the next message from each sequence proves a gap, which "not found" does not.
    const starts = Array.from({ length: Math.min(window, upTo - next + 1) }, (_, at) => next + at);
    const answers = await Promise.all(
      starts.map((seq) => reader.message(stream, { seq, next_by_subj: '>' } as MsgRequest)),
    );
    let found = 0;
    for (const [at, start] of starts.entries()) {
      if (start < next) continue;
      const message = answers[at];
      if (!message || message.seq > upTo) return;
      yield streamMessageOf(message.seq, message.subject, message.data, message.header);
      next = message.seq + 1;
      found++;
    }
    window = found * 2 > window ? Math.min(window * 2, WINDOW_MAX) : Math.ceil(window / 2);
  }
}
