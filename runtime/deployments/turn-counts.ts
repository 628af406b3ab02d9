/** Counts how the recent turns of each deployed version have ended on this node. The counts are kept in memory only. */
import { type Clock, type DeploymentVersion, formatDeployment } from '../../contracts/index.ts';
import { OUTCOMES_WINDOW_MS, type VersionTurns } from './outcomes.ts';

type Counts = { succeeded: number; failed: number };

interface Bucket {
  readonly untilMs: number;
  /** The counts of each `NAME@VERSION`, by tenant. */
  readonly tenants: Map<string, Map<string, Counts>>;
}

const BUCKET_MS = OUTCOMES_WINDOW_MS / 12;

export class TurnCounts {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #buckets: Bucket[] = [];

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  count(tenant: string, version: DeploymentVersion, outcome: keyof Counts): void {
    const { tenants } = this.#currentBucket();
    const versions = tenants.get(tenant) ?? new Map<string, Counts>();
    const id = formatDeployment(version);
    const counts = versions.get(id) ?? { succeeded: 0, failed: 0 };
    counts[outcome]++;
    tenants.set(tenant, versions.set(id, counts));
  }

  /** A version can have several entries, which add up. */
  of(tenant: string): readonly VersionTurns[] {
    return this.#recentBuckets().flatMap(({ tenants }) =>
      [...(tenants.get(tenant) ?? [])].map(([id, counts]) => ({ id, ...counts })),
    );
  }

  #currentBucket(): Bucket {
    const [last, nowMs] = [this.#buckets.at(-1), this.#clock.monotonicMs()];
    if (last && nowMs < last.untilMs) return last;
    const next: Bucket = { untilMs: nowMs + BUCKET_MS, tenants: new Map() };
    this.#buckets = [...this.#recentBuckets(), next];
    return next;
  }

  #recentBuckets(): readonly Bucket[] {
    const sinceMs = this.#clock.monotonicMs() - OUTCOMES_WINDOW_MS;
    return this.#buckets.filter(({ untilMs }) => untilMs > sinceMs);
  }
}
