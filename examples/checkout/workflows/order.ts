// workflows/order.ts
import { workflow } from 'skein/workflow';

export default workflow('order', async (ctx, order: { total: number; lines: string[] }) => {
  const payment = await ctx.call('charge', order, { retry: { attempts: 5 } });
  const timeout = ctx.sleep('3d').then(() => false);
  const approved = await Promise.race([ctx.signal<boolean>('approval'), timeout]);
  if (!approved) return ctx.call('refund', payment);
  return Promise.all(order.lines.map((line) => ctx.call('ship', line)));
});
