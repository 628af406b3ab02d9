import { workflow } from 'skein/workflow';
import { type Context, type Line, mail, type Order } from './shared.ts';

export const welcomeCustomer = workflow(
  'welcomeCustomer',
  async (ctx: Context, customer: string) => {
    await mail(ctx, customer, 'Welcome');
    await ctx.sleep('7d');
    await mail(ctx, customer, 'How to brew tea');
  },
);

/** Collects lines until the checkout. The customer is reminded once, and the cart expires after a week. */
export const cart = workflow(
  'cart',
  async (ctx: Context, { id, customer }: Omit<Order, 'lines'>) => {
    const lines: Line[] = [];
    let isOrdered = false;
    ctx.on('add', (line: Line) => lines.push(line), { validate: () => !isOrdered });
    ctx.on('checkout', () => (isOrdered = true), { validate: () => lines.length > 0 });
    ctx.query('lines', () => lines);
    if (!(await ctx.until(() => isOrdered, { timeout: '1d' })))
      await mail(ctx, customer, 'Your cart is waiting');
    if (await ctx.until(() => isOrdered, { timeout: '6d' }))
      await ctx.child('processOrder', { id, customer, lines });
    return isOrdered;
  },
);

/** Orders the same lines every 30 days. Each month continues with the code that is deployed then. */
export const subscription = workflow(
  'subscription',
  async (ctx: Context, { month = 1, ...order }: Order & { month?: number }) => {
    await ctx.runs.start('processOrder', { ...order, id: `${order.id}-${month}` });
    await ctx.sleep('30d');
    return ctx.continueAsNew({ ...order, month: month + 1 }, { upgrade: true });
  },
);
