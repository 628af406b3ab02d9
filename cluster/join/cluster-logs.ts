/** Opens the JetStream streams that hold a cluster's partitions, their data and the nodes' logs. */
import {
  type ClusterLogs,
  formatSize,
  LIMITS,
  LOG_STREAMS,
  type Log,
  type LogStore,
  type Result,
  success,
} from '../../contracts/index.ts';
import { activeFaults, breakableLogs, faultHit } from '../../host/index.ts';
import { type JetStreamLogOptions, openJetStreamLog, SealedValues } from '../../store/index.ts';
import { natsAccessOf } from '../../supervisor/index.ts';
import { dialNats, nodeKeyOf } from '../../transport/index.ts';
import type { ClusterStateOptions } from './cluster-state.ts';

type Stores = Record<keyof typeof LOG_STREAMS, LogStore>;

interface StorageSetting {
  /** The size limit of the retained runs. */
  readonly storageMiB?: number | undefined;
}

const MIB = 1_048_576;

/**
 * Opens the three streams, creating them if necessary. `storageMiB` applies to the data stream. Fails
 * with NATS_FAILED.
 */
export async function openLogStreams({
  storageMiB,
  ...shared
}: Omit<JetStreamLogOptions, 'name' | 'defaultBytes' | 'maxBytes'> & StorageSetting): Promise<
  Result<Stores>
> {
  const open = (name: keyof Stores, defaultBytes: number, limit?: number) =>
    openJetStreamLog({ ...shared, name: LOG_STREAMS[name], defaultBytes, maxBytes: limit });
  const partitions = await open('partitions', LIMITS.stateBytes);
  if (!partitions.ok) return partitions;
  const nodes = await open('nodes', LIMITS.largeStateBytes);
  if (!nodes.ok) return nodes;
  const data = await open('data', LIMITS.clusterStorageBytes, storageMiB && storageMiB * MIB);
  if (!data.ok) return data;
  return success({ partitions: partitions.value, data: data.value, nodes: nodes.value });
}

/**
 * Opens the cluster's logs on a connection of their own. Records are encrypted with the cluster
 * secret. Fails with NATS_FAILED or NATS_CREDENTIALS_UNUSABLE.
 */
export async function openClusterLogs(
  { cluster, secret, replicas, ports, refused, storageMiB }: ClusterStateOptions & StorageSetting,
  log: Log,
): Promise<Result<ClusterLogs>> {
  const name = `${nodeKeyOf(cluster.keySeed).id}/logs`;
  const nats = await dialNats({ ...natsAccessOf(cluster), name, log, isSecond: true });
  if (!nats.ok) return nats;
  const onForeign = (subject: string): void => refused.count('forged', subject);
  const values = new SealedValues({ secret, random: ports.random, onForeign });
  const stores = await openLogStreams({
    nats: nats.value,
    cluster: cluster.name,
    replicas,
    values,
    storageMiB,
  });
  if (!stores.ok) {
    await nats.value.close();
    return stores;
  }
  if (storageMiB !== undefined) await warnIfNotApplied(stores.value.data, storageMiB * MIB, log);
  const faults = { timers: ports.timers, hit: faultHit, isCut: () => activeFaults().isStateCut };
  return success({
    partitions: breakableLogs(stores.value.partitions, faults),
    data: breakableLogs(stores.value.data, faults),
    nodes: breakableLogs(stores.value.nodes, faults),
    isConnected: () => nats.value.isConnected(),
    close: () => nats.value.close(),
  });
}

async function warnIfNotApplied(data: LogStore, wanted: number, log: Log): Promise<void> {
  const usage = await data.usage();
  if (!usage.ok || usage.value.maxBytes === wanted) return;
  const { maxBytes } = usage.value;
  // A stream without a limit reports -1.
  const isLarger = maxBytes < 0 || maxBytes > wanted;
  log.warn('--cluster-storage was not applied', {
    wanted: formatSize(wanted),
    limit: maxBytes < 0 ? 'none' : formatSize(maxBytes),
    reason: isLarger
      ? 'the limit of an existing cluster is never lowered'
      : 'NATS cannot reserve that much, or this node may not change its streams',
  });
}
