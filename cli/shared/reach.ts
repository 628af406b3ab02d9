/** Reports which nodes of a cluster a change of its configuration has reached. */
import { join } from 'node:path';
import { ALL_MEMBERS, isInCluster, readClusterPlace } from '../../cluster/index.ts';
import { counted, printable } from '../../contracts/index.ts';
import type { NodeReach } from '../../runtime/index.ts';
import { openMemberList } from '../../transport/index.ts';
import { printNote } from './output.ts';
import { clientOf } from './running.ts';
import { userName } from './user-name.ts';

export interface Reach {
  /** False if a node may be running without the change. */
  readonly isComplete: boolean;
  /** Undefined if there is no cluster, or it could not be asked. */
  readonly nodes?: readonly NodeReach[];
}

/** Has the running node pass on a change to its data directory. */
export const sendChange = (data: string, ...names: readonly string[]) =>
  clientOf(data).post<readonly NodeReach[]>('/v1/config/sync', { names, by: userName() });

/** Sends a change, and prints to stderr which nodes have it. */
export async function shareChange(data: string, ...names: readonly string[]): Promise<Reach> {
  const synced = await sendChange(data, ...names);
  if (!isInCluster(data)) return { isComplete: true };
  if (synced.ok) {
    if (synced.value.length === 0)
      printNote('This applies to this data directory only, not to the rest of its cluster.');
    return { isComplete: printReach(synced.value), nodes: synced.value };
  }
  if (synced.error.code === 'NODE_UNREACHABLE' && isWholeCluster(data)) return { isComplete: true };
  printNote(
    `warning: no other node has this change yet: ${synced.error.message}. They get it when a node of this data directory connects to the cluster.`,
  );
  return { isComplete: false };
}

/** Names each node that lacks a change. Returns whether all have it. */
export function printReach(nodes: readonly NodeReach[]): boolean {
  const missed = nodes.filter(({ problem }) => problem !== null);
  for (const { node, name, problem } of missed)
    printNote(printable(`warning: not in effect on ${name ?? 'node'} (${node}): ${problem}`));
  if (nodes.length > 1)
    printNote(`In effect on ${nodes.length - missed.length} of ${counted(nodes.length, 'node')}.`);
  return missed.length === 0;
}

/** Whether the directory runs its own NATS and has admitted no other. */
function isWholeCluster(data: string): boolean {
  const [place, members] = [readClusterPlace(data), openMemberList(join(data, ALL_MEMBERS))];
  if (!place.ok || !members.ok || place.value?.nats !== undefined) return false;
  return members.value.lines.every(({ kind }) => kind !== 'group');
}
