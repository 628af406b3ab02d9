/** What commands and the HTTP API learn about the members of a cluster from one of its nodes. */
import type { GroupStatus } from '../../ops/index.ts';
import type { ClusterNode, NamedMember } from '../../runtime/index.ts';
import type { ControlClient } from './client.ts';

/** An ID that follows a folder is part of a path, which must stay as it is. */
const NODE_ID = /(?<!\w\/)n-[a-z2-7]{16}/g;

/** Tells a node's ID from a name. */
export const isNodeId = (text: string): boolean => text.match(NODE_ID)?.[0] === text;

/** It is empty if no node responds, or the node is of a release that does not list members. */
export async function membersSeenBy(client: ControlClient): Promise<readonly NamedMember[]> {
  const members = await client.get<readonly NamedMember[]>('/v1/cluster/names');
  return members.ok ? members.value : [];
}

/** Returns the names by ID. Only a group's supervisor knows those of its stopped nodes. */
export async function nodeNames(client: ControlClient): Promise<ReadonlyMap<string, string>> {
  const [members, status] = await Promise.all([
    membersSeenBy(client),
    client.get<Partial<GroupStatus>>('/v1/status'),
  ]);
  const group = (status.ok && status.value.nodes) || [];
  return new Map(
    [...members, ...group].flatMap(({ node, name }) => (node === null ? [] : [[node, name]])),
  );
}

/** Replaces the node IDs in every string of a JSON value. */
export const renameNodes = <T>(value: T, names: ReadonlyMap<string, string>): T =>
  JSON.parse(JSON.stringify(value).replace(NODE_ID, (id) => names.get(id) ?? id)) as T;

/**
 * Lists the members with their overviews. A group leaves out its own nodes. It is empty if no node
 * responds.
 */
export async function clusterNodesOf(client: ControlClient): Promise<readonly ClusterNode[]> {
  const nodes = await client.post<readonly ClusterNode[]>('/v1/cluster/nodes', {});
  return nodes.ok ? nodes.value : [];
}

/** Returns the state to show for a member: that of its own report, or else why it has none. */
export function memberState({ status, isOwn, overview }: ClusterNode): string {
  if (overview) return overview.work;
  if (status === 'dead') return 'dead';
  return isOwn ? 'unresponsive' : 'guest';
}
