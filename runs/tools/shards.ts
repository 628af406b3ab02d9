/**
 * A replica may divide its concurrency into shards, each connected to another node. The protocol treats a shard as a
 * replica of its own. Lists, injected faults and the balancing of calls treat the shards of a process as one.
 */
import type { ReplicaOffer } from './peer-messages.ts';
import type { ListedReplica } from './replica-directory.ts';

export type OfferingReplica = ListedReplica & { readonly offer: ReplicaOffer };
/** The connected shards of one process, in the order of their IDs. */
export type Shards = readonly [OfferingReplica, ...OfferingReplica[]];

export const isOffering = (replica: ListedReplica): replica is OfferingReplica =>
  replica.offer !== undefined;

export function byProcess(replicas: readonly OfferingReplica[]): readonly Shards[] {
  const groups = Map.groupBy(replicas, ({ process }) => process);
  // The first shard has the shortest ID. Every node must list the same one first.
  const inOrder = (a: OfferingReplica, b: OfferingReplica): number =>
    a.id.length - b.id.length || (a.id < b.id ? -1 : 1);
  return Array.from(groups.values(), (shards) => shards.sort(inOrder) as unknown as Shards);
}
