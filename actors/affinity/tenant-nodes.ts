/**
 * Chooses the node that executes a tenant's code. Each tenant has its own order of the nodes (shuffle
 * sharding), and uses as many of the first ones as its load needs. This module is pure.
 */
import { place } from '../../cluster/index.ts';
import type { NodeId } from '../../contracts/index.ts';

/** Returns a tenant's order of the nodes. A node that joins or leaves does not reorder the others. */
export function rankNodes(tenant: string, nodes: readonly NodeId[]): readonly NodeId[] {
  const candidates = nodes.map((node) => ({ node, labels: {}, weight: 1 }));
  return place(`tenant ${tenant}`, candidates).map(({ node }) => node as NodeId);
}

/** What the owner of a run or an actor knows when it chooses. */
export interface Choice {
  /** The result of `rankNodes`. */
  readonly ranking: readonly NodeId[];
  readonly owner: NodeId;
  /** The share of one sandbox host that the tenant's work on this owner needs. */
  readonly load: number;
  readonly isSaturated: (node: NodeId) => boolean;
}

/**
 * Returns the node to which an owner sends a tenant's calls.
 *
 * Runs and actors are spread evenly, so an owner estimates the tenant's load from its own share, and needs no
 * coordination. The owners divide themselves among the nodes that this load needs, and each of those nodes
 * keeps its own calls. The next node in the order takes the calls of one that is saturated.
 */
export function chooseNode({ ranking, owner, load, isSaturated }: Choice): NodeId {
  const width = Math.max(1, Math.ceil(load * ranking.length));
  if (width >= ranking.length && ranking.includes(owner)) return owner;
  const position = Math.max(0, ranking.indexOf(owner));
  const [chosen = owner, spare] = [ranking[position % width], ranking[width]];
  return spare !== undefined && isSaturated(chosen) && !isSaturated(spare) ? spare : chosen;
}
