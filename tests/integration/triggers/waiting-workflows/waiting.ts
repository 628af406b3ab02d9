import { defineDurableActor } from 'skein/actor';
import { workflow } from 'skein/workflow';

export const waits = workflow('waits', (ctx, [name, match]) => ctx.waitForEvent(name, { match }));

export const waitsLater = workflow('waitsLater', async (ctx, [name, match]) => {
  await ctx.signal('go');
  return ctx.waitForEvent(name, { match });
});

export const publishes = workflow('publishes', (ctx, args) => ctx.runs.publish(...args));

export const fails = workflow('fails', async () => {
  throw new Error('out of stock');
});

export const reports = workflow('reports', (ctx, input) => ctx.call('report', input), {
  on: ['reported'],
});

export const loops = workflow('loops', (ctx, count) => ctx.runs.publish('again', count + 1), {
  on: ['again'],
});

export const replies = workflow('replies', async (ctx, count) => {
  const children = Array.from({ length: count }, () => ctx.child(waits, ['sibling', {}]));
  await ctx.runs.publish('sibling', count);
  return Promise.all(children);
});

export const collects = workflow(
  'collects',
  async (ctx, { at = 0, got = [] }) => {
    got.push(await ctx.waitForEvent('part', { match: { at }, timeout: '30s' }));
    return at === 0 ? ctx.continueAsNew({ at: 1, got }) : got;
  },
  { on: ['whole'] },
);

export const answered = workflow(
  'answered',
  (ctx) => ctx.waitForEvent('answer', { timeout: '1s' }),
  {
    on: ['asked'],
  },
);

export const relay = defineDurableActor({
  kind: 'relay',
  methods: {
    publish(_, calls, ctx) {
      for (const args of calls) ctx.runs.publish(...args);
    },
    startAndReply(_, count, ctx) {
      for (let at = 0; at < count; at++)
        ctx.runs.start('waits', ['early', {}], { labels: { by: 'relay' } });
      ctx.runs.publish('early', count);
    },
  },
});
