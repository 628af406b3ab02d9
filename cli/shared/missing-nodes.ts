/** Warns that a cluster-wide answer lacks some nodes. */
import { nodeNames } from '../../api/control/members.ts';
import { printNote } from './output.ts';
import { clientOf } from './running.ts';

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
