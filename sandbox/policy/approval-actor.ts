import { type ActorContext, defineActor, keptAcrossRestarts } from '../../kernel/index.ts';
import type { ApprovalEvent, Vote } from './approval.ts';
import { ApprovalBook, type ApprovalBookParts } from './approval-book.ts';
import type { ActionFacts } from './gate.ts';

/** Serves a node's approvals to its threads, runs and approvers. */
export const approvalActor = defineActor({
  kind: 'approvals',
  // One store serializes all writes. A second one could read the journal before a write of the
  // first had landed.
  initial: (parts: ApprovalBookParts, ctx: ActorContext) =>
    keptAcrossRestarts(ctx, () => new ApprovalBook(parts)),
  receive: {
    claim: (book, action: ActionFacts, ctx: ActorContext) => ctx.replyLater(book.claim(action)),
    take: (book, events: readonly ApprovalEvent[], ctx: ActorContext) =>
      ctx.replyLater(book.take(events)),
    moved: (book, run: Parameters<ApprovalBook['moved']>[0], ctx: ActorContext) =>
      ctx.replyLater(book.moved(run)),
    vote: (book, vote: Vote, ctx: ActorContext) => ctx.replyLater(book.vote(vote)),
    list: (
      book,
      { most, tenant }: { readonly most: number; readonly tenant?: string | undefined },
      ctx: ActorContext,
    ) => ctx.replyLater(book.list(most, tenant)),
    show: (book, approval: string, ctx: ActorContext) => ctx.replyLater(book.show(approval)),
  },
  signals: { restarting: (book) => book.reload() },
});
