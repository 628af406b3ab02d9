/**
 * The limits of a tool or a host, and the reasons for which its calls wait. Applications and the console
 * load this module, so it imports nothing.
 */

/** The limits of a tool or a host, as they are declared. A `key` is the path of a field of the input. */
export interface CallLimits {
  readonly concurrency?: { readonly limit: number; readonly key?: string };
  /** `per` is a number of milliseconds, or a text such as `1s`. */
  readonly rateLimit?: {
    readonly limit: number;
    readonly per: number | string;
    readonly key?: string;
  };
}

/** What is wrong with a declaration. `field` is a path such as `rateLimit/per`. */
export interface LimitFlaw {
  readonly field: string;
  readonly found: string;
  readonly expected: string;
}

const UNITS_MS = { ms: 1, s: 1_000, m: 60_000, h: 3_600_000, d: 86_400_000 } as const;
const PERIOD_MS_MAX = 366 * UNITS_MS.d;
const LIMIT_MAX = 1_000_000;
const KEY_PATH = /^(?=.{1,200}$)[^.]+(\.[^.]+)*$/;
const FIELDS = { concurrency: ['limit', 'key'], rateLimit: ['limit', 'per', 'key'] } as const;

/** Returns the period of a rate limit in milliseconds, or NaN if it is not a duration. */
export function periodMsOf(per: unknown): number {
  if (typeof per === 'number') return Math.ceil(per);
  const [, count, unit] =
    (typeof per === 'string' && /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/.exec(per)) || [];
  return Math.ceil(Number(count) * UNITS_MS[unit as keyof typeof UNITS_MS]);
}

/** Returns only the limits of a declaration, or undefined if it has none. */
export const limitsIn = ({ concurrency, rateLimit }: CallLimits): CallLimits | undefined =>
  concurrency || rateLimit
    ? { ...(concurrency && { concurrency }), ...(rateLimit && { rateLimit }) }
    : undefined;

/** Returns the first thing that is wrong with the limits of a declaration. */
export const flawOfLimits = ({ concurrency, rateLimit }: CallLimits): LimitFlaw | undefined =>
  flawOfLimit('concurrency', concurrency) ?? flawOfLimit('rateLimit', rateLimit);

function flawOfLimit(option: keyof CallLimits, given: unknown): LimitFlaw | undefined {
  if (given === undefined) return undefined;
  if (typeof given !== 'object' || given === null) {
    const example = option === 'rateLimit' ? "{ limit: 5, per: '1s' }" : '{ limit: 5 }';
    return { field: option, found: shown(given), expected: `an object such as ${example}` };
  }
  const flaw = (field: string, found: string, expected: string): LimitFlaw => ({
    field: `${option}/${field}`,
    found,
    expected,
  });
  const fields: readonly string[] = FIELDS[option];
  const unknown = Object.keys(given).find((field) => !fields.includes(field));
  if (unknown !== undefined)
    return flaw(unknown, 'a field that this limit does not have', `one of ${fields.join(', ')}`);
  const { limit, per, key } = given as Readonly<Record<string, unknown>>;
  if (typeof limit !== 'number' || !Number.isInteger(limit) || limit < 1 || limit > LIMIT_MAX)
    return flaw('limit', shown(limit), `an integer from 1 to ${LIMIT_MAX}`);
  if (option === 'rateLimit' && !(periodMsOf(per) >= 1 && periodMsOf(per) <= PERIOD_MS_MAX))
    return flaw('per', shown(per), 'milliseconds or a text such as 1s or 5m, from 1ms to 366d');
  if (key !== undefined && (typeof key !== 'string' || !KEY_PATH.test(key)))
    return flaw('key', shown(key), "the path of a field of the input, such as 'customer.id'");
  return undefined;
}

function shown(value: unknown): string {
  if (typeof value === 'function') return 'a function';
  if (typeof value === 'object' && value !== null) return 'an object';
  return typeof value === 'string' ? JSON.stringify(value.slice(0, 50)) : String(value);
}

const WAIT_TEXTS = {
  noReplica: (name: string) => `for a replica that serves ${name}`,
  busyReplicas: (name: string) => `for a free slot, because the replicas of ${name} are busy`,
  concurrency: (name: string) => `for its turn under the concurrency limit of ${name}`,
  rateLimit: (name: string) => `for its turn under the rate limit of ${name}`,
  workflowRateLimit: (name: string) =>
    `for its turn under the rate limit of its workflow, after a delay of ${name}`,
  retryAfter: (name: string) => `for the Retry-After of ${name} to pass`,
  paused: (name: string) => `for an operator to resume ${name}, which is paused`,
  failing: (name: string) => `for ${name} to recover, because its calls keep failing`,
  checking: (name: string) => `for the limits of ${name} to be checked`,
} as const;

/** Why a call of a tool, or a request to a host, has not started. */
export type WaitReason =
  | 'noReplica'
  | 'busyReplicas'
  | 'concurrency'
  | 'rateLimit'
  | 'workflowRateLimit'
  | 'retryAfter'
  | 'paused'
  | 'failing'
  | 'checking';

/** Every `WaitReason`. */
export const WAIT_REASONS = Object.keys(WAIT_TEXTS) as readonly WaitReason[];

/** Completes the phrase "waiting …". Earlier releases recorded no reason, and later ones may know more. */
export function describeCallWait(name: string, reason: string | undefined): string {
  if (reason === undefined) return `for a free replica that serves ${name}`;
  const isKnown = Object.hasOwn(WAIT_TEXTS, reason);
  return isKnown ? WAIT_TEXTS[reason as WaitReason](name) : `for ${name}`;
}

/** What a call has shown about its tool or host. */
export type CallOutcome =
  | { readonly kind: 'answered' | 'failed' }
  | { readonly kind: 'retryAfter'; readonly delayMs: number };
