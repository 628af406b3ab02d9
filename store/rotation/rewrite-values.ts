/**
 * Encrypts the messages of a stream again in which only the last message of each subject counts: a bucket, or the stream of
 * objects. A copy keeps the revision of its original, so neither a watcher nor a conditional write notices it.
 */
import type { StreamMessage } from '../backup/stream-messages.ts';
import { writeIfLast } from '../jetstream/conditional-write.ts';
import { protectLaggingReplicas } from '../jetstream/lagging-replicas.ts';
import { deleteMessages } from '../jetstream/purge.ts';
import {
  copyHeaders,
  originalSequenceOf,
  type StreamRewrite,
  staleContentOf,
} from './stream-rewrite.ts';

const BATCH = { messages: 128, bytes: 4 * 1024 * 1024 };

export interface ValueOptions {
  readonly messages: AsyncIterable<StreamMessage>;
  /** False if the server itself deletes a message when the next of its subject arrives. */
  readonly keepsReplaced: boolean;
  /** The free bytes of the stream, of which a batch of copies takes at most half. */
  readonly room: number;
  readonly onChecked: () => void;
}

/** @throws the error of the NATS client, or of `checkWanted` */
export async function rewriteValues(rewrite: StreamRewrite, options: ValueOptions): Promise<void> {
  const { connection, jsm, stream, values, checkWanted } = rewrite;
  const js = jsm.jetstream();
  let [batch, bytes] = [[] as (readonly [StreamMessage, Buffer])[], 0];
  const flush = async (): Promise<void> => {
    await checkWanted();
    const copies = batch.map(async ([message, content]) => {
      const { subject, sequence: position } = message;
      const sequence = originalSequenceOf(message);
      const head = copyHeaders(sequence, position, sequence);
      const body = values.seal(subject, content);
      const written = await writeIfLast(js, { subject, body, expected: position, headers: head });
      return written.isStored || written.current > position ? [position] : [];
    });
    // If the stream is full, deleting the originals of the other copies gives its room back.
    const settled = await Promise.allSettled(copies);
    const replaced = settled.flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
    const subject = batch[0]?.[0].subject;
    [batch, bytes] = [[], 0];
    if (options.keepsReplaced && subject !== undefined) {
      await protectLaggingReplicas(connection, jsm, { stream, subject });
      await checkWanted();
      await deleteMessages(jsm, stream, replaced);
    }
    await Promise.all(copies);
  };
  const bytesMax = Math.min(BATCH.bytes, options.room / 2);
  for await (const message of options.messages) {
    const content = staleContentOf(rewrite, message);
    if (content) batch.push([message, content]);
    bytes += content?.byteLength ?? 0;
    if (batch.length >= BATCH.messages || (content && bytes >= bytesMax)) await flush();
    options.onChecked();
  }
  await flush();
}
