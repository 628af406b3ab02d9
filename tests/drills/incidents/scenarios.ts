/** The application that every tenant of the drill deploys, and the incidents that they suffer. */

/** Each version of the code. The second one fails every fifth order. */
export const filesOf = (version: 'good' | 'bad') => ({
  'account.ts': `import { defineDurableActor } from 'skein/actor';
export default defineDurableActor({
  kind: 'account',
  state: () => ({ balance: 0 }),
  methods: {
    deposit(account, cents, ctx) {
      ctx.remind('interest', { afterMs: 100 });
      ctx.send('account', 'bank', 'book', cents);
      return (account.balance += cents);
    },
    book: (account, cents) => (account.balance += cents),
    statement(account) {
      return account.entries.length;
    },
    audit: () => new Promise((resolve) => setTimeout(resolve, 1000)),
    subscribe: (_account, _input, ctx) => ctx.remind('renew', { afterMs: 100 }),
    close: (_account, _input, ctx) => ctx.send('account', 'bank', 'settle', null),
    settle() {
      throw new Error('the settlement has no amount');
    },
  },
  reminders: {
    interest: () => undefined,
    renew() {
      throw new Error('the plan no longer exists');
    },
  },
});`,
  'order.ts': `import { workflow } from 'skein/workflow';
export default workflow('order', async (ctx, number) => {
  ${version === 'bad' ? "if (number % 5 === 0) throw new Error('the discount is undefined');" : ''}
  return ctx.call('charge', number, { retry: { for: '1h' } });
});`,
  'export.ts': `import { workflow } from 'skein/workflow';
export default workflow('export', (ctx, ms) => ctx.sleep(ms), { concurrency: { limit: 1 } });`,
});

export const TENANTS = ['acme', 'hooli', 'soylent', 'wonka'];

/** The healthy requests of the tenants. The load is light, so that a busy machine does not add an eighth incident. */
export const LOAD = [
  { tenant: 'hooli', everySeconds: 1, request: (tenant, second) => tenant.start('order', second) },
  {
    tenant: 'soylent',
    everySeconds: 4,
    request: (tenant, second) => tenant.start('order', second),
  },
  { tenant: 'wonka', everySeconds: 10, request: (tenant) => tenant.start('export', 10) },
  ...['acme', 'hooli'].map((tenant) => ({
    tenant,
    everySeconds: 3,
    request: (own, second) => own.actor('account', `customer-${second % 20}`).call.deposit(100),
  })),
];

export interface Incident {
  readonly name: string;
  readonly tenant: string;
  /** Matches the summary of the built-in alert. */
  readonly alert: RegExp;
  readonly prometheusAlert: string;
  /** The console's page of the culprit, and a text that it must show. */
  readonly page: RegExp;
  readonly shows: string | RegExp;
  /** Causes the incident. */
  readonly start?: (tenant, world: { isProviderDown: boolean }) => Promise<unknown>;
  /** Keeps it going, once a second. */
  readonly tick?: (tenant) => Promise<unknown>;
}

const times = (count: number, act: () => Promise<unknown>) =>
  Promise.allSettled(Array.from({ length: count }, act));

export const INCIDENTS: readonly Incident[] = [
  {
    name: 'throwing-method',
    tenant: 'acme',
    alert: /^account\.statement of tenant acme is failing: .* key ada on \S+@\w+$/,
    prometheusAlert: 'SkeinTurnsFailing',
    page: /tenant=acme#\/actors\/account\/key\/ada$/,
    shows: /reading 'length'/,
    tick: (tenant) => tenant.actor('account', 'ada').call.statement(),
  },
  {
    name: 'hot-key',
    tenant: 'acme',
    alert: /^the actor account\/celebrity of tenant acme on \S+ is (refusing|saturated)/,
    prometheusAlert: 'SkeinHotKey',
    page: /tenant=acme#\/actors\/account\/key\/celebrity$/,
    shows: 'audit',
    tick: (tenant) => times(3, () => tenant.actor('account', 'celebrity').call.audit()),
  },
  {
    name: 'poison-reminder',
    tenant: 'hooli',
    alert: /^the reminder renew of the actor account\/grace of tenant hooli has failed \d+ times/,
    prometheusAlert: 'SkeinRetryFailing',
    page: /tenant=hooli#\/actors\/account\/key\/grace$/,
    shows: /the plan no longer exists/,
    start: (tenant) => tenant.actor('account', 'grace').call.subscribe(),
  },
  {
    name: 'poison-message',
    tenant: 'hooli',
    alert: /^the durable message settle of the actor account\/bank of tenant hooli has failed/,
    prometheusAlert: 'SkeinRetryFailing',
    page: /tenant=hooli#\/actors\/account\/key\/bank$/,
    shows: /the settlement has no amount/,
    start: (tenant) => tenant.actor('account', 'peter').call.close(),
  },
  {
    name: 'dependency-down',
    tenant: 'soylent',
    alert: /^the tool charge of tenant soylent is failing/,
    prometheusAlert: 'SkeinToolFailing',
    page: /tenant=soylent#\/workflows\?tool=charge$/,
    shows: /ECONNREFUSED/,
    start: async (_tenant, world) => {
      world.isProviderDown = true;
    },
  },
  {
    name: 'bad-deploy',
    tenant: 'hooli',
    alert:
      /^\S+@\w+ of tenant hooli fails \d+ % of \d+ runs, mostly of order, while \S+ failed 0 %/,
    prometheusAlert: 'SkeinVersionRegressed',
    page: /tenant=hooli#\/runs\?label=skein%2Fdeployment.*state=failed/,
    shows: 'WORKFLOW_THREW',
    start: (tenant) => tenant.deploy({ files: filesOf('bad') }),
  },
  {
    name: 'backlog',
    tenant: 'wonka',
    alert: /^\d+ runs of tenant wonka are queued, and the oldest, of export, has waited/,
    prometheusAlert: 'SkeinBacklogTooOld',
    page: /tenant=wonka#\/runs\?workflow=export&state=waiting$/,
    shows: 'export',
    start: (tenant) => times(30, () => tenant.start('export', 600_000)),
  },
];
