/**
 * The gossip actor on the membership thread. Packets and timers reach the protocol through its
 * mailbox. A restart replaces the protocol's state but keeps the thread, the connection and the
 * session keys, so the node answers the next probe.
 */
import { describeExit } from '../../contracts/index.ts';
import { type ActorContext, defineActor, keptAcrossRestarts } from '../../kernel/index.ts';
import { Gossip, type GossipEvent, type GossipOptions } from './gossip.ts';
import type { FromGossip } from './gossip-control.ts';
import type { MemberFacts } from './member.ts';

interface GossipArgs {
  readonly options: Omit<GossipOptions, 'dispatch'>;
  readonly tellMain: (message: FromGossip) => void;
}

/** Runs the membership protocol of one node. */
export const gossipActor = defineActor({
  kind: 'gossip',
  initial: ({ options, tellMain }: GossipArgs, ctx: ActorContext) => {
    const { system, self } = ctx;
    const kept = keptAcrossRestarts(ctx, () => {
      const dispatch = (event: GossipEvent): void => void system.tell(self, 'event', event);
      return { gossip: new Gossip({ ...options, dispatch }), starts: 0 };
    });
    const { gossip } = kept;
    if (kept.starts++ > 0) gossip.restart();
    else for (const own of gossip.members()) options.onChange?.(own);
    return { gossip, tellMain };
  },
  receive: {
    event: ({ gossip }, event: GossipEvent) => gossip.handle(event),
    describe: ({ gossip }, facts: MemberFacts) => gossip.describe(facts),
    report: ({ gossip, tellMain }, id: number) => {
      const report = {
        counts: gossip.counts,
        healthScore: gossip.healthScore,
        refused: gossip.refused(),
        mismatches: gossip.mismatches(),
        peers: gossip.peerHealth(),
      };
      tellMain({ kind: 'report', id, report });
    },
  },
  signals: {
    restarting: (state, reason) =>
      state?.tellMain({ kind: 'restarted', reason: describeExit(reason) }),
    stopped: (state) => state?.gossip.close(),
  },
  // When a large cluster starts, every member may send several packets at once.
  mailbox: { capacity: 10_000 },
});
