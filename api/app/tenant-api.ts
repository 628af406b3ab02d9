/** What an application can do for a tenant besides using its runs and actors. */

import type { ErasureReport } from '../../contracts/tenants/erasure.ts';
import { type ActorRepairs, actorRepairs } from '../client/actor-repairs.ts';
import type { TenantUsage } from '../http/usage.ts';
import { actorsApi, type TenantActors } from './actor-search.ts';
import { type EraseOptions, erase, type RunsToErase } from './erasures.ts';
import { refusingDryRuns } from './options.ts';
import type { Requests } from './requests.ts';
import { runsApi, type TenantRuns } from './run-search.ts';
import { secretsApi, type TenantSecrets } from './secrets.ts';
import { type TenantCode, tenantCode } from './tenant-code.ts';
import { type TenantTriggers, triggersApi } from './triggers.ts';
import { readUsage, type UsagePeriod } from './usage.ts';

/** The operations of one tenant. `App` has them for the tenant of its key. */
export interface TenantApi extends TenantCode, TenantTriggers {
  /** Lists and counts the tenant's runs, and applies an action to all that match a filter. */
  readonly runs: TenantRuns;
  /** Lists the tenant's actors by their keys and summaries. */
  readonly actors: TenantActors;
  /** Finds and repairs the tenant's stuck actors. */
  readonly actorRepairs: ActorRepairs;
  /** The tenant's own secrets. */
  readonly secrets: TenantSecrets;
  /** Returns what the tenant has used, in total and by day. */
  usage(period?: UsagePeriod): Promise<TenantUsage>;
  /** Ends and erases runs, with their children, continuations and forks. Resolves when no running node has a trace of them. */
  erase(runs: RunsToErase, options?: EraseOptions): Promise<ErasureReport>;
}

export function tenantApi(requests: Pick<Requests, 'send'>): TenantApi {
  const [triggers, code] = [triggersApi(requests), tenantCode(requests)];
  const repairs = actorRepairs((path, body) => requests.send({ path, ...(body && { body }) }));
  return {
    ...triggers,
    ...code,
    schedules: refusingDryRuns(triggers.schedules),
    webhooks: refusingDryRuns(triggers.webhooks),
    deployments: refusingDryRuns(code.deployments),
    usage: (period) => readUsage(requests, period),
    runs: runsApi(requests),
    actors: actorsApi(requests),
    actorRepairs: refusingDryRuns(repairs),
    secrets: refusingDryRuns(secretsApi(requests)),
    erase: (runs, options) => erase(requests, '/v1/erasures', runs || {}, options),
  };
}
