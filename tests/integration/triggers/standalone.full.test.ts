import { createHmac } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type App, connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { until } from '../../support/until.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'skein-triggers-'));
const workflows = join(import.meta.dirname, 'workflows');
const open = () =>
  connect({ dataDir, node: { threads: 1, http: { port: 0 }, log: { level: 'error' } } });
let app: App;
let key: string;
const acme = () => app.tenant('acme');
const runsWith = async (label: string) =>
  (await new SkeinClient({ url: app.url, key }).statistics({ label })).total.runs;

beforeAll(async () => {
  app = await open();
  await acme().configure();
  await app.tenant('globex').configure();
  ({ key } = await acme().createKey('shop'));
  await (await connect({ url: app.url, key, workflows })).close();
}, 60_000);
afterAll(async () => {
  await app.close();
  rmSync(dataDir, { recursive: true });
});

it("an event starts its own tenant's subscribers once, although one rejects the input", async () => {
  const input = { at: new Date(5), total: 12n };
  const first = await acme().publish('order.paid', input, { id: 'order 1' });
  const [strict, sync] = first.runs.map(({ id }) => acme().run(id));
  await expect(strict.result()).rejects.toThrow('never valid');
  expect(await sync.result()).toEqual({ input, event: { name: 'order.paid', id: 'order 1' } });
  expect(await acme().publish('order.paid', 'other', { id: 'order 1' })).toEqual(first);
  expect(await runsWith('skein/event-id=order 1')).toBe(2);
  expect((await app.tenant('globex').publish('order.paid', input, { id: 'order 1' })).runs).toEqual(
    [],
  );
  await expect(acme().publish('no name')).rejects.toMatchObject({ code: 'ARGUMENT_INVALID' });
  await expect(acme().publish('big', 'x'.repeat(2 ** 20))).rejects.toMatchObject({
    code: 'ARGUMENT_INVALID',
  });
});

it('a webhook publishes a signed request once', async () => {
  const secret = 'the signing secret';
  const { url } = await acme().webhooks.set('pay:1', {
    event: 'order.{type}',
    scheme: 'github',
    secret,
  });
  const body = String.raw`{ "total": 12, "id": 820982911946154508, "note": "\ud83d\ude00 \\ud83d \ud83d" }`;
  const send = async (signedWith: string) => {
    const headers = {
      'content-type': 'application/json',
      'x-github-event': 'paid',
      'x-github-delivery': 'd1',
      'x-hub-signature-256': `sha256=${createHmac('sha256', signedWith).update(body).digest('hex')}`,
    };
    return (await fetch(url, { method: 'POST', body, headers })).status;
  };
  expect([await send('wrong'), await runsWith('skein/event-id=d1')]).toEqual([403, 0]);
  expect([await send(secret), await send(secret)]).toEqual([200, 200]);
  const { runs } = await acme().publish('order.paid', null, { id: 'd1' });
  expect(await runsWith('skein/event-id=d1')).toBe(2);
  expect(await acme().run(runs[1].id).result()).toMatchObject({
    input: { total: 12, id: '820982911946154508', note: '😀 \\ud83d \ufffd' },
  });
  expect(await acme().webhooks.list()).toEqual([
    { id: 'pay:1', url, event: 'order.{type}', scheme: 'github', hasSecret: true },
  ]);
  expect(await app.tenant('globex').webhooks.list()).toEqual([]);
  await acme().webhooks.delete('pay:1');
  expect(await send(secret)).toBe(404);
});

it('a schedule belongs to its tenant, and starts nothing during a suspension', async () => {
  const { schedules } = acme();
  const options = { workflow: 'sync', every: '1s', input: new Date(7) };
  await expect(app.tenant('globex').schedules.set('tick', options)).rejects.toMatchObject({
    code: 'SKILL_NOT_FOUND',
  });
  expect((await schedules.set('tick', options)).definition).toEqual(options);
  await expect(app.tenant('globex').schedules.pause('tick')).rejects.toMatchObject({
    code: 'SCHEDULE_NOT_FOUND',
  });
  await until('a run', async () => (await schedules.get('tick')).last?.state === 'succeeded');
  await acme().suspend();
  const { skipped, last } = await schedules.get('tick');
  await until('two skips', async () => (await schedules.get('tick')).skipped >= skipped + 2);
  expect((await schedules.list()).schedules).toMatchObject([{ last: { run: last.run } }]);
  await expect(acme().publish('order.paid')).rejects.toMatchObject({ code: 'TENANT_SUSPENDED' });
  await acme().resume();
  const paused = await schedules.pause('tick');
  const extra = await new SkeinClient({ url: app.url, key }).triggerSchedule('tick');
  expect(extra.last.run).not.toBe(paused.last.run);
  expect(await acme().run(extra.last.run).result()).toEqual({ input: new Date(7) });
  await schedules.delete('tick');
}, 30_000);

it('an extra run of a schedule starts although the previous one is unfinished', async () => {
  const { schedules } = acme();
  await schedules.set('extra', { workflow: 'held', every: '30d', overlap: 'skip' });
  const { key } = await acme().createKey('extra');
  const client = new SkeinClient({ url: app.url, key });
  const runs = new Set<string>();
  for (const _ of [1, 2]) runs.add((await client.triggerSchedule('extra')).last.run);
  expect(runs.size).toBe(2);
  for (const id of runs) {
    await acme().run(id).cancel();
    await expect(acme().run(id).result()).rejects.toMatchObject({ code: 'RUN_CANCELLED' });
  }
  await schedules.delete('extra');
});

it('events and schedules that wait for a quota start after a restart', async () => {
  await acme().configure({ runsAtOnce: 1 });
  await acme().start('held', null, { id: 'held' });
  const { runs } = await acme().publish('order.paid', 1, { id: 'late' });
  expect(runs[1]).toMatchObject({ state: 'waiting', error: { code: 'QUOTA_EXCEEDED' } });
  await acme().schedules.set('late', { workflow: 'sync', every: '2s' });
  await app.close();
  app = await open();
  await acme().run('held').signal('go');
  await until(
    'the event has its runs',
    async () => (await runsWith('skein/event-id=late')) === 2,
    30_000,
  );
  await until('the schedule has a run', async () => (await runsWith('schedule=late')) > 0, 30_000);
}, 90_000);
