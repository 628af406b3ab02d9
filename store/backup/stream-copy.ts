/** Copies one stream incrementally while nodes write to it. Methods throw the errors of the NATS client. */
import type { StreamConfig, StreamInfo } from '@nats-io/jetstream';
import type { NatsConnection, Subscription } from '@nats-io/transport-node';
import { readMessages, type StreamMessage, streamMessageOf } from './stream-messages.ts';
import type { StreamReader } from './stream-reader.ts';

/** What a copy of a stream consists of, apart from its messages. */
export interface CopiedStream {
  readonly config: StreamConfig;
  readonly lastSequence: number;
  /** The number of messages, without the obsolete ones. */
  readonly messages: number;
  /** The sequences of the messages that were replaced or deleted after they had been copied. */
  readonly obsolete: readonly number[];
}

export class StreamCopy {
  readonly config: StreamConfig;
  readonly #reader: StreamReader;
  readonly #write: (message: StreamMessage) => Promise<void>;
  /** The sequences of the copied messages of each subject. */
  readonly #copied = new Map<string, number[]>();
  readonly #obsolete: number[] = [];
  /** Republished writes that have not been copied yet, by sequence. */
  readonly #live = new Map<number, StreamMessage>();
  #subscription: Subscription | undefined;
  #position = 0;
  #count = 0;

  constructor(
    reader: StreamReader,
    config: StreamConfig,
    write: (message: StreamMessage) => Promise<void>,
  ) {
    this.#reader = reader;
    this.config = config;
    this.#write = write;
  }

  /** Whether a write replaces the previous message of its subject, as in a bucket. */
  get isBucket(): boolean {
    return this.config.max_msgs_per_subject === 1 || this.config.name.startsWith('KV_');
  }

  /** Listens to the writes that a bucket republishes, because a busy key is replaced before it can be read. */
  listen(connection: NatsConnection): void {
    const { republish } = this.config;
    if (!republish || republish.headers_only || this.#subscription) return;
    this.#subscription = connection.subscribe(republish.dest, {
      callback: (error, message) => {
        const head = error ? undefined : message.headers;
        if (head?.get('Nats-Stream') !== this.config.name) return;
        const sequence = Number(head.get('Nats-Sequence'));
        if (sequence <= this.#position) return;
        const subject = head.get('Nats-Subject');
        this.#live.set(sequence, streamMessageOf(sequence, subject, message.data, head));
      },
    });
  }

  /** Copies the messages up to the end of `state`. Returns false if one was deleted before it was read. */
  async advance({ last_seq: upTo }: StreamInfo['state']): Promise<boolean> {
    const { name } = this.config;
    const [from, before] = [this.#position, this.#count];
    for (let next = from + 1; next <= upTo && this.#live.has(next); next++)
      await this.#copyLive(next);
    for await (const message of readMessages(this.#reader, name, this.#position, upTo)) {
      await this.#copyLive(message.sequence - 1);
      await this.#copy(message);
    }
    await this.#copyLive(upTo);
    this.#position = upTo;
    for (const sequence of this.#live.keys()) if (sequence <= upTo) this.#live.delete(sequence);
    return this.#count - before === upTo - from;
  }

  /** Marks the messages of subjects that no longer exist as obsolete. */
  async sweep(): Promise<void> {
    if (this.#copied.size === 0) return;
    const { name } = this.config;
    const { state } = await this.#reader.info(name, { subjects_filter: '>' });
    for (const [subject, sequences] of this.#copied) {
      if (state.subjects?.[subject] !== undefined) continue;
      // The list comes in pages, and can skip a subject when others are deleted meanwhile.
      if (await this.#reader.message(name, { last_by_subj: subject })) continue;
      for (const sequence of sequences) this.#obsolete.push(sequence);
      this.#copied.delete(subject);
    }
  }

  result(): CopiedStream {
    return {
      config: this.config,
      lastSequence: this.#position,
      messages: this.#count - this.#obsolete.length,
      obsolete: this.#obsolete,
    };
  }

  close(): void {
    this.#subscription?.unsubscribe();
  }

  async #copyLive(upTo: number): Promise<void> {
    while (this.#live.size > 0 && this.#position < upTo) {
      const message = this.#live.get(++this.#position);
      if (message) await this.#copy(message);
    }
  }

  async #copy(message: StreamMessage): Promise<void> {
    const { subject, sequence } = message;
    const sequences = this.#copied.get(subject) ?? [];
    sequences.push(sequence);
    this.#copied.set(subject, sequences);
    const limit = this.isBucket ? 1 : this.config.max_msgs_per_subject;
    if (limit > 0 && sequences.length > limit) this.#obsolete.push(...sequences.splice(0, 1));
    this.#live.delete(sequence);
    this.#position = sequence;
    this.#count++;
    await this.#write(message);
  }
}
