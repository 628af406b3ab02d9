/** Warns that a cluster-wide answer lacks some nodes. */

import { nodeNames } from '../../api/control/members.ts';
import { printable } from '../../contracts/index.ts';
import { printNote } from './output.ts';
import { clientOf, membersOf, nodesOf } from './running.ts';

/** `what` names the data that those nodes have, such as `active actors`. */
export async function warnOfUnavailable(
  dataDir: string,
  nodes: readonly string[],
  what: string,
): Promise<void> {
  if (nodes.length === 0) return;
  const names = await nodeNames(clientOf(dataDir));
  for (const node of nodes)
    printNote(
      `warning: ${names.get(node) ?? node} did not answer or runs an earlier release, so its ${what} are missing`,
    );
}

/** The logs of a group's own nodes are read from disk. */
export async function deadMembers(data: string) {
  const dead = (await membersOf(data)).filter(({ status }) => status === 'dead');
  const group = dead.length > 0 ? await nodesOf(data) : [];
  return dead.filter((member) => !group.some(({ node }) => node === member.node));
}

/** `what` names the data that only those nodes have, such as `lines`. */
export async function warnOfDeadMembers(data: string, what: string): Promise<void> {
  for (const { name } of await deadMembers(data))
    printNote(`warning: ${printable(name)} is dead, so its ${what} are missing`);
}
