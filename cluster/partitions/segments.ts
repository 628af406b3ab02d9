/**
 * Segments are the immutable parts of a partition's snapshot. Each holds the complete data of some
 * keys, in two compressed objects: an index with the keys' summaries, which a new owner loads, and
 * their items, which are fetched only when a key is read.
 */
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import { type Json, type Random, type Result, success } from '../../contracts/index.ts';
import type { LogObjects } from '../../store/index.ts';

/** Everything that a partition stores for one key. */
export interface KeyEntry {
  readonly key: string;
  readonly summary: Json;
  /** JSON texts, in the order in which they were appended. */
  readonly items: readonly string[];
  /** The names of the objects that are deleted together with the key. */
  readonly objects: readonly string[];
}

/** One row of a segment's index. */
export type IndexRow = readonly [key: string, summary: Json];

/** The target size of a segment before compression. It bounds the cost of reading one key. */
export const SEGMENT_BYTES = 512 * 1024;
const NAME_BYTES = 9;

/** Returns the size of an entry before compression. */
export const sizeOf = ({ items }: KeyEntry): number =>
  items.reduce((sum, item) => sum + item.length, 0);

export const totalSizeOf = (entries: readonly KeyEntry[]): number =>
  entries.reduce((sum, entry) => sum + sizeOf(entry), 0);

/** Groups entries into segments of about the target size. An entry is never split. */
export function packEntries(entries: readonly KeyEntry[]): readonly (readonly KeyEntry[])[] {
  const total = totalSizeOf(entries);
  const target = total / Math.max(1, Math.round(total / SEGMENT_BYTES));
  const groups: KeyEntry[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const entry of entries) {
    if (bytes >= target || sizeOf(entry) >= SEGMENT_BYTES) {
      groups.push([]);
      bytes = 0;
    }
    groups.at(-1)?.push(entry);
    bytes += sizeOf(entry);
  }
  return groups;
}

/** Returns the names of the two objects of a segment. */
export const objectsOf = (segment: string): readonly string[] => [
  `index.${segment}`,
  `items.${segment}`,
];

/** Reads and writes segments. Reads return undefined for a missing one. Fails with STATE_UNAVAILABLE. */
export class Segments {
  readonly #objects: LogObjects;
  readonly #random: Random;

  constructor(objects: LogObjects, random: Random) {
    this.#objects = objects;
    this.#random = random;
  }

  /** Returns a name that starts with `prefix`, and that nothing else has. */
  newName(prefix = ''): string {
    return prefix + Buffer.from(this.#random.bytes(NAME_BYTES)).toString('base64url');
  }

  async write(segment: string, entries: readonly KeyEntry[]): Promise<Result<void>> {
    const index = JSON.stringify(entries.map(({ key, summary }) => [key, summary]));
    // JSON text contains neither tabs nor line breaks.
    const lines = entries.map(({ key, objects, items }) =>
      [JSON.stringify(key), JSON.stringify(objects), ...items].join('\t'),
    );
    const items = await this.#objects.put(`items.${segment}`, zstdCompressSync(lines.join('\n')));
    return items.ok ? this.#objects.put(`index.${segment}`, zstdCompressSync(index)) : items;
  }

  /** Returns whether a segment was written completely. */
  has(segment: string): Promise<Result<boolean>> {
    return this.#objects.has(`index.${segment}`);
  }

  async readIndex(segment: string): Promise<Result<readonly IndexRow[] | undefined>> {
    const text = await this.#text(`index.${segment}`);
    return text.ok ? success(text.value && JSON.parse(text.value)) : text;
  }

  /** Returns the items of one key. */
  async readItems(segment: string, key: string): Promise<Result<readonly string[] | undefined>> {
    const text = await this.#text(`items.${segment}`);
    if (!text.ok) return text;
    const start = `${JSON.stringify(key)}\t`;
    const line = text.value?.split('\n').find((each) => each.startsWith(start));
    return success(line?.split('\t').slice(2));
  }

  async readEntries(segment: string): Promise<Result<readonly KeyEntry[] | undefined>> {
    const [index, text] = await Promise.all([
      this.readIndex(segment),
      this.#text(`items.${segment}`),
    ]);
    if (!index.ok) return index;
    if (!text.ok) return text;
    if (!index.value || text.value === undefined) return success(undefined);
    const lines = text.value.split('\n');
    return success(
      index.value.map(([key, summary], at) => {
        const [, objects = '[]', ...items] = (lines[at] ?? '').split('\t');
        return { key, summary, items, objects: JSON.parse(objects) as readonly string[] };
      }),
    );
  }

  async #text(name: string): Promise<Result<string | undefined>> {
    const found = await this.#objects.get(name);
    return found.ok ? success(found.value && zstdDecompressSync(found.value).toString()) : found;
  }
}
