/**
 * `npm run drill -- bad-release`: Checks that a bad release of the shop strands nothing. Under load on three nodes, version 1
 * gives way to a broken version 2, which migrates the loyalty actor, renames its method and a subscriber, and adds a
 * reminder. The operator withdraws it as the runbook `bad-release` says, and then deploys a fixed version 3.
 *
 *     --clients=8        how many orders are placed at once
 *     --source=FOLDER    an installed package to test instead of the checkout
 *
 * Exits with 1 if a check fails.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { root } from '../../dev/run.ts';
import { connect } from '../../entry/app.ts';
import { installShop } from '../support/shop.ts';
import { until } from '../support/until.ts';
import { check, folder, print, problems, runDrill } from './shop/site.ts';

const { values } = parseArgs({
  options: { clients: { type: 'string', default: '8' }, source: { type: 'string', default: root } },
});
const CUSTOMERS = 20;
const ORDERS_PER_PHASE = 100;
const BROKEN = 'the broken line';
const LONG_MS = 600_000;
const customerOf = (id) => `customer${id % CUSTOMERS}@shop.test`;

const subscriber = (name) => `import { workflow } from 'skein/workflow';
import { mail } from './shared.ts';
export const ${name} = workflow('${name}', (ctx, id) => mail(ctx, 'books', 'Booked ' + id), { on: ['order.placed'] });`;

/** The reminder outlasts the time until the withdrawal, so some fall due while version 1 is current. */
const loyalty = (moreMethods) => `import { defineDurableActor } from 'skein/actor';
import { workflow } from 'skein/workflow';
import { mail } from './shared.ts';
export const thank = workflow('thank', (ctx, { customer, id }) => mail(ctx, customer, 'Thanks ' + id));
const earn = (state, cents) => (state.balance.points += Math.floor(cents / 100));
export const loyalty = defineDurableActor({
  kind: 'loyalty',
  version: 2,
  state: () => ({ balance: { points: 0 } }),
  migrations: { 2: ({ points }) => ({ balance: { points } }) },
  downMigrations: { 2: ({ balance }) => ({ points: balance.points }) },
  methods: {
    credit(state, { id, cents }, ctx) {
      ctx.remind('thank.' + id, { afterMs: 20_000 }, id);
      return earn(state, cents);
    },
    points: (state) => state.balance.points,
    ${moreMethods}
  },
  reminders: { thank: (_, { payload }, ctx) => ctx.runs.start('thank', { customer: ctx.key, id: payload }) },
});`;

function release(version) {
  const installed = installShop(join(folder, `v${version}`), values.source);
  const file = (name) => join(installed.folder, 'workflows', name);
  fs.writeFileSync(file('books.ts'), subscriber(version === 1 ? 'bookOrder' : 'recordOrder'));
  if (version === 1) return installed;
  fs.writeFileSync(file('loyalty.ts'), loyalty(version === 3 ? 'earn,' : ''));
  const broken = `if (Number(id) % 5 === 2) throw new Error('${BROKEN}');`;
  const orders = fs
    .readFileSync(file('orders.ts'), 'utf8')
    .replace('.earn(cents)', '.credit({ id, cents })')
    .replace('has shipped', 'is on its way')
    .replace('const undo =', `${version === 2 ? broken : ''} $&`);
  fs.writeFileSync(file('orders.ts'), orders);
  return installed;
}

const releases = [1, 2, 3].map(release);
await runDrill(values.source, releases[0], async (site) => {
  const { cluster, count, request, rollOut } = site;
  const app = await connect({ url: site.urls(), key: site.key });
  const load = { placed: 0, isOver: false, actorCalls: 0, failedCalls: 0, slowestMs: 0 };
  const failed = [];
  const skein = async (...args) => {
    const output = await cluster.skeinIn(releases[2].folder, ...args);
    print(`$ skein ${args.join(' ')}\n${output.split('\n').slice(0, 12).join('\n')}`);
  };
  const moreOrders = () => {
    const goal = load.placed + ORDERS_PER_PHASE;
    return until('more orders', () => load.placed >= goal, LONG_MS);
  };

  async function placeOrders() {
    while (!load.isOver) {
      const id = load.placed++;
      const order = { customer: customerOf(id), lines: [{ sku: 'cup', quantity: 1 }] };
      await request(id, 'PUT', `/orders/${id}`, order);
      await app.publish('order.placed', id, { id: `${id}` });
      const { error } = await request(id + 1, 'GET', `/orders/${id}`);
      if (error?.includes(BROKEN)) failed.push(id);
      else if (error) problems.push(`order ${id}: ${error}`);
    }
  }
  async function callActors() {
    while (!load.isOver) {
      const sinceMs = performance.now();
      const { call } = app.actor('loyalty', customerOf(load.actorCalls++));
      await call.points().catch((error) => {
        load.failedCalls++;
        problems.push(error.message);
      });
      load.slowestMs = Math.max(load.slowestMs, performance.now() - sinceMs);
      await delay(50);
    }
  }
  async function operate() {
    await moreOrders();
    print(`order ${load.placed}: a rolling deploy of version 2`);
    await rollOut(releases[1]);
    await moreOrders();
    const [{ current: bad, versions }] = await app.deployments.list({ include: 'outcomes' });
    const [newer, older] = versions.map(({ outcomes }) => outcomes);
    check('failed runs of version 2', newer.runs.failed, 1, load.placed);
    check('failed runs and turns of version 1', older.runs.failed + older.turns.failed, 0);
    await skein('workflows', 'deployments', 'shop');
    await skein('workflows', 'deployments', 'shop', '--withdraw', bad);
    const firstAfter = load.placed;
    await moreOrders();
    print(`order ${load.placed}: the replicas return to version 1`);
    await rollOut(releases[0]);
    await skein('workflows', 'deployments', 'shop', '--check', 'workflows');
    print(`order ${load.placed}: a rolling deploy of version 3`);
    await rollOut(releases[2]);
    await moreOrders();
    check('failed orders after the withdrawal', failed.filter((id) => id >= firstAfter).length, 0);
  }
  const clients = Array.from({ length: Number(values.clients) }, placeOrders);
  const operated = operate().finally(() => Object.assign(load, { isOver: true }));
  await Promise.all([...clients, callActors(), operated]);

  const orders = load.placed;
  const listed = await cluster.skein('runs', '--state', 'failed', '--limit', '1000', '--json');
  check('orders that ran the broken line', failed.length, 1, orders);
  check('failed runs', JSON.parse(listed).length, failed.length);
  await skein('runs', 'retry', '--since', '1h', '--new-code');
  const mails = (subject, what = '*') =>
    count(`count(${what}) FROM mails WHERE subject LIKE '${subject}'`);
  const isDone = () =>
    mails('Order %') >= orders &&
    mails('Booked %') >= orders &&
    mails('Thanks %') >= mails('%on its way');
  await until('the last mail', isDone, LONG_MS / 4).catch((error) => problems.push(error.message));
  check('orders shipped', count("count(*) FROM orders WHERE state = 'shipped'"), orders);
  check('payments', count('count(*) FROM payments'), orders);
  check('events handled', mails('Booked %', 'DISTINCT subject'), orders);
  check('reminders fired', mails('Thanks %', 'DISTINCT subject'), mails('%on its way'));
  check('repeated mails', mails('%') - mails('%', 'DISTINCT subject'), 0);
  let points = 0;
  for (let id = 0; id < CUSTOMERS; id++)
    points += await app.actor('loyalty', customerOf(id)).call.points();
  check('loyalty points', points, count('sum(cents) FROM orders') / 100);
  check(`failed actor calls, of ${load.actorCalls}`, load.failedCalls, 0);
  print(`the slowest actor call took ${(load.slowestMs / 1_000).toFixed(1)} s`);
  await app.close();
});
