/** The life of the thread of membership: gossip, what it tells the main thread, and what that asks of it, until it is told to leave. */

import type { Log, NodeId, PacketBus } from '../../contracts/index.ts';
import type { ThreadStart } from '../../host/index.ts';
import { onControl, postControl } from '../../supervisor/index.ts';
import type { Logging } from '../../telemetry/index.ts';
import type { Identity, NatsAccess } from '../../transport/index.ts';
import { Gossip } from './gossip.ts';
import type { FromGossip, ToGossip } from './gossip-control.ts';
import type { MemberFacts, MemberReport } from './member.ts';

/** What the thread is started with. */
export interface GossipBoot {
  readonly self: NodeId;
  readonly cluster: string;
  readonly nats: NatsAccess;
  /** The secret of the node's key. */
  readonly keySeed: Uint8Array;
  /** The list of those whose gossip is taken. */
  readonly memberKeysFile: string;
  /** Of this life of the thread. */
  readonly epoch: number;
  readonly facts: MemberFacts;
  readonly log: Logging;
}

/** What the thread gets beside its ports. */
export interface GossipMeans {
  readonly log: Log;
  readonly bus: PacketBus;
  readonly identity: Identity;
  /** Hears of each change at once; the main thread is told in any case. */
  readonly onChange?: (member: MemberReport) => void;
}

/** Gossips until it is told to leave. */
export async function liveGossip(
  { boot, ports, control }: ThreadStart,
  { log, bus, identity, onChange }: GossipMeans,
): Promise<void> {
  const { self, cluster, epoch, facts } = boot as GossipBoot;
  const { promise: ended, resolve: end } = Promise.withResolvers<void>();
  const tell = (message: FromGossip): void => postControl<FromGossip>(control, message);
  const changed = (member: MemberReport): void => {
    onChange?.(member);
    tell({ kind: 'changed', member });
  };
  const gossip = new Gossip({
    ...{ self, identity, epoch, cluster, facts, bus, ports, log, onChange: changed },
  });
  for (const own of gossip.members()) changed(own);
  onControl<ToGossip>(control, (message) => {
    switch (message.kind) {
      case 'describe':
        return gossip.describe(message.facts);
      case 'report': {
        const { counts, healthScore } = gossip;
        const [refused, mismatches] = [gossip.refused(), gossip.mismatches()];
        const report = { counts, healthScore, refused, mismatches, peers: gossip.peerHealth() };
        return tell({ kind: 'report', id: message.id, report });
      }
      case 'leave':
        gossip.close();
        return end();
    }
  });
  tell({ kind: 'ready' });
  await ended;
}
