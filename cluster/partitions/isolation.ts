/**
 * Handles nodes that renew their leases but cannot talk to the others, such as an evicted member or a
 * restored backup whose packets are rejected. Nobody could use the partitions that they hold.
 */
import type { NodeId } from '../../contracts/index.ts';

/** How this node's gossip and member list see another node. A `suspect` node may still be working. */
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
