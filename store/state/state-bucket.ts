/**
 * A bucket of shared state as JetStream keeps it, without time or network: one order of writes, one revision over all keys, the
 * last write of each key (a delete too), and what has not reached the disk yet.
 */
import {
  failure,
  LIMITS,
  type Result,
  type StateChange,
  type StateEntry,
  type StateWrite,
  success,
  type WriteRequest,
} from '../../contracts/index.ts';

/** One write to a bucket; without text it is a deletion. */
export interface BucketWrite {
  readonly key: string;
  readonly text: string | undefined;
  readonly revision: number;
}

export interface BucketContent {
  readonly entries: readonly BucketWrite[];
  /** The highest that was ever given. */
  readonly revision: number;
}

interface UnflushedWrite {
  readonly write: BucketWrite;
  readonly before: BucketWrite | undefined;
  readonly atMs: number;
}

/** Keys with revisions in memory, by the rules of a bucket of JetStream. */
export class StateBucket {
  readonly #last = new Map<string, BucketWrite>();
  readonly #unflushed: UnflushedWrite[] = [];
  readonly #listeners = new Set<(write: BucketWrite) => void>();
  readonly #maxBytes: number;
  #bytes = 0;
  #revision: number;

  /** Goes on from what was kept; default: from nothing. Beyond `maxBytes` it only deletes. */
  constructor(
    { entries, revision }: BucketContent = { entries: [], revision: 0 },
    maxBytes: number = LIMITS.stateBytes,
  ) {
    for (const write of entries) this.#keep(write.key, write);
    this.#revision = revision;
    this.#maxBytes = maxBytes;
  }

  /** Failures: JOURNAL_CONFLICT, and STATE_UNAVAILABLE when it is full. */
  write({ operation, key, text, expected }: WriteRequest, atMs = 0): Result<StateWrite> {
    const before = this.#last.get(key);
    if (!isExpected(before, expected)) {
      return failure('JOURNAL_CONFLICT', {
        stream: key,
        expected: typeof expected === 'number' ? expected : 0,
        current: before?.revision ?? 0,
      });
    }
    const neededBytes = this.#bytes + sizeOf({ key, text }) - sizeOf(before);
    if (text !== undefined && neededBytes > this.#maxBytes) {
      const reason = `it is full: it holds at most ${this.#maxBytes} bytes`;
      return failure('STATE_UNAVAILABLE', { operation, key, reason, mayHaveHappened: false });
    }
    const write = { key, text, revision: ++this.#revision };
    this.#keep(key, write);
    this.#unflushed.push({ write, before, atMs });
    for (const tell of [...this.#listeners]) tell(write);
    return success({ revision: write.revision });
  }

  get(key: string): StateEntry | undefined {
    return entryOf(this.#last.get(key));
  }

  /** By their revision, as JetStream delivers them. */
  entries(prefix: string): readonly StateEntry[] {
    return [...this.#last.values()]
      .filter(({ key }) => key.startsWith(prefix))
      .sort((a, b) => a.revision - b.revision)
      .flatMap((write) => entryOf(write) ?? []);
  }

  keys(prefix: string): readonly string[] {
    return this.entries(prefix)
      .map(({ key }) => key)
      .sort();
  }

  /** Is it what the key holds now, or was it overwritten? */
  isLast(write: BucketWrite): boolean {
    return this.#last.get(write.key) === write;
  }

  /** @returns a function that ends it */
  onWrite(tell: (write: BucketWrite) => void): () => void {
    this.#listeners.add(tell);
    return () => this.#listeners.delete(tell);
  }

  /** The share of its room that is free. */
  room(): number {
    return Math.max(0, 1 - this.#bytes / this.#maxBytes);
  }

  /** What was written until then is on the disk. */
  flush(untilMs: number): void {
    const kept = this.#unflushed.findIndex(({ atMs }) => atMs > untilMs);
    this.#unflushed.splice(0, kept === -1 ? this.#unflushed.length : kept);
  }

  /** Loses the last `writes` of those that are not on the disk. @returns how many were lost */
  rollBack(writes: number): number {
    const kept = Math.max(0, this.#unflushed.length - writes);
    const lost = this.#unflushed.splice(kept);
    for (const { write, before } of lost.toReversed()) {
      this.#keep(write.key, before);
      this.#revision = write.revision - 1;
    }
    return lost.length;
  }

  #keep(key: string, write: BucketWrite | undefined): void {
    this.#bytes += sizeOf(write) - sizeOf(this.#last.get(key));
    if (write) this.#last.set(key, write);
    else this.#last.delete(key);
  }
}

const sizeOf = (write: Pick<BucketWrite, 'key' | 'text'> | undefined): number =>
  write ? write.key.length + (write.text?.length ?? 0) : 0;

/** What a watcher hears of a write. */
export const changeOf = ({ key, text, revision }: BucketWrite): StateChange =>
  text === undefined
    ? { kind: 'deleted', key, revision }
    : { kind: 'entry', key, value: JSON.parse(text), revision };

const entryOf = (write: BucketWrite | undefined): StateEntry | undefined =>
  write?.text === undefined
    ? undefined
    : { key: write.key, value: JSON.parse(write.text), revision: write.revision };

function isExpected(before: BucketWrite | undefined, expected: WriteRequest['expected']): boolean {
  if (expected === 'any') return true;
  if (expected === 'absent-or-deleted') return before?.text === undefined;
  return (before?.revision ?? 0) === expected;
}
