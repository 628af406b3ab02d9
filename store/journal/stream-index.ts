/**
 * Maps streams to their events. Recent events are indexed in memory and older ones on disk, so
 * neither memory use nor the time to open grows with the journal.
 */
import { invariant, isTrimmable } from '../../contracts/index.ts';

export interface Range {
  readonly afterStreamSequence: number;
  readonly limit: number;
}

/** Looks up the global sequences of a stream's events. */
export interface StreamLookup {
  /** Returns the stream sequence of the last event, or 0 if the stream does not exist. */
  readonly lastOf: (stream: string) => number;
  /** Returns the stream sequence before the first event, which is 0 unless the stream was trimmed. */
  readonly startOf: (stream: string) => number;
  /** Returns the global sequences of at most `limit` events after `afterStreamSequence`. */
  readonly slice: (stream: string, range: Range) => readonly number[];
}

/** Consecutive events of one stream. */
export interface Segment {
  /** The stream sequence of the event before the segment. */
  readonly after: number;
  /** The global sequences of the events. */
  readonly sequences: readonly number[];
}

export class StreamIndex implements StreamLookup {
  readonly #older: StreamLookup | undefined;
  readonly #recent = new Map<string, { readonly after: number; readonly sequences: number[] }>();
  #events = 0;

  constructor(older?: StreamLookup) {
    this.#older = older;
  }

  /** Whether the in-memory index covers all events. */
  get isComplete(): boolean {
    return this.#older === undefined;
  }

  /** The number of events indexed in memory. */
  get events(): number {
    return this.#events;
  }

  get recent(): ReadonlyMap<string, Segment> {
    return this.#recent;
  }

  lastOf(stream: string): number {
    const recent = this.#recent.get(stream);
    if (recent) return recent.after + recent.sequences.length;
    return this.#older?.lastOf(stream) ?? 0;
  }

  startOf(stream: string): number {
    if (!isTrimmable(stream)) return 0;
    if (this.#older?.lastOf(stream)) return this.#older.startOf(stream);
    return this.#recent.get(stream)?.after ?? 0;
  }

  /** Drops a stream's events up to a sequence, or sets where an empty one starts. */
  startAfter(stream: string, after: number): void {
    const recent = this.#recent.get(stream) ?? { after: this.lastOf(stream), sequences: [] };
    if (recent.after >= after) return;
    const sequences = recent.sequences.slice(after - recent.after);
    this.#events -= recent.sequences.length - sequences.length;
    this.#recent.set(stream, { after, sequences });
  }

  slice(stream: string, range: Range): readonly number[] {
    const { afterStreamSequence: after, limit } = range;
    const recent = this.#recent.get(stream);
    const isRecent = recent !== undefined && recent.after <= after;
    const older = isRecent ? [] : (this.#older?.slice(stream, range) ?? []);
    if (!recent) return older;
    const from = Math.max(0, after - recent.after);
    return [...older, ...recent.sequences.slice(from, from + limit - older.length)];
  }

  add(stream: string, sequence: number): void {
    let recent = this.#recent.get(stream);
    if (!recent) {
      recent = { after: this.lastOf(stream), sequences: [] };
      this.#recent.set(stream, recent);
    }
    invariant(sequence > (recent.sequences.at(-1) ?? 0), "a stream's sequences increase");
    recent.sequences.push(sequence);
    this.#events++;
  }

  forget(stream: string): void {
    this.#events -= this.#recent.get(stream)?.sequences.length ?? 0;
    this.#recent.delete(stream);
  }

  /** Returns an index with the same recent events over another persisted index. */
  over(older: StreamLookup | undefined): StreamIndex {
    const index = new StreamIndex(older);
    for (const [stream, recent] of this.#recent) index.#recent.set(stream, recent);
    index.#events = this.#events;
    return index;
  }

  /** Drops the recent events once they are in the persisted index. */
  clear(): void {
    this.#recent.clear();
    this.#events = 0;
  }
}
