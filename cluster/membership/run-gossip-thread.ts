/**
 * The main routine of the membership thread. It runs gossip and serves the main thread until the
 * node leaves.
 */

import {
  describeExit,
  type Log,
  type NodeId,
  type PacketBus,
  type ThreadName,
} from '../../contracts/index.ts';
import type { ThreadStart } from '../../host/index.ts';
import { ActorSystem } from '../../kernel/index.ts';
import { onControl, postControl, treeOf } from '../../supervisor/index.ts';
import type { Logging } from '../../telemetry/index.ts';
import type { Identity, NatsAccess } from '../../transport/index.ts';
import { gossipActor } from './gossip-actor.ts';
import type { FromGossip, ToGossip } from './gossip-control.ts';
import type { MemberFacts, MemberReport } from './member.ts';

/** The startup arguments of the membership thread. */
export interface GossipBoot {
  readonly self: NodeId;
  readonly cluster: string;
  readonly nats: NatsAccess;
  /** The node's secret key seed. */
  readonly keySeed: Uint8Array;
  /** The member list file. Gossip is accepted only from the keys in it. */
  readonly memberKeysFile: string;
  /** The incarnation of this thread. */
  readonly epoch: number;
  readonly facts: MemberFacts;
  readonly log: Logging;
}

/** The dependencies of the membership thread, other than its ports. */
export interface GossipDependencies {
  readonly log: Log;
  readonly bus: PacketBus;
  readonly identity: Identity;
  /** Called synchronously for each member change. The main thread is notified as well. */
  readonly onChange?: (member: MemberReport) => void;
}

const THREAD = 'gossip' as ThreadName;
/** The actor only has to send its last statement. */
const DRAIN_MS = 500;

/**
 * Runs the gossip actor until the node leaves. Its supervisor is on this thread, so a restart never
 * waits for a busy main thread.
 * @throws if that supervisor gives up, which ends the thread and escalates to the thread's monitor.
 */
export async function runGossipThread(
  { boot, ports, control }: ThreadStart,
  { log, bus, identity, onChange }: GossipDependencies,
): Promise<void> {
  const { self, cluster, epoch, facts } = boot as GossipBoot;
  const system = new ActorSystem({ node: self, thread: THREAD, epoch, ports, log });
  const tellMain = (message: FromGossip): void => postControl<FromGossip>(control, message);
  const changed = (member: MemberReport): void => {
    onChange?.(member);
    tellMain({ kind: 'changed', member });
  };
  const options = { self, identity, epoch, cluster, facts, bus, ports, log, onChange: changed };
  const actor = { definition: gossipActor, args: { options, tellMain } };
  const gossip = treeOf(system).add('services', { name: 'gossip', actor });
  onControl<ToGossip>(control, (message) => {
    switch (message.kind) {
      case 'describe':
        return void system.tell(gossip, 'describe', message.facts);
      case 'report':
        return void system.tell(gossip, 'report', message.id);
      case 'kill':
        return system.signal(gossip, { kind: 'fail', reason: message.reason });
      case 'leave':
        return void system.shutdown({ drainMs: DRAIN_MS });
    }
  });
  tellMain({ kind: 'ready' });
  const { reason } = await system.terminated;
  if (reason.kind !== 'shutdown') throw new Error(describeExit(reason));
}
