/** The refusal of a tenant that uses its whole share of a node's capacity. */
import { skeinError } from './errors.ts';
import type { TenantCapacity } from './http-errors.ts';
import { withDetails } from './outages.ts';
import type { Failure } from './outcome.ts';

/** Returns OVERLOADED. Its details name the limit, for the advice and the RateLimit headers. */
export function tenantOverload(tenant: string, limit: number, capacity: TenantCapacity): Failure {
  const reason = `tenant ${tenant} has reached the limit of ${limit} ${capacity}, so the request was not processed`;
  return withDetails(skeinError('OVERLOADED', { reason }), { capacity, limit });
}
