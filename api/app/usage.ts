/** What tenants have used. See docs/guides/tenants.md. */
import { queryOf } from '../client/request-parts.ts';
import type { TenantUsage } from '../http/usage.ts';
import { checkFields } from './options.ts';
import type { Requests } from './requests.ts';

/** Whole days in UTC, each as `2027-01-31` or as its midnight. The default is the current month. */
export interface UsagePeriod {
  readonly from?: string | Date;
  /** The first day after the period. */
  readonly to?: string | Date;
}

export async function readUsage(
  requests: Pick<Requests, 'send'>,
  period: UsagePeriod = {},
): Promise<TenantUsage> {
  checkFields('usage', period, ['from', 'to']);
  return requests.send({ path: `/v1/usage?${queryOf(period)}` });
}

export async function* listUsage(
  requests: Pick<Requests, 'send'>,
  period: UsagePeriod = {},
): AsyncGenerator<TenantUsage, void> {
  checkFields('usageByTenant', period, ['from', 'to']);
  for (let query: object = period; ;) {
    const path = `/v1/usage-by-tenant?${queryOf(query)}`;
    const { tenants, next } = await requests.send<{ tenants: TenantUsage[]; next: string | null }>({
      path,
    });
    yield* tenants;
    if (next === null) return;
    // The default period must not change at midnight.
    query = { from: tenants[0]?.from, to: tenants[0]?.to, after: next };
  }
}
