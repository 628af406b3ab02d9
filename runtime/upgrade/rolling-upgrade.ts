/**
 * Decides when a node begins to write its release's data format. In a cluster that still writes the previous format, that is when an
 * operator finalises the upgrade. Until then the previous release can run beside this one, or take over its data directory.
 */
import {
  DATA_FORMAT,
  type Failure,
  failure,
  type Log,
  limitConcurrency,
  type Result,
  type SharedState,
  sleep,
  success,
  type Timers,
} from '../../contracts/index.ts';
import { FORMAT_ORDER_PREFIX, isFormatOrder } from '../../sandbox/index.ts';
import type { Cluster } from '../cluster/open-cluster.ts';
import {
  FINALISED_KEY,
  isInterimFormat,
  readClusterFormat,
  readReleases,
  type Stores,
} from '../data-directory/index.ts';
import type { NodeHalts } from '../halt/node-halts.ts';
import type { DataFormats } from './data-formats.ts';

export interface RollingUpgradeParts {
  readonly cluster: Pick<Cluster, 'openState' | 'commitFormat'> | undefined;
  readonly stores: Pick<Stores, 'activeFormat' | 'commitFormat'>;
  readonly node: string;
  /** Whether the data directory belongs to a cluster, even if the node has started without it. */
  readonly isMember: boolean;
  readonly halts: Pick<NodeHalts, 'status'>;
  readonly timers: Timers;
  readonly log: Log;
}

const RETRY_MS = 2_000;

const tooNew = (format: number): Failure =>
  failure('DATA_TOO_NEW', { file: "the cluster's data", format, known: DATA_FORMAT });

export class RollingUpgrade {
  readonly #parts: RollingUpgradeParts;
  readonly #oneAtATime = limitConcurrency(1);
  #halts: SharedState | undefined;
  #isClosed = false;

  constructor(parts: RollingUpgradeParts) {
    this.#parts = parts;
  }

  formats(): DataFormats {
    return { active: this.#parts.stores.activeFormat?.() ?? DATA_FORMAT, newest: DATA_FORMAT };
  }

  /** Moves to the new format at once, unless the cluster writes the previous one. Fails as `finalize` does. */
  async start(): Promise<Result<unknown>> {
    const { cluster, log } = this.#parts;
    const outdated = this.#refuseNewerFormat();
    if (outdated) return outdated;
    if (!cluster || !isInterimFormat(this.formats().active)) return this.#commit();
    const halts = await cluster.openState('halts', log);
    if (!halts.ok) return halts;
    const format = await readClusterFormat(halts.value);
    if (format.ok && !isInterimFormat(format.value)) {
      await halts.value.close();
      return this.#commit();
    }
    this.#halts = halts.value;
    log.info('writing the previous data format until the upgrade is finalised', {
      ...this.formats(),
    });
    return halts.value.watch(FINALISED_KEY, (change) => {
      if (change.kind === 'entry' && change.value) void this.#follow();
    });
  }

  /**
   * Makes the whole cluster write the new format, after which the previous release refuses its data. Fails with CLUSTER_NOT_UPGRADED
   * while a node of that release is running, with DATA_TOO_NEW if the cluster has left this release behind, or as NATS and the disk do.
   */
  async finalize(): Promise<Result<DataFormats>> {
    return this.#refuseNewerFormat() ?? (await this.#refuseNewerNodes()) ?? this.#commit();
  }

  #refuseNewerFormat(): Failure | undefined {
    const order = this.#parts.halts.status().standing.find(({ id }) => isFormatOrder(id));
    return order && tooNew(Number(order.id.slice(FORMAT_ORDER_PREFIX.length)));
  }

  /** If others run the next release, this node is one that keeps their upgrade from being finalised. */
  async #refuseNewerNodes(): Promise<Failure | undefined> {
    const { cluster, node, log } = this.#parts;
    const runs = await cluster?.openState('runs', log);
    if (!runs?.ok) return runs;
    const releases = await readReleases(runs.value).finally(() => runs.value.close());
    if (!releases.ok) return releases;
    const known = Math.max(...releases.value.map(({ format }) => format));
    if (known <= DATA_FORMAT) return undefined;
    return failure('CLUSTER_NOT_UPGRADED', { node, format: DATA_FORMAT, known });
  }

  #commit(): Promise<Result<DataFormats>> {
    const { cluster, stores, isMember } = this.#parts;
    return this.#oneAtATime(async () => {
      // A temporary node on a member's directory must not decide for the cluster.
      if (!cluster && isMember && isInterimFormat(this.formats().active))
        return success(this.formats());
      const format = await this.#clusterFormat();
      // The halt order alone is not enough, because it cannot be verified once its issuer has been removed.
      if (format > DATA_FORMAT) return tooNew(format);
      // A backup from before the finalisation may have been restored under a directory from after it.
      const shared = await cluster?.commitFormat?.(format > 0 && format < DATA_FORMAT);
      if (shared?.ok === false) return shared;
      const own = await stores.commitFormat?.();
      return own?.ok === false ? own : success(this.formats());
    });
  }

  /** Returns 0 if the cluster has no format, or if it cannot be read. */
  async #clusterFormat(): Promise<number> {
    const { cluster, halts: own, log } = this.#parts;
    if (own.status().channel !== 'heard') return 0;
    const halts = await cluster?.openState('halts', log);
    if (!halts?.ok) return 0;
    const format = await readClusterFormat(halts.value).finally(() => halts.value.close());
    return format.ok ? format.value : 0;
  }

  /** Waits for a finalisation that is in progress. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#oneAtATime(async () => this.#halts?.close());
  }

  /** The node keeps working while this fails, because the others can read what it writes. */
  async #follow(): Promise<void> {
    const { log, timers } = this.#parts;
    while (!this.#isClosed) {
      const done = await this.#commit();
      if (done.ok) return log.info('the upgrade is finalised', { format: DATA_FORMAT });
      log.error('cannot move to the data format of the cluster; will retry', { error: done.error });
      await sleep(timers, RETRY_MS);
    }
  }
}
