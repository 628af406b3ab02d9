/**
 * Recreates one stream from a copy, and verifies it. The stream ends at the same sequence as the
 * original, and has no gaps, so the work depends only on its size (see `renumbering.ts`).
 */
import { createHash, type Hash } from 'node:crypto';
import {
  JetStreamApiCodes,
  type JetStreamManager,
  type PurgeOpts,
  type StreamConfig,
} from '@nats-io/jetstream';
import { headers, type NatsConnection } from '@nats-io/transport-node';
import { type Clock, formatSize } from '../../contracts/index.ts';
import { payloadBytesOf } from '../../transport/index.ts';
import { SEQUENCE_HEADER } from '../jetstream/renumbering.ts';
import { ensureStream, isApiError, isNoStorage, untilSubscribed } from '../jetstream/streams.ts';
import { isServerDown, withRetries } from './restore-retries.ts';
import type { CopiedStream } from './stream-copy.ts';
import { readMessages, type StreamMessage } from './stream-messages.ts';
import { StreamReader } from './stream-reader.ts';

/** A stream of a backup. */
export interface StreamSource extends CopiedStream {
  /** The size of its messages. */
  readonly bytes: number;
  /** Yields the copied messages in order, including the obsolete ones. */
  readonly read: () => AsyncIterable<StreamMessage>;
}

/** Where streams are restored, and who hears about it. */
export interface RestoreTarget {
  readonly connection: NatsConnection;
  readonly jsm: JetStreamManager;
  readonly reader: StreamReader;
  readonly replicas: number | undefined;
  /** Whether NATS has accepted these replicas before, so that a refusal means that a server is down. */
  readonly hasPlacedReplicas?: boolean;
  readonly clock: Clock;
  readonly onProgress: (text: string) => void;
  readonly onNotice: (text: string) => void;
}

const WHILE_RESTORING = { deny_delete: false, deny_purge: false, max_age: 0 };
const FILL_ATTEMPTS = 4;
const IN_FLIGHT_MESSAGES = 1_000;
const IN_FLIGHT_BYTES = 4 * 1024 * 1024;
/** The storage that the header with the original sequence adds to a message. */
const HEADER_BYTES = 64;

/** Returns the storage that the messages of a stream take once they are restored. */
export const neededBytes = ({ bytes, messages }: StreamSource): number =>
  bytes + messages * HEADER_BYTES;

/** The stream is not what was sent, as when the leader changes between two messages. */
class StreamDiffers extends Error {}

/** @throws the error of the NATS client or of the source, or an Error if the result differs from the copy. */
export async function restoreStream(source: StreamSource, target: RestoreTarget): Promise<void> {
  const { name, deny_delete, deny_purge, max_age } = source.config;
  const mayPass = target.hasPlacedReplicas ? isServerDown : undefined;
  for (let attempt = 1; ; attempt++) {
    const max_bytes = await withRetries(target, () => createStream(source, target), mayPass);
    try {
      await withRetries(target, () => fillStream(source, target));
      const limits = { deny_delete, deny_purge, max_bytes, max_age };
      await withRetries(target, () =>
        target.jsm.streams.update(name, limits as Partial<StreamConfig>),
      );
      return;
    } catch (thrown) {
      if (!(thrown instanceof StreamDiffers) || attempt === FILL_ATTEMPTS) throw thrown;
      target.onProgress(`restoring ${name} again: ${thrown.message}`);
      await deleteStream(name, target);
    }
  }
}

/** @throws the error of the NATS client. */
export const deleteStream = (name: string, target: RestoreTarget): Promise<void> =>
  withRetries(target, async () => {
    await target.jsm.streams.delete(name).catch((thrown: unknown) => {
      if (!isApiError(thrown, JetStreamApiCodes.StreamNotFound)) throw thrown;
    });
  });

/** Continues after the messages that the stream already has, and then verifies all of them. */
async function fillStream(source: StreamSource, target: RestoreTarget): Promise<void> {
  const { connection, clock, jsm, onProgress } = target;
  const { name } = source.config;
  // A reader would wait for the messages that it has seen in an earlier attempt.
  const reader = new StreamReader(connection, clock, onProgress);
  const start = Math.max(0, source.lastSequence - source.messages);
  const { last_seq: found } = (await reader.info(name)).state;
  // Purging an empty stream sets its next sequence. Unlike `first_seq`, this also works on 2.9.
  if (found < start) await jsm.streams.purge(name, { seq: start + 1 } as PurgeOpts);
  const stored = Math.max(start, found);
  const obsolete = new Set(source.obsolete);
  const writer = new StreamWriter(source, target, stored);
  const written = createHash('sha256');
  let sequence = start;
  for await (const original of source.read()) {
    if (obsolete.has(original.sequence)) continue;
    const message = movedTo(++sequence, original);
    if (sequence === stored + 1) await untilSubscribed(jsm, message.subject);
    if (sequence > stored) await writer.write(message);
    addTo(written, message);
  }
  await writer.confirm();

  const { state } = await reader.info(name);
  if (state.last_seq !== sequence)
    throw new StreamDiffers(`stream ${name} ends at ${state.last_seq} instead of ${sequence}`);
  const readBack = createHash('sha256');
  let count = 0;
  for await (const message of readMessages(reader, name, start, state.last_seq)) {
    addTo(readBack, message);
    onProgress(`verifying ${name}: ${++count} of ${source.messages} messages`);
  }
  if (count !== source.messages)
    throw new StreamDiffers(`stream ${name} has ${count} messages instead of ${source.messages}`);
  if (readBack.digest('hex') !== written.digest('hex'))
    throw new StreamDiffers(`the messages of stream ${name} differ from those in the backup`);
}

/** A message from the backup of a restored cluster may have its original sequence already. */
function movedTo(sequence: number, message: StreamMessage): StreamMessage {
  const { headers } = message;
  if (sequence === message.sequence || headers.some(([name]) => name === SEQUENCE_HEADER))
    return { ...message, sequence };
  return { ...message, sequence, headers: [...headers, [SEQUENCE_HEADER, `${message.sequence}`]] };
}

function addTo(hash: Hash, { sequence, subject, headers, data }: StreamMessage): void {
  hash.update(JSON.stringify([sequence, subject, headers, data.byteLength])).update(data);
}

/** Returns the size limit that the stream is to have, which is lowered until the server can reserve it. */
async function createStream(
  source: StreamSource,
  { jsm, replicas, onNotice }: RestoreTarget,
): Promise<number> {
  const { config } = source;
  // The placement and the metadata describe the servers that the backup came from.
  const { placement: _placement, metadata: _metadata, ...portable } = config;
  const needed = neededBytes(source);
  for (let limit = config.max_bytes; ; limit = Math.floor(limit / 4)) {
    const max_bytes = limit < 0 ? limit : Math.max(limit, needed);
    try {
      const created = await ensureStream(
        jsm,
        { ...portable, ...WHILE_RESTORING, max_bytes },
        replicas,
      );
      // An interrupted attempt may have created it with less.
      limit = Math.min(limit, created.config.max_bytes);
    } catch (thrown) {
      if (isNoStorage(thrown) && limit / 4 > needed) continue;
      throw thrown;
    }
    if (limit !== config.max_bytes)
      onNotice(
        `NATS cannot reserve ${formatSize(config.max_bytes)} for ${config.name}, so its limit is now ${formatSize(limit)}.`,
      );
    return limit;
  }
}

/** Publishes without waiting for each acknowledgement, and checks that the sequences are the expected ones. */
class StreamWriter {
  /** The sequence of the last message sent. */
  sequence: number;
  readonly #source: StreamSource;
  readonly #target: RestoreTarget;
  #held: StreamMessage | undefined;
  #inFlight = { messages: 0, bytes: 0 };

  constructor(source: StreamSource, target: RestoreTarget, sequence: number) {
    this.#source = source;
    this.#target = target;
    this.sequence = sequence;
  }

  /** The latest message is held back, so that there always is one to request an acknowledgement for. */
  async write(message: StreamMessage): Promise<void> {
    const limit = payloadBytesOf(this.#target);
    if (message.data.byteLength > limit)
      throw new Error(
        `stream ${this.#source.config.name} has a message of ${message.data.byteLength} bytes, but the server's max_payload is ${limit}. Raise it to 1MB`,
      );
    const { messages, bytes } = this.#inFlight;
    if (messages >= IN_FLIGHT_MESSAGES || bytes >= IN_FLIGHT_BYTES) await this.confirm();
    if (this.#held) {
      const { subject, data } = this.#held;
      this.#target.connection.publish(subject, data, optionsOf(this.#held));
    }
    this.#held = message;
    this.sequence++;
    this.#inFlight.messages++;
    this.#inFlight.bytes += message.data.byteLength;
  }

  /** Waits until everything is stored. */
  async confirm(): Promise<void> {
    if (!this.#held) return;
    const { config, lastSequence, messages } = this.#source;
    const { jsm, onProgress } = this.#target;
    const { subject, data } = this.#held;
    const { seq } = await jsm.jetstream().publish(subject, data, optionsOf(this.#held));
    if (seq !== this.sequence)
      throw new StreamDiffers(
        `stream ${config.name} stored message ${this.sequence} as ${seq}: NATS has rejected a message, or another client writes to the stream`,
      );
    this.#held = undefined;
    this.#inFlight = { messages: 0, bytes: 0 };
    onProgress(
      `restoring ${config.name}: ${messages - (lastSequence - seq)} of ${messages} messages`,
    );
  }
}

function optionsOf(message: Pick<StreamMessage, 'headers'>) {
  if (message.headers.length === 0) return {};
  const head = headers();
  for (const [name, value] of message.headers) head.append(name, value);
  return { headers: head };
}
