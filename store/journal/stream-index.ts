/**
 * Which events belong to which stream. Those of late are held in memory; where the older ones stand, the disk says, so that neither the memory
 * of a journal nor its opening grows with what it holds.
 */
import { invariant } from '../../contracts/index.ts';

export interface Range {
  readonly afterStreamSequence: number;
  readonly limit: number;
}

/** Where the events of streams stand. */
export interface Places {
  /** Stream sequence of the last event; 0 for a stream that does not exist. */
  readonly lastOf: (stream: string) => number;
  /** Global sequences of the events after `afterStreamSequence`, at most `limit`. */
  readonly slice: (stream: string, range: Range) => readonly number[];
}

/** Events of one stream that follow each other. */
export interface Stretch {
  /** Stream sequence of the event before them. */
  readonly after: number;
  /** Their global sequences. */
  readonly sequences: readonly number[];
}

export class StreamIndex implements Places {
  readonly #older: Places | undefined;
  readonly #recent = new Map<string, { readonly after: number; readonly sequences: number[] }>();
  #events = 0;

  constructor(older?: Places) {
    this.#older = older;
  }

  /** It knows of all events by itself. */
  get isWhole(): boolean {
    return this.#older === undefined;
  }

  /** Events that are held in memory. */
  get events(): number {
    return this.#events;
  }

  get recent(): ReadonlyMap<string, Stretch> {
    return this.#recent;
  }

  lastOf(stream: string): number {
    const recent = this.#recent.get(stream);
    if (recent) return recent.after + recent.sequences.length;
    return this.#older?.lastOf(stream) ?? 0;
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
    invariant(sequence > (recent.sequences.at(-1) ?? 0), 'a stream grows at its end');
    recent.sequences.push(sequence);
    this.#events++;
  }

  forget(stream: string): void {
    this.#events -= this.#recent.get(stream)?.sequences.length ?? 0;
    this.#recent.delete(stream);
  }

  /** The same in memory, over another reading of the disk. */
  over(older: Places | undefined): StreamIndex {
    const index = new StreamIndex(older);
    for (const [stream, recent] of this.#recent) index.#recent.set(stream, recent);
    index.#events = this.#events;
    return index;
  }

  /** The disk has them now. */
  clear(): void {
    this.#recent.clear();
    this.#events = 0;
  }
}
