/** Lets the starts of an embedding program wait for their tenant's quota, as children and schedules do. */
import {
  DEFAULT_TENANT,
  KeyedMutex,
  type Log,
  plainCopy,
  type StructuredOutcome,
  sleep,
  type TenantId,
  type Timers,
} from '../../../contracts/index.ts';
import type { RunEvent } from '../../history/events.ts';
import type { ExecuteRequest } from './prepare-run.ts';
import { isConcurrencyRefusal, rateDelayMs } from './tenant-quotas.ts';

type Execute = (
  request: ExecuteRequest,
  onEvent: (event: RunEvent) => void,
  left?: AbortSignal,
) => Promise<StructuredOutcome>;

export interface QuotaWaitParts {
  readonly execute: Execute;
  readonly hasQuota: (tenant: TenantId) => boolean;
  /** A tool's own run may hold the place for which its start would wait. */
  readonly isInTool: () => boolean;
  readonly timers: Timers;
  readonly log: Pick<Log, 'info'>;
}

/** The runs of a tenant finish on any node, so a free place is found by asking again. */
const POLL_MS = 100;

/** The starts of a tenant are admitted in the order of their calls. Like `execute`, the result never rejects. */
export function withQuotaWaits({
  execute,
  hasQuota,
  isInTool,
  timers,
  log,
}: QuotaWaitParts): Execute {
  const queues = new KeyedMutex();

  /** Resolves once the run has started, or has been refused for good. */
  async function admit(...[request, onEvent, left]: Parameters<Execute>) {
    for (let attempt = 0; ; attempt++) {
      const started = Promise.withResolvers<undefined>();
      const listener = (event: RunEvent): void => {
        started.resolve(undefined);
        return onEvent(event);
      };
      const outcome = execute(request, listener, left);
      const early = await Promise.race([started.promise, outcome]);
      if (early?.ok !== false || left?.aborted) return { outcome };
      const delayMs = isConcurrencyRefusal(early.error) ? POLL_MS : rateDelayMs(early.error);
      if (delayMs === undefined) return { outcome };
      if (attempt === 0) log.info('a start waits for its quota', { reason: early.error.message });
      await sleep(timers, delayMs);
    }
  }

  return (given, onEvent, left) => {
    const tenant = tenantOf(given);
    if (!hasQuota(tenant) || isInTool()) return execute(given, onEvent, left);
    // The caller may change its request while it waits.
    const copied = plainCopy(given);
    if (!copied.ok) return execute(given, onEvent, left);
    const request = copied.value as unknown as ExecuteRequest;
    return queues.take(tenant, () => admit(request, onEvent, left)).then(({ outcome }) => outcome);
  };
}

/** A request that cannot even be read is left to `execute`, which reports it. */
function tenantOf(request: ExecuteRequest): TenantId {
  try {
    return typeof request.tenant === 'string' ? request.tenant : DEFAULT_TENANT;
  } catch {
    return DEFAULT_TENANT;
  }
}
