/**
 * An in-memory model of a JetStream bucket, without time or network. It has one write order and one
 * revision counter for all keys, keeps the last write of each key (including deletes), and tracks
 * which writes are not yet durable.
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

/** One write to a bucket. A write without text is a delete. */
export interface BucketWrite {
  readonly key: string;
  readonly text: string | undefined;
  readonly revision: number;
}

export interface BucketContent {
  readonly entries: readonly BucketWrite[];
  /** The highest revision ever assigned. */
  readonly revision: number;
}

interface UnflushedWrite {
  readonly write: BucketWrite;
  readonly before: BucketWrite | undefined;
  readonly atMs: number;
}

/** Holds keys and their revisions in memory, with the semantics of a JetStream bucket. */
export class StateBucket {
  readonly #last = new Map<string, BucketWrite>();
  readonly #unflushed: UnflushedWrite[] = [];
  readonly #listeners = new Set<(write: BucketWrite) => void>();
  readonly #maxBytes: number;
  #bytes = 0;
  #revision: number;

  /** Starts from stored content, or empty by default. Beyond `maxBytes` it accepts only deletes. */
  constructor(
    { entries, revision }: BucketContent = { entries: [], revision: 0 },
    maxBytes: number = LIMITS.stateBytes,
  ) {
    for (const write of entries) this.#set(write.key, write);
    this.#revision = revision;
    this.#maxBytes = maxBytes;
  }

  /** Fails with JOURNAL_CONFLICT, or with STATE_UNAVAILABLE if the bucket is full. */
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
      const reason = `the bucket is full: its limit is ${this.#maxBytes} bytes`;
      return failure('STATE_UNAVAILABLE', { operation, key, reason, mayHaveHappened: false });
    }
    const write = { key, text, revision: ++this.#revision };
    this.#set(key, write);
    this.#unflushed.push({ write, before, atMs });
    for (const listener of [...this.#listeners]) listener(write);
    return success({ revision: write.revision });
  }

  get(key: string): StateEntry | undefined {
    return entryOf(this.#last.get(key));
  }

  /** Returns the entries in revision order, as JetStream delivers them. */
  entries(prefix: string): readonly StateEntry[] {
    return [...this.#last.values()]
      .filter(({ key }) => key.startsWith(prefix))
      .sort((a, b) => a.revision - b.revision)
      .flatMap((write) => entryOf(write) ?? []);
  }

  keys(prefix: string): readonly string[] {
    return [...this.#last.values()]
      .filter(({ key, text }) => text !== undefined && key.startsWith(prefix))
      .map(({ key }) => key)
      .sort();
  }

  /** Whether this is still the key's latest write. */
  isLast(write: BucketWrite): boolean {
    return this.#last.get(write.key) === write;
  }

  /** Adds a listener and returns a function that removes it. */
  onWrite(listener: (write: BucketWrite) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Returns the fraction of the capacity that is free. */
  room(): number {
    return Math.max(0, 1 - this.#bytes / this.#maxBytes);
  }

  /** Marks the writes up to `untilMs` as durable. */
  flush(untilMs: number): void {
    const kept = this.#unflushed.findIndex(({ atMs }) => atMs > untilMs);
    this.#unflushed.splice(0, kept === -1 ? this.#unflushed.length : kept);
  }

  /**
   * Discards up to `writes` of the latest writes that are not durable, and returns how many it
   * discarded.
   */
  rollBack(writes: number): number {
    const kept = Math.max(0, this.#unflushed.length - writes);
    const lost = this.#unflushed.splice(kept);
    for (const { write, before } of lost.toReversed()) {
      this.#set(write.key, before);
      this.#revision = write.revision - 1;
    }
    return lost.length;
  }

  #set(key: string, write: BucketWrite | undefined): void {
    this.#bytes += sizeOf(write) - sizeOf(this.#last.get(key));
    if (write) this.#last.set(key, write);
    else this.#last.delete(key);
  }
}

const sizeOf = (write: Pick<BucketWrite, 'key' | 'text'> | undefined): number =>
  write ? write.key.length + (write.text?.length ?? 0) : 0;

/** Converts a write to the change that watchers receive. */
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
