import { createHmac, hash } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { type App, connect } from '../../../entry/app.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { dataDir } from '../../support/skein-command.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const SECRET = 'the signing secret';
const workflows = join(import.meta.dirname, 'push-workflows');
const folder = dataDir();
afterAll(folder.remove);

const setWebhook = (app: App) =>
  app.webhooks.set('code', {
    event: 'github.{type}',
    scheme: 'github',
    secret: SECRET,
    headers: ['X-GitHub-Hook-ID'],
  });

/** Sends a push of about this size as GitHub does, and returns the status and what the workflow should return. */
async function sendPush(url: string | URL, id: string, bytes: number, isForm: boolean) {
  const commits = Array.from({ length: Math.floor(bytes / (isForm ? 191 : 124)) }, (_, at) => ({
    id: hash('sha1', `${at}`),
    message: 'Fix the "total" in the café',
    added: ['src/a.ts', 'src/b.ts'],
  }));
  const payload = JSON.stringify({ commits });
  const body = isForm ? `${new URLSearchParams({ payload })}` : payload;
  const headers = {
    'content-type': isForm ? 'application/x-www-form-urlencoded' : 'application/json',
    'x-github-event': 'push',
    'x-github-delivery': id,
    'x-github-hook-id': '17',
    'x-hub-signature-256': `sha256=${createHmac('sha256', SECRET).update(body).digest('hex')}`,
  };
  const { status } = await fetch(url, { method: 'POST', body, headers });
  return {
    status,
    expected: {
      count: commits.length,
      last: commits.at(-1),
      headers: { 'x-github-hook-id': '17' },
    },
  };
}

async function resultOf(app: App, id: string): Promise<unknown> {
  await until(
    'the run has started',
    async () => (await app.waitingEvents()).events.length === 0,
    60_000,
  );
  const { runs } = await app.publish('github.push', null, { id });
  return app.run(runs[0].id).result();
}

it("a workflow gets a push that exceeds its default input, and the tenant sees each request's fate", async () => {
  const node = { threads: 1, http: { port: 0 }, log: { level: 'error' } } as const;
  await using app = await connect({ dataDir: folder.path, workflows, node });
  const { url } = await setWebhook(app);
  // Some senders append a slash to a URL.
  const { status, expected } = await sendPush(`${url}/`, 'd1', 3_000_000, true);
  expect([status, await resultOf(app, 'd1')]).toEqual([200, expected]);
  const compressed = await fetch(url, {
    method: 'POST',
    body: '{}',
    headers: { 'content-encoding': 'gzip' },
  });
  expect(compressed.status).toBe(400);
  expect((await app.webhooks.list({ deliveries: 5 }))[0].deliveries).toMatchObject([
    { outcome: 'refused', code: 'ARGUMENT_INVALID', reason: expect.stringContaining('gzip') },
    { outcome: 'accepted', event: { name: 'github.push', id: 'd1' } },
  ]);
});

withNats.it(
  'each node of a cluster takes a push of 25 MB, and lists the deliveries until the tenant is deleted',
  { ...NIGHTLY, timeout: 300_000 },
  async () => {
    await using cluster = await NatsNodes.open();
    const options = { http: { port: 0 }, control: true };
    const first = await cluster.start('first', options);
    const second = await cluster.start('second', options);
    const created = await skeinInProcess(
      ['keys', 'create', 'ops', '--role', 'admin'],
      cluster.dataDir('first'),
    );
    await using admin = await connect({ url: first.httpUrl, key: created.stdout.trim() });
    await admin.tenant('acme').configure();
    const { key } = await admin.tenant('acme').createKey('shop');
    await using app = await connect({ url: first.httpUrl, key, workflows });
    const { pathname } = new URL((await setWebhook(app)).url);
    for (const [at, { httpUrl }] of [first, second].entries()) {
      const { status, expected } = await sendPush(
        new URL(pathname, httpUrl),
        `d${at}`,
        25_000_000,
        at === 1,
      );
      expect([status, await resultOf(app, `d${at}`)]).toEqual([200, expected]);
    }
    expect((await sendPush(new URL(pathname, first.httpUrl), 'd2', 28_000_000, false)).status).toBe(
      400,
    );
    await using other = await connect({ url: second.httpUrl, key });
    expect((await other.webhooks.list({ deliveries: 5 }))[0].deliveries).toMatchObject([
      { outcome: 'refused', reason: expect.stringContaining('26214400 bytes') },
      { event: { id: 'd1' } },
      { event: { id: 'd0' } },
    ]);
    await admin.tenant('acme').delete();
    await admin.tenant('acme').configure();
    await admin.tenant('acme').webhooks.set('code', { event: 'a', scheme: 'github' });
    expect((await admin.tenant('acme').webhooks.list({ deliveries: 5 }))[0].deliveries).toEqual([]);
  },
);
