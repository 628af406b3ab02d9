/**
 * Handles nodes that renew their leases but cannot talk to the others, such as an evicted member or a
 * restored backup whose packets are rejected. Nobody could use the partitions that they hold.
 */
import type { Clock, Log, NodeId } from '../../contracts/index.ts';

/**
 * How this node's gossip and member list see another node. A `suspect` node may still be working.
 * A node sees itself as `evicted` if its membership check has failed.
 */
export type Standing = 'alive' | 'suspect' | 'unreachable' | 'evicted';

/** What a node concludes from the standing of the other lease holders. */
export interface Reach {
  /** This node reaches fewer members than it cannot reach, and so should give up its partitions. */
  readonly isMinority: boolean;
  /** The nodes whose leases count for nothing. Their partitions are claimed, which fences them. */
  readonly ignored: ReadonlySet<NodeId>;
}

/**
 * Only a node that reaches at least half of all lease holders ignores the evicted ones. Otherwise
 * one wrong member list would let a node take every partition.
 */
export function reachOf(holders: readonly NodeId[], standingOf: (node: NodeId) => Standing): Reach {
  const { unreachable = [], evicted = [] } = Object.groupBy(holders, standingOf);
  const lost = unreachable.length + evicted.length;
  const reached = 1 + holders.length - lost;
  return {
    isMinority: unreachable.length > reached,
    ignored: new Set(reached >= lost ? evicted : []),
  };
}

export interface IsolationParts {
  readonly node: NodeId;
  readonly standingOf: (node: NodeId) => Standing;
  readonly clock: Clock;
  readonly log: Log;
}

/** How long a node stays in a minority before it gives up its partitions. Gossip needs some seconds to recover. */
const MINORITY_MS = 10_000;

/** Applies `reachOf` over time. */
export class Isolation {
  readonly #parts: IsolationParts;
  #minoritySinceMs: number | undefined;
  /** Whether this node knows that it is no longer a member. */
  isEvicted = false;
  /** Whether this node is evicted, or has been in a minority for so long that it should hold no partitions. */
  isIsolated = false;

  constructor(parts: IsolationParts) {
    this.#parts = parts;
  }

  /** Updates `isIsolated`, and returns the leases that count. Stale leases, as during an outage of NATS, isolate nobody. */
  judge<Lease>(
    leases: readonly (readonly [NodeId, Lease])[],
    areCurrent: boolean,
  ): readonly (readonly [NodeId, Lease])[] {
    const { node: self, standingOf, clock, log } = this.#parts;
    const holders = leases.map(([node]) => node);
    const { isMinority, ignored } = reachOf(holders, standingOf);
    const nowMs = clock.monotonicMs();
    this.#minoritySinceMs = isMinority && areCurrent ? (this.#minoritySinceMs ?? nowMs) : undefined;
    this.isEvicted = standingOf(self) === 'evicted';
    const isIsolated = this.isEvicted || nowMs - (this.#minoritySinceMs ?? nowMs) >= MINORITY_MS;
    const why = this.isEvicted ? 'membership has ended' : 'most other nodes are unreachable';
    if (isIsolated && !this.isIsolated) log.warn(`${why}; this node gives up its partitions`);
    this.isIsolated = isIsolated;
    return leases.filter(([node]) => !ignored.has(node));
  }
}
