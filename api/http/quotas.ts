/**
 * Enforces tenant quotas: concurrent runs, start rate and resource limits. `tenants.yaml` is
 * reloaded when it changes.
 */

import {
  type Failure,
  failure,
  KeyedMutex,
  type Ports,
  type Quota,
  RateWindows,
  type ResourceLimits,
  type Result,
  type SkeinError,
  success,
  type TenantId,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { RunSummary } from '../../runs/index.ts';
import { CachedConfig, type Tenant, TenantLimits } from '../../runtime/index.ts';
import type { ControlClient } from '../control/client.ts';
import type { TenantCache } from './tenant-cache.ts';

interface QuotaRequest {
  readonly tenant: TenantId;
  readonly node: ControlClient;
  /** The node counts a new run against the rate limit itself, but not a retry or a fork. */
  readonly isNewRun?: boolean;
  /** The request may find a run by its business key, so only the node can tell whether it needs capacity. */
  readonly mayJoin?: boolean;
}

/** The requests of one turn of the event loop share a look at the nodes' files, which costs more than a request. */
function oncePerTurn<T>(read: () => T): () => T {
  let recent: { readonly value: T } | undefined;
  return () => {
    if (recent) return recent.value;
    recent = { value: read() };
    realPorts.timers.immediate(() => {
      recent = undefined;
    });
    return recent.value;
  };
}

/** Admission control for the runs of tenants. */
export class Quotas {
  readonly #terms: TenantLimits;
  /** Counts while no node answers. */
  readonly #windows: RateWindows;
  /** Serialises the starts of a tenant with a concurrency quota, because they may go to different nodes. */
  readonly #mutex = new KeyedMutex();
  readonly #recent = new Map<TenantId, Result<Tenant>>();

  /** `onBroken` is called when the file becomes invalid. The last valid version stays in effect. */
  constructor(
    dataDir: string,
    ports: Pick<Ports, 'clock'>,
    onBroken: (error: SkeinError) => void = () => undefined,
    records?: Pick<TenantCache, 'of'>,
  ) {
    const cluster = new CachedConfig(dataDir);
    const clusterItems = oncePerTurn(() => cluster.current());
    this.#terms = new TenantLimits(
      dataDir,
      onBroken,
      () => clusterItems().get('tenants'),
      (tenant) => success(records?.of(tenant) ?? null),
    );
    this.#windows = new RateWindows(ports.clock);
  }

  /** Returns the tenants that `tenants.yaml` names. */
  configuredTenants(): readonly string[] {
    const all = this.#terms.all();
    return all.ok ? Object.keys(all.value).filter((name) => name !== '*') : [];
  }

  /** Fails as `readTenants` does. */
  termsOf(tenant: string): Result<Tenant> {
    return this.#terms.of(tenant);
  }

  ceilingOf(tenant: TenantId): ResourceLimits {
    return this.#terms.ceilingOf(tenant);
  }

  /** Returns whether `admit` would only call its function for a new run. */
  admitsAll({ tenant, mayJoin }: QuotaRequest): boolean {
    const terms = this.termsOf(tenant);
    return terms.ok && (terms.value.runsAtOnce === undefined || mayJoin === true);
  }

  /**
   * Calls `start` with the tenant's resource limits if its quotas allow another run. Fails with
   * QUOTA_EXCEEDED, or with NODE_AWAY if there is no valid `tenants.yaml`.
   */
  async admit<T>(
    { tenant, node, isNewRun, mayJoin }: QuotaRequest,
    start: (profile: ResourceLimits) => Promise<Result<T>>,
  ): Promise<Result<T>> {
    const terms = this.termsOf(tenant);
    // The details go to the operator through `onBroken`, not to the tenant.
    if (!terms.ok)
      return failure('NODE_AWAY', { reason: "the operator must fix the server's configuration" });
    const { runsAtOnce } = terms.value;
    const profile = this.ceilingOf(tenant);
    const limited = isNewRun ? undefined : await this.checkRate(tenant, node, terms);
    if (limited) return limited;
    if (runsAtOnce === undefined || mayJoin) return start(profile);
    return this.#mutex.take(tenant, async () => {
      const query = { kind: 'runs', tenant, isOpen: true, isWhole: true, limit: runsAtOnce + 1 };
      const open = await node.post<readonly RunSummary[]>('/v1/queries', query);
      if (!open.ok) return open;
      if (open.value.length >= runsAtOnce)
        return failure('QUOTA_EXCEEDED', {
          tenant,
          quota: 'concurrent runs' satisfies Quota,
          limit: runsAtOnce,
        });
      return start(profile);
    });
  }

  /** Counts one start against the rate limit, which holds for the whole cluster. Fails with QUOTA_EXCEEDED. */
  async checkRate(
    tenant: TenantId,
    node: ControlClient,
    terms = this.#recentTermsOf(tenant),
  ): Promise<Failure | undefined> {
    const limit = terms.ok ? terms.value.runsPerSecond : undefined;
    if (limit === undefined) return undefined;
    const shared = await node.postFrequent<boolean>('/v1/rates', { tenant });
    const isAllowed = shared.ok ? shared.value : this.#windows.tryAcquire(tenant, limit);
    return isAllowed
      ? undefined
      : failure('QUOTA_EXCEEDED', {
          tenant,
          quota: 'runs started per second' satisfies Quota,
          limit,
        });
  }

  /** The calls of one turn of the event loop share a look at the files, which costs more than a call. */
  #recentTermsOf(tenant: TenantId): Result<Tenant> {
    if (this.#recent.size === 0) realPorts.timers.immediate(() => this.#recent.clear());
    const terms = this.#recent.get(tenant) ?? this.termsOf(tenant);
    this.#recent.set(tenant, terms);
    return terms;
  }
}
