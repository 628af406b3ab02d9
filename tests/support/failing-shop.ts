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

/** The files of a deployment with an actor and a workflow that throw their input, always at one line. */
export const THROWERS = {
  'clerk.ts': `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({
  kind: 'clerk',
  state: () => ({}),
  methods: { answer(_state, message: string): void { throw new Error(message); } },
});
`,
  'sync.ts': `import { workflow } from 'skein/workflow';
export default workflow('sync', async (_ctx, message: string) => { throw new Error(message); });
`,
};

/** Two wordings of a rate limit, two of an application's own error, and an expired credential. */
export const THROWN_MESSAGES = [
  'Request failed with status code 429',
  'Rate limit reached for gpt-4o on tokens per min (TPM): Limit 30000, Used 29937, Requested 385.',
  'customer alice not found in the CRM',
  'could not find customer bob in the CRM',
  'The security token included in the request is expired',
];
