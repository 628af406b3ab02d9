/** Restores all streams of a cluster into a NATS that has none of them. */
import { jetstreamManager } from '@nats-io/jetstream';
import { BUCKETS, NATS_UPGRADE_ADVICE, NATS_VERSIONS } from '../../contracts/index.ts';
import { type Nats, serversOlderThan } from '../../transport/index.ts';
import { ensureStream } from '../jetstream/streams.ts';
import { acceptLoss, changeStorageRecord, RESTORE_UNFINISHED } from '../loss/storage-record.ts';
import { fitStreams } from './fit-streams.ts';
import { isServerDown, withRetries } from './restore-retries.ts';
import {
  deleteStream,
  type RestoreTarget,
  restoreStream,
  type StreamSource,
} from './restore-stream.ts';
import { discoverStreams, shortNameOf } from './stream-messages.ts';
import { BULK_TIMEOUT_MS, StreamReader } from './stream-reader.ts';

/** The streams to restore, and how. */
export interface RestoreStreamsOptions
  extends Omit<RestoreTarget, 'connection' | 'jsm' | 'reader' | 'hasPlacedReplicas'> {
  readonly nats: Nats;
  readonly cluster: string;
  readonly streams: readonly StreamSource[];
  /** Deletes the streams of this cluster that NATS already has. */
  readonly replaces: boolean;
}

/**
 * Nodes refuse to serve the streams until all are restored and verified.
 * @throws the error of the NATS client or of a source, or an Error that says why it cannot be done.
 */
export async function restoreStreams(options: RestoreStreamsOptions): Promise<void> {
  const { nats, cluster, streams, replicas, replaces, clock, onProgress, onNotice } = options;
  const { connection } = nats;
  const [old] = await serversOlderThan(connection, NATS_VERSIONS.startSequence);
  if (old && connection.info?.cluster)
    throw new Error(
      `nats-server ${old.version} cannot restore replicated streams. ${NATS_UPGRADE_ADVICE}`,
    );
  const jsm = await jetstreamManager(connection, { timeout: BULK_TIMEOUT_MS, checkAPI: false });
  const reader = new StreamReader(connection, clock, onProgress);
  const target = { connection, jsm, reader, clock, replicas, onProgress, onNotice };
  await reader.ask((manager) => manager.getAccountInfo());
  const discover = () => reader.ask((manager) => discoverStreams(manager, cluster));
  const existing = await discover();
  if (existing.length > 0 && !replaces)
    throw new Error(`NATS at ${nats.url} already has streams of it (${existing.join(', ')})`);
  const place = { jsm, cluster, replicas };
  const markUnfinished = () =>
    changeStorageRecord(place, (record) => ({
      ...record,
      awaited: undefined,
      loss: RESTORE_UNFINISHED,
    }));
  const hasMark = (stream: string): boolean => shortNameOf(stream, cluster) === BUCKETS.members;
  if (existing.length > 0) {
    // Nothing is deleted unless NATS can hold the replicas.
    const bucket = `SKEIN_${cluster}_${BUCKETS.probe}`;
    const probe = { name: `KV_${bucket}`, subjects: [`$KV.${bucket}.>`], max_bytes: 1_024 };
    if (replicas !== undefined) await ensureStream(jsm, probe, replicas);
    // A bucket that is full or damaged is a reason to restore.
    if (existing.some(hasMark)) await markUnfinished().catch(() => undefined);
    const doomed = await discover();
    for (const stream of doomed.toSorted((a, b) => Number(hasMark(a)) - Number(hasMark(b))))
      await deleteStream(stream, target);
    onNotice(`Deleted the streams that NATS had of cluster ${cluster}.`);
  }

  const { members = [], others = [] } = Object.groupBy(streams, ({ config }) =>
    hasMark(config.name) ? 'members' : 'others',
  );
  for (const stream of members) await restoreStream(stream, target);
  await withRetries(target, markUnfinished);
  const { config } = await reader.info(`KV_SKEIN_${cluster}_${BUCKETS.members}`);
  // Servers hear late that the measuring has ended, and would place only one copy meanwhile.
  const placed = {
    ...target,
    hasPlacedReplicas: true,
    replicas: config.num_replicas > 1 ? config.num_replicas : replicas,
  };
  const fitted = await withRetries(target, () => fitStreams(others, cluster, placed), isServerDown);
  // The largest limit comes last, because it adapts to the storage that is left.
  for (const stream of fitted.toSorted((a, b) => a.config.max_bytes - b.config.max_bytes))
    await restoreStream(stream, placed);
  await withRetries(target, () => acceptLoss(place, clock.wallMs()));
}
