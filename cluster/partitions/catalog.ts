/** The interface through which a partition keeps its owner's searchable index up to date. */
import type { Json } from '../../contracts/index.ts';
import type { IndexRow } from './segments.ts';

/**
 * A node's index of the keys in its partitions: each key's summary and segment. It is a cache that
 * survives restarts, so that a returning owner loads only the segments that it lacks. A segment is
 * `intact` while the catalog has exactly the summaries that the segment's own index has.
 */
export interface Catalog {
  /**
   * Removes all keys of a partition except those of the given segments that are intact, and returns
   * those segments.
   */
  readonly retain: (partition: number, segments: readonly string[]) => ReadonlySet<string>;
  /** Adds the keys of segments, which are then intact. */
  readonly addSegments: (
    partition: number,
    segments: ReadonlyMap<string, readonly IndexRow[]>,
  ) => void;
  /** Replaces the summary of a key, or deletes the key if it is null. `segment` is no longer intact. */
  readonly put: (
    partition: number,
    key: string,
    summary: Json,
    segment: string | undefined,
  ) => void;
  /** Returns whether the catalog has a key of the partition, from an earlier period of ownership. */
  readonly hasKeys: (partition: number) => boolean;
  /** Returns the segment that holds a key's older items. */
  readonly segmentOf: (key: string) => string | undefined;
  /** Records that a snapshot has replaced some segments with others. */
  readonly replaceSegments: (
    partition: number,
    removed: readonly string[],
    added: readonly {
      readonly segment: string;
      readonly keys: readonly string[];
      readonly isIntact: boolean;
    }[],
  ) => void;
}
