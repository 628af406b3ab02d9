/**
 * Gives every stream of a cluster its share of the storage in NATS. The first node records the
 * shares, and all streams are created at once, so that none finds the storage taken later.
 */
import type { StreamInfo } from '@nats-io/jetstream';
import {
  BUCKETS,
  failure,
  LOG_STREAMS,
  type Result,
  reasonOf,
  STREAM_KEYS,
  type StreamKey,
  success,
  valueIn,
} from '../../contracts/index.ts';
import type { Nats } from '../../transport/index.ts';
import { openBucket } from '../jetstream/bucket.ts';
import { managerOf } from '../jetstream/replication-report.ts';
import { findStream } from '../jetstream/streams.ts';
import { openJetStreamLog } from '../log/jetstream-log.ts';
import { readStorageRecord } from '../loss/read-storage-record.ts';
import { changeStorageRecord, type RecordPlace } from '../loss/storage-record.ts';
import { openJetStreamObjects } from '../objects/jetstream-objects.ts';
import { ampleStorage, divideStorage, type StreamLimits } from './divide-storage.ts';
import { holdStorage, releaseStorage } from './measure-storage.ts';

/** A cluster, and the sizes that its operator has chosen. */
export interface BudgetOptions {
  readonly nats: Nats;
  readonly cluster: string;
  readonly replicas?: number | undefined;
  readonly chosen: StreamLimits;
}

const isLog = (key: StreamKey): boolean =>
  Object.values<string>(LOG_STREAMS).includes(key.toUpperCase());

const streamOf = (cluster: string, key: StreamKey): string =>
  `${isLog(key) ? '' : 'KV_'}SKEIN_${cluster}_${key.toUpperCase()}`;

/**
 * Creates the streams that the cluster has never had, and raises limits to the chosen sizes where
 * NATS allows it. Returns the limits in effect, with -1 for none. Fails with NATS_FAILED.
 */
export async function applyStorageBudget(options: BudgetOptions): Promise<Result<StreamLimits>> {
  const { nats, cluster, replicas, chosen } = options;
  try {
    const jsm = await managerOf(nats);
    const place = { jsm, cluster, replicas };
    let found = await findStreams(place);
    const missing = STREAM_KEYS.filter((key) => !found.has(key));
    if (missing.length > 0) {
      await createStreams(options, place, missing);
      found = await findStreams(place);
    }
    const limits: Partial<Record<StreamKey, number>> = {};
    for (const [key, info] of found) {
      const { name, max_bytes: current } = info.config;
      const max_bytes = chosen[key] ?? current;
      const isRaised = current > 0 && max_bytes > current;
      const { config } = isRaised
        ? await jsm.streams.update(name, { max_bytes }).catch(() => info)
        : info;
      limits[key] = config.max_bytes;
    }
    return success(limits);
  } catch (thrown) {
    return failure('NATS_FAILED', { reason: `reserving storage: ${reasonOf(thrown)}` });
  }
}

async function findStreams({ jsm, cluster }: RecordPlace): Promise<Map<StreamKey, StreamInfo>> {
  const asked = STREAM_KEYS.map(async (key) => {
    const info = await findStream(jsm, streamOf(cluster, key));
    return info ? [[key, info] as const] : [];
  });
  return new Map((await Promise.all(asked)).flat());
}

async function createStreams(
  { nats, chosen }: BudgetOptions,
  place: RecordPlace,
  missing: readonly StreamKey[],
): Promise<void> {
  const { jsm, cluster } = place;
  valueIn(await openBucket(jsm, { cluster, name: BUCKETS.members, replicas: place.replicas }));
  const { used } = (await readStorageRecord(place)).record;
  const keys = missing.filter((key) => key !== 'members' && !used.includes(streamOf(cluster, key)));
  if (keys.length === 0) return;
  const { config, state } = await jsm.streams.info(streamOf(cluster, 'members'));
  const isNewCluster = keys.length === STREAM_KEYS.length - 1;
  const { members = Infinity } = chosen;
  if (isNewCluster && members < config.max_bytes && members > 2 * state.bytes)
    await jsm.streams.update(config.name, { max_bytes: members });
  // Servers hear late that the reservation has ended, and would place only one copy meanwhile.
  const replicas = config.num_replicas > 1 ? config.num_replicas : place.replicas;
  try {
    await recordShares({ jsm, cluster, replicas }, keys, chosen);
  } finally {
    await releaseStorage(jsm, cluster);
  }
  // If this start is refused, the previous release must be able to open the buckets.
  const layout = isNewCluster ? {} : { history: 1 };
  const created = keys.map((key): Promise<Result<unknown>> => {
    const stream = { nats, cluster, replicas, name: key.toUpperCase() };
    if (isLog(key)) return openJetStreamLog(stream);
    return key === 'packages' ? openJetStreamObjects(stream) : openBucket(jsm, stream, layout);
  });
  for (const result of await Promise.all(created)) valueIn(result);
}

/** The shares are recorded while the reservation is held, so no node divides what another has left. */
async function recordShares(
  place: RecordPlace,
  keys: readonly StreamKey[],
  chosen: StreamLimits,
): Promise<void> {
  const { jsm, cluster, replicas } = place;
  const isRecorded = async (): Promise<boolean> => {
    const { limits = {} } = (await readStorageRecord(place)).record;
    return keys.every((key) => streamOf(cluster, key) in limits);
  };
  const wanted = { bytes: ampleStorage(keys, chosen), replicas };
  const offered = await holdStorage(jsm, cluster, wanted, isRecorded);
  if (offered === 0) return;
  const shares = divideStorage(offered, keys, chosen);
  const limits = Object.fromEntries(keys.map((key) => [streamOf(cluster, key), shares[key] ?? 0]));
  await changeStorageRecord(place, (record) => ({
    ...record,
    limits: { ...limits, ...record.limits },
  }));
}
