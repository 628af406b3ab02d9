/**
 * The entry through which the nodes of a cluster agree on whether its streams have lost data. It is
 * not encrypted, because a restore writes it without the cluster secret. Anyone who could forge it
 * could delete the data too. Functions throw the errors of the NATS client.
 */
import type { JetStreamManager } from '@nats-io/jetstream';
import { BUCKETS, valueIn } from '../../contracts/index.ts';
import type { Nats } from '../../transport/index.ts';
import type { LastBackup } from '../backup/last-backup.ts';
import { openBucket } from '../jetstream/bucket.ts';
import { writeIfLast } from '../jetstream/conditional-write.ts';
import { managerOf } from '../jetstream/replication-report.ts';
import { untilSubscribed } from '../jetstream/streams.ts';
import { readStorageRecord, type StorageRecord, subjectOf } from './read-storage-record.ts';

/** Names the cluster whose record is meant. */
export interface RecordPlace {
  readonly jsm: JetStreamManager;
  readonly cluster: string;
  readonly replicas: number | undefined;
}

/** The loss that a restore records until it has verified every stream. */
export const RESTORE_UNFINISHED = 'a restore from a backup has not finished';

/** Applies `change` by compare-and-set. Nothing is written if it returns undefined. */
export async function changeStorageRecord(
  place: RecordPlace,
  change: (record: StorageRecord) => StorageRecord | undefined,
): Promise<void> {
  const { jsm, cluster, replicas } = place;
  for (;;) {
    const { record, revision } = await readStorageRecord(place);
    const changed = change(record);
    if (!changed) return;
    if (revision === 0) {
      valueIn(await openBucket(jsm, { cluster, name: BUCKETS.members, replicas }));
      await untilSubscribed(jsm, subjectOf(cluster));
    }
    const write = {
      subject: subjectOf(cluster),
      body: JSON.stringify(changed),
      expected: revision,
    };
    if ((await writeIfLast(jsm.jetstream(), write)).isStored) return;
  }
}

/**
 * Declares the streams complete as they are. The time makes the generation higher than any that was
 * lost together with the record.
 */
export const acceptLoss = (place: RecordPlace, nowMs: number): Promise<void> =>
  changeStorageRecord(place, ({ generation, lastBackup }) => ({
    lastBackup,
    generation: Math.max(generation + 1, Math.floor(nowMs)),
    used: [],
  }));

/** Returns the loss that the nodes have recorded, if any. */
export async function readLoss(nats: Nats, cluster: string): Promise<string | undefined> {
  const jsm = await managerOf(nats);
  return (await readStorageRecord({ jsm, cluster })).record.loss;
}

/** Lets all nodes use the streams as they are, including the nodes that start later. */
export async function acceptStreams(nats: Nats, cluster: string, nowMs: number): Promise<void> {
  await acceptLoss({ jsm: await managerOf(nats), cluster, replicas: undefined }, nowMs);
}

/** Tells the nodes of a cluster about a backup, unless no node has ever used its streams. */
export const recordBackup = (
  jsm: JetStreamManager,
  cluster: string,
  lastBackup: LastBackup,
): Promise<void> =>
  changeStorageRecord({ jsm, cluster, replicas: undefined }, (record) =>
    record.used.length > 0 || record.limits || record.generation > 0
      ? { ...record, lastBackup }
      : undefined,
  );
