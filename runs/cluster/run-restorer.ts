/** Decides when a node offers the runs in its journal to the cluster, and which. */
import {
  type Result,
  type RunId,
  reasonOf,
  success,
  type TimerHandle,
  type Timers,
  within,
} from '../../contracts/index.ts';
import { resolveDamage } from '../../store/index.ts';
import { type RestoreParts, type RestoreScope, restoreRuns, UNSYNCED_MS } from './restore-runs.ts';

export interface RunRestorerParts extends RestoreParts {
  readonly timers: Timers;
  /** The shortest time for which a finished run is kept. */
  readonly retentionMs: number;
  /** Returns a name for the cluster's storage that changes whenever it is replaced or loses data. */
  readonly storageIdentity: () => Promise<Result<string>>;
}

/** The journal stream that records the storage which has been offered all runs. */
const MARKER = 'cluster-storage';
const RETRY_MS = 2_000;
/** After this many failures, other nodes no longer wait for this one, and it retries less often. */
const FAILURES_MAX = 2;
const SLOW_RETRY_MS = 30_000;
const ORDER: readonly RestoreScope[] = ['unfinished', 'recent', 'all'];

export class RunRestorer {
  readonly #parts: RunRestorerParts;
  #damage: RestoreParts['damage'];
  #wanted: RestoreScope | undefined;
  #current: RestoreScope | undefined;
  #working: Promise<void> | undefined;
  #wake: () => void = () => undefined;
  #failures = 0;
  #eviction: TimerHandle | undefined;
  #isClosed = false;

  constructor(parts: RunRestorerParts) {
    this.#parts = parts;
    this.#damage = parts.damage;
  }

  /** Whether this node may have writes that the cluster has lost, so that other nodes should wait. */
  get isRestoring(): boolean {
    const scopes = [this.#wanted, this.#current];
    return (
      this.#failures < FAILURES_MAX &&
      scopes.some((scope) => scope !== undefined && scope !== 'unfinished')
    );
  }

  /** Offers runs as soon as possible. Everything is offered if the storage is not the one that has it all. */
  request(scope: RestoreScope): void {
    if (ORDER.indexOf(scope) > ORDER.indexOf(this.#wanted ?? 'unfinished') || !this.#wanted)
      this.#wanted = scope;
    if (scope !== 'unfinished') {
      this.#failures = 0;
      this.#wake();
    }
    this.#eviction?.cancel();
    this.#working ??= this.#work();
  }

  close(): void {
    this.#isClosed = true;
    this.#eviction?.cancel();
    this.#wake();
  }

  async #work(): Promise<void> {
    const { timers, partitions, log } = this.#parts;
    await undefined;
    while (this.#wanted && !this.#isClosed) {
      if (!partitions.isWritable()) {
        await partitions.changed();
        continue;
      }
      const scope = this.#wanted;
      [this.#current, this.#wanted] = [scope, undefined];
      const unfinished: RunId[] = [];
      const problem = await this.#offer(scope, (run) => unfinished.push(run)).then(
        (done) => (done.ok ? undefined : done.error.message),
        reasonOf,
      );
      this.#current = undefined;
      if (this.#isClosed) break;
      if (problem === undefined && !this.#wanted) this.#evictLater(unfinished);
      if (problem === undefined) this.#failures = 0;
      else {
        const failures = this.#failures + (partitions.isWritable() ? 1 : 0);
        this.request(scope);
        this.#failures = failures;
        if (failures === FAILURES_MAX)
          log.warn("this node's runs could not be checked against the cluster; will retry", {
            reason: problem,
          });
      }
      partitions.reconsider();
      if (problem === undefined) continue;
      const woken = new Promise<void>((wake) => {
        this.#wake = wake;
      });
      await within(timers, this.#failures < FAILURES_MAX ? RETRY_MS : SLOW_RETRY_MS, woken);
    }
    this.#working = undefined;
  }

  /**
   * The copy of an unfinished run goes stale once another node owns it, and would never expire. It is
   * kept until NATS has synced its events, because the new owner may not have read them. By then its
   * partition may be back, with the run finished or deleted.
   */
  #evictLater(runs: readonly RunId[]): void {
    const { timers, history, index } = this.#parts;
    const evict = async (): Promise<void> => {
      for (const run of runs) {
        const found = this.#isClosed ? undefined : await index.find(run);
        if (!found?.ok || !found.value || this.#working) continue;
        if (found.value.state === 'succeeded' || found.value.state === 'failed') continue;
        if (await history.evict(run, found.value.correlationId)) index.drop([run]);
      }
    };
    if (runs.length > 0) this.#eviction = timers.after(UNSYNCED_MS, () => void evict());
  }

  async #offer(wanted: RestoreScope, onUnfinished: (run: RunId) => void): Promise<Result<unknown>> {
    const { local, storageIdentity, log, clock, retentionMs } = this.#parts;
    const identity = await storageIdentity();
    if (!identity.ok) return identity;
    const marked = await local.read(MARKER);
    const isKnown = marked.ok && marked.value.at(-1)?.body === identity.value;
    const deletedBeforeMs = isKnown ? clock.wallMs() - retentionMs : undefined;
    const parts = { ...this.#parts, deletedBeforeMs, onUnfinished };
    if (wanted === 'unfinished') return restoreRuns({ ...parts, damage: undefined }, wanted);
    // A journal that has only been a cache has lost nothing that matters.
    const damage = isKnown ? undefined : this.#damage;
    const restored = await restoreRuns({ ...parts, damage }, isKnown ? wanted : 'all');
    if (!restored.ok) return restored;
    if (restored.value > 0)
      log.warn('runs that the cluster lacked were copied from this node', { runs: restored.value });
    if (this.#damage) await resolveDamage(local);
    this.#damage = undefined;
    if (isKnown) return success(undefined);
    if (!marked.ok || marked.value.length > 0) await local.forget([MARKER]);
    // If this write fails, the next start offers everything again.
    await local.append(MARKER, [{ type: 'storage.complete', body: identity.value }]);
    return success(undefined);
  }
}
