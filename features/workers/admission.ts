/** Applies the cohorts of this node's data directory to workers. */
import { isIPv4 } from 'node:net';
import type { WorkerIdentity } from '../../actors/index.ts';
import type { JoinGuard } from '../../cluster/index.ts';
import type { NodeId } from '../../contracts/index.ts';
import { newestOf } from './directory.ts';
import type { ConnectedWorker } from './protocol.ts';

/** A worker's device is its IP address. A network is a /24 for IPv4, and about a /48 for IPv6. */
export function identityOf({ node, key, operator, address }: ConnectedWorker): WorkerIdentity {
  const network = address.split(isIPv4(address) ? '.' : ':', 3).join(' ');
  return { node, key, operator, device: address, network };
}

/**
 * Returns the workers that have no seat, with the reasons. Every hub comes to the same result, so
 * workers that several hubs have admitted at once are sorted out when the rosters have spread.
 */
export function unseated(
  workers: readonly ConnectedWorker[],
  guard: Pick<JoinGuard, 'judgeWorkers'>,
): ReadonlyMap<NodeId, string> {
  const arrivals = newestOf(workers).map(identityOf);
  const reasons = guard.judgeWorkers(arrivals);
  return new Map(arrivals.flatMap(({ node }, at) => (reasons[at] ? [[node, reasons[at]]] : [])));
}
