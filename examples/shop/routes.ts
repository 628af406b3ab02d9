/** The shop's HTTP API. It has no authentication, which a real shop must add. */
import { Hono } from 'hono';
import { type App, SkeinHttpError } from 'skein/app';
import { z } from 'zod';
import { merchantRoutes } from './merchants/routes.ts';
import { supportRoutes } from './support/routes.ts';
import type * as backOffice from './workflows/back-office.ts';
import type * as customers from './workflows/customers.ts';
import type { loyalty } from './workflows/loyalty.ts';
import type * as orders from './workflows/orders.ts';
import type * as support from './workflows/support.ts';

export type Workflows = typeof orders | typeof customers | typeof backOffice | typeof support;

const Line = z.object({ sku: z.string(), quantity: z.int().min(1).max(100) });
const Order = z.object({
  customer: z.email(),
  merchant: z.string().optional(),
  lines: z.array(Line).min(1),
});
const Products = z.array(z.object({ sku: z.string(), cents: z.int().positive() }));

/** The client chooses each ID, so it can repeat a request on any replica. */
export function routesOf(app: App<Workflows>): Hono {
  const api = new Hono();
  api.route('/support', supportRoutes(app));
  api.route('/merchants', merchantRoutes);

  api.put('/orders/:id', async (c) => {
    const order = { id: c.req.param('id'), ...Order.parse(await c.req.json()) };
    const labels = { customer: order.customer };
    const run = await app.start('processOrder', order, { id: `order-${order.id}`, labels });
    return c.json({ run: run.id }, 202);
  });
  api.get('/orders/:id', async (c) => {
    const run = app.run<'processOrder'>(`order-${c.req.param('id')}`);
    return c.json(await run.result({ signal: c.req.raw.signal }));
  });
  api.put('/returns/:id', async (c) => {
    const { id } = c.req.param();
    return c.json({ run: (await app.start('returnOrder', id, { id: `return-${id}` })).id }, 202);
  });

  api.put('/customers/:customer', async (c) => {
    const { customer } = c.req.param();
    await app.start('welcomeCustomer', customer, { id: `welcome-${customer}` });
    return c.json({ points: await app.actor<typeof loyalty>('loyalty', customer).call.points() });
  });
  api.post('/customers/:customer/carts/:id', async (c) => {
    const line = Line.parse(await c.req.json());
    const id = `cart-${c.req.param('id')}`;
    const cart = await app.start('cart', { id, customer: c.req.param('customer') }, { id });
    await cart.update('add', line);
    return c.json({ run: id, lines: await cart.query<object[]>('lines') });
  });
  api.put('/subscriptions/:id', async (c) => {
    const order = { id: `subscription-${c.req.param('id')}`, ...Order.parse(await c.req.json()) };
    return c.json({ run: (await app.start('subscription', order, { id: order.id })).id }, 202);
  });

  api.put('/restocks/:id', async (c) => {
    const id = `restock-${c.req.param('id')}`;
    await app.start('restock', Line.parse(await c.req.json()), { id });
    return c.json({ run: id }, 202);
  });
  api.put('/products', async (c) => {
    const run = await app.start('importCatalogue', Products.parse(await c.req.json()));
    return c.json({ imported: await run.result() });
  });
  api.post('/reports/:since', async (c) => {
    const run = await app.start('salesReport', z.coerce.date().parse(c.req.param('since')));
    return c.json({ cents: String(await run.result()) });
  });

  api.post('/runs/:run/:signal', async (c) => {
    const signal = z.enum(['approval', 'received', 'checkout']).parse(c.req.param('signal'));
    await app.run(c.req.param('run')).signal(signal, true, { idempotencyKey: signal });
    return c.json({}, 202);
  });
  api.delete('/runs/:run', async (c) => {
    await app.run(c.req.param('run')).cancel();
    return c.json({}, 202);
  });

  // Any other error is that of a workflow.
  return api.onError((error) => {
    const isInvalid = error instanceof z.ZodError || error instanceof SyntaxError;
    const { status = isInvalid ? 400 : 422, position } =
      error instanceof SkeinHttpError ? error : {};
    return Response.json({ error: error.message, position }, { status });
  });
}
