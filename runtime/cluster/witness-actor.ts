import { defineActor } from '../../kernel/index.ts';
import type { ReceiptsHook } from '../features/hooks.ts';

/** The name under which other nodes address the witness actor. */
export const WITNESS = 'witness';

/**
 * Receives requests to cosign the transparency log of another node. Any member may ask, so the actor
 * runs on every node, and loads the `receipts` feature at the first request.
 */
export const witnessActor = defineActor({
  kind: WITNESS,
  initial: (parts: { readonly receipts: () => Pick<ReceiptsHook, 'cosign'> }) => parts,
  receive: { look: ({ receipts }, request: unknown) => receipts().cosign(request) },
});
