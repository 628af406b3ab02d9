/** The application of the soak drill. Its live data is constant, so whatever grows is a leak. */
import { generateKeyPairSync, randomBytes } from 'node:crypto';

/** Is in every input, and must be in no file once the runs have expired. */
export const MARKER = 'ada@example.com';

export const sourcesFor = (host) => ({
  'basket.ts': `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({
  kind: 'basket',
  state: () => ({ owner: '' }),
  methods: {
    open: (basket, owner) => ((basket.owner = owner), true),
    close: (_basket, _input, ctx) => (ctx.erase(), true),
  },
});`,
  'session/skill.json': JSON.stringify({
    name: 'session',
    version: '1.0.0',
    description: 'Stores a value that expires.',
    input: { type: 'object' },
    output: { type: 'boolean' },
    capabilities: { kv: true },
    effects: 'idempotent',
  }),
  'session/index.ts': `export default async ({ id, owner }, ctx) => {
  await ctx.kv.set(id, owner, { expiresInMs: 10_000 });
  return true;
};`,
  'ship.ts': `import { workflow } from 'skein/workflow';
export default workflow('ship', async (ctx, order) => (await ctx.sleep('12s'), order.owner));`,
  'order.ts': `import { workflow } from 'skein/workflow';
export default workflow('order', async (ctx, order) => {
  const post = async (step) => (await fetch('http://${host}/' + step, { method: 'POST', body: order.id })).text();
  await post('reserve');
  if (order.kind === 'actor') {
    await ctx.actor('basket', order.id).open(order.owner);
    await ctx.actor('basket', order.id).close(null);
  }
  if (order.kind === 'value') await ctx.call('session', order);
  if (order.kind === 'child') await ctx.child('ship', order);
  if (order.kind === 'approval') await post('refund');
  if (order.kind === 'failure') throw new Error('out of stock');
  return post('charge');
}, { effects: 'idempotent', capabilities: { http: { hosts: ['${host}'], methods: ['POST'] }, actor: { kinds: ['basket'] } } });`,
});

export const reportOf = (version) => `import { workflow } from 'skein/workflow';
export default workflow('report', async () => ${version}, { version: '1.0.${version}' });`;

export const DEPLOYED = ['basket.ts', 'session', 'ship.ts', 'order.ts'];

export function configurationFor(host) {
  const http = { hosts: [host], methods: ['POST'], privateAddresses: true };
  const grants = {
    log: true,
    clock: true,
    random: true,
    kv: true,
    actor: { kinds: ['basket'] },
    http,
  };
  const publicKey = generateKeyPairSync('ed25519').publicKey.export({ format: 'jwk' }).x;
  return {
    policy: `permit (principal, action, resource) unless { action == Action::"http.request" };
permit (principal, action == Action::"http.request", resource) unless { context.path like "/refund*" };
@risk("medium") permit (principal, action == Action::"http.request", resource) when { context.path like "/refund*" };`,
    approvers: JSON.stringify({
      approvers: [{ name: 'approver', publicKey }],
      expiresAfterMs: 10_000,
    }),
    tenants: JSON.stringify({ tenants: { '*': { grants } } }),
  };
}

export const KINDS = ['plain', 'actor', 'value', 'child', 'large', 'failure', 'approval'];

/** The error with which each kind of order is meant to end. Nobody answers the approvals. */
export const FAILURES = { failure: /out of stock/, approval: /expired/ };

export const orderOf = (at, kind) => ({
  id: `order-${at}`,
  kind,
  owner: MARKER,
  note: randomBytes(kind === 'large' ? 30_000 : 500).toString('hex'),
});
