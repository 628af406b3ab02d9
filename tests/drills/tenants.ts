/**
 * `npm run drill -- tenants`: Checks that each event and schedule runs its tenant's code once, with its secret.
 * All tenants deploy a different `sync` and a secret `crm` on three nodes. One tenant floods, and one node
 * is killed and loses its disk. Only the service that the workflows call is believed. A tenant is then
 * deleted, and the disks, NATS and a new backup are searched for its text.
 *
 *     --tenants=200      the tenants that deploy
 *     --events=3         the events of each, before the flood and again during it
 *     --idle=10000       further tenants, each with a key and a secret
 *     --schedules=100000 daily schedules of the tenants that deploy, of which five each are due at the kill
 *     --source=FOLDER    an installed package to test instead of the checkout
 *
 * Exits with 1 if a check fails, or if no event's run reaches the service for 15 s beside the flood and the kill.
 */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { limitConcurrency } from '../../contracts/index.ts';
import { root } from '../../dev/run.ts';
import { connect } from '../../entry/app.ts';
import { jetStreamIn, startExternalNats } from '../support/external-nats.ts';
import { searchFolder, searchNats, searchNewBackup } from '../support/marker-search.ts';
import { startCrm, workflowSource } from '../support/tenants.ts';
import { until } from '../support/until.ts';
import { SoakCluster } from './soak/cluster.ts';

const { values } = parseArgs({
  options: {
    tenants: { type: 'string', default: '200' },
    events: { type: 'string', default: '3' },
    idle: { type: 'string', default: '10000' },
    schedules: { type: 'string', default: '100000' },
    source: { type: 'string', default: root },
  },
});
const range = (length) => [...Array(Number(length)).keys()];
const IDLE_MS = 20_000;
const ZONES = ['Europe/Vienna', 'America/New_York', 'Asia/Kathmandu', 'Pacific/Auckland'];
/** Three nodes and hundreds of sandbox hosts share one machine, so a single wait is reported and not judged. */
const PATIENCE_MS = 600_000;
const STALL_MS_MAX = 15_000;
const DUE_EACH = 5;
const due = Math.min(values.schedules, DUE_EACH * values.tenants);
const folder = fs.mkdtempSync(join(tmpdir(), 'skein-tenants-'));
const problems = [];
const print = (line) =>
  process.stderr.write(`${(performance.now() / 1_000).toFixed(0).padStart(5)} s  ${line}\n`);
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(2));

const crm = await startCrm();
const nats = await startExternalNats((at) => [jetStreamIn(at)]);
const cluster = new SoakCluster({ folder, source: values.source, natsUrl: nats.url, flags: [] });
const secretOf = (name) => ({ value: `secret-of-${name}`, hosts: [crm.host], plain: true });
let apps = [];
/** Each tenant uses another node first. */
const tenantAt = (at, prefix = 't') => apps[at % apps.length].tenant(prefix + at);

try {
  await Promise.all(range(3).map((at) => cluster.start(at)));
  const key = await cluster.skein('keys', 'create', 'platform', '--role', 'admin');
  const urls = cluster.nodes.map(({ url }) => new URL(url).origin);
  apps = await Promise.all(
    range(3).map((at) =>
      connect({ key, url: [...urls.slice(at), ...urls.slice(0, at)], timeoutMs: PATIENCE_MS }),
    ),
  );
  if (values.idle !== '0') await addIdleTenants();
  await forEach('deploys', values.tenants, 3, deploy);
  const count = values.tenants * values.events;
  await forEach('events', count, 4, publish);
  const tomorrowMs = Date.now() + 20 * 3_600_000;
  await forEach('schedules', values.schedules, 100, (at) => schedule(at, tomorrowMs));
  await printIdleCost(`${values.schedules} schedules`);
  const dueMs = Date.now() + 30_000 + 20 * due;
  await forEach('schedules that are moved to the kill', due, 100, (at) => schedule(at, dueMs));
  if (Date.now() > dueMs) throw new Error('the schedules were not moved before they were due');
  const stopFlood = await flood();
  const replaced = delay(Math.max(0, dueMs + 1_000 - Date.now())).then(replaceNode);
  await delay(Math.max(0, dueMs - 5_000 - Date.now()));
  await withoutStall(() =>
    forEach('events beside the flood and the kill', count, 4, (at) => publish(count + at)),
  );
  await replaced;
  const scheduled = () =>
    new Set(crm.requests.flatMap(({ url }) => (url.includes('/daily') ? url : [])));
  await until('the scheduled runs', () => scheduled().size >= due, PATIENCE_MS);
  await stopFlood();
  checkRequests(2 * count + due);
  await deleteFirstTenant();
} catch (thrown) {
  problems.push(thrown.stack);
} finally {
  await Promise.all(cluster.nodes.map((_, at) => cluster.stop(at, 'SIGKILL')));
  await nats.close();
}
for (const problem of problems.slice(0, 20)) print(`FAILED: ${problem}`);
if (problems.length === 0) fs.rmSync(folder, { recursive: true });
else print(`${problems.length} problems; the logs are in ${folder}`);
process.exit(problems.length === 0 ? 0 : 1);

async function forEach(what, count, atOnce, act) {
  const [limit, times] = [limitConcurrency(atOnce), []];
  const progress = setInterval(() => print(`${times.length} of ${count} ${what}`), 30_000);
  const timed = async (at) => {
    const startMs = performance.now();
    await act(at).catch((error) => problems.push(`${what} ${at}: ${error.message}`));
    times.push(Math.round(performance.now() - startMs));
  };
  await Promise.all(range(count).map((at) => limit(() => timed(at))));
  clearInterval(progress);
  times.sort((a, b) => a - b);
  const [p50, p99] = [0.5, 0.99].map((share) => times[Math.floor(share * times.length)]);
  print(`${count} ${what}, ${atOnce} at once: p50 ${p50} ms, p99 ${p99} ms`);
}

async function withoutStall(work) {
  const arrived = () => crm.requests.filter(({ url }) => !url.includes('/daily')).length;
  let [count, changedMs, longestMs] = [arrived(), performance.now(), 0];
  const watch = setInterval(() => {
    longestMs = Math.max(longestMs, performance.now() - changedMs);
    if (arrived() > count) [count, changedMs] = [arrived(), performance.now()];
  }, 100);
  await work().finally(() => clearInterval(watch));
  const stall = `events stopped for up to ${(longestMs / 1_000).toFixed(1)} s`;
  print(stall);
  if (longestMs > STALL_MS_MAX) problems.push(stall);
}

async function printIdleCost(what) {
  const sumOf = (...fields) =>
    cluster.nodes
      .map(({ child }) =>
        fs.readFileSync(`/proc/${child.pid}/stat`, 'utf8').split(') ')[1].split(' '),
      )
      .flatMap((stat) => fields.map((field) => Number(stat[field])))
      .reduce((sum, each) => sum + each);
  await delay(IDLE_MS);
  const ticks = sumOf(11, 12);
  await delay(IDLE_MS);
  const percent = (((sumOf(11, 12) - ticks) * 1_000) / IDLE_MS / 3).toFixed(1);
  print(
    `with ${what}, a node takes ${percent} % of a core and ${Math.round(sumOf(21) / 256 / 3)} MiB`,
  );
}

async function addIdleTenants() {
  await printIdleCost('no tenants');
  await forEach('idle tenants', values.idle, 100, async (at) => {
    const tenant = tenantAt(at, 'idle');
    await tenant.configure({ runsPerSecond: 5 });
    await tenant.createKey('web');
    await tenant.secrets.set('crm', secretOf(tenant.name));
  });
  await printIdleCost(`${values.idle} idle tenants`);
}

async function deploy(at) {
  const tenant = tenantAt(at);
  const body = `await fetch('http://${crm.host}/code-of-${tenant.name}/' + (ctx.event ?? input).id, {
  method: 'POST', headers: { authorization: '{{secret.crm}}' }, body: JSON.stringify(input) });`;
  const capabilities = { http: { hosts: [crm.host], methods: ['POST'] } };
  await tenant.configure({ offers: { privateHosts: [crm.host] } });
  await tenant.secrets.set('crm', secretOf(tenant.name));
  await tenant.deploy({
    files: {
      'sync.ts': workflowSource('sync', body, {
        on: ['order.paid'],
        effects: 'idempotent',
        capabilities,
      }),
    },
  });
}

/** All tenants use the same event IDs, and publish each event twice. */
async function publish(at) {
  const tenant = tenantAt(at % values.tenants);
  const id = String(Math.floor(at / values.tenants));
  const send = () => tenant.publish('order.paid', { note: `order-of-${tenant.name}.` }, { id });
  let [run] = (await send()).runs;
  do [run] = (await delay(run.state === 'waiting' ? 200 : 0).then(send)).runs;
  while (run.state === 'waiting');
  await tenant.run(run.id).result({ signal: AbortSignal.timeout(PATIENCE_MS) });
}

/** Sets a daily schedule whose next time is `atMs`, as a clock in its time zone shows that. */
async function schedule(at, atMs) {
  const [id, timeZone] = [`daily${at}`, ZONES[at % ZONES.length]];
  const time = new Date(atMs).toLocaleTimeString('en-GB', { timeZone });
  const cron = `${time.split(':').map(Number).reverse().join(' ')} * * *`;
  const options = { workflow: 'sync', cron, timeZone, input: { id }, catchUp: '1h' };
  await tenantAt(at % values.tenants).schedules.set(id, options);
}

/** A tenant without limits keeps 200 runs open, each of which computes for tens of milliseconds. */
async function flood() {
  const tenant = tenantAt(0, 'flood');
  await tenant.configure();
  const spin = 'let sum = 0; for (let at = 0; at < 5e7; at++) sum += at; return sum;';
  await tenant.deploy({ files: { 'sync.ts': workflowSource('sync', spin) } });
  const stop = new AbortController();
  let runs = 0;
  const loops = range(200).map(async () => {
    while (!stop.signal.aborted)
      await tenant
        .start('sync')
        .then((run) => run.result({ signal: stop.signal }))
        .then(
          () => runs++,
          () => undefined,
        );
  });
  return async () => {
    stop.abort();
    await tenant.suspend();
    await Promise.all(loops);
    print(`the flood finished ${runs} runs`);
  };
}

async function replaceNode() {
  await cluster.stop(1, 'SIGKILL');
  print('killed n2');
  await delay(15_000);
  print('starting n2 on an empty disk');
  await cluster.start(1);
  print('n2 is ready');
}

/** A request that the kill has cut off is sent again with the same idempotency key. */
function checkRequests(expected) {
  const byEvent = Map.groupBy(crm.requests, ({ url }) => url);
  if (byEvent.size !== expected)
    problems.push(`${byEvent.size} events and occurrences arrived, not ${expected}`);
  for (const [url, requests] of byEvent) {
    const { value } = secretOf(/code-of-(\w+)/.exec(url)[1]);
    if (requests.some(({ authorization }) => authorization !== value))
      problems.push(`${url} had a wrong secret`);
    if (new Set(requests.map(({ key }) => key)).size > 1) problems.push(`${url} ran twice`);
  }
  print(
    `${byEvent.size} events and occurrences arrived; ${crm.requests.length - byEvent.size} requests were repeated`,
  );
}

async function deleteFirstTenant() {
  const { erased } = await tenantAt(0).delete();
  print(`deleted t0: ${JSON.stringify(erased)}`);
  const [gone, kept] = ['order-of-t0.', 'order-of-t1.'];
  const [{ data }] = cluster.nodes;
  const places = {
    'the disks': cluster.nodes.flatMap((node) => searchFolder(node.data, [gone, kept])),
    NATS: await searchNats(nats.url, data, [gone, kept]),
    'a new backup': await searchNewBackup(data, [gone, kept]),
  };
  for (const [place, hits] of Object.entries(places)) {
    const [left, others] = [gone, kept].map((marker) => hits.filter((hit) => hit.includes(marker)));
    print(`${place}: ${left.length} hits for t0, ${others.length} for t1`);
    if (left.length > 0 || others.length === 0) problems.push(`${place}: ${hits.join('; ')}`);
  }
}
