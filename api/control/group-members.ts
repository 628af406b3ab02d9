/** How a group answers requests about nodes, which may be its own or elsewhere in the cluster. */
import { type Result, success } from '../../contracts/index.ts';
import { anyNode, type Call, type NodesOfGroup, nodeNamed, oneNode } from './group-queries.ts';

/** Takes a node's name or ID. */
export const isInGroup = ({ operator }: NodesOfGroup, wanted: string): boolean =>
  operator.nodes().some(({ name, node }) => name === wanted || node === wanted);

/** Forwards the request to the named node: directly if it is in the group, or else through one that is. */
export const memberOfCluster = (group: NodesOfGroup, call: Call): Promise<Result<unknown>> =>
  isInGroup(group, call.name) ? nodeNamed(group, call) : oneNode(group, call);

/** Lists the members in other data directories. It is empty while no node of the group can ask them. */
export async function nodesOutsideGroup(group: NodesOfGroup, call: Call): Promise<Result<unknown>> {
  const except = group.operator.nodes().flatMap(({ node }) => node ?? []);
  const found = await anyNode(group, { ...call, body: { except } });
  return found.ok ? found : success([]);
}
