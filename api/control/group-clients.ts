/** How a group's supervisor reaches the right node without a new connection for each request. */
import { partitionOf } from '../../cluster/index.ts';
import type { RunId } from '../../contracts/index.ts';
import type { GroupNode } from '../../supervisor/index.ts';
import { ControlClient } from './client.ts';

/** Returns a function that has one client, and so one channel, for each data directory. */
export function lastingClients(): (dataDir: string) => ControlClient {
  const clients = new Map<string, ControlClient>();
  return (dataDir) => clients.getOrInsertComputed(dataDir, () => new ControlClient(dataDir));
}

/** Returns whether a node last reported that it owns a run's partition. Any other would forward a request. */
export function ownsRun({ facts }: Pick<GroupNode, 'facts'>, runId: RunId): boolean {
  const { count = 1, owned = [] } = facts?.partitions ?? {};
  return owned.includes(partitionOf(runId, count));
}
