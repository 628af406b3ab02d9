import { workflow } from 'skein/workflow';
import type { loyalty } from './loyalty.ts';
import { type Context, mail, type Order, RETRY } from './shared.ts';

const APPROVAL_CENTS = 50_000;
const RETURN_MS = 30 * 86_400_000;

/** Reserves, charges and ships an order. A failure or a cancellation compensates what was done. */
export const processOrder = workflow('processOrder', async (ctx: Context, order: Order) => {
  const { id, merchant } = order;
  const cents = await ctx.call('saveOrder', order, RETRY);
  const undo = [() => ctx.call('setState', { id, state: 'cancelled' }, RETRY)];
  try {
    if (cents >= APPROVAL_CENTS && !(await ctx.signal<boolean>('approval', { timeout: '3d' })))
      throw new Error('the order was not approved');
    for (const line of order.lines) {
      await ctx.call('moveStock', { ...line, quantity: -line.quantity }, RETRY);
      undo.push(() => ctx.call('moveStock', line, RETRY));
    }
    await ctx.call('charge', { id, cents }, RETRY);
    undo.push(() => ctx.call('charge', { id, cents: -cents }, RETRY));
    await ctx.call('ship', id, RETRY);
  } catch (error) {
    for (const step of undo.toReversed()) await ctx.shield(step);
    throw error;
  }
  await ctx.shield(() => ctx.child(confirmOrder, { ...order, cents }));
  // The order stands even if its merchant has been suspended or deleted.
  if (merchant)
    await ctx
      .shield(() => ctx.call('announcePayment', { ...order, merchant, cents }, RETRY))
      .catch((error: Error) => ctx.log.warn(`no automation has run: ${error.message}`));
  return { cents, shippedAt: new Date() };
});

export const confirmOrder = workflow(
  'confirmOrder',
  async (ctx: Context, { id, customer, cents }: Order & { cents: number }) => {
    await Promise.all([
      ctx.call('setState', { id, state: 'shipped' }, RETRY),
      ctx.actor<typeof loyalty>('loyalty', customer).earn(cents),
      mail(ctx, customer, `Order ${id} has shipped`),
    ]);
  },
  { capabilities: { actor: { kinds: ['loyalty'] } } },
);

/** Refunds an order once its parcel is back. */
export const returnOrder = workflow('returnOrder', async (ctx: Context, id: string) => {
  const [order] = (await ctx.call('findOrder', id, RETRY)).rows;
  if (order?.state !== 'shipped' || Date.now() - order.placed_at.getTime() > RETURN_MS)
    throw new Error(`order ${id} cannot be returned`);
  if (!(await ctx.signal<boolean>('received', { timeout: '14d' }))) return 'expired';
  await ctx.child(refundOrder, { id, ...order });
  return 'refunded';
});

export const refundOrder = workflow(
  'refundOrder',
  async (
    ctx: Context,
    { id, customer, cents }: { id: string; customer: string; cents: number },
  ) => {
    await ctx.call('charge', { id, cents: -cents }, RETRY);
    await ctx.call('setState', { id, state: 'refunded' }, RETRY);
    await mail(ctx, customer, `Order ${id} was refunded`);
  },
);
