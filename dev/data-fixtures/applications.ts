/**
 * Writes tests/fixtures/applications/COMMIT-MODE.zip and .json: the data directory of a release with tenants and
 * their deployments, secrets, schedules, waiting events, webhooks, streams, long calls and migrated actors.
 * It needs 454d930a or later.
 *
 *     node --conditions=skein-source dev/data-fixtures/applications.ts CHECKOUT standalone|cluster
 *
 * The directory of the standalone node is copied while it runs, as a kill would leave it. Its keys are throwaway test keys.
 */
import { execFileSync } from 'node:child_process';
import { createHmac } from 'node:crypto';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { valueIn } from '../../contracts/index.ts';
import type { ToolContext } from '../../entry/workflow.ts';
import { CRM_HOST, CRM_TOKEN, filesOf, SCHEDULES, WEBHOOK_SECRET } from './application-code.ts';
import { archive } from './archive.ts';
import { type Answer, Release, waitFor } from './release.ts';

const [given, mode = ''] = process.argv.slice(2);
if (given === undefined || !['standalone', 'cluster'].includes(mode)) {
  console.error('Usage: node dev/data-fixtures/applications.ts CHECKOUT standalone|cluster');
  process.exit(2);
}
const checkout = resolve(given);
const commit = execFileSync('git', ['-C', checkout, 'rev-parse', 'HEAD']).toString().slice(0, 8);
const load = (file: string): Promise<Answer> => import(pathToFileURL(join(checkout, file)).href);
const [{ startNode }, { connect }] = [await load('entry/index.ts'), await load('entry/app.ts')];

const tools = {
  note: { isPublic: true, run: (input: unknown) => input },
  importRows: {
    isPublic: true,
    effects: 'idempotent',
    run: (_: unknown, ctx: ToolContext) => {
      ctx.heartbeat({ page: 3 });
      return new Promise((done) => ctx.signal.addEventListener('abort', done));
    },
  },
};
const offers = { tools: Object.keys(tools), privateHosts: [CRM_HOST] };

async function suspended(tenant: Answer, workflow: string, id: string, input?: unknown) {
  const run = await tenant.start(workflow, input, { id });
  await waitFor(`${id} is suspended`, async () => (await run.status()).state === 'waiting');
}

/** `acme` has two versions, with an open run and an actor's state of the first. */
async function storeCode(acme: Answer): Promise<void> {
  await acme.deploy({ name: 'shop', files: filesOf(1) });
  await suspended(acme, 'order', 'of-version-1');
  for (const key of ['migrated', 'unmigrated']) await acme.actor('cart', key).call.add('tea');
  await acme.deploy({ name: 'shop', files: filesOf(2) });
  await acme.actor('cart', 'migrated').call.add('tea');
}

/** Returns the path of the webhook, which has had one delivery. */
async function storeTriggers(acme: Answer, url: string): Promise<string> {
  for (const [name, schedule] of Object.entries(SCHEDULES))
    await acme.schedules.set(name, schedule);
  await acme.schedules.pause('paused');
  const webhook = { event: 'order.paid', scheme: 'hmac', secret: WEBHOOK_SECRET, idHeader: 'X-Id' };
  const { pathname } = new URL((await acme.webhooks.set('payments', webhook)).url);
  const body = '"delivered"';
  const signature = createHmac('sha256', WEBHOOK_SECRET).update(body).digest('hex');
  const headers = { 'content-type': 'application/json', 'x-signature': signature, 'x-id': 'first' };
  const { status } = await fetch(`${url}${pathname}`, { method: 'POST', headers, body });
  if (status !== 200) throw new Error(`The webhook answered with status ${status}.`);
  return pathname;
}

/** The only run that `busy` may have at once keeps its events waiting. */
async function storeWaitingEvents(busy: Answer): Promise<void> {
  await busy.configure({ offers, runsAtOnce: 1 });
  await busy.deploy({ name: 'shop', files: filesOf(2) });
  await suspended(busy, 'order', 'holder');
  for (const id of ['first event', 'second event']) await busy.publish('order.paid', id, { id });
}

async function store(app: Answer, node: Answer) {
  const acme = app.tenant('acme');
  await acme.configure({ offers, runsPerSecond: 500 });
  await acme.secrets.set('crm', { value: CRM_TOKEN, hosts: [CRM_HOST], plain: true });
  const { key: tenantKey } = await acme.createKey('editor', { role: 'runner' });
  await storeCode(acme);
  const webhookPath = await storeTriggers(acme, node.httpUrl);
  await suspended(acme, 'sync', 'with-secret');
  await suspended(acme, 'answer', 'open-stream', 'wait');
  await (await acme.start('answer', null, { id: 'finished-stream' })).result();
  await storeWaitingEvents(app.tenant('busy'));
  await app.tenant('frozen').configure({});
  await app.tenant('frozen').suspend();
  const { id: runId } = await (
    await acme.start('import', 'orders.csv', { id: 'long-call' })
  ).status();
  await waitFor('the progress of the long call is stored', async () =>
    JSON.stringify(await node.query({ kind: 'run', run: runId })).includes('"page":3'),
  );
  return { tenantKey, webhookPath, deployments: await acme.deployments.list() };
}

using temporary = fs.mkdtempDisposableSync(join(tmpdir(), 'skein-fixture-'));
const folder = temporary.path;
// A run records the working directory.
process.chdir(folder);
const { key: platformKey } = await new Release(checkout, folder).ask(
  ...['keys', 'create', 'platform', '--role', 'admin', '--data', 'data'],
  ...['--tools', '*', '--tool-tenants', '*'],
);
const node: Answer = valueIn(
  await startNode({
    dataDir: join(folder, 'data'),
    threads: 1,
    log: { level: 'silent', format: 'json' },
    http: { port: 0 },
    publicUrl: 'https://skein.example.com',
    ...(mode === 'cluster' && { cluster: { name: 'shop' } }),
  }),
);
try {
  const app = await connect({ url: node.httpUrl, key: platformKey, name: 'platform', tools });
  const facts = await store(app, node);
  const whileRunning = mode === 'standalone' ? archive(folder) : undefined;
  await app.close();
  await node.close();
  const target = join(import.meta.dirname, `../../tests/fixtures/applications/${commit}-${mode}`);
  fs.writeFileSync(`${target}.zip`, whileRunning ?? archive(folder));
  const text = JSON.stringify({ endedAtMs: Date.now(), platformKey, ...facts }, null, 2);
  fs.writeFileSync(`${target}.json`, `${text}\n`);
  console.log(`Wrote ${target}.zip and .json.`);
} finally {
  await node.close();
}
