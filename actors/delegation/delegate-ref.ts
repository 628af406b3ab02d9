/** Addresses the delegate actor of another node. */
import type { NodeId } from '../../contracts/index.ts';
import type { ActorSystem, RefOf } from '../../kernel/index.ts';
import type { delegateActor } from './delegate-actor.ts';
import { delegateAddress } from './task.ts';

/** Returns a node's delegate actor, which has a well-known name. */
export function delegateOf(system: ActorSystem, node: NodeId): RefOf<typeof delegateActor> {
  const ref = system.refAt(delegateAddress(node));
  if (!ref.ok) throw new Error(ref.error.message);
  return ref.value as RefOf<typeof delegateActor>;
}
