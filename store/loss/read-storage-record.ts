/** The format of a cluster's storage record (see `storage-record.ts`), and how it is read. */
import { JetStreamApiCodes, type JetStreamManager } from '@nats-io/jetstream';
import Type, { type Static } from 'typebox';
import { BUCKETS, checker } from '../../contracts/index.ts';
import { LastBackupSchema } from '../backup/last-backup.ts';
import { isApiError } from '../jetstream/streams.ts';

const RecordSchema = Type.Object({
  /** Increases when an operator restores a backup or accepts a loss, which voids all earlier marks. */
  generation: Type.Integer({ minimum: 0 }),
  /** The streams that have had data. This tells a node with an empty disk what to expect. */
  used: Type.Array(Type.String()),
  /** What a node has found missing. No node serves the streams while it is set. */
  loss: Type.Optional(Type.String({ maxLength: 1_000 })),
  /** Set if `loss` is only about absent streams. It ends when they are back with these sequences. */
  awaited: Type.Optional(Type.Record(Type.String(), Type.Number())),
  lastBackup: Type.Optional(LastBackupSchema),
  /** The size limit of each stream, with which it is created if it is missing. */
  limits: Type.Optional(Type.Record(Type.String(), Type.Number())),
});
/** What the cluster has recorded about its streams. */
export type StorageRecord = Static<typeof RecordSchema>;
const check = checker(RecordSchema);

const NO_RECORD: StorageRecord = { generation: 0, used: [] };

const bucketOf = (cluster: string): string => `SKEIN_${cluster}_${BUCKETS.members}`;
export const subjectOf = (cluster: string): string => `$KV.${bucketOf(cluster)}.storage`;

/** Returns the record and its revision. A cluster without a readable one is in generation 0. */
export async function readStorageRecord({
  jsm,
  cluster,
}: {
  readonly jsm: JetStreamManager;
  readonly cluster: string;
}): Promise<{ readonly record: StorageRecord; readonly revision: number }> {
  const stored = await jsm.streams
    .getMessage(`KV_${bucketOf(cluster)}`, { last_by_subj: subjectOf(cluster) })
    .catch((thrown: unknown) =>
      isApiError(thrown, JetStreamApiCodes.StreamNotFound) ? null : Promise.reject(thrown),
    );
  if (!stored) return { record: NO_RECORD, revision: 0 };
  try {
    const checked = check(stored.json());
    return { record: checked.ok ? checked.value : NO_RECORD, revision: stored.seq };
  } catch {
    return { record: NO_RECORD, revision: stored.seq };
  }
}
