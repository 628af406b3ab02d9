/**
 * Encrypts one log again while its owner appends to it, trims it or is absent. A pass appends a copy of every record, in order and
 * with its sequence, until it has copied the last. It then deletes the originals, from the newest back, so that at every
 * moment the first message after a sequence is the next record. It can stop anywhere: the next pass starts again.
 */
import type { StoredMsg } from '@nats-io/jetstream';
import { delay } from '@nats-io/transport-node';
import { writeIfLast } from '../jetstream/conditional-write.ts';
import { protectLaggingReplicas } from '../jetstream/lagging-replicas.ts';
import { deleteIfPresent, deleteMessages } from '../jetstream/purge.ts';
import { ceilingOf, passOf, SequencedStream, sequenceOf } from '../jetstream/renumbering.ts';
import { copyHeaders, type StreamRewrite, staleContentOf } from './stream-rewrite.ts';

const BATCH = { records: 64, bytes: 4 * 1024 * 1024 };
/** An append of the owner has to be repeated if a copy gets in its way, so it needs a gap between the batches. */
const PAUSE_MS = 50;

export interface StaleLog {
  readonly subject: string;
  /** The position of the last message that has an earlier key. */
  readonly lastStale: number;
  readonly onCopied: () => void;
}

interface Place {
  readonly position: number;
  readonly sequence: number;
}

/** @throws the error of the NATS client or of `checkWanted`, or an Error if another pass interferes */
export async function rewriteLog(rewrite: StreamRewrite, log: StaleLog): Promise<void> {
  const records = new SequencedStream(rewrite.jsm, rewrite.stream);
  const end = await records.end(log.subject);
  if (end) await new Pass(rewrite, log, records, end).run();
}

class Pass {
  readonly #rewrite: StreamRewrite;
  readonly #log: StaleLog;
  readonly #records: SequencedStream;
  /** The position at which the subject ended before this pass. It is its ID, because no two passes can write next after it. */
  readonly #start: number;
  /** The last position of the subject, and the last sequence of the log, as far as this pass knows. */
  #end: number;
  #ceiling: number;
  /** The messages that this pass has read, including the copies that interrupted passes have left. */
  readonly #originals: Place[] = [];
  readonly #copies: Place[] = [];
  /** The positions of the records that the owner has appended during the pass, until they are read. */
  readonly #appended: number[] = [];
  #recentAppends = 0;

  constructor(rewrite: StreamRewrite, log: StaleLog, records: SequencedStream, end: StoredMsg) {
    this.#rewrite = rewrite;
    this.#log = log;
    this.#records = records;
    [this.#start, this.#end, this.#ceiling] = [end.seq, end.seq, ceilingOf(end)];
  }

  async run(): Promise<void> {
    const isCopied = await this.#copyAll().catch(async (thrown: unknown) => {
      await this.#delete(this.#copies);
      throw thrown;
    });
    await (isCopied ? this.#deleteOriginals() : this.#delete(this.#copies));
  }

  get #hasUnread(): boolean {
    return (this.#originals.at(-1)?.position ?? 0) < this.#start || this.#appended.length > 0;
  }

  /** Returns false if the owner has trimmed the stale records meanwhile, as that of a busy log soon does. */
  async #copyAll(): Promise<boolean> {
    const { subject, lastStale } = this.#log;
    while (this.#hasUnread) {
      await this.#rewrite.checkWanted();
      const first = await this.#records.from(subject, 1);
      const batch = first && first.seq <= lastStale ? await this.#readBatch() : undefined;
      if (!batch) return false;
      const isCut = this.#hasUnread;
      for (const record of batch) await this.#copy(record);
      if (isCut) await delay(PAUSE_MS);
    }
    return this.#copies.at(-1)?.sequence === this.#ceiling;
  }

  /** Returns undefined if a message that it expects is gone. */
  async #readBatch(): Promise<readonly StoredMsg[] | undefined> {
    const batch: StoredMsg[] = [];
    // The pass must gain on an owner that appends without a break.
    const limit = BATCH.records + 2 * this.#recentAppends;
    this.#recentAppends = 0;
    let [highest, bytes] = [this.#copies.at(-1)?.sequence ?? 0, 0];
    while (this.#hasUnread && batch.length < limit && bytes < BATCH.bytes) {
      const after = this.#originals.at(-1)?.position ?? 0;
      const expected = after < this.#start ? undefined : this.#appended.shift();
      const message = await this.#records.from(this.#log.subject, expected ?? after + 1);
      if (!message || message.seq > (expected ?? this.#start)) return undefined;
      const sequence = sequenceOf(message);
      this.#originals.push({ position: message.seq, sequence });
      if (sequence <= highest) continue;
      batch.push(message);
      [highest, bytes] = [sequence, bytes + message.data.byteLength];
    }
    return batch;
  }

  async #copy(record: StoredMsg): Promise<void> {
    const { jsm, values } = this.#rewrite;
    const { subject, data } = record;
    const sequence = sequenceOf(record);
    const content = staleContentOf(this.#rewrite, record);
    const body = content ? values.seal(subject, content) : data;
    for (;;) {
      const headers = copyHeaders(sequence, this.#start, this.#ceiling);
      const write = { subject, body, expected: this.#end, headers };
      const written = await writeIfLast(jsm.jetstream(), write);
      if (written.isStored) {
        this.#end = written.sequence;
        this.#copies.push({ sequence, position: written.sequence });
        return this.#log.onCopied();
      }
      await this.#noteAppends(written.current);
    }
  }

  async #noteAppends(upTo: number): Promise<void> {
    do {
      const message = await this.#records.from(this.#log.subject, this.#end + 1);
      if (!message || passOf(message))
        throw new Error(`${this.#log.subject} was deleted or copied by another node meanwhile`);
      this.#appended.push(message.seq);
      this.#recentAppends++;
      [this.#end, this.#ceiling] = [message.seq, sequenceOf(message)];
    } while (this.#end < upTo);
  }

  /** A purge would be faster, but it starts with the oldest, and a server can crash in the middle of it. */
  async #deleteOriginals(): Promise<void> {
    const { jsm, stream, checkWanted } = this.#rewrite;
    await this.#prepareDeletion();
    let oldest = 0;
    for (const [count, { position, sequence }] of this.#originals.toReversed().entries()) {
      if (count % BATCH.records === 0) await checkWanted();
      if (await deleteIfPresent(jsm, stream, position)) oldest = sequence;
      else if (((await this.#records.from(this.#log.subject, 1))?.seq ?? Infinity) > position)
        break;
    }
    // The owner has trimmed these records meanwhile, so their copies must not bring them back.
    await this.#delete(this.#copies.filter(({ sequence }) => sequence < oldest));
  }

  async #delete(copies: readonly Place[]): Promise<void> {
    if (copies.length === 0) return;
    await this.#prepareDeletion();
    const { jsm, stream } = this.#rewrite;
    await deleteMessages(
      jsm,
      stream,
      copies.map(({ position }) => position),
    );
  }

  async #prepareDeletion(): Promise<void> {
    const { connection, jsm, stream, checkWanted } = this.#rewrite;
    await protectLaggingReplicas(connection, jsm, { stream, subject: this.#log.subject });
    await checkWanted();
  }
}
