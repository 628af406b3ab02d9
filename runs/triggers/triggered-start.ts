/** Starts the run of a tenant's event or schedule. Its ID follows from its cause, so a repeat starts no second one. */
import {
  type CallerContext,
  type Failure,
  failure,
  type Json,
  keepNewest,
  type ResourceLimits,
  type Result,
  type RunId,
  type SkeinError,
  skeinError,
  success,
  type TenantId,
  type Timers,
  type TraceHeaders,
  within,
} from '../../contracts/index.ts';
import { refuseReservedLabels } from '../../contracts/schemas.ts';
import { runIdForKey } from '../engine/start/idempotent-start.ts';
import { beginRun, type RunStarter } from './occurrences.ts';

/** A workflow that an event starts. */
export interface Subscriber {
  readonly workflow: string;
  /** The `NAME@VERSION` of its code. */
  readonly deployment?: string | undefined;
}

/** An event, with a subscriber for which it has been accepted. */
export interface EventDelivery extends Subscriber {
  readonly event: string;
  /** The ID of the event. */
  readonly key: string | undefined;
  readonly input: Json | undefined;
  readonly labels: Readonly<Record<string, string>>;
}

/** What the triggers of tenants need from their node. */
export interface TriggerParts {
  readonly node: RunStarter;
  readonly timers: Timers;
  /** Returns the data format that every node of the cluster can read. Default: the current one. */
  readonly format?: () => number | undefined;
  readonly limitsOf: (tenant: TenantId) => ResourceLimits;
  /** Fails while a tenant is suspended or being deleted. */
  readonly refusal: (tenant: TenantId) => Failure | undefined;
  /** Chooses the code for one run of an accepted event. */
  readonly routeEvent?: (tenant: TenantId, delivery: EventDelivery) => Promise<Result<Subscriber>>;
  /** Counts new data against the tenant's storage quota. Fails with QUOTA_EXCEEDED. */
  readonly admitBytes: (tenant: TenantId, bytes: number) => Result<void>;
}

interface TriggeredRun {
  readonly runId: RunId;
  readonly tenant: TenantId;
  readonly workflow: string;
  readonly input: Json | undefined;
  readonly labels: Readonly<Record<string, string>>;
  readonly startByMs?: number | undefined;
  readonly callerTrace?: TraceHeaders | undefined;
  readonly context?: CallerContext | undefined;
  /** Set if the caller retries. It tells this cause from an equal one of a deleted tenant with the same name. */
  readonly causedAtMs: number | undefined;
  /** Chooses the code at each attempt. By default, it is the serving version of `workflow`. */
  readonly route?: () => Promise<Result<Subscriber>> | undefined;
}

/** The stored form of a failed start. */
export type StartError = Pick<SkeinError, 'code' | 'message' | 'retryable'>;

/** A run whose partition has no owner must not hold up the tenant's other runs for longer. */
export const START_MS = 3_000;
const MESSAGE_BYTES = 240;
/** Room for a stored `StartError`. */
export const ERROR_BYTES = MESSAGE_BYTES + 80;
const NOT_YET = skeinError('OVERLOADED', { reason: 'the start of the run is not yet recorded' });

/** A run needs room for the labels that Skein adds. */
const LABELS_MAX = 24;

/** Returns ARGUMENT_INVALID if a trigger may not give these labels to its runs. */
export function refuseLabels(labels: object = {}): Failure | undefined {
  const count = Object.keys(labels).length;
  const problem = { found: `${count} labels`, expected: `at most ${LABELS_MAX}` };
  return count > LABELS_MAX
    ? failure('ARGUMENT_INVALID', { argument: 'labels', ...problem })
    : refuseReservedLabels(labels);
}

/** A caller's key has no line break, so it cannot name the same run. Stored triggers depend on this formula. */
export const triggeredRunId = (tenant: string, ...cause: readonly (string | number)[]): RunId =>
  runIdForKey(tenant, `\n${JSON.stringify(cause)}`);

type Attempt = Promise<SkeinError | undefined>;

/**
 * The attempts on each node that have taken longer than their caller waits. The next retry takes one up. If it
 * started afresh, it would be late again, and the retries alone would keep a slow cluster overloaded.
 */
const lateAttempts = new WeakMap<RunStarter, Map<string, Attempt>>();
const LATE_ATTEMPTS_MAX = 100_000;

/** Returns null once the run exists, or why it may not. */
export async function startOnce(
  {
    runId,
    tenant,
    workflow,
    input,
    labels,
    startByMs,
    callerTrace,
    context,
    causedAtMs,
    route,
  }: TriggeredRun,
  { node, timers, limitsOf, refusal }: TriggerParts,
  waitMs: number = START_MS,
): Promise<StartError | null> {
  const exists = async (): Promise<boolean> => (await node.query({ kind: 'run', run: runId })).ok;
  const begin = async (): Attempt => {
    const routing = route?.();
    const routed = routing ? await routing : success<Subscriber>({ workflow });
    if (!routed.ok) return routed.error;
    const { workflow: skill, deployment } = routed.value;
    const target = { kind: 'skill', skill, ...(deployment && { deployment }) } as const;
    const profile = limitsOf(tenant);
    return beginRun(
      {
        target,
        runId,
        tenant,
        input,
        labels,
        startByMs,
        profile,
        ...(callerTrace && { callerTrace }),
        ...(context && { context }),
      },
      node,
    );
  };
  const attempt = async (): Attempt => {
    const error = refusal(tenant)?.error ?? (await begin());
    if (!error) return undefined;
    // A repeat can be refused for any reason before its ID is found to be in use.
    if (await exists()) return undefined;
    return error.code === 'RUN_CONFLICT' || error.code === 'JOURNAL_CONFLICT' ? NOT_YET : error;
  };
  const late = lateAttempts.getOrInsertComputed(node, () => new Map<string, Attempt>());
  const key = `${runId} ${causedAtMs}`;
  const earlier = late.get(key);
  // Its confirmation may have been lost.
  const started = earlier
    ? Promise.race([earlier, exists().then((isFound) => (isFound ? undefined : earlier))])
    : attempt();
  late.delete(key);
  const ended = await within(timers, waitMs, started);
  if (ended === 'late' && causedAtMs !== undefined)
    keepNewest(late, key, started, LATE_ATTEMPTS_MAX);
  if (!ended) return null;
  const { code, message, retryable } = ended === 'late' ? NOT_YET : ended;
  return { code, retryable, message: Buffer.from(message).toString('utf8', 0, MESSAGE_BYTES) };
}
