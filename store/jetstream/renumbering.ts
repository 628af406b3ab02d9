/**
 * Hides that a restore has renumbered the messages of a stream. Records and run histories refer to
 * sequences, but JetStream cannot store a message at a chosen one. A restore therefore closes the
 * gaps, so that the stream ends where it did, and keeps each original sequence in a header.
 *
 * A message's *position* is where the server has it, and is never below its *sequence*. Both have the
 * same order, and they are equal for everything written since. Functions throw the errors of the NATS client.
 *
 * A key rotation uses the same header to replace a message with a copy (`store/rotation/`). While it copies a log, the subject
 * has both, and the first message after a sequence is still the right one.
 */
import type { JetStreamClient, JetStreamManager, MsgRequest, StoredMsg } from '@nats-io/jetstream';
import { type ConditionalWrite, type WriteOutcome, writeIfLast } from './conditional-write.ts';
import { deleteIfPresent } from './purge.ts';

/** The header that holds the sequence of a restored message. */
export const SEQUENCE_HEADER = 'Skein-Sequence';
/** Marks a copy. It has the ID of the pass that wrote it, and the last sequence of its log at that time. */
export const COPY_HEADER = 'Skein-Copy';
/** After this many messages that are too early, a search is faster than reading on. */
const STEPS_BEFORE_SEARCH = 4;

/** Returns the sequence under which the message at a position was first stored. */
export function sequenceAt(
  position: number,
  headers: { readonly get: (name: string) => string } | undefined,
): number {
  const sequence = Number(headers?.get(SEQUENCE_HEADER));
  return Number.isInteger(sequence) && sequence > 0 && sequence < position ? sequence : position;
}

export const sequenceOf = ({ seq, header }: StoredMsg): number => sequenceAt(seq, header);

/** Returns the ID of the pass that wrote a copy, and '' for any other message. */
export const passOf = ({ header }: StoredMsg): string =>
  header?.get(COPY_HEADER).split(' ')[0] ?? '';

/** Returns the highest sequence of a subject up to this message. Unlike the sequence, it never falls. */
export const ceilingOf = (message: StoredMsg): number =>
  Number(message.header?.get(COPY_HEADER).split(' ')[1]) || sequenceOf(message);

/** Reads and writes one stream by the sequences of its messages. */
export class SequencedStream {
  readonly #jsm: JetStreamManager;
  readonly #stream: string;
  /** The positions of the renumbered messages that `next` has returned, so that the following call need not search. */
  readonly #positions = new Map<string, number>();
  /** The highest position of a renumbered message that was read. */
  #renumberedUpTo = 0;
  #js: JetStreamClient | undefined;

  readonly #mayHaveCopies: () => boolean;

  constructor(jsm: JetStreamManager, stream: string, mayHaveCopies = (): boolean => false) {
    this.#jsm = jsm;
    this.#stream = stream;
    this.#mayHaveCopies = mayHaveCopies;
  }

  /** Returns the message with the highest sequence. */
  async last(subject: string): Promise<StoredMsg | null> {
    const end = await this.end(subject);
    if (!end || ceilingOf(end) === sequenceOf(end)) return end;
    return this.next(subject, ceilingOf(end) - 1);
  }

  /** Returns the message at the highest position, which may be the copy of an early one. */
  end(subject: string): Promise<StoredMsg | null> {
    return this.#read({ last_by_subj: subject });
  }

  /** Returns the first message of a subject from a position on. */
  from(subject: string, position: number): Promise<StoredMsg | null> {
    return this.#read({ seq: position, next_by_subj: subject });
  }

  /** Returns the first message of a subject after a sequence. */
  async next(subject: string, after: number): Promise<StoredMsg | null> {
    const known = this.#positions.get(`${subject} ${after}`) ?? 0;
    this.#positions.delete(`${subject} ${after}`);
    let found = known > after + 1 ? await this.from(subject, known) : null;
    if (!found || sequenceOf(found) > after) found = await this.from(subject, after + 1);
    for (let steps = 1; found && sequenceOf(found) <= after; steps++) {
      if (steps % STEPS_BEFORE_SEARCH === 0) found = await this.#lastUpTo(subject, after, found);
      found = await this.from(subject, found.seq + 1);
    }
    if (found && sequenceOf(found) < found.seq)
      this.#positions.set(`${subject} ${sequenceOf(found)}`, found.seq);
    return found;
  }

  /** Writes as `writeIfLast` does. */
  async write(write: ConditionalWrite): Promise<WriteOutcome> {
    this.#js ??= this.#jsm.jetstream();
    const js = this.#js;
    for (let position = write.expected; ;) {
      const outcome = await writeIfLast(js, { ...write, expected: position });
      if (outcome.isStored || write.expected === 0 || outcome.current < write.expected)
        return outcome;
      const end = await this.end(write.subject);
      if (!end || end.seq === position) return outcome;
      const current = ceilingOf(end);
      if (current !== write.expected) return { isStored: false, current };
      position = end.seq;
    }
  }

  /** Returns the position before which a subject's messages are before a sequence, as far as this object has read them. */
  async positionOf(subject: string, sequence: number): Promise<number> {
    if (sequence > this.#renumberedUpTo && !this.#mayHaveCopies()) return sequence;
    const end = await this.end(subject);
    if (end && ceilingOf(end) < sequence) return end.seq + 1;
    return (await this.next(subject, sequence - 1))?.seq ?? sequence;
  }

  /** Deletes a message that this object has read or written. */
  async remove(subject: string, sequence: number): Promise<void> {
    if (sequence > this.#renumberedUpTo && !this.#mayHaveCopies())
      return void (await this.#jsm.streams.deleteMessage(this.#stream, sequence, false));
    // A copy may be written until the original is gone, so this looks again after each deletion.
    for (let deleted = 0; ;) {
      const found = await this.next(subject, sequence - 1);
      this.#positions.delete(`${subject} ${sequence}`);
      if (!found || sequenceOf(found) !== sequence || found.seq === deleted) return;
      deleted = found.seq;
      await deleteIfPresent(this.#jsm, this.#stream, deleted);
    }
  }

  /** Bisects for a later message than `start` up to which no sequence exceeds `after`. None up to `start` does. */
  async #lastUpTo(subject: string, after: number, start: StoredMsg): Promise<StoredMsg> {
    // If a copy is reached although its log went further, the originals are gone, and its pass has the rest in order.
    const pass = ceilingOf(start) > after ? passOf(start) : undefined;
    const isEarly = (message: StoredMsg): boolean =>
      (passOf(message) === pass ? sequenceOf(message) : ceilingOf(message)) <= after;
    let [low, high] = [start, (await this.end(subject))?.seq ?? 0];
    while (low.seq < high) {
      const middle = Math.ceil((low.seq + high) / 2);
      const found = await this.from(subject, middle);
      if (found && isEarly(found)) low = found;
      else high = middle - 1;
    }
    return low;
  }

  async #read(query: object): Promise<StoredMsg | null> {
    const found = await this.#jsm.streams.getMessage(this.#stream, query as MsgRequest);
    if (found && sequenceOf(found) < found.seq)
      this.#renumberedUpTo = Math.max(this.#renumberedUpTo, found.seq);
    return found;
  }
}
