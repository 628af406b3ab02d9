/** Restores all streams of a cluster into a NATS that has none of them. */
import { type JetStreamManager, jetstreamManager } from '@nats-io/jetstream';
import { delay } from '@nats-io/transport-node';
import { BUCKETS, NATS_UPGRADE_ADVICE, NATS_VERSIONS } from '../../contracts/index.ts';
import { type Nats, serversOlderThan } from '../../transport/index.ts';
import { ensureStream } from '../jetstream/streams.ts';
import { acceptLoss, changeStorageRecord, RESTORE_UNFINISHED } from '../loss/storage-record.ts';
import { BULK_TIMEOUT_MS } from './copy-streams.ts';
import { type RestoreTarget, restoreStream, type StreamSource } from './restore-stream.ts';
import { discoverStreams, shortNameOf } from './stream-messages.ts';

/** The streams to restore, and how. */
export interface RestoreStreamsOptions extends Omit<RestoreTarget, 'connection' | 'jsm'> {
  readonly nats: Nats;
  readonly cluster: string;
  readonly streams: readonly StreamSource[];
  /** Deletes the streams of this cluster that NATS already has. */
  readonly replaces: boolean;
  readonly nowMs: number;
}

/** A running node renews its lease every second. */
const LEASE_WATCH_MS = 2_500;

/**
 * Nodes refuse to serve the streams until all are restored and verified.
 * @throws the error of the NATS client or of a source, or an Error that says why it cannot be done.
 */
export async function restoreStreams(options: RestoreStreamsOptions): Promise<void> {
  const { nats, cluster, streams, replicas, replaces, nowMs, onProgress, onNotice } = options;
  const { connection } = nats;
  const [old] = await serversOlderThan(connection, NATS_VERSIONS.startSequence);
  if (old && connection.info?.cluster)
    throw new Error(
      `nats-server ${old.version} cannot restore replicated streams. ${NATS_UPGRADE_ADVICE}`,
    );
  const jsm = await jetstreamManager(connection, { timeout: BULK_TIMEOUT_MS });
  const existing = await discoverStreams(jsm, cluster);
  if (await hasRunningNodes(jsm, cluster, existing))
    throw new Error(`its nodes are running on the NATS at ${nats.url}, which was not changed`);
  if (existing.length > 0 && !replaces)
    throw new Error(`NATS at ${nats.url} already has streams of it (${existing.join(', ')})`);
  if (existing.length > 0) {
    // Nothing is deleted unless NATS can hold the replicas.
    const bucket = `SKEIN_${cluster}_${BUCKETS.probe}`;
    const probe = { name: `KV_${bucket}`, subjects: [`$KV.${bucket}.>`], max_bytes: 1_024 };
    if (replicas !== undefined) await ensureStream(jsm, probe, replicas);
    for (const stream of await discoverStreams(jsm, cluster)) await jsm.streams.delete(stream);
    onNotice(`Deleted the streams that NATS had of cluster ${cluster}.`);
  }

  const target = { connection, jsm, replicas, onProgress, onNotice };
  const { members = [], others = [] } = Object.groupBy(streams, ({ config }) =>
    shortNameOf(config.name, cluster) === BUCKETS.members ? 'members' : 'others',
  );
  for (const stream of members) await restoreStream(stream, target);
  const place = { jsm, cluster, replicas };
  await changeStorageRecord(place, (record) => ({ ...record, loss: RESTORE_UNFINISHED }));
  // The largest limit comes last, because it adapts to the storage that is left.
  for (const stream of others.toSorted((a, b) => a.config.max_bytes - b.config.max_bytes))
    await restoreStream(stream, target);
  await acceptLoss(place, nowMs);
}

async function hasRunningNodes(
  jsm: JetStreamManager,
  cluster: string,
  streams: readonly string[],
): Promise<boolean> {
  const leases = streams.find((stream) => shortNameOf(stream, cluster) === BUCKETS.runs);
  if (leases === undefined) return false;
  const renewals = async (): Promise<number> => (await jsm.streams.info(leases)).state.last_seq;
  const before = await renewals();
  await delay(LEASE_WATCH_MS);
  return (await renewals()) > before;
}
