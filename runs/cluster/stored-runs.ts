/** Erases and measures the runs of a cluster through the owners of their partitions. */
import { type Partitions, runIdInPartition } from '../../cluster/index.ts';
import { type Ports, type Result, type RunId, valueIn } from '../../contracts/index.ts';
import type { ErasureStep } from '../erasure/run-eraser.ts';
import type { PackageRetention } from './package-retention.ts';
import type { PeerCalls } from './peer-calls.ts';
import { OWNER_MS } from './peer-schemas.ts';
import type { RunRouter } from './run-router.ts';

export interface StoredRunsParts {
  readonly partitions: Partitions;
  readonly packages: PackageRetention;
  readonly router: RunRouter;
  readonly calls: PeerCalls;
  readonly ports: Pick<Ports, 'random'>;
}

/** The methods that return no `Result` reject with a `SkeinException` while the cluster is unavailable. */
export class StoredRuns {
  readonly #parts: StoredRunsParts;

  constructor(parts: StoredRunsParts) {
    this.#parts = parts;
  }

  /** Whether this node is the one that leads the erasures and jobs of the cluster. */
  get isLeader(): boolean {
    return this.#parts.partitions.held(0) !== undefined;
  }

  /** Tells the leader that a job has been stored. */
  wakeLeader(): Promise<Result<void>> {
    const { partitions, ports } = this.#parts;
    const key = runIdInPartition(ports.random, 0, partitions.count);
    return this.#call(key, 'leadJobs', key);
  }

  erase(step: ErasureStep): Promise<Result<boolean>> {
    return this.#call(step.run.runId, 'erase', step);
  }

  /** Removes the deleted runs from the cluster's streams, one partition at a time. */
  async purge(): Promise<void> {
    for (const key of this.#keys()) valueIn(await this.#call(key, 'purge', key));
  }

  /** Deletes the code that no run uses. Returns false if runs of an earlier release prevent that. */
  purgeCode(): Promise<boolean> {
    return this.#parts.packages.collectNow();
  }

  /** Removes the purged runs from this node's catalog. */
  pruneCatalog(): Promise<void> {
    return this.#parts.partitions.pruneCatalog();
  }

  async bytesOf(tenant: string): Promise<number> {
    let bytes = 0;
    for (const key of this.#keys())
      bytes += Number(valueIn(await this.#call(key, 'storedBytes', { key, tenant }))) || 0;
    return bytes;
  }

  #keys(): readonly RunId[] {
    const {
      partitions: { count },
      ports,
    } = this.#parts;
    return Array.from({ length: count }, (_, at) => runIdInPartition(ports.random, at, count));
  }

  #call<T>(key: RunId, method: string, request: unknown): Promise<Result<T>> {
    const { router, calls } = this.#parts;
    return router.atOwner({
      key,
      send: (owner) => calls.call<T>(owner, method, request, OWNER_MS),
      isRepeatable: true,
      isWriting: () => method !== 'storedBytes',
    });
  }
}
