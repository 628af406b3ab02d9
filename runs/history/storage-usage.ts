/** How full the storage for a cluster's runs is, and what an operator can do about it. */

/** The size of the stream that holds retained runs. If the stream of the partitions' logs is filling up and is fuller, it is described instead. */
export interface StorageUsage {
  readonly bytes: number;
  readonly maxBytes: number;
}

/**
 * The shares of the limit at which the operator is warned, and at which new runs are refused. The
 * rest is reserved for runs that have started, and for snapshots.
 */
export const STORAGE_RATIOS = { warning: 0.75, full: 0.9 } as const;

/** The next step for storage that is full or filling up. */
export const STORAGE_ADVICE =
  'Raise --cluster-storage, or shorten --keep-runs and --keep-failed-runs';

/** The shares of a journal's limit at which the operator is warned. In a cluster it is a cache, which may well be full. */
export const JOURNAL_RATIOS = { standalone: STORAGE_RATIOS.warning, clustered: 1.1 } as const;

/** The next step for a journal that is filling up. */
export const JOURNAL_ADVICE = 'Raise --journal-size, or shorten --keep-audit and --keep-runs';

/** Returns the highest of `STORAGE_RATIOS` that the storage has reached. An unknown usage is `ok`. */
export function storageLevelOf(usage: StorageUsage | null | undefined): 'ok' | 'warning' | 'full' {
  const ratio = usage ? usage.bytes / usage.maxBytes : 0;
  if (ratio >= STORAGE_RATIOS.full) return 'full';
  return ratio >= STORAGE_RATIOS.warning ? 'warning' : 'ok';
}

const MIB = 1_048_576;

/** Formats bytes to one decimal, in MiB or GiB. */
export const roundedSize = (bytes: number): string =>
  bytes < 1_024 * MIB
    ? `${Number((bytes / MIB).toFixed(1))} MiB`
    : `${Number((bytes / MIB / 1_024).toFixed(1))} GiB`;

/** Formats a usage, such as `7.5 GiB of 10 GiB used, 75 %`. */
export const describeUsage = ({ bytes, maxBytes }: StorageUsage): string =>
  `${roundedSize(bytes)} of ${roundedSize(maxBytes)} used, ${Math.floor((100 * bytes) / maxBytes)} %`;
