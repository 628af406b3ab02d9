/** Finds the streams of a cluster and reads their messages. Functions throw the errors of the NATS client. */
import type { JetStreamManager, MsgRequest } from '@nats-io/jetstream';
import type { MsgHdrs } from '@nats-io/transport-node';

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
  jsm: JetStreamManager,
  stream: string,
  after: number,
  upTo: number,
): AsyncGenerator<StreamMessage> {
  let window = 4;
  for (let next = after + 1; next <= upTo; ) {
    const first = await jsm.streams.getMessage(stream, {
      seq: next,
      next_by_subj: '>',
    } as MsgRequest);
    if (!first || first.seq > upTo) return;
    const count = Math.min(window - 1, upTo - first.seq);
    const following = await Promise.all(
      Array.from({ length: count }, (_, at) =>
        jsm.streams.getMessage(stream, { seq: first.seq + 1 + at }),
      ),
    );
    const found = [first, ...following].filter((each) => each !== null);
    for (const { seq, subject, data, header } of found)
      yield streamMessageOf(seq, subject, data, header);
    next = first.seq + count + 1;
    window = found.length * 2 > window ? Math.min(window * 2, WINDOW_MAX) : Math.ceil(window / 2);
  }
}
