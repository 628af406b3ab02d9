/** The code and the settings of the application in tests/fixtures/applications. */

/** A secret names its host with the port, so the test that uses it must listen on this one. */
export const CRM = { address: '127.0.0.1', port: 18_454 };
export const CRM_HOST = `${CRM.address}:${CRM.port}`;
export const CRM_TOKEN = 'the-token-of-acme';
export const WEBHOOK_SECRET = 'the-secret-of-the-payment-provider';

const workflowFile = (name: string, body: string, options = {}): string =>
  `import { workflow } from 'skein/workflow';
export default workflow('${name}', async (ctx, input) => {
  ${body}
}, ${JSON.stringify(options)});
`;

const actorFile = (definition: string): string =>
  `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({ kind: 'cart', ${definition} });
`;

const FIRST_CART = actorFile(`state: () => ({ names: [] }),
  methods: {
    add: (state, name, ctx) => {
      ctx.remind('abandon', { afterMs: 3_600_000 });
      return state.names.push(name);
    },
  },
  reminders: { abandon: () => {} },`);

const SECOND_CART = actorFile(`version: 2,
  state: () => ({ items: {}, reminded: 0 }),
  migrations: { 2: (old) => ({ items: Object.fromEntries(old.names.map((name) => [name, 1])), reminded: 0 }) },
  methods: {
    add: (state, name) => (state.items[name] = (state.items[name] ?? 0) + 1),
    read: (state) => state,
  },
  reminders: { abandon: (state) => void state.reminded++ },`);

/** Returns the files of one version of a tenant's deployment. */
export const filesOf = (version: 1 | 2): Record<string, string> => ({
  'cart.ts': version === 1 ? FIRST_CART : SECOND_CART,
  'order.ts': workflowFile('order', `await ctx.signal('go');\n  return 'version ${version}';`),
  'sync.ts': workflowFile(
    'sync',
    `await ctx.signal('go');
  await fetch('http://${CRM_HOST}/', { headers: { authorization: '{{secret.crm}}' } });`,
    { capabilities: { http: { hosts: [CRM_HOST] } } },
  ),
  'paid.ts': workflowFile('paid', `return ctx.call('note', input);`, { on: ['order.paid'] }),
  'digest.ts': workflowFile('digest', `return ctx.call('note', input);`),
  'answer.ts': workflowFile(
    'answer',
    `ctx.emit('one');
  ctx.emit({ two: 2 });
  if (input === 'wait') await ctx.signal('go');
  ctx.emit('three');`,
  ),
  'import.ts': workflowFile(
    'import',
    `return ctx.call('importRows', input, { heartbeatTimeout: '30s', retry: { for: '3d' } });`,
  ),
});

/** Later releases refuse the last two, and must still run them. */
export const SCHEDULES = {
  hourly: { workflow: 'digest', every: '1h', catchUp: '6h', input: 'hourly' },
  paused: { workflow: 'digest', cron: '0 * * * *', catchUp: '6h', input: 'paused' },
  'with-year': { workflow: 'digest', cron: '0 12 * * ? *', catchUp: '6h', input: 'with-year' },
  abbreviated: {
    workflow: 'digest',
    cron: '0 * * * *',
    timeZone: 'BST',
    catchUp: '6h',
    input: 'abbreviated',
  },
} as const;
