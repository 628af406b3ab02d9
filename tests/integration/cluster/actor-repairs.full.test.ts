/** Repairs of an embedding program's actors, also across a restart and a failover. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, expect, it } from 'vitest';
import { defineVirtualActor } from '../../../cluster/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { defineDurableActor } from '../../../entry/actor.ts';
import { startNode } from '../../../entry/start.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { startTestNats } from '../../support/nats.ts';
import { dataDir } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const OPERATOR = { tenant: 'default', isOperator: true };
const root = dataDir();
const closers = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

let gate = Promise.withResolvers<void>();
let isWaiting = false;
const till = defineDurableActor({
  kind: 'till',
  state: () => ({ booked: [] }),
  methods: {
    read: (state) => state.booked,
    book: (state, entry) => void state.booked.push(entry),
    slow: async (state) => {
      isWaiting = true;
      await gate.promise;
      state.booked.push('slow');
    },
    forward: (_, { kind = 'till', to, entry }, ctx) => ctx.send(kind, to, 'book', entry),
  },
});

async function start(name: string, more = {}) {
  const options = { dataDir: join(root.path, name), threads: 1, log: { level: 'silent' }, ...more };
  const node = valueIn(await startNode(options));
  closers.push(() => node.close());
  valueIn(await node.actors.register(till, { expose: true }));
  return node;
}
const repair = async (node, key, request, kind = 'till') =>
  valueIn(await node.actorRepairs.repair(OPERATOR, { kind, key }, request, 'ada'));
const call = (node, key) => node.actors.actor('till', key).call;

async function expectPausedWorkToSurvive(first, next) {
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  for (const key of keys) {
    await repair(first, key, { action: 'pause' });
    await repair(first, key, { action: 'replaceState', state: { booked: [0] } });
    await call(first, 'sender').forward({ to: key, entry: 1 });
  }
  await first.close();
  const second = await next();
  for (const key of keys) {
    await expect(call(second, key).read()).rejects.toThrow('is paused');
    await repair(second, key, { action: 'resume' });
  }
  for (const key of keys)
    await until(
      `${key} has its message`,
      async () => `${await call(second, key).read()}` === '0,1',
    );
}

it('keeps a pause, a replaced state and the waiting messages across a restart', async () => {
  await expectPausedWorkToSurvive(await start('one'), () => start('one'));
});

withNats.it('keeps them when the partitions move to another node', async () => {
  const nats = await startTestNats();
  closers.push(() => nats.close());
  const joinSecretFile = join(root.path, 'secret');
  writeFileSync(joinSecretFile, 'the-join-secret-of-the-actor-repairs-test', { mode: 0o600 });
  const cluster = { natsUrl: nats.url, joinSecretFile };
  const [first, second] = [await start('a', { cluster }), await start('b', { cluster })];
  await until('the nodes see each other', () => first.members.names().length === 2);
  await expectPausedWorkToSurvive(first, async () => second);
});

it('lets a running turn finish, and does not let it overwrite the new state', async () => {
  const node = await start('running');
  gate = Promise.withResolvers();
  const slow = call(node, 'k').slow();
  await until('the turn is running', () => isWaiting);
  const queued = expect(call(node, 'k').book('queued')).rejects.toThrow('is paused');
  const replaced = repair(node, 'k', { action: 'replaceState', state: { booked: ['new'] } });
  await repair(node, 'k', { action: 'pause' });
  gate.resolve();
  await Promise.all([slow, replaced, queued]);
  await repair(node, 'k', { action: 'resume' });
  expect(await call(node, 'k').read()).toEqual(['new']);
});

it('lists a message that cannot be delivered under its sender, also after a restart, and discards it', async () => {
  const first = await start('undelivered');
  await call(first, 'f').forward({ kind: 'ghost', to: 'g', entry: 1 });
  await first.close();
  const { actorRepairs } = await start('undelivered');
  const sender = { kind: 'till', key: 'f' };
  const failing = async (viewer = OPERATOR) =>
    valueIn(await actorRepairs.failing(viewer, sender)).failing;
  const skein = (...args: string[]) =>
    skeinInProcess(['actors', ...args], join(root.path, 'undelivered'));
  const listed = await until('the message is listed', async () => (await failing())[0]);
  expect(listed).toMatchObject({ ...sender, method: 'book', to: { kind: 'ghost', key: 'g' } });
  expect(await failing({ ...OPERATOR, tenant: 'rival' })).toEqual([]);
  expect((await skein('failing', 'till', 'f')).stdout).toContain('book, undelivered to ghost g');
  expect((await skein('discard', 'till', 'f', '--message', listed.id)).stdout).toContain(
    'Discarded 1',
  );
  expect(await failing()).toEqual([]);
});

it("keeps a customer from repairing an actor that has the operator's code", async () => {
  const { actorRepairs } = await start('customer');
  const customer = { tenant: 'default', isOperator: false };
  const request = { action: 'replaceState', state: {} };
  expect(
    await actorRepairs.repair(customer, { kind: 'till', key: 'k' }, request, 'eve'),
  ).toMatchObject({
    error: { code: 'ROLE_MISSING' },
  });
});

it('replaces a state that no longer migrates, so that its actor can be activated', async () => {
  const { virtual, actorRepairs } = await start('migration');
  const receive = { add: (state) => ++state.count };
  const before = defineVirtualActor({ kind: 'tally', initial: () => ({ count: 0 }), receive });
  valueIn(await virtual.register(before));
  await virtual.get(before, 'k').ask('add');
  await virtual.unregister('tally');
  const after = { ...before, version: 2, migrations: { 2: () => JSON.parse('{') } };
  valueIn(await virtual.register(after));
  const add = () => virtual.get(after, 'k').ask('add');
  expect(await add()).toMatchObject({ error: { code: 'VIRTUAL_MIGRATION_FAILED' } });
  await repair({ actorRepairs }, 'k', { action: 'replaceState', state: { count: 7 } }, 'tally');
  expect(await add()).toEqual({ kind: 'answered', value: 8 });
});
