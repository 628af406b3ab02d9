/** Opens the JetStream streams that hold a cluster's partitions, their data and the nodes' logs. */
import {
  type ClusterLogs,
  LOG_STREAMS,
  type Log,
  type LogStore,
  type Result,
  success,
} from '../../contracts/index.ts';
import { activeFaults, breakableLogs, faultHit } from '../../host/index.ts';
import {
  applyStorageBudget,
  type JetStreamLogOptions,
  openJetStreamLog,
  SealedValues,
} from '../../store/index.ts';
import { natsAccessOf } from '../../supervisor/index.ts';
import { dialNats, nodeKeyOf } from '../../transport/index.ts';
import type { ClusterStateOptions } from './cluster-file.ts';
import { chosenLimits, type StorageSizes, warnIfNotApplied } from './storage-settings.ts';

type Stores = Record<keyof typeof LOG_STREAMS, LogStore>;

/** Opens the three streams, creating them if necessary. Fails with NATS_FAILED. */
export async function openLogStreams(
  shared: Omit<JetStreamLogOptions, 'name' | 'defaultBytes'>,
): Promise<Result<Stores>> {
  const open = (name: keyof Stores) => openJetStreamLog({ ...shared, name: LOG_STREAMS[name] });
  const partitions = await open('partitions');
  if (!partitions.ok) return partitions;
  const nodes = await open('nodes');
  if (!nodes.ok) return nodes;
  const data = await open('data');
  if (!data.ok) return data;
  return success({ partitions: partitions.value, data: data.value, nodes: nodes.value });
}

/**
 * Opens the cluster's logs on a connection of their own. Records are encrypted with the cluster
 * secret. Fails with NATS_FAILED or NATS_CREDENTIALS_UNUSABLE.
 */
export async function openClusterLogs(
  { cluster, secret, dataKeys, replicas, ports, refused }: ClusterStateOptions,
  sizes: StorageSizes,
  log: Log,
): Promise<Result<ClusterLogs>> {
  const name = `${nodeKeyOf(cluster.keySeed).id}/logs`;
  const nats = await dialNats({ ...natsAccessOf(cluster), name, log, isSecond: true });
  if (!nats.ok) return nats;
  const onForeign = (subject: string): void => refused.count('forged', subject);
  const values = new SealedValues({ secret, dataKeys, random: ports.random, onForeign });
  const place = { nats: nats.value, cluster: cluster.name, replicas };
  const budget = { ...place, chosen: chosenLimits(sizes) };
  const first = await applyStorageBudget(budget);
  const stores = await openLogStreams({ ...place, values });
  if (!stores.ok) {
    await nats.value.close();
    return stores;
  }
  // Opening the streams has waited for any election that made the first attempt fail.
  const limits = first.ok ? first : await applyStorageBudget(budget);
  if (limits.ok) warnIfNotApplied(sizes, limits.value, log);
  else log.warn('the storage settings were not applied', { error: limits.error });
  const faults = { timers: ports.timers, hit: faultHit, isCut: () => activeFaults().isStateCut };
  return success({
    partitions: breakableLogs(stores.value.partitions, faults),
    data: breakableLogs(stores.value.data, faults),
    nodes: breakableLogs(stores.value.nodes, faults),
    isConnected: () => nats.value.isConnected(),
    close: () => nats.value.close(),
  });
}
