/**
 * Describes a limit of a tenant in the header fields of draft-ietf-httpapi-ratelimit-headers, so that a
 * client can handle every such limit in the same way.
 */
import {
  type Quota,
  rateWindowOf,
  type SkeinError,
  type TenantCapacity,
} from '../../contracts/index.ts';

const DAY_S = 86_400;
/** The largest integer of a structured header field (RFC 9651). */
const INTEGER_MAX = 999_999_999_999_999;

interface QuotaPolicy {
  readonly name: string;
  readonly limit: number;
  /** The parameter that names the unit, if that is not a request. */
  readonly unit?: string;
  /** Absent for a limit on concurrency. */
  readonly windowS?: number;
  /** The time after which a retry can succeed. */
  readonly resetS: number;
}
type PolicyOf = (limit: number, nowMs: number) => QuotaPolicy;

/** Capacity may be released at any moment, so the client is asked to wait the shortest time. */
const concurrent =
  (name: string): PolicyOf =>
  (limit) => ({ name, limit, unit: 'qu="concurrent-requests"', resetS: 1 });

/** The draft registers no such units, so a vendor parameter names them. */
const daily =
  (name: string, unit: string, scale = 1): PolicyOf =>
  (limit, nowMs) => ({
    name,
    limit: Math.round(limit * scale),
    unit: `skein-unit="${unit}"`,
    windowS: DAY_S,
    resetS: DAY_S - (Math.floor(nowMs / 1_000) % DAY_S),
  });

/** Space does not come back by itself, so a client should not ask again soon. */
const stored =
  (name: string): PolicyOf =>
  (limit) => ({ name, limit, unit: 'skein-unit="stored-bytes"', resetS: 60 });

const POLICIES: Readonly<Record<Quota | TenantCapacity, PolicyOf>> = {
  'concurrent runs': concurrent('runsAtOnce'),
  'concurrent requests': concurrent('requestsAtOnce'),
  'subscriptions on this gateway': concurrent('subscriptionsAtOnce'),
  'runs started per second': (perSecond) => {
    const { most, spanMs } = rateWindowOf(perSecond);
    const windowS = Math.ceil(spanMs / 1_000);
    return { name: 'runsPerSecond', limit: most, windowS, resetS: windowS };
  },
  'unfinished erasures': concurrent('erasuresAtOnce'),
  'unfinished jobs': concurrent('jobsAtOnce'),
  // Waiting events start by themselves, so space may be released at any moment.
  'bytes of waiting events': (limit, nowMs) => ({
    ...stored('waitingEventBytes')(limit, nowMs),
    resetS: 1,
  }),
  'bytes of storage': stored('storageBytes'),
  'bytes of agent memory': stored('memoryBytes'),
  'tokens per day': daily('tokensPerDay', 'tokens'),
  'per day in model cost': daily('costPerDay', 'cost-millionths', 1e6),
};

/** Returns undefined for any other error, and for a quota that only a later release has. */
export function rateLimitHeaders(
  { code, details }: SkeinError,
  nowMs: number,
): Readonly<Record<string, string>> | undefined {
  if (code !== 'QUOTA_EXCEEDED' && code !== 'OVERLOADED') return undefined;
  const exceeded = details as {
    readonly quota?: Quota;
    readonly capacity?: TenantCapacity;
    readonly limit: number;
  };
  const subject = exceeded.quota ?? exceeded.capacity;
  if (subject === undefined || !Object.hasOwn(POLICIES, subject)) return undefined;
  const { name, limit, unit, windowS, resetS } = POLICIES[subject](exceeded.limit, nowMs);
  const integer = (value: number): number => Math.min(value, INTEGER_MAX);
  const policy = [`"${name}"`, `q=${integer(limit)}`, unit, windowS && `w=${integer(windowS)}`];
  return {
    'retry-after': String(integer(resetS)),
    ratelimit: `"${name}";r=0;t=${integer(resetS)}`,
    'ratelimit-policy': policy.filter(Boolean).join(';'),
  };
}
