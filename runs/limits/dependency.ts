/** What the limiter knows about a tool or a host, and about one call of it. */
import { hashOf } from '../../actors/index.ts';
import {
  type CallLimits,
  type CallOutcome,
  DEFAULT_TENANT,
  type Json,
  type NodeId,
  type RunId,
  type SkeinError,
} from '../../contracts/index.ts';

/** Something outside the cluster that calls depend on: a tool or a host. */
export interface Dependency {
  /** The tenant that serves the tool. The default tenant owns embedded tools and hosts. */
  readonly owner: string;
  readonly name: string;
  readonly limits?: CallLimits | undefined;
  /** Its calls execute in a replica, so they outlive the node that has sent them. */
  readonly isRemote?: boolean;
}

/** A call that needs a permit. */
export interface LimitedCall {
  readonly dependency: Dependency;
  /** Identifies the call across its attempts. */
  readonly id: string;
  /** The run to wake if it is suspended when the call's turn comes. */
  readonly runId?: RunId | undefined;
  /** The wall-clock time at which its run began, which decides its position. Default: when the call is queued. */
  readonly runStartMs?: number;
  readonly tenant: string;
  readonly attempt: number;
  /** A tool may throw to refuse an input. If its caller does not retry, a failure is no sign of an outage. */
  readonly isNeverRetried?: boolean;
  readonly input: Json | undefined;
  /** The call was waiting for its dependency to recover, perhaps on a node that has since stopped. */
  readonly wasHeldAsFailing?: boolean;
  /** The wall-clock time from which a breaker no longer holds the call. By default there is none. */
  readonly overdueAtMs?: number;
  /** Returns whether a permit that has not been used for a while is still needed. */
  readonly keepsPermit?: () => boolean;
}

/** The keys under which a call is counted. They are hashes, because inputs are a tenant's data. */
export interface CallKeys {
  readonly busyKey: string;
  readonly rateKey: string;
}

/** No tool has a colon in its name. */
export const HOST_PREFIX = 'host:';
export const WORKFLOW_PREFIX = 'workflow:';
export const NODE_PREFIX = 'node:';
const DIGEST_LENGTH = 12;

/** Returns the limit that all embedded tools of a node share, as those of a replica share its slots. */
export const toolSlotsOf = (node: NodeId, limit: number): Dependency => ({
  owner: DEFAULT_TENANT,
  name: NODE_PREFIX + node,
  limits: { concurrency: { limit } },
});

export const idOf = ({ owner, name }: Dependency): string => `${owner} ${name}`;

export const digestOf = (value: Json | undefined): string =>
  hashOf(value ?? null).slice(0, DIGEST_LENGTH);

export const callIdOf = (runId: RunId, step: string, call: number): string =>
  `${runId}/${step}/${call}`;

export const keysOf = ({ dependency: { limits }, input }: LimitedCall): CallKeys => ({
  busyKey: keyAt(limits?.concurrency?.key, input),
  rateKey: keyAt(limits?.rateLimit?.key, input),
});

/** The calls whose input lacks the field share one limit. 7 and "7" are the same key. */
function keyAt(path: string | undefined, input: Json | undefined): string {
  if (path === undefined) return 'all';
  let value: Json | undefined = input;
  for (const field of path.split('.'))
    value =
      typeof value === 'object' && value !== null && Object.hasOwn(value, field)
        ? (value as Readonly<Record<string, Json>>)[field]
        : undefined;
  return digestOf(typeof value === 'object' || value === undefined ? value : String(value));
}

/** Returns undefined for an error that says nothing about the tool, such as a cancellation. */
export function outcomeOfTool(error: SkeinError | undefined): CallOutcome | undefined {
  if (!error) return { kind: 'answered' };
  if (error.code !== 'TOOL_THREW' && error.code !== 'TOOL_TIMEOUT') return undefined;
  const { retryAfterMs } = error.details as { readonly retryAfterMs?: number };
  if (retryAfterMs) return { kind: 'retryAfter', delayMs: retryAfterMs };
  return { kind: error.retryable ? 'failed' : 'answered' };
}
