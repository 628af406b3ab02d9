/**
 * Decides when a node begins to write its release's data format. In a cluster that still writes the previous format, that is when an
 * operator finalises the upgrade. Until then the previous release can run beside this one, or take over its data directory.
 */
import {
  DATA_FORMAT,
  type Log,
  limitConcurrency,
  type Result,
  type SharedState,
  sleep,
  success,
  type Timers,
} from '../../contracts/index.ts';
import type { Cluster } from '../cluster/open-cluster.ts';
import {
  FINALISED_KEY,
  isInterimFormat,
  readClusterFormat,
  type Stores,
} from '../data-directory/index.ts';
import type { DataFormats } from './data-formats.ts';

export interface RollingUpgradeParts {
  readonly cluster: Pick<Cluster, 'openState' | 'commitFormat'> | undefined;
  readonly stores: Pick<Stores, 'activeFormat' | 'commitFormat'>;
  readonly timers: Timers;
  readonly log: Log;
}

const RETRY_MS = 2_000;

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
    if (!cluster || !isInterimFormat(this.formats().active)) return this.finalize();
    const halts = await cluster.openState('halts', log);
    if (!halts.ok) return halts;
    const format = await readClusterFormat(halts.value);
    if (format.ok && !isInterimFormat(format.value)) {
      await halts.value.close();
      return this.finalize();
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
   * while a node of that release is running, or as NATS and the disk do.
   */
  finalize(): Promise<Result<DataFormats>> {
    const { cluster, stores } = this.#parts;
    return this.#oneAtATime(async () => {
      for (const part of [cluster, stores]) {
        const committed = await part?.commitFormat?.();
        if (committed?.ok === false) return committed;
      }
      return success(this.formats());
    });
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
      const done = await this.finalize();
      if (done.ok) return log.info('the upgrade is finalised', { format: DATA_FORMAT });
      log.error('cannot move to the data format of the cluster; will retry', { error: done.error });
      await sleep(timers, RETRY_MS);
    }
  }
}
