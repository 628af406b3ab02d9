/** The files of a deployment with an actor and a workflow that fail at known lines. */
export const FAILING_SHOP = {
  'cart.ts': `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({
  kind: 'cart',
  state: () => ({ items: 0 }),
  methods: {
    add: (state) => ++state.items,
    pay(): void { throw new Error('bad tax table'); },
    expire: (_state, _input, ctx) => ctx.remind('close', { afterMs: 0 }),
  },
  reminders: { close(): void { throw new Error('the archive is locked'); } },
});
`,
  'triage.ts': `import { workflow } from 'skein/workflow';
export default workflow('triage', async (ctx) => {
  console.log('the crm said nothing');
  await ctx.sleep(1);
  throw new Error('no contact');
});
`,
};
