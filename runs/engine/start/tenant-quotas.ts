/** Applies the quotas of `tenants.yaml` to new runs, whatever starts them. */
import {
  failure,
  KeyedMutex,
  type Quota,
  type Result,
  rateWindowOf,
  type SkeinError,
  success,
  type TenantId,
} from '../../../contracts/index.ts';
import type { RunFilter, RunSummary } from '../../history/run-summary.ts';
import { PARENT_LABEL } from '../../workflow/definition.ts';
import type { Parent } from '../run/run-args.ts';

/** Where the quotas and their usage come from. In a cluster, both cover all nodes. */
export interface QuotaSource {
  readonly of: (tenant: TenantId) => {
    readonly runsAtOnce?: number;
    readonly runsPerSecond?: number;
    readonly storageBytes?: number;
  };
  /** Counts one start against the tenant's rate limit, and returns whether it is allowed. */
  readonly acquire: (tenant: TenantId) => Promise<boolean>;
  /** Fails if the tenant has no storage left for a new run. */
  readonly admitStorage?: (tenant: TenantId) => Promise<Result<void>>;
  readonly search: (filter: RunFilter) => Promise<Result<readonly RunSummary[]>>;
}

const RATE: Quota = 'runs started per second';
const CONCURRENCY: Quota = 'concurrent runs';
const RETRY_MS_MIN = 20;
const RETRY_MS_MAX = 1_000;

/** Returns the delay after which a rate limit may allow a start, or undefined for any other error. */
export function rateDelayMs(error: SkeinError): number | undefined {
  if (error.code !== 'QUOTA_EXCEEDED') return undefined;
  const { quota, limit } = (error as SkeinError<'QUOTA_EXCEEDED'>).details;
  if (quota !== RATE) return undefined;
  const { most, spanMs } = rateWindowOf(limit);
  return Math.min(RETRY_MS_MAX, Math.max(RETRY_MS_MIN, Math.ceil(spanMs / most)));
}

/** Returns whether a start can succeed once another run of the tenant has finished. */
export const isConcurrencyRefusal = (error: SkeinError): boolean =>
  error.code === 'QUOTA_EXCEEDED' &&
  (error as SkeinError<'QUOTA_EXCEEDED'>).details.quota === CONCURRENCY;

export class TenantQuotas {
  readonly #source: QuotaSource | undefined;
  /** Serialises the starts of a tenant with a concurrency quota, so that the count stays exact. */
  readonly #mutex = new KeyedMutex();

  /** Without a source, no tenant has quotas. */
  constructor(source: QuotaSource | undefined) {
    this.#source = source;
  }

  appliesTo(tenant: TenantId): boolean {
    const { runsAtOnce, runsPerSecond } = this.#source?.of(tenant) ?? {};
    return runsAtOnce !== undefined || runsPerSecond !== undefined;
  }

  /**
   * Calls `start` if the quotas allow another run. It must settle once the run is recorded. Fails with
   * QUOTA_EXCEEDED, or as a search for runs does.
   */
  async admit<T>(
    { tenant, parent }: { readonly tenant: TenantId; readonly parent?: Parent },
    start: () => Promise<Result<T>>,
  ): Promise<Result<T>> {
    const source = this.#source;
    if (!source) return start();
    const { runsAtOnce, runsPerSecond, storageBytes } = source.of(tenant);
    // A run that has been accepted can finish, so its children are not refused.
    const stored =
      storageBytes === undefined || parent ? undefined : await source.admitStorage?.(tenant);
    if (stored?.ok === false) return stored;
    const startAtRate = async (): Promise<Result<T>> =>
      runsPerSecond === undefined || (await source.acquire(tenant))
        ? start()
        : failure('QUOTA_EXCEEDED', { tenant, quota: RATE, limit: runsPerSecond });
    if (runsAtOnce === undefined) return startAtRate();
    return this.#mutex.take(tenant, async () => {
      const room = await hasRoom(source, tenant, runsAtOnce, parent);
      if (!room.ok) return room;
      return room.value
        ? startAtRate()
        : failure('QUOTA_EXCEEDED', { tenant, quota: CONCURRENCY, limit: runsAtOnce });
    });
  }
}

/** One child always fits in its parent's stead, so a parent and its children never deadlock. */
async function hasRoom(
  { search }: QuotaSource,
  tenant: TenantId,
  runsAtOnce: number,
  parent: Parent | undefined,
): Promise<Result<boolean>> {
  if (parent?.isOnlyAwaited) return success(true);
  const unfinished = { tenant, isOpen: true, isWhole: true };
  const open = await search({ ...unfinished, limit: runsAtOnce + 1 });
  if (!open.ok) return open;
  if (!parent) return success(open.value.length < runsAtOnce);
  if (open.value.length <= runsAtOnce) return success(true);
  const siblings = await search({
    ...unfinished,
    label: `${PARENT_LABEL}=${parent.runId}`,
    limit: 1,
  });
  return siblings.ok ? success(siblings.value.length === 0) : siblings;
}
