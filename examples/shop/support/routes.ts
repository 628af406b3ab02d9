/** The support chat's page and API. A real shop must check who owns a chat and an order, and who may approve. */
import { readFile } from 'node:fs/promises';
import { Hono } from 'hono';
import type { App } from 'skein/app';
import { z } from 'zod';
import type { supportChat } from '../workflows/support.ts';

const Question = z.string().min(1).max(2_000);
const fileOf = (name: string) => readFile(new URL(name, import.meta.url), 'utf8');

export function supportRoutes(app: App<typeof supportChat>): Hono {
  const api = new Hono();
  const urls = process.env.SKEIN_URL?.split(',') ?? [app.url];

  api.get('/', async (c) => c.html(await fileOf('page.html')));
  api.get('/page.js', async (c) =>
    c.body(await fileOf('page.js'), 200, { 'content-type': 'text/javascript' }),
  );

  api.put('/chats/:id', async (c) => {
    const run = await app.start('supportChat', undefined, { id: `chat-${c.req.param('id')}` });
    return c.json({ run: run.id, urls, ...(await run.createToken()) });
  });
  api.put('/chats/:id/questions/:key', async (c) => {
    const { id, key } = c.req.param();
    const question = Question.parse(await c.req.json());
    await app.run(`chat-${id}`).signal('question', question, { idempotencyKey: key });
    return c.json({}, 202);
  });
  api.put('/chats/:id/approvals/:call', async (c) => {
    const { id, call } = c.req.param();
    const isApproved = z.boolean().parse(await c.req.json());
    await app.run(`chat-${id}`).signal(`approval-${call}`, isApproved, { idempotencyKey: call });
    return c.json({}, 202);
  });
  return api;
}
