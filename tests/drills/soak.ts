/**
 * `npm run drill -- soak`: Checks that every store and the memory level off. Three nodes with short
 * retention and small limits serve two tenants, while a node and a workflow are replaced again and again.
 * Afterwards no file may hold an input, and the audit archive must verify.
 *
 *     --period=60        the retention of everything, in seconds
 *     --seconds=1800     the duration
 *     --replace=6        how often the third node loses its disk, in turn after SIGTERM and SIGKILL
 *     --rate=3           runs per second
 *     --kinds=LIST       some kinds of orders (default: all)
 *     --per-run          keeps everything instead, and prints how much each order adds to each store
 *     --plot=FILE        where to write the SVG chart (default: beside the logs)
 *     --source=FOLDER    an installed package to test instead of the checkout
 *
 * Exits with 1 if a check fails.
 */
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { jetstreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { root } from '../../dev/run.ts';
import { startExternalNats } from '../support/external-nats.ts';
import { searchFolder } from '../support/marker-search.ts';
import {
  configurationFor,
  DEPLOYED,
  FAILURES,
  KINDS,
  MARKER,
  orderOf,
  reportOf,
  sourcesFor,
} from './soak/application.ts';
import { SoakCluster } from './soak/cluster.ts';
import { plot } from './soak/plot.ts';
import { measure, seriesOf, shown } from './soak/sizes.ts';

const folder = fs.mkdtempSync(join(tmpdir(), 'skein-soak-'));
const { values } = parseArgs({
  options: {
    period: { type: 'string', default: '60' },
    seconds: { type: 'string', default: '1800' },
    replace: { type: 'string', default: '6' },
    rate: { type: 'string', default: '3' },
    kinds: { type: 'string', default: KINDS.join() },
    'per-run': { type: 'boolean', default: false },
    plot: { type: 'string', default: join(folder, 'soak.svg') },
    source: { type: 'string', default: root },
  },
});
const SAMPLE_MS = 7_000;
/** Beyond the retention period, deletion waits for the copies of moved runs, which stay for three minutes. */
const ERASE_MS = 240_000;
/** The cached copies of moved actors stay for ten minutes. */
const ERASE_ACTORS_MS = 620_000;
/** Every partition has moved its log into segments after this long. */
const SNAPSHOT_MS = 620_000;
const durationMs = Number(values.seconds) * 1_000;
const archive = join(folder, 'archive');
const problems = [];
const print = (line) =>
  process.stderr.write(`${(performance.now() / 1_000).toFixed(0).padStart(5)} s  ${line}\n`);
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(2));

const service = createServer((_request, response) => response.end('done')).listen(0, '127.0.0.1');
await once(service, 'listening');
const host = `127.0.0.1:${service.address().port}`;
const nats = await startExternalNats((at) => [
  `jetstream { store_dir: "${at}", max_file_store: 2GB }`,
]);
const jsm = await jetstreamManager(await connect({ servers: nats.url }));
const flags = values['per-run']
  ? []
  : [
      ...['runs', 'failed-runs', 'actor-keys', 'audit', 'members'].flatMap((kept) => [
        `--keep-${kept}`,
        `${values.period}s`,
      ]),
      ...['--audit-archive', archive, '--journal-size', '64MiB'],
      ...['--stream-storage', 'nodes=8MiB,data=64MiB,log=64MiB,values=1MiB'],
    ];
const cluster = new SoakCluster({ folder, source: values.source, natsUrl: nats.url, flags });
await Promise.all([0, 1, 2].map((at) => cluster.start(at)));
const keys = await deploy();
print(`three nodes are ready; logs in ${folder}`);

const startedMs = performance.now();
const elapsed = () => (performance.now() - startedMs) / durationMs;
const waitFor = (share) => delay(Math.max(0, share - elapsed()) * durationMs);
const [runs, replacements, samples] = await Promise.all([
  placeOrders(),
  replaceNodes(),
  sample(),
  redeploy(),
]);
if (values['per-run']) await printCosts();
else {
  checkGrowth();
  await checkLeftovers();
}
await Promise.all([0, 1, 2].map((at) => cluster.stop(at, 'SIGTERM')));
await nats.close();
for (const problem of problems.slice(0, 30)) print(problem);
print(problems.length === 0 ? 'passed' : `${problems.length} checks failed`);
process.exit(problems.length === 0 ? 0 : 1);

/** Returns the API key of each tenant. */
async function deploy() {
  const key = await cluster.skein('keys', 'create', 'admin', '--role', 'admin');
  const { error } = await cluster.post('/config', { items: configurationFor(host) }, { key });
  if (error) throw new Error(JSON.stringify(error));
  for (const [name, text] of Object.entries(sourcesFor(host))) {
    fs.mkdirSync(dirname(join(folder, name)), { recursive: true });
    fs.writeFileSync(join(folder, name), text);
  }
  await cluster.skein('skills', 'add', ...DEPLOYED.map((name) => join(folder, name)));
  return [key, await cluster.skein('keys', 'create', 'other', '--tenant', 'other')];
}

async function placeOrders() {
  const kinds = values.kinds.split(',');
  const count = Math.round(Number(values.rate) * Number(values.seconds));
  const place = async (at) => {
    const input = orderOf(at, kinds[at % kinds.length]);
    const request = { key: keys[at % keys.length], id: input.id, first: at };
    const answer = await cluster.post('/runs?waitMs=30000', { skill: 'order', input }, request);
    const text = JSON.stringify(answer);
    if (FAILURES[input.kind]?.test(text) ?? answer.output === 'done') return;
    if (problems.push(`${input.id} (${input.kind}): ${text.slice(0, 600)}`) <= 10)
      print(problems.at(-1));
  };
  const placed = [];
  for (let at = 0; at < count; at++) {
    await waitFor(at / count);
    placed.push(place(at));
  }
  return (await Promise.all(placed)).length;
}

async function replaceNodes() {
  const times = [];
  for (let count = 1; count <= Number(values.replace); count++) {
    await waitFor(count / (Number(values.replace) + 1));
    times.push(elapsed());
    await cluster.stop(2, count % 2 ? 'SIGTERM' : 'SIGKILL');
    await cluster.start(2);
    // The query fills the cache of the other nodes' audit logs.
    await cluster.skein('audit', '--denied');
    print(`replaced a node, ${count} of ${values.replace}`);
  }
  return times;
}

/** Replaces a workflow with a new version twice in each period, and runs it. */
async function redeploy() {
  const count = values['per-run'] ? 0 : (2 * Number(values.seconds)) / Number(values.period);
  const file = join(folder, 'report.ts');
  for (let version = 0; version < count; version++) {
    await waitFor(version / count);
    fs.writeFileSync(file, reportOf(version));
    await cluster.skein('skills', 'add', file);
    if (version > 0) await cluster.skein('skills', 'remove', `report@1.0.${version - 1}`);
    const request = { key: keys[0], id: `report-${version}` };
    const answer = await cluster.post('/runs?waitMs=30000', { skill: 'report' }, request);
    if (answer.output !== version) problems.push(`${request.id}: ${JSON.stringify(answer)}`);
  }
}

async function sample() {
  const found = [];
  for (; elapsed() < 1; await delay(SAMPLE_MS)) {
    found.push({ at: elapsed(), sizes: await measure(jsm, cluster.nodes.slice(0, 2)) });
    if (found.length % 10 === 0) print(`${Math.round(100 * elapsed())} % done`);
  }
  return found;
}

async function printCosts() {
  print('waiting ten minutes for the snapshots');
  await delay(SNAPSHOT_MS);
  for (const [name, bytes] of Object.entries(await measure(jsm, cluster.nodes)))
    print(`${name.padEnd(20)} ${Math.round((bytes - (samples[0].sizes[name] ?? 0)) / runs)} bytes`);
}

function checkGrowth() {
  const series = seriesOf(samples);
  for (const { name, before, last, isLevel } of series) {
    print(`${name.padEnd(20)} middle third ${shown(before)}, last third ${shown(last)}`);
    if (!isLevel) problems.push(`${name} keeps growing`);
  }
  const title = `${runs.toLocaleString('en')} orders in ${Math.round(durationMs / 60_000)} minutes on three nodes, with a retention of ${values.period} s`;
  fs.writeFileSync(
    values.plot,
    plot({ title, series, times: samples.map(({ at }) => at), replacements }),
  );
  print(`${title}; the chart is ${values.plot}`);
}

async function checkLeftovers() {
  const holding = () =>
    cluster.nodes
      .flatMap(({ data }) => searchFolder(data, [MARKER]))
      .filter((hit) => !hit.endsWith('.partial'));
  if (holding().length === 0) problems.push('the search finds no inputs even before they expire');
  const expiryMs = performance.now() + Number(values.period) * 1_000;
  const hasTime = (hit) =>
    performance.now() < expiryMs + (hit.includes('actor-partitions') ? ERASE_ACTORS_MS : ERASE_MS);
  for (let left = holding(); left.length > 0 && left.every(hasTime); left = holding())
    await delay(SAMPLE_MS);
  problems.push(...holding().map((hit) => `a deleted input remains: ${hit}`));
  if (!(await cluster.skein('audit', '--archive', archive, '--json')))
    problems.push('the audit archive is empty');
  const members = await cluster.skein('members', '--json');
  if (members.match(/"isRunning"/g)?.length !== cluster.nodes.length)
    problems.push(`the roster has replaced nodes: ${members}`);
}
