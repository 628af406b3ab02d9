/**
 * Hides that a restore has renumbered the messages of a stream. Records and run histories refer to
 * sequences, but JetStream cannot store a message at a chosen one. A restore therefore closes the
 * gaps, so that the stream ends where it did, and keeps each original sequence in a header.
 *
 * A message's *position* is where the server has it, and is never below its *sequence*. Both have the
 * same order, and they are equal for everything written since. Functions throw the errors of the NATS client.
 */
import type { JetStreamClient, JetStreamManager, MsgRequest, StoredMsg } from '@nats-io/jetstream';
import { type ConditionalWrite, type WriteOutcome, writeIfLast } from './conditional-write.ts';

/** The header that holds the sequence of a restored message. */
export const SEQUENCE_HEADER = 'Skein-Sequence';

/** Returns the sequence under which the message at a position was first stored. */
export function sequenceAt(
  position: number,
  headers: { readonly get: (name: string) => string } | undefined,
): number {
  const sequence = Number(headers?.get(SEQUENCE_HEADER));
  return Number.isInteger(sequence) && sequence > 0 && sequence < position ? sequence : position;
}

export const sequenceOf = ({ seq, header }: StoredMsg): number => sequenceAt(seq, header);

/** Reads and writes one stream by the sequences of its messages. */
export class SequencedStream {
  readonly #jsm: JetStreamManager;
  readonly #stream: string;
  /** The positions of the renumbered messages that `next` has returned, so that the following call need not search. */
  readonly #positions = new Map<string, number>();
  /** The highest position of a renumbered message that was read. */
  #renumberedUpTo = 0;
  #js: JetStreamClient | undefined;

  constructor(jsm: JetStreamManager, stream: string) {
    this.#jsm = jsm;
    this.#stream = stream;
  }

  last(subject: string): Promise<StoredMsg | null> {
    return this.#read({ last_by_subj: subject });
  }

  /** Returns the first message of a subject after a sequence. */
  async next(subject: string, after: number): Promise<StoredMsg | null> {
    const from = (seq: number) => this.#read({ seq, next_by_subj: subject });
    const known = this.#positions.get(`${subject} ${after}`) ?? 0;
    this.#positions.delete(`${subject} ${after}`);
    let found = known > after + 1 ? await from(known) : null;
    if (!found || sequenceOf(found) > after) found = await from(after + 1);
    while (found && sequenceOf(found) <= after) found = await from(found.seq + 1);
    if (found && sequenceOf(found) < found.seq)
      this.#positions.set(`${subject} ${sequenceOf(found)}`, found.seq);
    return found;
  }

  /** Writes as `writeIfLast` does. */
  async write(write: ConditionalWrite): Promise<WriteOutcome> {
    this.#js ??= this.#jsm.jetstream();
    const js = this.#js;
    const outcome = await writeIfLast(js, write);
    if (outcome.isStored || write.expected === 0 || outcome.current < write.expected)
      return outcome;
    const last = await this.last(write.subject);
    if (last?.seq !== outcome.current) return outcome;
    const current = sequenceOf(last);
    return current === write.expected
      ? writeIfLast(js, { ...write, expected: last.seq })
      : { isStored: false, current };
  }

  /** Returns the position before which a subject's messages are before a sequence, as far as this object has read them. */
  async positionOf(subject: string, sequence: number): Promise<number> {
    if (sequence > this.#renumberedUpTo) return sequence;
    const last = await this.last(subject);
    if (last && sequenceOf(last) < sequence) return last.seq + 1;
    return (await this.next(subject, sequence - 1))?.seq ?? sequence;
  }

  /** Deletes a message that this object has read or written. */
  async remove(subject: string, sequence: number): Promise<void> {
    let position = sequence;
    if (sequence <= this.#renumberedUpTo) {
      const found = await this.next(subject, sequence - 1);
      this.#positions.delete(`${subject} ${sequence}`);
      if (!found || sequenceOf(found) !== sequence) return;
      position = found.seq;
    }
    await this.#jsm.streams.deleteMessage(this.#stream, position, false);
  }

  async #read(query: object): Promise<StoredMsg | null> {
    const found = await this.#jsm.streams.getMessage(this.#stream, query as MsgRequest);
    if (found && sequenceOf(found) < found.seq)
      this.#renumberedUpTo = Math.max(this.#renumberedUpTo, found.seq);
    return found;
  }
}
