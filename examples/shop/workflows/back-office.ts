import { workflow } from 'skein/workflow';
import { type Context, type Line, mail, RETRY } from './shared.ts';

/** Orders a product from its supplier. A second order of it waits until the first has arrived. */
export const restock = workflow(
  'restock',
  async (ctx: Context, line: Line) => {
    await mail(ctx, 'supplier', `Please send ${line.quantity} of ${line.sku}`);
    await ctx.signal('received');
    await ctx.call('moveStock', line, RETRY);
  },
  { concurrency: { limit: 1, key: ({ sku }) => sku } },
);

export const importCatalogue = workflow(
  'importCatalogue',
  async (ctx: Context, products: readonly { sku: string; cents: number }[]) => {
    await Promise.all(products.map((product) => ctx.call('saveProduct', product, RETRY)));
    return products.length;
  },
);

export const salesReport = workflow('salesReport', async (ctx: Context, since: Date) => {
  const cents = await ctx.call('salesSince', since, RETRY);
  await mail(ctx, 'owner', `Sales since ${since.toISOString()}: ${cents} cents`);
  return cents;
});
