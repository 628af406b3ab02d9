import { defineActor } from '../../kernel/index.ts';
import type { ReceiptsHook } from '../features/hooks.ts';

/** The name under which other nodes address the witness actor. */
export const WITNESS = 'witness';

/**
 * Receives requests to cosign the transparency log of another node, and to issue the receipt of a run
 * that this node executed. Any member may ask, so the actor runs on every node, and loads the
 * `receipts` feature at the first request.
 */
export const witnessActor = defineActor({
  kind: WITNESS,
  initial: (parts: {
    readonly receipts: () => Pick<ReceiptsHook, 'cosign' | 'receiptAsExecutor'>;
  }) => parts,
  receive: {
    look: ({ receipts }, request: unknown) => receipts().cosign(request),
    issue: ({ receipts }, request: unknown, ctx) =>
      ctx.replyLater(receipts().receiptAsExecutor(request)),
  },
});
