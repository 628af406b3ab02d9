/** Puts a node's access to shared state behind the monitor that notices when NATS has lost data. */
import { join } from 'node:path';
import type { ClusterState, SharedBucket } from '../../cluster/index.ts';
import {
  BUCKETS,
  type ClusterLogs,
  LOG_STREAMS,
  type Log,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import {
  gatedLogs,
  gatedState,
  LossMonitor,
  MARKS_FILE,
  MarksFile,
  readLastBackup,
  writeLastBackup,
} from '../../store/index.ts';
import { type ClusterOptions, natsAccessOf } from '../../supervisor/index.ts';
import { dialNats, logStreamOf, nodeKeyOf } from '../../transport/index.ts';

export interface StorageGuardOptions {
  readonly cluster: ClusterOptions;
  readonly clusterId: string;
  readonly dataDir: string;
  readonly replicas: number | undefined;
  readonly log: Log;
}

export class StorageGuard {
  readonly monitor: LossMonitor;
  readonly #cluster: string;

  constructor({ cluster, clusterId, dataDir, replicas, log }: StorageGuardOptions) {
    const { clock, timers } = realPorts;
    const name = `${nodeKeyOf(cluster.keySeed).id}/marks`;
    this.#cluster = cluster.name;
    this.monitor = new LossMonitor({
      dial: () => dialNats({ ...natsAccessOf(cluster), name, log, isSecond: true }),
      cluster: cluster.name,
      replicas,
      file:
        dataDir === 'memory'
          ? undefined
          : new MarksFile(join(dataDir, MARKS_FILE), clusterId, clock),
      clock,
      timers,
      log,
    });
    if (dataDir !== 'memory') this.#followBackups(dataDir, log);
  }

  /** Metrics and alerts read the time of the last backup from the data directory, wherever it was taken. */
  #followBackups(dataDir: string, log: Log): void {
    this.monitor.onChecked(() => {
      const { lastBackup } = this.monitor;
      if (!lastBackup || lastBackup.atMs <= (readLastBackup(dataDir)?.atMs ?? 0)) return;
      try {
        writeLastBackup(dataDir, lastBackup);
      } catch (thrown) {
        log.debug('the time of the last backup was not saved', { reason: reasonOf(thrown) });
      }
    });
  }

  /** Halt orders are exempt: the kill switch must keep working, and nodes publish lost orders again. */
  state(bucket: SharedBucket, opened: Result<ClusterState>): Result<ClusterState> {
    if (!opened.ok || bucket === 'halts') return opened;
    const { nats } = opened.value;
    const gate = this.#gate(`KV_SKEIN_${this.#cluster}_${BUCKETS[bucket]}`, nats.isConnected);
    return success({ ...gatedState(opened.value, gate), nats });
  }

  logs(opened: Result<ClusterLogs>): Result<ClusterLogs> {
    if (!opened.ok) return opened;
    const logs = opened.value;
    const gated = (name: keyof typeof LOG_STREAMS) => {
      const { stream } = logStreamOf(this.#cluster, LOG_STREAMS[name]);
      return gatedLogs(logs[name], this.#gate(stream, logs.isConnected));
    };
    return success({
      ...logs,
      partitions: gated('partitions'),
      data: gated('data'),
      nodes: gated('nodes'),
    });
  }

  #gate(stream: string, isConnected: () => boolean) {
    return { monitor: this.monitor, stream, isConnected, timers: realPorts.timers };
  }
}
