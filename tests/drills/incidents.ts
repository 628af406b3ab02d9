/**
 * `npm run drill -- incidents [--healthy-minutes 10] [--screenshots FOLDER]`: Checks that alerts name the culprits of seven
 * incidents. Three nodes with their own data directories serve four tenants. No alert may fire while they are healthy. Then
 * all incidents start at once. The alert of each must be on every node within two minutes, and the console's overview
 * must lead to the culprit in two clicks. Prometheus must fire its alert too. Needs nats-server, Chromium and Prometheus.
 */
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connect } from '../../entry/app.ts';
import { SkeinClient } from '../../entry/client.ts';
import { startTestNats } from '../support/nats.ts';
import { freePortRange } from '../support/ports.ts';
import { startPrometheus } from '../support/prometheus.ts';
import { dataDir, finished, skein, startSkein } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { openBrowser } from '../support/with-chromium.ts';
import { filesOf, INCIDENTS, type Incident, LOAD, TENANTS } from './incidents/scenarios.ts';

const { values } = parseArgs({
  options: {
    'healthy-minutes': { type: 'string', default: '10' },
    screenshots: { type: 'string' },
  },
});
const NODES = ['n1', 'n2', 'n3'];
const ALERT_WITHIN_MS = 120_000;
const POLL_MS = 3_000;
const print = (line: string): void => void process.stdout.write(`${line}\n`);
const problems: string[] = [];

async function startCluster(stack: AsyncDisposableStack) {
  const folder = stack.adopt(dataDir(), ({ remove }) => remove()).path;
  const nats = stack.adopt(await startTestNats(), (server) => server.close());
  process.env.SKEIN_NATS_URL = nats.url;
  process.env.SKEIN_JOIN_SECRET = 'the-join-secret-of-the-incidents-drill';
  const port = await freePortRange(2 * NODES.length);
  const nodes = NODES.map((name, at) => {
    const [data, http, metrics] = [join(folder, name), port + 2 * at, port + 2 * at + 1];
    const ports = ['--http-port', String(http), '--metrics-port', String(metrics)];
    const child = startSkein(['node', '--node-name', name, '--threads', '1', ...ports], data);
    const ended = finished(child);
    stack.defer(async () => {
      child.kill('SIGKILL');
      await ended;
    });
    return { data, url: `http://127.0.0.1:${http}`, monitor: `http://127.0.0.1:${metrics}` };
  });
  for (const { monitor } of nodes) {
    const isReady = () =>
      fetch(`${monitor}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      );
    await until('a node is ready', isReady, 180_000);
  }
  const cli = async (...args: string[]) => (await skein(args, nodes[0].data)).stdout;
  const serves = ['--tools', '*', '--tool-tenants', '*'];
  const key = (await cli('keys', 'create', 'sre', '--role', 'admin', ...serves)).trim();
  const targets = nodes.map(({ monitor }) => `${monitor}/metrics`);
  const rules = await cli('slo', 'rules');
  const prometheus = await startPrometheus(targets, join(folder, 'prometheus'), rules);
  stack.defer(prometheus.stop);
  const clients = nodes.map(({ url }) => new SkeinClient({ url, key }));
  return { nodes, key, cli, clients, prometheus };
}
type Cluster = Awaited<ReturnType<typeof startCluster>>;

async function startTenants(stack: AsyncDisposableStack, { nodes, key }: Cluster) {
  const world = { isProviderDown: false, hasIncidents: false, requests: 0 };
  const charge = (_number, { tenant }) => {
    if (world.isProviderDown && tenant === 'soylent')
      throw new Error('connect ECONNREFUSED payments.example:443');
    return 'charged';
  };
  const tools = { charge: { isPublic: true, run: charge } };
  const app = await connect({ url: nodes[0].url, key, tools, onError: () => undefined });
  // Closing waits for the calls that are queued for the hot key, which would take minutes.
  stack.defer(() => void app.close().catch(() => undefined));
  for (const tenant of TENANTS) {
    await app.tenant(tenant).configure({ offers: { tools: ['charge'] } });
    await app.tenant(tenant).deploy({ files: filesOf('good') });
  }
  let second = 0;
  const load = setInterval(() => {
    second++;
    const due = LOAD.filter(({ everySeconds }) => second % everySeconds === 0);
    const ticks = world.hasIncidents ? INCIDENTS : [];
    world.requests += due.length;
    void Promise.allSettled([
      ...due.map(async ({ tenant, request }) => request(app.tenant(tenant), second)),
      ...ticks.map(async ({ tenant, tick }) => tick?.(app.tenant(tenant))),
    ]);
  }, 1_000);
  stack.defer(() => clearInterval(load));
  return { app, world };
}

const firingIn = async ({ prometheus }: Cluster) =>
  (await prometheus.query('ALERTS{alertstate="firing"}')).map(({ labels }) => labels);

async function expectQuiet(cluster: Cluster, forMs: number): Promise<void> {
  const seen = new Set<string>();
  for (const endMs = performance.now() + forMs; performance.now() < endMs; await delay(POLL_MS)) {
    for (const client of cluster.clients)
      for (const { summary } of await client.alerts()) seen.add(summary);
    // Whether the latency objectives hold depends on the machine.
    for (const { alertname } of await firingIn(cluster))
      if (!alertname.includes('Latency')) seen.add(alertname);
  }
  for (const alert of seen) problems.push(`an alert fired in a healthy cluster: ${alert}`);
}

/** Returns the seconds after which each incident had its alert on all nodes, and in Prometheus. */
async function timeAlerts(cluster: Cluster, startMs: number) {
  const [builtIn, external] = [new Map<Incident, number>(), new Map<Incident, number>()];
  const elapsedMs = (): number => performance.now() - startMs;
  while (builtIn.size + external.size < 2 * INCIDENTS.length && elapsedMs() < ALERT_WITHIN_MS) {
    await delay(POLL_MS);
    const lists = await Promise.all(cluster.clients.map((client) => client.alerts()));
    const firing = await firingIn(cluster);
    const seconds = Math.round(elapsedMs() / 1_000);
    for (const incident of INCIDENTS) {
      const { alert, tenant, prometheusAlert } = incident;
      const counts = lists.map((list) => list.filter(({ summary }) => alert.test(summary)).length);
      if (counts.some((count) => count > 1)) problems.push(`${incident.name} is listed twice`);
      if (counts.every((count) => count > 0) && !builtIn.has(incident))
        builtIn.set(incident, seconds);
      const fires = firing.some((of) => of.alertname === prometheusAlert && of.tenant === tenant);
      if (fires && !external.has(incident)) external.set(incident, seconds);
    }
  }
  return { builtIn, external };
}

/** Returns the incidents whose culprit is one click from the overview. */
async function followLinks({ nodes, key }: Cluster): Promise<ReadonlySet<Incident>> {
  await using browser = await openBrowser();
  const page = await browser.newPage({ viewport: { width: 1280, height: 900 } });
  const shoot = async (name: string): Promise<void> => {
    if (values.screenshots)
      await page.screenshot({ path: join(values.screenshots, `${name}.png`), fullPage: true });
  };
  const { url } = nodes[2];
  await page.goto(`${url}/#key=${key}`);
  await page.getByRole('region', { name: 'Tenants' }).waitFor();
  await page.getByRole('region', { name: 'alerts' }).waitFor();
  await page.getByRole('region', { name: 'failed turns' }).waitFor();
  await shoot('overview');
  const reached = new Set<Incident>();
  for (const incident of INCIDENTS) {
    try {
      await page.goto(`${url}/#/overview`);
      const alerts = page.getByRole('region', { name: 'alerts' });
      await alerts.getByRole('link', { name: incident.alert }).click();
      await page.waitForURL(incident.page);
      await page
        .getByRole('main')
        .getByText(incident.shows)
        .filter({ visible: true })
        .first()
        .waitFor();
      reached.add(incident);
    } catch (thrown) {
      problems.push(`${incident.name} has no link to its culprit: ${thrown.message}`);
    }
    await shoot(incident.name);
  }
  await page.goto(`${url}/#/nodes/n1`);
  await page.getByRole('region', { name: 'Supervision tree' }).waitFor();
  await shoot('node');
  return reached;
}

async function drill(): Promise<void> {
  await using stack = new AsyncDisposableStack();
  const cluster = await startCluster(stack);
  const { app, world } = await startTenants(stack, cluster);
  const minutes = Number(values['healthy-minutes']);
  await expectQuiet(cluster, minutes * 60_000);
  print(`${problems.length} alerts in ${minutes} healthy minutes with ${world.requests} requests`);

  const startMs = performance.now();
  world.hasIncidents = true;
  await Promise.all(INCIDENTS.map(({ tenant, start }) => start?.(app.tenant(tenant), world)));
  const { builtIn, external } = await timeAlerts(cluster, startMs);
  print(`\n${await cluster.cli('alerts')}\n${await cluster.cli('slo')}`);
  const reached = await followLinks(cluster);
  print('incident          all nodes  Prometheus  clicks');
  for (const incident of INCIDENTS) {
    const times = [builtIn, external].map((of) => of.get(incident));
    const cells = times.map((seconds) => (seconds ? `${seconds} s` : 'never').padStart(10));
    print(`${incident.name.padEnd(17)}${cells.join('  ')}  ${reached.has(incident) ? 1 : 'none'}`);
    if (times.includes(undefined)) problems.push(`${incident.name} had no alert in two minutes`);
  }
}

await drill();
for (const problem of new Set(problems)) print(`FAILED: ${problem}`);
process.exit(problems.length === 0 ? 0 : 1);
