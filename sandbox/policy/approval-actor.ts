import { type ActorContext, defineActor, keptAcrossRestarts } from '../../kernel/index.ts';
import type { ApprovalEvent, Vote } from './approval.ts';
import { ApprovalStore, type ApprovalStoreParts } from './approval-store.ts';
import type { ActionFacts } from './policy-context.ts';

/** Serves a node's approvals to its threads, runs and approvers. */
export const approvalActor = defineActor({
  kind: 'approvals',
  // One store serializes all writes. A second one could read the journal before a write of the
  // first had landed.
  initial: (parts: ApprovalStoreParts, ctx: ActorContext) =>
    keptAcrossRestarts(ctx, () => new ApprovalStore(parts)),
  receive: {
    claim: (store, action: ActionFacts, ctx: ActorContext) => ctx.replyLater(store.claim(action)),
    take: (store, events: readonly ApprovalEvent[], ctx: ActorContext) =>
      ctx.replyLater(store.take(events)),
    moved: (store, run: Parameters<ApprovalStore['moved']>[0], ctx: ActorContext) =>
      ctx.replyLater(store.moved(run)),
    vote: (store, vote: Vote, ctx: ActorContext) => ctx.replyLater(store.vote(vote)),
    list: (
      store,
      { most, tenant }: { readonly most: number | undefined; readonly tenant?: string | undefined },
      ctx: ActorContext,
    ) => ctx.replyLater(store.list(most, tenant)),
    show: (store, approval: string, ctx: ActorContext) => ctx.replyLater(store.show(approval)),
  },
  signals: { restarting: (store) => store.reload() },
});
