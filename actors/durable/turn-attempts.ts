/**
 * Stores which attempt of a turn is the current one. Its ID is part of the idempotency keys of the turn's calls of other actors
 * (`turn-call-keys.ts`). The first attempt has none. The ID is a receipt, so the actor's next node knows it too.
 */
import { hash } from 'node:crypto';
import type { VirtualContext } from '../../cluster/index.ts';

const ID_BYTES = 8;

const receiptIdOf = (task: string): string => hash('sha256', `attempt ${task}`).slice(0, 16);

export const attemptIdOf = (task: string, ctx: VirtualContext): string | undefined =>
  ctx.receipts?.get(receiptIdOf(task)) as string | undefined;

/** Each failure stores the ID again, so that it outlasts the receipts of the turn's calls. */
export function noteFailedAttempt(task: string, isOver: boolean, ctx: VirtualContext): void {
  const value = isOver
    ? Buffer.from(ctx.random.bytes(ID_BYTES)).toString('hex')
    : attemptIdOf(task, ctx);
  if (value)
    ctx.receipts?.add({ id: receiptIdOf(task), value, isTransient: true, isOfFailure: true });
}
