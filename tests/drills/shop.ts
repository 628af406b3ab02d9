/**
 * `npm run drill -- shop`: Checks that each order of the reference application is charged once. Three
 * replicas and three nodes take orders through a rolling deploy, a rollback, and SIGKILL of a replica
 * and of a node, which also loses its disk. No operator acts, and only PostgreSQL is believed.
 *
 *     --orders=4000      the number of orders, which must outlast two rolling deploys
 *     --clients=24       how many are placed at once
 *     --source=FOLDER    an installed package to test instead of the checkout
 *
 * Exits with 1 if a check fails.
 */
import fs from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../dev/run.ts';
import { installShop } from '../support/shop.ts';
import { until } from '../support/until.ts';
import { check, folder, print, problems, runDrill } from './shop/site.ts';

const { values } = parseArgs({
  options: {
    orders: { type: 'string', default: '4000' },
    clients: { type: 'string', default: '24' },
    source: { type: 'string', default: root },
  },
});
const [ORDERS, CLIENTS] = [Number(values.orders), Number(values.clients)];
const CUSTOMERS = 50;
const STOCK = 1_000_000;
const latenciesMs = [];
let placed = 0;

const releases = { old: installShop(join(folder, 'old'), values.source), new: newRelease() };
await runDrill(values.source, releases.old, async (site) => {
  const progress = setInterval(() => print(`${latenciesMs.length} of ${ORDERS} orders`), 30_000);
  const clients = Array.from({ length: CLIENTS }, () => placeOrders(site));
  await Promise.all([...clients, injectFaults(site)]);
  clearInterval(progress);
  await checkDatabase(site);
});

/** The new release makes another call before the payment, so neither can replay the other's runs. */
function newRelease() {
  const release = installShop(join(folder, 'new'), values.source);
  const file = join(release.folder, 'workflows/orders.ts');
  const code = fs
    .readFileSync(file, 'utf8')
    .replace(
      "await ctx.call('charge'",
      "await ctx.call('setState', { id, state: 'reserved' }, RETRY); $&",
    )
    .replace('has shipped', 'is on its way');
  fs.writeFileSync(file, code);
  return release;
}

/** Every tenth order is sent to two replicas, and every twentieth needs an approval. */
async function placeOrders({ request }) {
  while (placed < ORDERS) {
    const id = placed++;
    const needsApproval = id % 20 === 1;
    const lines = [{ sku: 'cup', quantity: needsApproval ? 50 : 1 }];
    const order = { customer: `customer${id % CUSTOMERS}@shop.test`, lines };
    const sinceMs = performance.now();
    const copies = id % 10 === 0 ? [id, id + 1] : [id];
    const answers = await Promise.all(
      copies.map((at) => request(at, 'PUT', `/orders/${id}`, order)),
    );
    if (needsApproval) answers.push(await request(id + 1, 'POST', `/runs/order-${id}/approval`));
    answers.push(await request(id + 2, 'GET', `/orders/${id}`));
    for (const { status, error } of answers)
      if (status >= 300) problems.push(`order ${id}: ${error}`);
    latenciesMs.push(performance.now() - sinceMs);
  }
}

async function injectFaults({ cluster, replicas, key, start, rollOut }) {
  const killReplica = async () => {
    await replicas[0].stop('SIGKILL');
    replicas[0] = await start(releases.new);
  };
  const killNode = async () => {
    const headers = { authorization: `Bearer ${key}` };
    const listed = await (await fetch(`${cluster.nodes[0].url}/replicas`, { headers })).json();
    const at = cluster.nodes.findIndex(({ name }) => name === listed.replicas[0].node);
    await cluster.stop(at, 'SIGKILL');
    await cluster.start(at);
  };
  for (const [share, name, inject] of [
    [0.1, 'a rolling deploy', () => rollOut(releases.new)],
    [0.3, 'SIGKILL of a replica', killReplica],
    [0.45, 'a rollback', () => rollOut(releases.old)],
    [0.7, 'SIGKILL of a node that a replica is connected to', killNode],
  ]) {
    await until(`the turn of ${name}`, () => placed >= share * ORDERS, 3_600_000);
    print(`order ${placed}: ${name}`);
    if (placed === ORDERS) problems.push(`${name} came after the last order`);
    await inject();
  }
}

async function checkDatabase({ count, request }) {
  check('orders shipped', count("count(*) FROM orders WHERE state = 'shipped'"), ORDERS);
  check('payments', count('count(*) FROM payments'), ORDERS);
  const paid =
    'count(DISTINCT id) FROM orders o JOIN payments p ON order_id = id AND p.cents = o.cents';
  check('orders with their own payment', count(paid), ORDERS);
  check('shipments', count('count(*) FROM shipments'), ORDERS);
  const cents = count('sum(cents) FROM orders');
  check(
    'cups taken from stock',
    STOCK - count("stock FROM products WHERE sku = 'cup'"),
    cents / 1_200,
  );
  // Only the calls that the killed replica had may be missing.
  check('mails', count('count(*) FROM mails'), ORDERS - CLIENTS, ORDERS);
  check(
    'repeated mails',
    count("count(*) - count(DISTINCT split_part(subject, ' ', 2)) FROM mails"),
    0,
  );
  const newMails = "FROM mails WHERE subject LIKE '%on its way'";
  check('mails of the new release', count(`count(*) ${newMails}`), 1, ORDERS - 1);
  check(
    'its last order',
    count(`max(split_part(subject, ' ', 2)::int) ${newMails}`),
    0,
    ORDERS - 4,
  );
  let points = 0;
  for (let at = 0; at < CUSTOMERS; at++)
    points += (await request(at, 'PUT', `/customers/customer${at}@shop.test`)).points;
  check('loyalty points', points, cents / 100);
  latenciesMs.sort((a, b) => a - b);
  const seconds = (share) => (latenciesMs[Math.ceil(share * ORDERS) - 1] / 1_000).toFixed(1);
  print(`an order took ${seconds(0.5)} s (p50), ${seconds(0.99)} s (p99), at most ${seconds(1)} s`);
}
