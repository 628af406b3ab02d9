/**
 * The data format that the nodes of a cluster write. It is the number in the latest order that halts older releases, so one write
 * both finalises an upgrade and stops every node that could not read the new format.
 */
import {
  DATA_FORMAT,
  OLDEST_WRITABLE_FORMAT,
  type Result,
  type SharedState,
  success,
} from '../../../contracts/index.ts';
import { FORMAT_ORDER_PREFIX, OLDER_RELEASES_ORDER } from '../../../sandbox/index.ts';

const KEY_PREFIX = `order.${FORMAT_ORDER_PREFIX}`;

const LEASE_PREFIX = 'lease.';

/** The key in the bucket of halt orders that says that the cluster writes this release's format. */
export const FINALISED_KEY = `order.${OLDER_RELEASES_ORDER}`;

/** Whether this release writes that format only until an upgrade is finalised. */
export const isInterimFormat = (format: number): boolean =>
  format >= OLDEST_WRITABLE_FORMAT && format < DATA_FORMAT;

/** Returns 0 for a new cluster, and for one from before format 4. Fails with STATE_UNAVAILABLE. */
export async function readClusterFormat(halts: SharedState): Promise<Result<number>> {
  const keys = await halts.keys(KEY_PREFIX);
  if (!keys.ok) return keys;
  for (const key of keys.value.toReversed()) {
    const entry = await halts.get(key);
    if (!entry.ok) return entry;
    const format = Number(key.slice(KEY_PREFIX.length));
    // A value that this node cannot decrypt was not written by a member.
    if (entry.value?.value && Number.isInteger(format)) return success(format);
  }
  return success(0);
}

export interface LeasedRelease {
  readonly node: string;
  /** The newest format that the node's release can write. */
  readonly format: number;
  readonly revision: number;
}

/** Returns the release of each node that has a lease, which a killed node leaves behind. Fails with STATE_UNAVAILABLE. */
export async function readReleases(runs: SharedState): Promise<Result<readonly LeasedRelease[]>> {
  const keys = await runs.keys(LEASE_PREFIX);
  if (!keys.ok) return keys;
  const releases: LeasedRelease[] = [];
  for (const key of keys.value) {
    const lease = await runs.get(key);
    if (!lease.ok) return lease;
    if (!lease.value?.value) continue;
    const { format = 3 } = lease.value.value as { readonly format?: number };
    releases.push({ node: key.slice(LEASE_PREFIX.length), format, revision: lease.value.revision });
  }
  return success(releases);
}
