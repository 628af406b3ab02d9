/**
 * Recreates one stream from a copy, and verifies it. Messages keep their sequences, because log
 * records and the revisions in run histories refer to them. JetStream cannot skip a sequence, so each
 * gap is filled with empty messages, which are then deleted.
 */
import { createHash, type Hash } from 'node:crypto';
import type { JetStreamManager, StreamConfig } from '@nats-io/jetstream';
import { headers, type NatsConnection } from '@nats-io/transport-node';
import { BUCKETS, formatSize } from '../../contracts/index.ts';
import { payloadBytesOf } from '../../transport/index.ts';
import { deleteMessages, isPurgeSafe } from '../jetstream/purge.ts';
import { ensureStream, isApiError, NO_STORAGE } from '../jetstream/streams.ts';
import type { CopiedStream } from './stream-copy.ts';
import { readMessages, type StreamMessage, shortNameOf } from './stream-messages.ts';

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
  readonly cluster: string;
  readonly replicas: number | undefined;
  readonly onProgress: (text: string) => void;
  readonly onNotice: (text: string) => void;
}

/** Leases use up a sequence every second, and nothing stores their revisions, so their gaps are closed. */
const LEASE_BUCKETS: ReadonlySet<string | undefined> = new Set([BUCKETS.runs, BUCKETS.actors]);
const WHILE_RESTORING = { deny_delete: false, deny_purge: false, max_age: 0 };
const IN_FLIGHT_MESSAGES = 1_000;
const IN_FLIGHT_BYTES = 4 * 1024 * 1024;
const FILLERS_PER_PURGE = 20_000;
/** Room for the fillers between two purges, so that a full stream can be restored. */
const FILLER_BYTES = FILLERS_PER_PURGE * 256;

/** @throws the error of the NATS client or of the source, or an Error if the result differs from the copy. */
export async function restoreStream(source: StreamSource, target: RestoreTarget): Promise<void> {
  const { jsm, cluster, onProgress } = target;
  const { name, deny_delete, deny_purge, max_age } = source.config;
  const max_bytes = await createStream(source, target);
  const keepsSequences = !LEASE_BUCKETS.has(shortNameOf(name, cluster));
  const obsolete = new Set(source.obsolete);
  const writer = new StreamWriter(source, target);
  const written = createHash('sha256');
  for await (const message of source.read()) {
    if (obsolete.has(message.sequence)) continue;
    if (keepsSequences) await writer.skipTo(message.sequence - 1);
    await writer.write(message);
    addTo(written, { ...message, sequence: writer.sequence });
  }
  if (keepsSequences) await writer.skipTo(source.lastSequence);
  await writer.finish();
  const limits = { deny_delete, deny_purge, max_bytes, max_age };
  await jsm.streams.update(name, limits as Partial<StreamConfig>);

  const { state } = await jsm.streams.info(name);
  if (state.last_seq !== writer.sequence)
    throw new Error(`stream ${name} ends at ${state.last_seq} instead of ${writer.sequence}`);
  // Messages with a maximum age may expire while they are read back.
  if (max_age > 0) return;
  const found = createHash('sha256');
  let count = 0;
  for await (const message of readMessages(jsm, name, 0, state.last_seq)) {
    addTo(found, message);
    onProgress(`verifying ${name}: ${++count} of ${source.messages} messages`);
  }
  if (count !== source.messages)
    throw new Error(`stream ${name} has ${count} messages instead of ${source.messages}`);
  if (found.digest('hex') !== written.digest('hex'))
    throw new Error(`the messages of stream ${name} differ from those in the backup`);
}

function addTo(hash: Hash, { sequence, subject, headers, data }: StreamMessage): void {
  hash.update(JSON.stringify([sequence, subject, headers, data.byteLength])).update(data);
}

/** Returns the size limit that the stream is to have, which is lowered until the server can reserve it. */
async function createStream(
  { config, bytes }: StreamSource,
  { jsm, replicas, onNotice }: RestoreTarget,
): Promise<number> {
  // The placement and the metadata describe the servers that the backup came from.
  const { placement: _placement, metadata: _metadata, ...portable } = config;
  for (let limit = config.max_bytes; ; limit = Math.floor(limit / 4)) {
    const max_bytes = limit < 0 ? limit : Math.max(limit, bytes + FILLER_BYTES);
    try {
      await ensureStream(jsm, { ...portable, ...WHILE_RESTORING, max_bytes }, replicas);
    } catch (thrown) {
      if (isApiError(thrown, ...NO_STORAGE) && limit / 4 > bytes + FILLER_BYTES) continue;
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
  sequence = 0;
  readonly #source: StreamSource;
  readonly #target: RestoreTarget;
  #held: Pick<StreamMessage, 'subject' | 'headers' | 'data'> | undefined;
  #inFlight = { messages: 0, bytes: 0 };
  /** The sequences of the fillers that are not deleted yet. */
  readonly #fillers: number[] = [];

  constructor(source: StreamSource, target: RestoreTarget) {
    this.#source = source;
    this.#target = target;
  }

  /** No key or log can have this name. */
  get #fillerSubject(): string {
    const [subject = ''] = this.#source.config.subjects;
    return subject.replace(/[*>]/g, '~gap');
  }

  async skipTo(sequence: number): Promise<void> {
    const filler = { subject: this.#fillerSubject, headers: [], data: new Uint8Array() };
    while (this.sequence < sequence) {
      await this.write(filler);
      if (this.#fillers.push(this.sequence) >= FILLERS_PER_PURGE) await this.finish();
    }
  }

  /** The latest message is held back, so that there always is one to request an acknowledgement for. */
  async write(message: Pick<StreamMessage, 'subject' | 'headers' | 'data'>): Promise<void> {
    const limit = payloadBytesOf(this.#target);
    if (message.data.byteLength > limit)
      throw new Error(
        `stream ${this.#source.config.name} has a message of ${message.data.byteLength} bytes, but the server's max_payload is ${limit}. Raise it to 1MB`,
      );
    const { messages, bytes } = this.#inFlight;
    if (messages >= IN_FLIGHT_MESSAGES || bytes >= IN_FLIGHT_BYTES) await this.#confirm();
    if (this.#held) {
      const { subject, data } = this.#held;
      this.#target.connection.publish(subject, data, optionsOf(this.#held));
    }
    this.#held = message;
    this.sequence++;
    this.#inFlight.messages++;
    this.#inFlight.bytes += message.data.byteLength;
  }

  /** Waits until everything is stored, and deletes the fillers. */
  async finish(): Promise<void> {
    await this.#confirm();
    const fillers = this.#fillers.splice(0);
    if (fillers.length === 0) return;
    const { jsm, connection } = this.#target;
    const { name, max_msgs_per_subject: kept } = this.#source.config;
    if (await isPurgeSafe(connection))
      await jsm.streams.purge(name, { filter: this.#fillerSubject });
    // In a bucket, each filler has replaced the one before it.
    else await deleteMessages(jsm, name, kept === 1 ? fillers.slice(-1) : fillers);
  }

  async #confirm(): Promise<void> {
    if (!this.#held) return;
    const { config, lastSequence } = this.#source;
    const { jsm, onProgress } = this.#target;
    const { subject, data } = this.#held;
    const { seq } = await jsm.jetstream().publish(subject, data, optionsOf(this.#held));
    if (seq !== this.sequence)
      throw new Error(
        `stream ${config.name} stored message ${this.sequence} as ${seq}: NATS has rejected a message, or another client writes to the stream`,
      );
    this.#held = undefined;
    this.#inFlight = { messages: 0, bytes: 0 };
    onProgress(`restoring ${config.name}: sequence ${seq} of ${lastSequence}`);
  }
}

function optionsOf(message: Pick<StreamMessage, 'headers'>) {
  if (message.headers.length === 0) return {};
  const head = headers();
  for (const [name, value] of message.headers) head.append(name, value);
  return { headers: head };
}
