/** Whether a node can take work now; if not, why. Pure. */

export interface ReadinessFacts {
  readonly work: 'ready' | 'draining' | 'drained';
  /** Threads that are linked, of those that there should be. */
  readonly threads: { readonly wanted: number; readonly linked: number };
  /** The system actors that have failed and are not running again yet. */
  readonly actorsDown?: readonly string[];
  /** A supervisor exceeded its restart limit, which has ended every actor. */
  readonly hasGivenUp?: boolean;
  /** Null for a node by itself. */
  readonly isConnected: boolean | null;
  /** NATS is there and does not let the node in. */
  readonly isRefused?: boolean;
  /** NATS is there, and what the cluster keeps in it can be neither read nor written. */
  readonly isStateAway?: boolean;
  /** The order under which the node as a whole is halted. */
  readonly haltedBy?: string | undefined;
  /** Why the last write to the journal failed. */
  readonly journalProblem?: string | undefined;
  /** What is wrong with the operator's store. */
  readonly storeProblem?: string | undefined;
  readonly policy?: { readonly decidedBy: string; readonly problem: string | null };
}

export interface Readiness {
  readonly isReady: boolean;
  /** Empty when it is. */
  readonly reasons: readonly string[];
  /** The reasons but for a drain, which the operator asked for. */
  readonly troubles: string[];
  /** What it lacks, and works without. */
  readonly degraded?: string;
}

/** What the warning of such a node begins with. */
export const DEGRADED = 'degraded: ';

/** The reason of a node whose own actors are not running begins with this. */
export const ACTORS_DOWN = 'system actors are down: ';

export const NATS_AWAY = 'NATS is away';
export const JOURNAL_STANDS = 'its journal takes nothing';
const NATS_REFUSES = 'NATS does not let it in: it is no member of its cluster any more';

/**
 * A node without NATS still does what needs no other node, but says that it is not ready: whoever has a choice should ask another.
 */
export function judgeReadiness(facts: ReadinessFacts): Readiness {
  const { work, threads, isConnected, isRefused, isStateAway, haltedBy, policy } = facts;
  const { journalProblem, storeProblem, actorsDown = [], hasGivenUp } = facts;
  const troubles: string[] = [];
  if (haltedBy !== undefined) troubles.push(`it is halted by order ${haltedBy}`);
  if (hasGivenUp)
    troubles.push(`${ACTORS_DOWN}a restart limit was exceeded and the node has ended`);
  else if (actorsDown.length > 0)
    troubles.push(`${ACTORS_DOWN}restarting ${actorsDown.join(', ')}`.slice(0, 1_000));
  const missing = threads.wanted - threads.linked;
  if (missing > 0) troubles.push(`${missing} of ${threads.wanted} threads are away`);
  if (isConnected === false) troubles.push(isRefused ? NATS_REFUSES : NATS_AWAY);
  else if (isStateAway) troubles.push('the state that its cluster shares in NATS does not answer');
  if (journalProblem !== undefined)
    troubles.push(`${JOURNAL_STANDS}: ${journalProblem}`.slice(0, 1_000));
  if (policy?.decidedBy === 'denied')
    troubles.push(`everything is denied: ${policy.problem ?? 'no audit log'}`.slice(0, 1_000));
  const drain = work === 'draining' ? ['it drains'] : ['it is drained'];
  const reasons = [...troubles, ...(work === 'ready' ? [] : drain)];
  const degraded = storeProblem && { degraded: `${DEGRADED}${storeProblem}`.slice(0, 1_000) };
  return { isReady: reasons.length === 0, reasons, troubles, ...degraded };
}
