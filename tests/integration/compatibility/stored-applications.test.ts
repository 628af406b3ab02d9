/** Opens the tenants that a release left at work. dev/data-fixtures/applications.ts wrote the fixtures. */
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import {
  CRM,
  CRM_TOKEN,
  filesOf,
  SCHEDULES,
  WEBHOOK_SECRET,
} from '../../../dev/data-fixtures/application-code.ts';
import { connect } from '../../../entry/app.ts';
import { startNode } from '../../../entry/start.ts';
import { portsAt, unzip } from '../../support/data-fixtures.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const FIXTURES = join(import.meta.dirname, '../../fixtures/applications');
/** Each schedule and reminder of the fixtures has come due by then. */
const LATER_MS = 90 * 60_000;

async function open(fixture: string, options: object) {
  const dataDir = join(unzip(join(FIXTURES, `${fixture}.zip`)), 'data');
  const facts = JSON.parse(fs.readFileSync(join(FIXTURES, `${fixture}.json`), 'utf8'));
  const settings = { dataDir, threads: 1, warmHosts: 0, http: { port: 0 }, ...options };
  const node = valueIn(await startNode(settings, portsAt(facts.endedAtMs + LATER_MS)));
  onTestFinished(() => node.close());
  const notes: string[] = [];
  const tools = {
    note: { isPublic: true, run: (text, { tenant }) => notes.push(`${tenant}: ${text}`) },
    importRows: { isPublic: true, effects: 'idempotent', run: (_, { progress }) => progress },
  };
  const url = node.httpUrl;
  const app = await connect({ url, key: facts.platformKey, name: 'platform', tools });
  onTestFinished(() => app.close());
  const acme = await connect({ url, key: facts.tenantKey });
  onTestFinished(() => acme.close());
  const noted = (text: string) => until(`${text} is noted`, () => notes.includes(text));
  return { ...facts, url, app, acme, notes, noted };
}

async function finish(tenant, id: string) {
  await tenant.run(id).signal('go');
  return tenant.run(id).result();
}

async function expectTenants({ app, acme, deployments }) {
  expect(await Array.fromAsync(app.tenants())).toEqual(
    expect.arrayContaining([
      expect.objectContaining({ name: 'acme' }),
      expect.objectContaining({ name: 'busy' }),
    ]),
  );
  await expect(app.tenant('frozen').start('hello')).rejects.toMatchObject({
    code: 'TENANT_SUSPENDED',
  });
  expect(await acme.deployments.list()).toMatchObject(deployments);
  expect(await finish(acme, 'of-version-1')).toBe('version 1');
  await acme.start('order', undefined, { id: 'new' });
  expect(await finish(acme, 'new')).toBe('version 2');
}

async function expectSecret({ acme }) {
  const received = [];
  const crm = createServer(({ headers }, response) => {
    received.push(headers.authorization);
    response.end();
  });
  await once(crm.listen(CRM.port, CRM.address), 'listening');
  onTestFinished(() => void crm.close().closeAllConnections());
  await finish(acme, 'with-secret');
  expect(received).toEqual([CRM_TOKEN]);
}

async function expectTriggers({ app, acme, url, webhookPath, notes, noted }) {
  for (const name of Object.keys(SCHEDULES)) if (name !== 'paused') await noted(`acme: ${name}`);
  expect(await acme.schedules.get('paused')).toMatchObject({ isPaused: true, last: null });

  for (const [id, body] of [
    ['first', '"repeated"'],
    ['second', '"fresh"'],
  ]) {
    const signature = createHmac('sha256', WEBHOOK_SECRET).update(body).digest('hex');
    const headers = { 'content-type': 'application/json', 'x-signature': signature, 'x-id': id };
    expect((await fetch(url + webhookPath, { method: 'POST', headers, body })).status).toBe(200);
  }
  await noted('acme: fresh');
  expect(notes).not.toContain('acme: repeated');

  const busy = app.tenant('busy');
  expect((await busy.waitingEvents()).events).toHaveLength(2);
  await finish(busy, 'holder');
  await noted('busy: second event');
  expect(notes.filter((note) => note.startsWith('busy'))).toEqual([
    'busy: first event',
    'busy: second event',
  ]);
}

async function expectStreams({ acme }) {
  await finish(acme, 'open-stream');
  for (const id of ['open-stream', 'finished-stream']) {
    const events = await Array.fromAsync(acme.run(id).stream());
    expect(events.map(({ payload }) => payload)).toEqual(['one', { two: 2 }, 'three']);
  }
}

async function expectActors({ acme }) {
  for (const [key, tea] of Object.entries({ migrated: 2, unmigrated: 1 })) {
    const read = () => acme.actor('cart', key).call.read();
    await until(`the reminder of ${key} has fired`, async () => (await read()).reminded > 0);
    expect(await read()).toEqual({ items: { tea }, reminded: 1 });
  }
}

/** The records of format 5 do not say which fields their code had. */
async function expectNewField({ acme }) {
  const files = filesOf(2);
  await acme.deploy({
    name: 'shop',
    files: {
      ...files,
      'cart.ts': files['cart.ts'].replace('items: {}, reminded: 0', '$&, limit: 20'),
    },
  });
  expect(await acme.actor('cart', 'migrated').call.read()).toMatchObject({
    items: { tea: 2 },
    limit: 20,
  });
}

async function expectWhole(fixture: string, options = {}): Promise<void> {
  const opened = await open(fixture, options);
  const parts = [expectTenants, expectSecret, expectTriggers, expectStreams, expectActors];
  await Promise.all(parts.map((part) => part(opened)));
  expect(await opened.acme.run('long-call').result()).toEqual({ page: 3 });
  await expectNewField(opened);
}

describe.each(['454d930a'])('the tenants of %s open whole', { timeout: 240_000 }, (commit) => {
  it('on a node that was killed', () => expectWhole(`${commit}-standalone`));
  withNats.it('in a cluster', FULL, () =>
    expectWhole(`${commit}-cluster`, { cluster: { name: 'shop' } }),
  );
});
