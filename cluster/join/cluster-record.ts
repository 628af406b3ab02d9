/**
 * The record that says which cluster owns a name on a NATS. The first node creates it with a
 * conditional write, so two nodes cannot found two clusters in the same buckets.
 */
import { createHmac } from 'node:crypto';
import { failure, type Json, type SharedState, valueIn } from '../../contracts/index.ts';
import { LIST_PREFIX } from '../member-lists.ts';

/** The record's key in the MEMBERS bucket. */
export const RECORD_KEY = 'cluster.identity';

export type ClusterRecord = {
  /** Identifies the cluster secret without revealing it. */
  readonly secretId: string;
  /** The cluster's join secrets, signed with the admission key `by`. */
  readonly joinSecrets?: { readonly by: string; readonly signed: Json };
};

/** Returns the ID under which the record names a cluster secret. */
export const secretIdOf = (clusterSecret: string): string =>
  createHmac('sha256', clusterSecret).update('skein cluster record').digest('base64url');

/** @throws SkeinException when JetStream fails */
export async function readClusterRecord(
  state: SharedState,
): Promise<(ClusterRecord & { readonly revision: number }) | undefined> {
  const entry = valueIn(await state.get(RECORD_KEY));
  return entry && { ...(entry.value as ClusterRecord), revision: entry.revision };
}

/**
 * Writes a key that had this revision, or was absent. Returns false if another write came first.
 * @throws SkeinException when JetStream fails
 */
export async function compareAndSet(
  state: SharedState,
  key: string,
  value: Json,
  revision: number | undefined,
): Promise<boolean> {
  const written = await (revision === undefined
    ? state.create(key, value)
    : state.update(key, value, revision));
  if (!written.ok && written.error.code === 'JOURNAL_CONFLICT') return false;
  valueIn(written);
  return true;
}

/**
 * Returns whether nodes of an earlier release, which wrote no record, have formed a cluster here.
 * @throws SkeinException when JetStream fails
 */
export async function hasUnrecordedCluster(state: SharedState): Promise<boolean> {
  // A founder writes the record before its member list, so the record is read last.
  const lists = valueIn(await state.keys(LIST_PREFIX));
  return lists.length > 0 && (await readClusterRecord(state)) === undefined;
}

/**
 * Records a cluster secret unless one is recorded, and returns whether it is the recorded one. With
 * `overrides` it replaces another.
 * @throws SkeinException when JetStream fails
 */
export async function claimCluster(
  state: SharedState,
  clusterSecret: string,
  overrides = false,
): Promise<boolean> {
  const secretId = secretIdOf(clusterSecret);
  for (;;) {
    const record = await readClusterRecord(state);
    if (record?.secretId === secretId) return true;
    if (record && !overrides) return false;
    if (await compareAndSet(state, RECORD_KEY, { secretId }, record?.revision)) return true;
  }
}

/** The reason of a data directory whose cluster secret is not the recorded one. */
export const OTHER_CLUSTER =
  'this NATS holds another cluster of that name, with a different cluster secret. Check --nats and --cluster, or join that cluster with an empty data directory';

/** Returns the failure of a node that may not enter a cluster. */
export const notAMember = (cluster: string, reason: string) =>
  failure('NOT_A_MEMBER', { cluster, reason });
