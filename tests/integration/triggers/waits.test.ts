/** Waits for events on a real node, with every kind of publisher. */
import { createHmac } from 'node:crypto';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { encodeValue } from '../../../contracts/index.ts';
import { type App, connect } from '../../../entry/app.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { dataDir } from '../../support/skein-command.ts';
import { FULL, NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const workflows = join(import.meta.dirname, 'waiting-workflows');
const folder = dataDir();
const reported = [];
const tools = { report: (input, { callerContext }) => void reported.push([input, callerContext]) };
const cli = (...args: string[]) => skeinInProcess(args, folder.path);
let app: App;

beforeAll(async () => {
  const node = { threads: 1, control: true, http: { port: 0 }, log: { level: 'silent' } } as const;
  app = await connect({ dataDir: folder.path, workflows, tools, node });
}, 60_000);
afterAll(async () => {
  await app.close();
  folder.remove();
});

/** Starts a run, and returns it once it is suspended. */
async function waiting(name: string, match = {}, from = app, workflow = 'waits') {
  const run = await from.start(workflow, [name, match]);
  await until('the run waits', async () => (await run.status()).state === 'waiting');
  return run;
}

async function sendWebhook(id: string, payload: object): Promise<void> {
  const secret = 'the signing secret';
  const { url } = await app.webhooks.set('code', { event: 'push', scheme: 'github', secret });
  const body = JSON.stringify(payload);
  const headers = {
    'content-type': 'application/json',
    'x-github-event': 'push',
    'x-github-delivery': id,
    'x-hub-signature-256': `sha256=${createHmac('sha256', secret).update(body).digest('hex')}`,
  };
  expect((await fetch(url, { method: 'POST', body, headers })).status).toBe(200);
}
const lastDelivery = async () => (await app.webhooks.list({ deliveries: 1 }))[0].deliveries[0];

it('shows what a run waits for, and wakes it with an event of its own tenant only', async () => {
  await app.publish('reply', { ticket: { id: 7 }, text: 'stale' });
  const run = await waiting('reply', { 'ticket.id': 7 });
  expect((await run.status()).waitsFor).toEqual([
    { kind: 'event', name: 'reply', match: { 'ticket.id': 7 }, until: null },
  ]);
  expect((await cli('runs', 'show', run.id)).stdout).toContain('event reply with ticket.id = 7');
  await app.tenant('globex').configure();
  await app.tenant('globex').publish('reply', { ticket: { id: 7 }, text: 'foreign' });
  const reply = { ticket: { id: 7 }, at: new Date(5) };
  await app.publish('reply', reply);
  expect(await run.result()).toEqual(reply);
  expect(await cli('replay', run.id)).toMatchObject({ code: 0 });
});

it("a workflow's and an actor's event wakes runs, and starts subscribers with the caller's context", async () => {
  const runs = await Promise.all([1, 2].map((id) => waiting('reported', { id })));
  const context = { user: 'ada' };
  await (await app.start('publishes', ['reported', { id: 1 }], { context })).result();
  await app.actor('relay', 'one').call.publish([['reported', { id: 2 }]], { context });
  expect(await Promise.all(runs.map((run) => run.result()))).toEqual([{ id: 1 }, { id: 2 }]);
  await until('the subscribers have run', () => reported.length === 2);
  expect(reported.toSorted(([a], [b]) => a.id - b.id)).toEqual([
    [{ id: 1 }, context],
    [{ id: 2 }, context],
  ]);
});

it("the runs that an actor starts get an event that has overtaken the actor's outbox", async () => {
  await app.publish('early', 'stale');
  await app.actor('relay', 'one').call.startAndReply(8);
  const runs = await until('all runs have started', async () => {
    const { runs } = await app.runs.list({ labels: { by: 'relay' } });
    return runs.length === 8 && runs;
  });
  expect(await Promise.all(runs.map(({ id }) => app.run(id).result()))).toEqual(Array(8).fill(8));
});

it('children get an event that their parent has published while they were being created', async () => {
  expect(await (await app.start('replies', 6)).result()).toEqual(Array(6).fill(6));
});

it('a continuation looks back as far as the run that an event has started', async () => {
  const parts = [1, 0].map((at) => ['part', { at }]);
  await app.actor('relay', 'one').call.publish([...parts, ['whole', {}]]);
  const first = await until('it has started', async () =>
    (await app.runs.list({ workflow: 'collects' })).runs.at(-1),
  );
  expect(await app.run(first.id).result()).toEqual([{ at: 0 }, { at: 1 }]);
});

it('a fork does not look back to the event that has started the original', FULL, async () => {
  const [{ id }] = (await app.publish('asked')).runs;
  await app.publish('answer', 'old');
  await app.run(id).result();
  const { stdout } = await cli('fork', id, '--from', 'waitForEvent-1', '--json');
  expect(JSON.parse(stdout)).toMatchObject({ ok: true, value: null });
});

it("an actor's event keeps JSON that looks like the form of a Date", async () => {
  const run = await waiting('literal');
  const payload = { at: encodeValue(new Date(5)) };
  await app.actor('relay', 'one').call.publish([['literal', payload]]);
  expect(await run.result()).toEqual(payload);
});

it('a turn that fails publishes nothing', async () => {
  const run = await waiting('turn');
  const { publish } = app.actor('relay', 'one').call;
  await expect(publish([['turn', 'lost'], ['skein/run.failed']])).rejects.toMatchObject({
    code: 'ARGUMENT_INVALID',
  });
  await publish([
    ['turn', new Date(1)],
    ['turn', 'second'],
  ]);
  expect(await run.result()).toEqual(new Date(1));
});

it('a webhook delivery that reaches a wait is not dropped, even if the wait comes later', async () => {
  const first = await waiting('push', { ref: 'a' });
  await sendWebhook('d1', { ref: 'a' });
  expect([await first.result(), await lastDelivery()]).toMatchObject([
    { ref: 'a' },
    { outcome: 'accepted' },
  ]);
  const second = await waiting('push', { ref: 'b' }, app, 'waitsLater');
  await sendWebhook('d2', { ref: 'b' });
  expect(await lastDelivery()).toMatchObject({ outcome: 'dropped' });
  await second.signal('go');
  await second.result();
  expect(await lastDelivery()).toMatchObject({ outcome: 'accepted', event: { id: 'd2' } });
});

it('a wait fails, and does not hang, if its event is too large for it', async () => {
  const run = await waiting('push', { ref: 'c' });
  await sendWebhook('d3', { ref: 'c', text: 'x'.repeat(1_100_000) });
  await expect(run.result()).rejects.toThrow('more than ctx.waitForEvent can receive');
});

it('a failure event wakes a run', async () => {
  const run = await waiting('skein/run.failed', { workflow: 'fails' });
  const { id } = await app.start('fails', null);
  expect(await run.result()).toMatchObject({ runId: id, code: 'WORKFLOW_THREW' });
});

it('a retried run and a fork wait again', async () => {
  const run = await waiting('second-chance');
  await run.cancel();
  await expect(run.result()).rejects.toMatchObject({ code: 'RUN_CANCELLED' });
  await run.retry();
  await until('it waits', async () => (await run.status()).waitsFor[0]?.kind === 'event');
  await app.publish('second-chance', 'first');
  expect(await run.result()).toBe('first');
  // The command follows the fork to its end, and the fork sees only the events since its own start.
  let forked: { code: number; stdout: string } | undefined;
  void cli('fork', run.id, '--from', 'waitForEvent-1', '--json').then((ended) => {
    forked = ended;
  });
  await until('the fork has ended', () => app.publish('second-chance', 'next').then(() => forked));
  expect(JSON.parse(forked.stdout)).toMatchObject({ ok: true, value: 'next' });
});

it('the erasure of a run deletes the events that it has published', async () => {
  const later = await waiting('personal', {}, app, 'waitsLater');
  const publisher = await app.start('publishes', ['personal', 'erased']);
  await publisher.result();
  await app.erase({ run: publisher.id });
  await app.publish('personal', 'kept');
  await later.signal('go');
  expect(await later.result()).toBe('kept');
});

it('a deleted tenant leaves no event to a new one with its name', NIGHTLY, async () => {
  const open = async () => {
    await app.tenant('acme').configure();
    const { key } = await app.tenant('acme').createKey('shop');
    return connect({ url: app.url, key, workflows });
  };
  const first = await open();
  await waiting('never', {}, first);
  await first.publish('reply', 'old', { id: 'one' });
  await first.close();
  expect((await app.tenant('acme').delete()).remains.map(({ kind }) => kind)).not.toContain(
    'actor-type',
  );
  await using second = await open();
  const run = await waiting('reply', {}, second);
  await second.publish('reply', 'new', { id: 'one' });
  expect(await run.result()).toBe('new');
});

it('a workflow that publishes the event that starts it comes to an end', FULL, async () => {
  const run = await waiting('skein/run.failed', { workflow: 'loops' });
  await app.publish('again', 0);
  const { runId } = await run.result();
  expect(await app.run(runId).status()).toMatchObject({ input: 100 });
  await expect(app.run(runId).result()).rejects.toThrow('100 events that cause one another');
});

withNats.it('waits outlive the restarts of a cluster’s nodes', FULL, async () => {
  await using cluster = await NatsNodes.open();
  const options = { http: { port: 0 }, control: true };
  const names = ['a', 'b', 'c'];
  const nodes = [];
  for (const name of names) nodes.push(await cluster.start(name, options));
  const created = await skeinInProcess(
    ['keys', 'create', 'ops', '--role', 'admin'],
    cluster.dataDir('a'),
  );
  await using admin = await connect({ url: nodes[0].httpUrl, key: created.stdout.trim() });
  await admin.tenant('acme').configure();
  const { key } = await admin.tenant('acme').createKey('shop');
  await using shop = await connect({ url: nodes[0].httpUrl, key, workflows });
  const ids = Array.from({ length: 12 }, (_, id) => id);
  const runs = await Promise.all(ids.map((id) => waiting('reply', { id }, shop)));
  for (const [at, name] of ['b', 'c'].entries()) {
    const events = ids.filter((id) => id % 2 === at).map((id) => ['reply', { id }]);
    await shop.actor('relay', name).call.publish(events);
    await cluster.stop(name);
    await cluster.start(name, options);
  }
  expect(await Promise.all(runs.map((run) => run.result()))).toEqual(ids.map((id) => ({ id })));
});
