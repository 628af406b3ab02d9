/** The labels that each node last started with. They outlast the node, so that a step can wait for its return. */
import { type NodeId, type Result, type SharedState, success } from '../../contracts/index.ts';
import type { MemberFacts } from './member.ts';

/** The key of a node's labels is this, followed by its ID. */
export const LABELS_PREFIX = 'labels.';

/** The labels of each node. */
export type NodeLabels = ReadonlyMap<NodeId, MemberFacts['labels']>;

/** Reads the labels of the nodes that `isWanted` selects. Fails as the state does. */
export async function readLabels(
  state: SharedState,
  isWanted: (node: NodeId) => boolean,
): Promise<Result<NodeLabels>> {
  const keys = await state.keys(LABELS_PREFIX);
  if (!keys.ok) return keys;
  const nodes = keys.value.map((key) => key.slice(LABELS_PREFIX.length) as NodeId);
  const labels = new Map<NodeId, MemberFacts['labels']>();
  for (const node of nodes.filter(isWanted)) {
    const entry = await state.get(LABELS_PREFIX + node);
    if (!entry.ok) return entry;
    if (entry.value?.value) labels.set(node, entry.value.value as MemberFacts['labels']);
  }
  return success(labels);
}
