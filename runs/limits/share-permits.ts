/** Divides the room under a dependency's limits among waiting calls. Tenants take turns, as do the wants of a tenant. */
import {
  addTo,
  type Counts,
  type PermitReport,
  type Refusal,
  type Want,
} from './permit-messages.ts';

/** What counts against the limits before anything is granted. */
export interface Usage {
  readonly busy: (key: string) => number;
  readonly started: (key: string) => number;
  readonly nextExpiryInMs: (key: string) => number;
}

export interface Shares {
  /** One entry for each call that fits, in the order of the turns. */
  readonly granted: readonly Want[];
  readonly refusals: ReadonlyMap<Want, Refusal>;
}

/** `tenants` has the tenant of every want, in the order of their next turns. */
export function sharePermits(
  { concurrency, rate }: Pick<PermitReport, 'concurrency' | 'rate'>,
  usage: Usage,
  tenants: readonly string[],
  wants: readonly Want[],
): Shares {
  const busy: Counts = {};
  const started: Counts = {};
  const refusalOf = ({ busyKey, rateKey }: Want): Refusal | undefined => {
    busy[busyKey] ??= usage.busy(busyKey);
    if (concurrency && busy[busyKey] >= concurrency) return { reason: 'concurrency' };
    started[rateKey] ??= rate ? usage.started(rateKey) : 0;
    if (rate && started[rateKey] >= rate.limit)
      return { reason: 'rateLimit', retryInMs: usage.nextExpiryInMs(rateKey) };
    return undefined;
  };
  const granted: Want[] = [];
  const refusals = new Map<Want, Refusal>();
  const left = new Map(wants.map((want) => [want, want.count]));
  const byTenant = Map.groupBy(wants, ({ tenant }) => tenant);
  const turns = tenants.map((tenant) => byTenant.get(tenant) ?? []);
  // A tenant that was served is appended, so this loop meets it again.
  for (const line of turns)
    for (let want = line.shift(); want; want = line.shift()) {
      const refusal = refusalOf(want);
      if (refusal) {
        refusals.set(want, refusal);
        continue;
      }
      granted.push(want);
      addTo(busy, want.busyKey, 1);
      addTo(started, want.rateKey, 1);
      const count = (left.get(want) ?? 0) - 1;
      left.set(want, count);
      if (count > 0) line.push(want);
      turns.push(line);
      break;
    }
  return { granted, refusals };
}
