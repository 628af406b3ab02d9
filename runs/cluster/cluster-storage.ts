/** A node's connection to the storage of its cluster's partitions, and how full that storage is. */
import { LAYOUT_KEY, readLayout } from '../../cluster/index.ts';
import { type ClusterLogs, type Result, type SharedState, success } from '../../contracts/index.ts';
import { LogObjects, ObjectCollector } from '../../store/index.ts';
import { type StorageUsage, storageLevelOf } from '../history/storage-usage.ts';

export interface StorageAccess {
  readonly openState: () => Promise<Result<SharedState>>;
  readonly openLogs: () => Promise<Result<ClusterLogs>>;
  /** The number of partitions, if this node is the first of its cluster. */
  readonly partitions: number;
}

export class ClusterStorage {
  readonly state: SharedState;
  readonly logs: ClusterLogs;
  readonly objects: LogObjects;
  readonly collector: ObjectCollector;
  readonly partitions: number;
  usage: StorageUsage | undefined;

  /** Fails with NATS_FAILED, NATS_CREDENTIALS_UNUSABLE or STATE_UNAVAILABLE. */
  static async open({
    openState,
    openLogs,
    partitions,
  }: StorageAccess): Promise<Result<ClusterStorage>> {
    const state = await openState();
    if (!state.ok) return state;
    const layout = await readLayout(state.value, partitions);
    const logs = layout.ok ? await openLogs() : layout;
    if (layout.ok && logs.ok)
      return success(new ClusterStorage(state.value, logs.value, layout.value.partitions));
    await state.value.close();
    return logs as Result<never>;
  }

  private constructor(state: SharedState, logs: ClusterLogs, partitions: number) {
    this.state = state;
    this.logs = logs;
    this.objects = new LogObjects(logs.data);
    this.collector = new ObjectCollector(logs.data);
    this.partitions = partitions;
  }

  /** Whether the storage has no room for new runs. If a measurement fails, the previous one stands. */
  get isFull(): boolean {
    return storageLevelOf(this.usage) === 'full';
  }

  /** Measures the streams, and returns a name that changes whenever one is replaced or data is found missing. */
  async inspect(): Promise<Result<string>> {
    const { state, logs } = this;
    const [log, data, layout] = await Promise.all([
      logs.partitions.usage(),
      logs.data.usage(),
      readLayout(state, this.partitions),
    ]);
    if (!log.ok) return log;
    if (!data.ok) return data;
    if (!layout.ok) return layout;
    // A stream without a limit reports -1.
    const limited = [data.value, log.value].filter(
      (usage) => usage.maxBytes > 0 && (usage === data.value || storageLevelOf(usage) !== 'ok'),
    );
    const [fuller] = limited.toSorted((a, b) => b.bytes / b.maxBytes - a.bytes / a.maxBytes);
    this.usage = fuller && { bytes: fuller.bytes, maxBytes: fuller.maxBytes };
    return success(`${log.value.identity} ${data.value.identity} ${layout.value.losses}`);
  }

  /** Tells all nodes that data is missing, so that each restores what it has. */
  async reportLoss(): Promise<Result<unknown>> {
    const layout = await readLayout(this.state, this.partitions);
    return layout.ok
      ? this.state.put(LAYOUT_KEY, { ...layout.value, losses: layout.value.losses + 1 })
      : layout;
  }

  async close(): Promise<void> {
    await this.logs.close();
    await this.state.close();
  }
}
