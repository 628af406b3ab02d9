/** Correct programs that declare their messages, with the types that they must get. This file is only compiled. */
import { type App, connect, type RunHandle } from 'skein/app';
import { testWorkflow } from 'skein/testing';
import {
  type Duration,
  type TypedContext,
  typed,
  type WaitOptions,
  type Workflow,
  type WorkflowContext,
  workflow,
} from 'skein/workflow';
import * as v from 'valibot';
import { z } from 'zod';

type Same<A, B> =
  (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
declare function typeOf<Actual>(value: Actual): {
  is<Expected>(same: Same<Actual, Expected>): void;
};
declare const computed: string;
declare function helper(ctx: WorkflowContext): void;
declare const timeout: Duration | undefined;
declare const waitOptions: WaitOptions;
type Change = {
  state: 'open' | 'closed';
  note?: string | null;
  lines: { sku: string }[];
  extra: unknown;
  at: Date;
  parent?: Change;
};
const tools = { mail: (to: string) => to.length };

export const order = workflow(
  'order',
  async (ctx, input: { id: string }) => {
    typeOf(await ctx.signal('amount')).is<number>(true);
    typeOf(await ctx.signal('amount', { timeout: '1d' })).is<number | undefined>(true);
    typeOf(await ctx.signal('amount', { signal: AbortSignal.abort() })).is<number>(true);
    typeOf(await ctx.signal('close')).is<undefined>(true);
    ctx.on('add', async (item) => {
      typeOf(item).is<{ sku: string; count: number }>(true);
      return item.count;
    });
    ctx.on('amount', () => 'ignored', { validate: (amount) => amount > 0 });
    ctx.on('clear', () => {});
    ctx.on(computed, (value) => value.field);
    await ctx.signal(`reply-${computed}`);
    ctx.query('total', () => 1);
    typeOf(await ctx.waitForEvent('order.placed', { match: { id: '7' } })).is<{ id: string }>(true);
    const match = { 'lines.0.sku': 'tea', 'extra.any.path': 1, state: 'open', note: null } as const;
    typeOf(await ctx.waitForEvent('changed', { match, timeout })).is<Change | undefined>(true);
    await ctx.waitForEvent('changed', { match: { 'lines.0.sku': 'tea', 'extra.any.path': 1 } });
    await ctx.waitForEvent('changed', { match: { 'parent.parent.parent.parent.state': 'open' } });
    await ctx.waitForEvent(computed, { match: { 'any.path': 1 } });
    typeOf(await ctx.signal('amount', waitOptions)).is<number | undefined>(true);
    (await ctx.runs.publish('order.placed', input, { id: input.id })).id satisfies string;
    helper(ctx);
    return input.id;
  },
  {
    signals: { amount: v.pipe(v.string(), v.transform(Number)), close: typed() },
    updates: {
      add: {
        input: z.object({ sku: z.string(), count: z.number().default(1) }),
        result: typed<number>(),
      },
      clear: { result: typed() },
    },
    queries: { total: { result: z.number() } },
    events: { 'order.placed': typed<{ id: string }>(), changed: typed<Change>() },
    on: ['order.placed'],
    concurrency: { limit: 1, key: (input) => input.id },
  },
);
order satisfies Workflow<{ id: string }, string>;

// A kind of message that is not declared stays unchecked.
export const partly = workflow(
  'partly',
  async (ctx) => {
    ctx.query('total', () => 1);
    typeOf(await ctx.waitForEvent<number>('any', { match: { 'a.b': 1 } })).is<number>(true);
    await ctx.runs.publish('any');
    return ctx.signal<boolean>('anything');
  },
  { queries: { total: { result: typed<number>() } }, on: ['other.event'] },
);

const messages = { signals: { approval: typed<boolean>() } };
const approve = (ctx: TypedContext<typeof messages>) => ctx.signal('approval');
export const annotated = workflow(
  'annotated',
  async (ctx: TypedContext<typeof messages, typeof tools>, to: string) => {
    typeOf(await ctx.call('mail', to)).is<number>(true);
    return ctx.signal('approval');
  },
  { ...messages, queries: { total: {} } },
);
workflow('helped', async (ctx, _: number) => approve(ctx), {
  signals: { ...messages.signals, more: typed() },
});
workflow('defaults', async (ctx, { page = 1 }) => [page + 1, await approve(ctx)], messages);
workflow('gradual', async (ctx: WorkflowContext<typeof tools>) => ctx.call('mail', 'a'), messages);

const app = await connect<typeof order | typeof partly | typeof annotated>({ dataDir: '.skein' });
export const run = await app.start('order', { id: '7' }, { key: '7', signal: { name: 'close' } });
await run.signal('amount', '12', { idempotencyKey: 'a' });
await run.signal('close');
await run.signal(computed, 1);
typeOf(await run.update('add', { sku: 'tea' })).is<number>(true);
typeOf(await run.update('clear')).is<null>(true);
typeOf(await run.query('total')).is<number>(true);
typeOf(await run.result()).is<string>(true);
typeOf(await (await app.start('annotated', 'ada')).result()).is<boolean>(true);
run satisfies RunHandle<string>;
app satisfies Pick<App, 'publish' | 'url'>;
// Without a name, the run may be of a workflow that declares no signals.
await app.run('id').signal('anything', 1);
await app.publish('order.placed', { id: '7' }, { id: 'a' });
await app.publish('other.event', 1);
await app.publish(computed);

export const tested = await testWorkflow<typeof order>('./order.ts', {
  input: { id: '7' },
  signals: { amount: '12', close: null },
  during: async (running) => typeOf(await running.update('add', { sku: 'tea' })).is<number>(true),
});
typeOf(tested.crashes[0]?.value).is<string | undefined>(true);
