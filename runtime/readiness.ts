/** Decides whether a node is ready for work, and why not. A pure function. */
import type { MembershipReport } from '../cluster/index.ts';
import { counted } from '../contracts/index.ts';
import { isFormatOrder } from '../sandbox/index.ts';
import { describeLoss, NOT_LOADED, STATE_LOST } from '../store/index.ts';

export interface ReadinessFacts {
  readonly work: 'ready' | 'draining' | 'drained';
  /** How many worker threads are configured, and how many are linked. */
  readonly threads: { readonly wanted: number; readonly linked: number };
  /** The system actors that have failed and are not running again yet. */
  readonly actorsDown?: readonly string[];
  /** A supervisor exceeded its restart limit, which has ended every actor. */
  readonly hasGivenUp?: boolean;
  /** Whether NATS is connected. Null when the node is in no cluster. */
  readonly isConnected: boolean | null;
  /** Whether NATS is reachable but rejects the node's credentials. */
  readonly isRefused?: boolean;
  /** What the last check of the node's membership has found. */
  readonly membership?: MembershipReport | undefined;
  /** Whether another process has started with this node's key. */
  readonly isSuperseded?: boolean | undefined;
  /** Whether NATS is reachable but the cluster state in JetStream is not. */
  readonly isStateAway?: boolean;
  /** What NATS has lost of the cluster's streams, unless an operator has accepted it. */
  readonly stateLoss?: string | undefined;
  /** Why the partitions cannot be written, although NATS may be reachable. */
  readonly storageOutage?: string | undefined;
  /** Whether the node has given up its partitions, because it cannot reach most of the others. */
  readonly isIsolated?: boolean | undefined;
  /** Whether the cluster's storage is too full for new runs. */
  readonly isStorageFull?: boolean | undefined;
  /** The ID of the order that halts the whole node. */
  readonly haltedBy?: string | undefined;
  /** Why the node cannot write its files or start a sandbox. */
  readonly fault?: string | undefined;
  /** Why the blob store is unusable. */
  readonly storeProblem?: string | undefined;
  /** Why the node's audit log, approvals and accounts are not replicated, or soon will not be. */
  readonly nodeLogProblem?: string | undefined;
  /** Why expired data is not being deleted. */
  readonly cleanupProblem?: string | undefined;
  readonly policy?: { readonly decidedBy: string; readonly problem: string | null };
}

export interface Readiness {
  readonly isReady: boolean;
  /** Why the node is not ready. Empty when it is. */
  readonly reasons: readonly string[];
  /** The reasons other than a drain, which the operator requested. */
  readonly troubles: string[];
  /** A problem that the node keeps working despite. */
  readonly degraded?: string;
}

/** The prefix of the warning of a degraded node. */
export const DEGRADED = 'degraded: ';

/** The prefix of the reason of a node whose system actors are not running. */
export const ACTORS_DOWN = 'system actors are down: ';

/** The reason of a node that has lost its NATS connection. */
export const NATS_UNREACHABLE = 'NATS is unreachable';
/** The prefix of the reason of a node that cannot write its journal. */
export const JOURNAL_UNWRITABLE = 'the journal is not writable';
const NO_SANDBOX = 'no sandbox process is available';
const NATS_REJECTS = 'NATS rejects the node: it is no longer a member of the cluster';
const NOT_A_MEMBER = 'the node is not a member of the cluster: ';
const SUPERSEDED =
  "another process has started with this node's key, so other nodes reject this one; stop one of the two, and restart the other";
const OUTDATED = 'the node is halted until it is upgraded: the cluster has a newer data format';
const STATE_UNAVAILABLE = 'the cluster state in JetStream is unavailable';
/** The reason of a node that has given up its partitions and virtual actors. */
export const ISOLATED =
  'most other nodes are unreachable: they may have evicted this node, or be rejecting a restored backup';
/** The warning of a node whose cluster has no room for new runs. */
export const STORAGE_FULL = "the cluster's storage is full, so new runs are refused";

/** Returns the other problems of a degraded node, if it has any. */
export function withoutStorageFull(degraded: string | undefined): string | undefined {
  return degraded === `${DEGRADED}${STORAGE_FULL}`
    ? undefined
    : degraded?.replace(`${STORAGE_FULL}; `, '');
}

/** Returns whether a reason means that the node must leave its load balancer. */
export const isOutOfService = (reason: string): boolean =>
  [
    ACTORS_DOWN,
    JOURNAL_UNWRITABLE,
    NO_SANDBOX,
    NATS_UNREACHABLE,
    NATS_REJECTS,
    NOT_A_MEMBER,
    SUPERSEDED,
    OUTDATED,
    STATE_LOST,
    NOT_LOADED,
    STATE_UNAVAILABLE,
    ISOLATED,
  ].some((start) => reason.startsWith(start));

/** Returns whether work should be sent to the node, and the reasons if not. */
export function judgeReadiness(facts: ReadinessFacts): Readiness {
  const { work, threads, isConnected, isRefused, isStateAway, haltedBy, policy } = facts;
  const { fault, storeProblem, actorsDown = [], hasGivenUp } = facts;
  const { refusal, warning } = facts.membership ?? {};
  const troubles: string[] = [];
  if (haltedBy !== undefined)
    troubles.push(isFormatOrder(haltedBy) ? OUTDATED : `the node is halted by order ${haltedBy}`);
  if (hasGivenUp)
    troubles.push(`${ACTORS_DOWN}a restart limit was exceeded and the node has stopped`);
  else if (actorsDown.length > 0)
    troubles.push(`${ACTORS_DOWN}restarting ${actorsDown.join(', ')}`.slice(0, 1_000));
  const missing = threads.wanted - threads.linked;
  if (missing > 0) troubles.push(`${missing} of ${threads.wanted} worker threads are down`);
  if (isConnected === false) troubles.push(isRefused ? NATS_REJECTS : NATS_UNREACHABLE);
  else if (facts.stateLoss !== undefined) troubles.push(describeLoss(facts.stateLoss));
  else if (facts.storageOutage !== undefined)
    troubles.push(`${STATE_UNAVAILABLE}: ${facts.storageOutage}`.slice(0, 1_000));
  else if (isStateAway) troubles.push(STATE_UNAVAILABLE);
  else if (facts.isIsolated && refusal === undefined) troubles.push(ISOLATED);
  if (refusal !== undefined) troubles.push(`${NOT_A_MEMBER}${refusal}`);
  if (facts.isSuperseded) troubles.push(SUPERSEDED);
  if (fault !== undefined) troubles.push(fault.slice(0, 1_000));
  if (policy?.decidedBy === 'denied')
    troubles.push(`everything is denied: ${policy.problem ?? 'no audit log'}`.slice(0, 1_000));
  const drain = work === 'draining' ? ['the node is draining'] : ['the node is drained'];
  const reasons = [...troubles, ...(work === 'ready' ? [] : drain)];
  const problems = [
    facts.isStorageFull && STORAGE_FULL,
    facts.nodeLogProblem,
    facts.cleanupProblem,
    storeProblem,
    warning,
  ]
    .filter(Boolean)
    .join('; ');
  const degraded = problems && { degraded: `${DEGRADED}${problems}`.slice(0, 1_000) };
  return { isReady: reasons.length === 0, reasons, troubles, ...degraded };
}

/** Returns the readiness of a node that has not finished starting, whatever else is wrong with it. */
export const starting = (readiness: Readiness): Readiness => ({
  ...readiness,
  isReady: false,
  reasons: ['the node is starting', ...readiness.reasons],
});

export interface WarningFacts {
  /** The names of the members that stopped without leaving. */
  readonly dead: readonly string[];
  /** The items in which the node or its files differ from the cluster's configuration. */
  readonly drift: readonly { readonly name: string }[];
}

const NAMED_MAX = 10;
const listed = (names: readonly string[]): string =>
  [...names.slice(0, NAMED_MAX), ...(names.length > NAMED_MAX ? ['…'] : [])].join(', ');

/**
 * Returns the problems that leave a node ready. Every node sees a dead member, so failing their
 * probes for it would take the whole cluster out of its load balancer.
 */
export function warningsOf({ dead, drift }: WarningFacts): readonly string[] {
  const members = `${counted(dead.length, 'member is', 'members are')} dead: ${listed(dead)}`;
  const items = `configuration drift: ${listed(drift.map(({ name }) => name))}`;
  return [...(dead.length > 0 ? [members] : []), ...(drift.length > 0 ? [items] : [])].map(
    (problem) => `warning: ${problem}`,
  );
}
