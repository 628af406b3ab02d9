/** Starts and reports the rotation of a cluster's data key. The running members carry it out. */
import {
  connectToExisting,
  KeyRecords,
  keyIdOf,
  memberListsOf,
  type RotationStage,
  readRotationProgress,
} from '../../cluster/index.ts';
import { BUCKETS, DATA_FORMAT, failure, valueIn } from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { readClusterFormat } from '../../runtime/data-directory/index.ts';
import { keyText, newSeed } from '../../transport/index.ts';
import { admissionOf, type ClusterAccess } from './cluster-access.ts';

export interface DataKeyStatus {
  /** It counts the rotations. */
  readonly number: number;
  readonly id: string;
  readonly stage: RotationStage;
  readonly startedAt: string;
  /** The share of the stored messages that is done, from 0 to 100. */
  readonly percent: number;
  /** What keeps the rotation from advancing. */
  readonly problem: string | null;
}

/** A leader reports every two seconds, and is replaced after ten. */
const SILENT_MS = 30_000;

const refuse = (argument: string, found: string, expected: string): never =>
  valueIn(failure('ARGUMENT_INVALID', { argument, found, expected }));

/**
 * Returns undefined if the key has never been rotated, or the command has no access to the cluster secret.
 * @throws SkeinException when NATS fails
 */
export async function dataKeyStatus(access: ClusterAccess): Promise<DataKeyStatus | undefined> {
  const { state, clusterSecret } = access;
  if (clusterSecret === undefined) return undefined;
  const { record } = await new KeyRecords(state, clusterSecret, realPorts.random).read();
  if (!record) return undefined;
  const { number, id, stage, startedMs } = record;
  const status = { number, id, stage, startedAt: new Date(startedMs).toISOString() };
  if (stage === 'finished') return { ...status, percent: 100, problem: null };
  const reported = await readRotationProgress(state);
  const {
    done = 0,
    total = 0,
    atMs = startedMs,
    problem,
  } = reported.number === number ? reported : {};
  const isSilent = realPorts.clock.wallMs() - atMs > SILENT_MS;
  return {
    ...status,
    percent: Math.min(99, Math.floor((100 * done) / Math.max(1, total))),
    problem: isSilent
      ? 'no member has worked on it for a while; a running one takes over'
      : (problem ?? null),
  };
}

/**
 * Gives the current members a new key, unless a rotation is unfinished. Returns whether it has started one.
 * @throws SkeinException with ARGUMENT_INVALID, or when NATS fails
 */
export async function startKeyRotation(access: ClusterAccess): Promise<boolean> {
  const { state, clusterSecret, dataKeys, joinSecret, admissionKey } = access;
  const { random, clock } = realPorts;
  if (clusterSecret === undefined || dataKeys === undefined)
    return refuse(
      '--data',
      "a directory without the cluster's current data key",
      "a member's directory, or the current join secret (--join-secret-file)",
    );
  const records = new KeyRecords(state, clusterSecret, random);
  const { record, revision } = await records.read();
  const isOpen = record !== undefined && record.stage !== 'finished';
  if (isOpen || (record?.number ?? 0) !== dataKeys.length) {
    // The command that started it may have been interrupted.
    const known =
      joinSecret === undefined ? undefined : await access.admission?.slotKeyOf(joinSecret);
    if (known) await access.admission?.storeDataKeys(known, dataKeys);
    return false;
  }
  await checkFormat(access);
  const slotKey = admissionKey === undefined ? undefined : await onlySlot(access, joinSecret);
  const key = keyText(newSeed(random));
  const keys = [...dataKeys, key];
  await records.share(keys, await firstRecipients(access));
  const startedMs = Math.floor(clock.wallMs());
  const next = { number: keys.length, id: keyIdOf(key), stage: 'announced', startedMs } as const;
  if (!(await records.write(next, revision))) return false;
  if (slotKey) await admissionOf(access).storeDataKeys(slotKey, keys);
  return true;
}

/** Those pass the key on to their guests. A list that another member has published may name one that was removed since. */
async function firstRecipients({ admission, local }: ClusterAccess): Promise<readonly string[]> {
  if (admission) return (await admission.roster()).map(({ key }) => key);
  const lines = local ? memberListsOf(local.dataDir).own : [];
  return [...(local ? [local] : []), ...lines.filter(({ kind }) => kind === 'group')].map(
    ({ key }) => key,
  );
}

/** A node of the previous release could not read a message with the new key. */
async function checkFormat({ bucket }: ClusterAccess): Promise<void> {
  const halts = valueIn(await connectToExisting(bucket, BUCKETS.halts));
  const format = valueIn(await readClusterFormat(halts).finally(halts.close));
  if (format !== DATA_FORMAT)
    refuse(
      'cluster',
      `${bucket.cluster}, which writes data format ${format}`,
      `format ${DATA_FORMAT}; finish its upgrade with \`skein upgrade finalize\``,
    );
}

/** Every valid join secret must unlock the new key, and only someone who has the secret can arrange that. */
async function onlySlot(access: ClusterAccess, joinSecret: string | undefined) {
  const admission = admissionOf(access);
  if ((await admission.secrets()).slots.length > 1)
    refuse(
      'join secret',
      'an earlier one that is still valid',
      'only one; wait until it expires, or revoke it with `skein join-secret rotate FILE --grace 0s`',
    );
  const slotKey = joinSecret === undefined ? undefined : await admission.slotKeyOf(joinSecret);
  return (
    slotKey ??
    refuse(
      '--join-secret-file',
      joinSecret === undefined ? 'none' : 'a secret that the cluster does not accept',
      'the current join secret, which must unlock the new key for nodes that join later',
    )
  );
}
