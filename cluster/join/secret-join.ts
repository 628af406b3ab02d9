/** Obtains the keys of a cluster with a join secret, and founds the cluster if there is none. */
import { type Json, type Ports, type SharedState, valueIn } from '../../contracts/index.ts';
import { keyText, type MemberLine, newSeed } from '../../transport/index.ts';
import { readSigned } from '../member-lists.ts';
import type { Credentials } from './admission-file.ts';
import {
  type ClusterRecord,
  compareAndSet,
  hasUnrecordedCluster,
  notAMember,
  OTHER_CLUSTER,
  RECORD_KEY,
  readClusterRecord,
  secretIdOf,
} from './cluster-record.ts';
import { type JoinSecrets, SlotKey } from './join-secret.ts';
import { Admission, recordWith } from './join-secret-documents.ts';

export interface SecretJoinParts {
  readonly cluster: string;
  /** The MEMBERS bucket. */
  readonly state: SharedState;
  readonly joinSecret: string;
  /** The cluster secret that the data directory has already. */
  readonly clusterSecret: string | undefined;
  /** What the data directory has kept from an earlier join. */
  readonly held: Credentials | undefined;
  readonly ports: Ports;
}

/** The reason of a node whose join secret opens no slot. */
export const WRONG_SECRET =
  'the cluster does not accept this join secret, which is wrong or has been rotated. Pass the current one';
const NO_SECRET =
  'the cluster has no join secret yet. Restart one of its members with --join-secret-file first, or use an invitation (--join)';

/**
 * Puts a data directory on the roster if its join secret is valid. A directory that has joined
 * before keeps its credentials otherwise, so that a rotation stops no member from restarting.
 * @throws SkeinException with NOT_A_MEMBER, or when JetStream fails
 */
export async function joinWithSecret(
  parts: SecretJoinParts,
  self: Pick<MemberLine, 'key' | 'name'>,
): Promise<Credentials> {
  const { cluster, state, joinSecret, held, ports } = parts;
  const { keys, seen } = held ?? (await foundOrUnlock(parts));
  const admission = new Admission({ cluster, state, keys, seen, ports });
  const secrets = await admission.secrets();
  const slotKey = await SlotKey.derive(joinSecret, secrets.salt, ports.random);
  if (slotKey.open(secrets, ports.clock.wallMs())) await admission.enroll(self);
  else if (!held) valueIn(notAMember(cluster, WRONG_SECRET));
  return { keys, seen: admission.seen };
}

async function foundOrUnlock(parts: SecretJoinParts): Promise<Credentials> {
  const { cluster, state, joinSecret, clusterSecret, ports } = parts;
  const refuse = (reason: string): never => valueIn(notAMember(cluster, reason));
  for (;;) {
    const record = await readClusterRecord(state);
    if (record && clusterSecret !== undefined && record.secretId !== secretIdOf(clusterSecret))
      refuse(OTHER_CLUSTER);
    if (record?.joinSecrets)
      return (await unlock(cluster, record, joinSecret, ports)) ?? refuse(WRONG_SECRET);
    if (clusterSecret === undefined && (record || (await hasUnrecordedCluster(state))))
      refuse(NO_SECRET);
    // Whichever node wins this write, the next round opens its slot.
    await compareAndSet(state, RECORD_KEY, await firstRecord(parts), record?.revision);
  }
}

async function firstRecord(parts: SecretJoinParts): Promise<Json> {
  const { cluster, joinSecret, clusterSecret, ports } = parts;
  const fresh = (): string => keyText(newSeed(ports.random));
  const keys = { secret: clusterSecret ?? fresh(), seed: fresh() };
  const salt = fresh();
  const number = Math.floor(ports.clock.wallMs());
  const slot = (await SlotKey.derive(joinSecret, salt, ports.random)).seal(keys, number);
  return recordWith(cluster, keys, { number, text: JSON.stringify({ salt, slots: [slot] }) });
}

/** Returns the cluster's keys, or undefined if its record does not accept the join secret. */
export async function unlock(
  cluster: string,
  { joinSecrets }: ClusterRecord,
  joinSecret: string,
  { clock, random }: Ports,
): Promise<Credentials | undefined> {
  const document =
    joinSecrets && readSigned(cluster, joinSecrets.by, RECORD_KEY, joinSecrets.signed);
  if (!document) return undefined;
  const secrets = JSON.parse(document.text) as JoinSecrets;
  const keys = (await SlotKey.derive(joinSecret, secrets.salt, random)).open(
    secrets,
    clock.wallMs(),
  );
  return keys && { keys, seen: { secrets: document } };
}
