/** The entries of one collection in memory, searchable by keyword and by vector. */
import type {
  MemoryEntry,
  MemoryFilter,
  MemoryVector,
  StoredMemoryEntry,
} from '../../../contracts/index.ts';
import { KeywordTable } from './keyword-table.ts';
import type { Scored } from './scored.ts';
import { VectorTable } from './vector-table.ts';
import { wholeText } from './words.ts';

type Test = (stored: StoredMemoryEntry) => boolean;

/** Each deletion shifts the timeline, so after this many in a row it is cheaper to build it again. */
const TIMELINE_DELETIONS_MAX = 100;

/** The entries are persisted elsewhere. The methods behave like those of `MemoryBackend`. */
export class MemoryIndex {
  readonly #entries = new Map<string, StoredMemoryEntry>();
  /** Every recall lists these, so it must not scan all entries. */
  readonly #pinned = new Map<string, StoredMemoryEntry>();
  readonly #keywords = new KeywordTable();
  readonly #vectors = new Map<string, VectorTable>();
  /** The entries from oldest to newest. It is built on first use. */
  #timeline: StoredMemoryEntry[] | undefined;
  /** The deletions since the timeline was last read. */
  #deletions = 0;

  get size(): number {
    return this.#entries.size;
  }

  get(id: string): StoredMemoryEntry | undefined {
    return this.#entries.get(id);
  }

  put(stored: StoredMemoryEntry, vector?: Int8Array | Float32Array): void {
    const { entry, embedder } = stored;
    this.delete(entry.id);
    this.#entries.set(entry.id, stored);
    if (entry.pinned) this.#pinned.set(entry.id, stored);
    this.#timeline?.splice(placeIn(this.#timeline, stored), 0, stored);
    this.#keywords.add(entry.id, wholeText(entry));
    if (!vector || embedder === undefined) return;
    const name = tableName({ embedder, values: vector });
    const table = this.#vectors.getOrInsertComputed(
      name,
      () => new VectorTable(paddedLength(vector)),
    );
    table.add(entry.id, vector);
  }

  delete(id: string): void {
    const stored = this.get(id);
    if (!stored) return;
    this.#entries.delete(id);
    this.#pinned.delete(id);
    if (++this.#deletions > TIMELINE_DELETIONS_MAX) this.#timeline = undefined;
    this.#timeline?.splice(placeIn(this.#timeline, stored), 1);
    this.#keywords.delete(id, wholeText(stored.entry));
    for (const table of this.#vectors.values()) table.delete(id);
  }

  list(filter: MemoryFilter): readonly StoredMemoryEntry[] {
    const { ids, limit = this.size } = filter;
    const test = testOf(filter);
    const found: StoredMemoryEntry[] = [];
    for (const stored of ids
      ? [...new Set(ids)].map((id) => this.get(id))
      : (filter.pinned ? this.#pinned : this.#entries).values()) {
      if (found.length === limit) break;
      if (stored && test?.(stored) !== false) found.push(stored);
    }
    return found;
  }

  match(text: string, filter: MemoryFilter): readonly Scored[] {
    const found = this.#keywords.match(text, filter.limit ?? this.size, this.#accepts(filter));
    return found.map(({ id, score }) => ({ entry: this.#stored(id).entry, score }));
  }

  surrounding(ids: readonly string[], distance: number): readonly (readonly MemoryEntry[])[] {
    this.#timeline ??= [...this.#entries.values()].sort(byAge);
    this.#deletions = 0;
    const timeline = this.#timeline;
    return this.list({ ids }).map((stored) => {
      const at = placeIn(timeline, stored);
      return timeline
        .slice(Math.max(0, at - distance), at + distance + 1)
        .map(({ entry }) => entry);
    });
  }

  nearest(vector: MemoryVector, filter: MemoryFilter): readonly Scored[] {
    const accepts = this.#accepts(filter) ?? (() => true);
    const table = this.#vectors.get(tableName(vector));
    const found = table?.nearest(vector.values, filter.limit ?? this.size, accepts) ?? [];
    return found.map(({ id, score }) => ({ entry: this.#stored(id).entry, score }));
  }

  close(): void {
    this.#keywords.close();
  }

  #stored(id: string): StoredMemoryEntry {
    return this.get(id) as StoredMemoryEntry;
  }

  #accepts(filter: MemoryFilter): ((id: string) => boolean) | undefined {
    const test = testOf(filter);
    return test && ((id) => test(this.#stored(id)));
  }
}

const byAge = (one: StoredMemoryEntry, other: StoredMemoryEntry): number =>
  one.entry.atMs - other.entry.atMs || one.revision - other.revision;

/** Returns the number of entries in the timeline that are older than the given one. */
function placeIn(timeline: readonly StoredMemoryEntry[], stored: StoredMemoryEntry): number {
  let [low, high] = [0, timeline.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (byAge(timeline[middle] as StoredMemoryEntry, stored) < 0) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Stored vectors are padded like this. */
const paddedLength = ({ length }: ArrayLike<number>): number => Math.ceil(length / 4) * 4;
const tableName = ({ embedder, values }: MemoryVector): string =>
  `${paddedLength(values)} ${embedder}`;

/** Returns undefined if the filter has no condition. */
function testOf(filter: MemoryFilter): Test | undefined {
  const { pinned, notEmbeddedBy, metadata = {} } = filter;
  const tests = Object.entries(metadata).map(
    ([name, value]): Test =>
      ({ entry }) =>
        entry.metadata?.[name] === value,
  );
  const ids = new Set(filter.ids);
  const documents = new Set<string | undefined>(filter.documents);
  if (filter.ids) tests.push(({ entry }) => ids.has(entry.id));
  if (filter.documents) tests.push(({ entry }) => documents.has(entry.document));
  if (pinned) tests.push(({ entry }) => entry.pinned === true);
  if (notEmbeddedBy) tests.push(({ embedder = '' }) => !notEmbeddedBy.includes(embedder));
  return tests.length > 1 ? (stored) => tests.every((test) => test(stored)) : tests[0];
}
