/** A correct application, which the programs in `cases.ts` use. It is only compiled. */
import { defineDurableActor } from 'skein/actor';
import { connect } from 'skein/app';
import { typed, workflow } from 'skein/workflow';
import { z } from 'zod';

export const messages = {
  signals: { approval: typed<boolean>(), note: z.object({ text: z.string() }), checkout: typed() },
  updates: { add: { input: z.string(), result: typed<number>() } },
  queries: {
    items: { result: typed<string[]>() },
    has: { input: typed<string>(), result: typed<boolean>() },
  },
};
export const events = {
  'order.paid': z.object({ order: z.object({ id: z.string() }), cents: z.number() }),
  'order.lost': typed<{ reason: string }>(),
};

export const cart = workflow(
  'cart',
  async (ctx, { customer }: { customer: string }) => {
    const items: string[] = [];
    ctx.on('add', (item) => items.push(item));
    ctx.query('items', () => items);
    ctx.query('has', (item) => items.includes(item));
    await ctx.signal('checkout');
    return { customer, items };
  },
  messages,
);

export const ship = workflow(
  'ship',
  async (_, order: { id: string; lines: string[] }) => order.lines.length,
);

export const bill = workflow('bill', async (_, paid: { cents: number }) => paid.cents, {
  events,
  on: ['order.paid'],
});

export const room = defineDurableActor({
  kind: 'room',
  identity: z.object({ user: z.string() }),
  events: { said: typed<{ text: string }>(), left: typed<{ user: string }>() },
  transientEvents: { typing: typed<string>(), welcome: typed<string>() },
  clientEvents: ['typing'],
  methods: { say: (_state, text: string, ctx) => ctx.publish('said', { text }) },
});

export const app = await connect<typeof cart | typeof ship | typeof bill>({ dataDir: '.skein' });
export const run = await app.start('cart', { customer: 'ada' });
