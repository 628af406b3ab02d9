/**
 * Builds the snapshots of a partition. A snapshot rewrites only the segments whose keys have changed,
 * so its cost does not grow with the number of keys. Each key is in exactly one segment.
 */
import { type Result, success } from '../../contracts/index.ts';
import {
  type KeyEntry,
  objectsOf,
  packEntries,
  SEGMENT_BYTES,
  type Segments,
  sizeOf,
  totalSizeOf,
} from './segments.ts';
import { applyWrites, type TailEntry } from './tail.ts';

/** The log record that commits a snapshot. */
export interface Manifest {
  /** The sequence of the last log record that the segments include. */
  readonly upTo: number;
  readonly segments: readonly string[];
  /** A segment with room left, which the next snapshot fills up. */
  readonly small?: string | undefined;
  /** Objects that are no longer needed. The partition's owner deletes them. */
  readonly garbage: readonly string[];
  /** Keys that had recent writes when data was found missing, and so may lack their earlier items. */
  readonly suspects?: readonly string[] | undefined;
  /** The highest position of usage so far. */
  readonly metered?: number;
}

export const EMPTY_MANIFEST: Manifest = { upTo: 0, segments: [], garbage: [] };

/** A snapshot whose segments are written, but which is not committed yet. */
export interface Snapshot {
  readonly manifest: Manifest;
  readonly removed: readonly string[];
  readonly added: readonly { readonly segment: string; readonly keys: readonly string[] }[];
  /** The size of the largest entry that was written. */
  readonly largestBytes: number;
}

export interface SnapshotInput {
  readonly before: Manifest;
  readonly tail: ReadonlyMap<string, TailEntry>;
  readonly upTo: number;
  readonly segments: Segments;
  /** The beginning of the names of new segments. */
  readonly prefix: string;
  /** Returns whether a key is likely to change again. Such keys get a segment of their own, which is cheap to rewrite. */
  readonly isRecent: (key: string) => boolean;
  /** Reads a segment's entries. Returns undefined if the segment is lost. */
  readonly read: (segment: string) => Promise<Result<readonly KeyEntry[] | undefined>>;
  /** Called before each segment is written, so that it can be deleted if the snapshot fails. */
  readonly onSegment: (segment: string) => void;
  /** Called with each object of a deleted key. It can be removed even if the snapshot fails, which frees space in a full stream. */
  readonly onUnused: (object: string) => void;
}

/** Writes the segments of the next snapshot. Fails with STATE_UNAVAILABLE. */
export async function writeSnapshot(input: SnapshotInput): Promise<Result<Snapshot>> {
  const { before, tail, upTo, segments } = input;
  const touched = new Set([...tail.values()].flatMap(({ segment }) => segment ?? []));
  if (before.small !== undefined && tail.size > 0) touched.add(before.small);
  const garbage = [...before.garbage, ...[...touched].flatMap(objectsOf)];
  const added: { segment: string; keys: readonly string[] }[] = [];
  let small = tail.size > 0 ? undefined : before.small;
  let largestBytes = 0;
  let waiting: KeyEntry[] = [];

  const take = (key: string, old: KeyEntry | undefined): void => {
    const applied = applyWrites(old, tail.get(key)?.writes ?? []);
    for (const name of applied.garbage) {
      garbage.push(name);
      input.onUnused(name);
    }
    if (applied.entry) waiting.push(applied.entry);
  };
  const flush = async (): Promise<Result<void>> => {
    const { settled = [], recent = [] } = Object.groupBy(waiting, ({ key }) =>
      input.isRecent(key) ? 'recent' : 'settled',
    );
    const groups = totalSizeOf(settled) < SEGMENT_BYTES / 2 ? [waiting] : [settled, recent];
    for (const entries of groups.flatMap(packEntries)) {
      const segment = segments.newName(input.prefix);
      input.onSegment(segment);
      const written = await segments.write(segment, entries);
      if (!written.ok) return written;
      added.push({ segment, keys: entries.map(({ key }) => key) });
      const sizes = entries.map(sizeOf);
      largestBytes = sizes.reduce((most, size) => Math.max(most, size), largestBytes);
      if (totalSizeOf(entries) < SEGMENT_BYTES / 2) small = segment;
    }
    waiting = [];
    return success(undefined);
  };

  const taken = new Set<string>();
  for (const segment of touched) {
    const entries = await input.read(segment);
    if (!entries.ok) return entries;
    for (const entry of entries.value ?? []) {
      if (tail.has(entry.key)) taken.add(entry.key);
      take(entry.key, entry);
    }
    // Memory stays bounded, however many segments have changed.
    const isFull = totalSizeOf(waiting) >= 4 * SEGMENT_BYTES;
    const flushed = isFull ? await flush() : undefined;
    if (flushed?.ok === false) return flushed;
  }
  // A key whose segment is lost has only its later items, so it is dropped and can be restored whole.
  for (const [key, { segment }] of tail)
    if (!taken.has(key) && segment === undefined) take(key, undefined);
  const flushed = await flush();
  if (!flushed.ok) return flushed;
  const kept = before.segments.filter((segment) => !touched.has(segment));
  const all = [...kept, ...added.map(({ segment }) => segment)];
  const suspects = before.suspects?.filter(
    (key) => !tail.get(key)?.writes.some(({ summary }) => summary === null),
  );
  const manifest = { upTo, segments: all, small, garbage, suspects };
  return success({ manifest, removed: [...touched], added, largestBytes });
}
