/**
 * Correct programs that compile against release 454d930a, and so must compile against every later one. They pass values
 * whose types are wider than today's checks expect. This file is only compiled, and may use nothing that is newer.
 */
import { type App, connect, type RunHandle, type TenantApi, type TenantClient } from 'skein/app';
import { testWorkflow, type WorkflowRun, type WorkflowTest } from 'skein/testing';
import {
  type DefinedWorkflow,
  type Workflow,
  type WorkflowContext,
  type WorkflowOptions,
  type WorkflowRuns,
  workflow,
} from 'skein/workflow';
import { z } from 'zod';

declare const text: string;
declare const texts: string[];
declare const anything: unknown;
declare const someObject: object;
declare const fields: Record<string, unknown>;
declare function helper(ctx: WorkflowContext): void;
const tools = { mail: (to: string) => to.length };
type State = { page: number; mode: 'full' | 'delta'; id?: string & { readonly brand: 'id' } };
type Tree = { value: number; children: Tree[] };

const sync = workflow('sync', async (ctx, state: State) => {
  helper(ctx);
  (await ctx.signal<boolean>('approval')) satisfies boolean;
  ctx.on<string>(text, (value) => value.length);
  ctx.on('add', (item: string) => item, { input: z.string() });
  ctx.query('page', (input) => input.field);
  const widened = { page: 2, mode: 'delta', extra: true };
  await ctx.continueAsNew(widened);
  await ctx.continueAsNew(() => widened, { upgrade: true });
  await ctx.continueAsNew({ ...state, id: 'a' });
  await ctx.continueAsNew({ page: anything, mode: text });
  await ctx.continueAsNew(anything);
  await ctx.continueAsNew(someObject);
  await ctx.continueAsNew(fields);
  await ctx.continueAsNew(texts.length > 0 ? state : undefined);
  return state.page;
});
const counter = workflow('counter', async (ctx, count: number = 0) => {
  await ctx.continueAsNew();
  return count;
});
const defaulted = workflow(
  'defaulted',
  async (ctx, input: { page: number; size: number }) => ctx.continueAsNew({ page: input.page }),
  { input: z.object({ page: z.number().default(1), size: z.number().default(9) }).prefault({}) },
);
const explicit = workflow<number, never>('explicit', async (ctx) => ctx.continueAsNew('7'), {
  input: z.string().transform(Number),
  on: ['a.b'],
  capabilities: { http: { hosts: texts } },
});
workflow<string, number, typeof tools>('three', async (ctx, to) => ctx.call('mail', to));
workflow<string, string, typeof tools, 'four'>('four', async (_, to) => to).name satisfies 'four';
workflow('tree', async (ctx, tree: Tree) => ctx.continueAsNew(tree.children[0]));
workflow('optional', async (ctx, input?: { page: number }) => ctx.continueAsNew(input ?? null));
workflow('annotated', async (ctx: WorkflowContext<typeof tools>, to: string) => {
  (await ctx.call('mail', to)) satisfies number;
});
const destructured = workflow(
  'destructured',
  async (ctx, { lines = [], total = 0 }) =>
    lines.length > 0 ? total : ctx.continueAsNew({ lines: texts }),
  {
    capabilities: { kv: true },
    on: ['a.b'],
    input: z.any(),
  },
);
await (await connect<typeof destructured>({ dataDir: '.skein' })).start('destructured', {
  total: 1,
});
workflow('initialised', async (ctx, page = 1) => ctx.continueAsNew(Number(page) + 1));
workflow('pair', async (ctx: WorkflowContext<typeof tools>, { to = 'ada' }) =>
  ctx.call('mail', to),
);
workflow('picked', async ({ sleep }: Pick<WorkflowContext, 'sleep'>) => sleep('1s'));

workflow('parent', async (ctx) => {
  (await ctx.child(sync, { page: 1, mode: 'full' })) satisfies number;
  (await ctx.child<string, boolean>('other', 'a')) satisfies boolean;
  (await ctx.child<string>('other', 'a', { detached: true })).runId satisfies string;
  (await ctx.child('other')).field;
  await ctx.runs.start(counter);
  await ctx.runs.start(defaulted);
  await ctx.runs.start(explicit);
  await ctx.runs.start(sync, undefined, { key: 'a', signal: { name: text, value: anything } });
  await ctx.runs.start<State>(sync, { page: 1, mode: 'full' });
  await ctx.runs.start(text);
  await ctx.runs.signal(ctx.child(counter, 1), 'anything', anything);
  await ctx.runs.signal({ workflow: sync, key: 'a' }, text);
  await ctx.runs.signal({ workflow: { name: text }, key: 'a' }, 'anything', 1);
  await ctx.runs.signal(text, 'anything');
  ctx.runs satisfies WorkflowRuns;
});

// Factories, whose names, inputs and options are type parameters.
export function paged<Name extends string, Input extends { page: number }>(
  name: Name,
  first: Input,
) {
  const made = workflow(
    name,
    async (ctx, input: Input) => {
      await ctx.signal('go');
      await ctx.continueAsNew(first);
      await ctx.continueAsNew(() => input);
      return ctx.continueAsNew({ ...input, page: input.page + 1 });
    },
    { on: ['a.b'], priority: (input) => input.page },
  );
  made satisfies DefinedWorkflow<Input, never, Name>;
  workflow('starter', async (ctx) => {
    await ctx.runs.start(made, first);
    await ctx.runs.signal({ workflow: made, key: 'a' }, name, first);
    await ctx.child(made, first);
  });
  return made;
}
export const wrapped = <Input, Output>(
  run: (ctx: WorkflowContext, input: Input) => Promise<Output>,
  options?: WorkflowOptions<Input>,
): Workflow<Input, Output> => workflow(text, run, options);
export const parsed = <Schema extends z.ZodType>(input: Schema) =>
  workflow(
    'parsed',
    async (ctx, value: z.output<Schema>) => {
      await ctx.signal('go');
      return ctx.continueAsNew(value);
    },
    { input },
  );
export const requesting = <Requested extends WorkflowOptions['capabilities']>(
  capabilities: Requested,
) => workflow('requesting', async () => 1, { capabilities });
export const starter = <Target extends Workflow<number>>(target: Target) =>
  workflow('starter', async (ctx) => {
    await ctx.runs.start(target, 1, { signal: { name: 'go' } });
    await ctx.runs.signal({ workflow: target, key: 'a' }, 'go');
    await ctx.runs.signal(ctx.child(target, 1), 'go');
  });

// Options that were widened, or annotated.
const options = {
  on: ['a.b'],
  capabilities: { fs: 'read', http: { hosts: texts, methods: ['POST'] }, kv: true },
};
workflow('widened', async () => 1, options);
workflow('opaque', async () => 1, { capabilities: { http: someObject, fs: text, llm: fields } });
declare const annotatedOptions: WorkflowOptions;
declare const loose: Record<string, boolean | string | object>;
workflow('options', async (ctx, _: number) => ctx.continueAsNew('7'), annotatedOptions);
workflow('loose', async () => 1, { capabilities: loose });
workflow('spread', async () => 1, { capabilities: { ...annotatedOptions.capabilities, kv: true } });
workflow('conditional', async () => 1, {
  capabilities: text ? { kv: true } : { http: text ? { hosts: [text] } : undefined },
});
[sync, counter, explicit] satisfies Workflow[];
export const replaced: typeof sync = {} as DefinedWorkflow<State, number, 'sync'>;

export const partsOf = ({ call, child, actor, runs }: WorkflowContext) => ({
  call,
  child,
  actor,
  runs,
});

// Hand-made contexts and clients of unit tests.
const runs: WorkflowRuns = {
  start: async (target, input, more) => ({ runId: `${target}${input}${more?.key}`, isNew: true }),
  signal: async (run, name, value) => void [run, name, value],
  cancel: async (run) => void run,
};
type Others = 'http' | 'kv' | 'llm' | 'notify' | 'log' | 'memory' | 'call' | 'actor' | 'child';
declare const others: Pick<WorkflowContext, Others | 'signal' | 'callback'>;
export const whole: WorkflowContext = {
  ...others,
  runs,
  runId: 'run',
  parentRunId: undefined,
  isHandling: false,
  isCancelled: false,
  setLabels: async () => {},
  sleep: async () => {},
  on: (name, handler) => () => void [name, handler],
  until: async (condition) => Boolean(condition()),
  query: (name, handler) => void handler(name),
  patched: (name) => name === 'a',
  emit: () => {},
  shield: async (work) => work(),
  continueAsNew: (input) => Promise.reject(input),
};
await sync.run({ runs }, { page: 1, mode: 'full' });
export const publisher: Pick<App<typeof sync>, 'publish'> = {
  publish: (name, payload, more) => Promise.reject([name, payload, more?.id]),
};

const app = await connect<typeof sync | typeof counter>({ dataDir: '.skein' });
const handle: RunHandle<number> = await app.start('counter', 1, { signal: { name: text } });
await handle.signal(text, anything);
(await app.run<'sync'>('id').query<number>('page')) satisfies number;
(await app.run('id').update<string>('add', 'tea')) satisfies string;
await app.publish('any.event', anything);
app satisfies TenantApi;
export const narrowed: TenantClient<typeof sync | typeof counter> = app;
export const wide: App = app;
// biome-ignore lint/suspicious/noExplicitAny: Programs have written this type.
export const anyApp: App<any> = app;
export const fewer: App<typeof sync> = app;
export const fromAny: App<typeof sync> = anyApp;
export const fromWide: App<typeof sync> = wide;
export const exported = { sync, defaulted, explicit, app, handle };
export async function generic<Workflows>(client: App<Workflows>): Promise<TenantApi> {
  await client.run('id').signal('anything', 1);
  (await client.run('id').query<number>('page')) satisfies number;
  client.run('id') satisfies RunHandle;
  await client.publish('any.event', 1, { id: 'a' });
  return client;
}

declare const test: WorkflowTest;
const tested: WorkflowRun = await testWorkflow('./sync.ts', test);
(await testWorkflow('./sync.ts', { during: (run) => run.signal(text, 1) })).value.field;
export const results: Awaited<ReturnType<typeof testWorkflow>>[] = [tested];
export const given: Parameters<typeof testWorkflow>[1] = test;
export const optionsOf: Parameters<typeof workflow>[2] = { on: texts, capabilities: { kv: true } };
