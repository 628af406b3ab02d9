/** The page on which a merchant edits an automation. A real shop must check who the merchant is. */
import { readFile } from 'node:fs/promises';
import { Hono } from 'hono';
import type { TenantSettings } from 'skein/app';
import { z } from 'zod';
import { db } from '../database.ts';
import { connection, tenantOf } from './tools.ts';

const PLAN: TenantSettings = {
  runsPerSecond: 10,
  runsAtOnce: 100,
  offers: { tools: ['tagOrder'] },
};
const FILE = 'automation.ts';
const TEMPLATE = `import { workflow } from 'skein/workflow';

export default workflow(
  'automation',
  async (ctx, order: { id: string; cents: number }) => {
    const tag = order.cents >= 1000 ? 'gift wrap' : 'standard';
    await ctx.call('tagOrder', { order: order.id, tag });
  },
  { on: ['order.paid'] },
);
`;

const fileOf = (name: string) => readFile(new URL(name, import.meta.url), 'utf8');

export const merchantRoutes = new Hono()
  .get('/', async (c) => c.html(await fileOf('page.html')))
  .get('/page.js', async (c) =>
    c.body(await fileOf('page.js'), 200, { 'content-type': 'text/javascript' }),
  )
  .put('/:merchant', async (c) => {
    const tenant = await tenantOf(c.req.param('merchant'));
    await tenant.configure(PLAN);
    const [deployment] = await tenant.deployments.list();
    const files = deployment && (await tenant.deployments.files(deployment.name));
    return c.json({
      ...deployment,
      text: files?.[FILE] ?? TEMPLATE,
      tools: await tenant.declarations(),
    });
  })
  .put('/:merchant/automation', async (c) => {
    const files = { [FILE]: z.string().parse(await c.req.json()) };
    return c.json(await (await tenantOf(c.req.param('merchant'))).deploy({ files }));
  })
  .put('/:merchant/current', async (c) => {
    const tenant = await tenantOf(c.req.param('merchant'));
    await tenant.deployments.rollBack('main', z.string().parse(await c.req.json()));
    return c.json({});
  })
  .get('/:merchant/tags', async (c) => {
    const { name } = await tenantOf(c.req.param('merchant'));
    const latest =
      'SELECT order_id, tag FROM order_tags WHERE tenant = $1 ORDER BY tagged_at DESC LIMIT 5';
    return c.json({ tags: (await db.query(latest, [name])).rows });
  })
  .post('/:merchant/console', async (c) => {
    const tenant = await tenantOf(c.req.param('merchant'));
    const { key } = await tenant.createKey('console', { role: 'reader', forMs: 3_600_000 });
    return c.redirect(`${(await connection.promise).url}/#key=${key}`, 303);
  });
