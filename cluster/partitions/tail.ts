/** The writes of a partition that are in its log but not yet in a snapshot, by key. */
import type { Json, MeterReading } from '../../contracts/index.ts';
import type { KeyEntry } from './segments.ts';

/** One change of a key. */
export interface KeyWrite {
  readonly key: string;
  /** The key's new summary. Null deletes the key with all its items and objects. */
  readonly summary: Json;
  /** JSON text to append to the key's items, of at most the partition's `itemBytes`. */
  readonly item?: string | undefined;
  /** Objects that the item refers to, which are deleted together with the key. */
  readonly objects?: readonly string[] | undefined;
  /** The usage that the write records. It outlives the key. */
  readonly usage?: MeterReading | undefined;
}

/** A key's writes since the last snapshot, and the segment that has its earlier data. */
export interface TailEntry {
  segment: string | undefined;
  readonly writes: KeyWrite[];
  /** The monotonic time of the last write. */
  writtenAtMs?: number;
}

/** A write as it is stored in a log record. */
export type StoredWrite = readonly [
  key: string,
  summary: Json,
  objects: readonly string[],
  item?: Json,
];

export function encodeWrite({ key, summary, objects = [], item }: KeyWrite): string {
  const head = JSON.stringify([key, summary, objects]);
  return item === undefined ? head : `${head.slice(0, -1)},${item}]`;
}

export const decodeWrite = ([key, summary, objects, item]: StoredWrite): KeyWrite => ({
  key,
  summary,
  objects,
  item: item === undefined ? undefined : JSON.stringify(item),
});

/** Applies writes to a key's entry. `garbage` lists the objects that deletions have freed. */
export function applyWrites(
  before: KeyEntry | undefined,
  writes: readonly KeyWrite[],
): { readonly entry: KeyEntry | undefined; readonly garbage: readonly string[] } {
  const items = [...(before?.items ?? [])];
  const objects = [...(before?.objects ?? [])];
  const garbage: string[] = [];
  for (const write of writes) {
    if (write.item !== undefined) items.push(write.item);
    objects.push(...(write.objects ?? []));
    if (write.summary !== null) continue;
    items.length = 0;
    garbage.push(...objects.splice(0));
  }
  const last = writes.at(-1) ?? before;
  const entry =
    last && last.summary !== null
      ? { key: last.key, summary: last.summary, items, objects }
      : undefined;
  return { entry, garbage };
}
