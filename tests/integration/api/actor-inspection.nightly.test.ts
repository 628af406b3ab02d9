/** Listing and inspecting actors through the HTTP API: what each tenant and role sees, on any node. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { ACTOR_INSPECTION_OPERATIONS } from '../../../api/http/actor-inspection.ts';
import { ApiKeys, startHttpServer } from '../../../api/http/index.ts';
import { startControlServer } from '../../../api/index.ts';
import { defineVirtualActor } from '../../../cluster/index.ts';
import { checker, valueIn } from '../../../contracts/index.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { startNode } from '../../../entry/start.ts';
import { realPorts } from '../../../host/index.ts';
import type { NodeOptions, SkeinNode } from '../../../runtime/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const vault = defineVirtualActor({
  kind: 'vault',
  initial: () => ({ secret: '' }),
  receive: {
    keep: (state, secret: string, ctx) => {
      state.secret = secret;
      ctx.storage?.put('copy', secret);
      ctx.publish?.('kept', null);
      ctx.send?.({ kind: 'vault', key: ctx.key }, 'refuse', { why: 'locked' });
    },
    refuse: (_state, { why }: { why: string }) => {
      throw new Error(`the vault is ${why}`);
    },
  },
});

async function start(cluster?: NodeOptions['cluster'], ownConfig = false) {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-inspect-'));
  const node = valueIn(await startNode({ dataDir, threads: 1, cluster, ownConfig }));
  const control = valueIn(await startControlServer(node, dataDir));
  const keys = new ApiKeys(dataDir, realPorts);
  const place = { dataDir, host: '127.0.0.1', port: 0, extensions: [] };
  const server = valueIn(await startHttpServer({ ...place, keys, ports: realPorts, version: '1' }));
  onTestFinished(async () => {
    await server.close();
    await control.close();
    await node.close();
    rmSync(dataDir, { recursive: true, force: true });
  });
  const clientOf = (tenant: string, role: 'reader' | 'runner' | 'operator') => {
    const key = valueIn(
      keys.create({ name: `${role} of ${tenant}`, tenant, role, expiresAtMs: null }),
    );
    return new SkeinClient({ url: server.url, key });
  };
  const clients = {
    ada: clientOf('ada', 'reader'),
    eve: clientOf('eve', 'runner'),
    operator: clientOf('ada', 'operator'),
  };
  return { node, ...clients };
}

async function storeActors(node: SkeinNode): Promise<void> {
  valueIn(await node.register(valueIn(await loadSkillPackage('examples/skills/basket'))));
  valueIn(await node.virtual.register(vault));
  const baskets = [
    ['ada', 'b/1 ü'],
    ['ada', 'b/2'],
    ['ada', 'a'],
    ['ada2', 'a'],
    ['eve', 'z'],
  ];
  for (const [tenant = '', key = ''] of baskets) {
    const payload = { item: `tea of ${tenant}`, count: 1 };
    const message = { skill: 'basket', tenant, key, type: 'add', payload, timeoutMs: 60_000 };
    valueIn(await node.actors.ask({ ...message, idempotencyKey: 'first' }));
  }
  const kept = await node.virtual.get(vault, 'ada/7').ask('keep', 'gold', { timeoutMs: 60_000 });
  expect(kept.kind).toBe('answered');
}

function expectSchema(id: string, answer: unknown): void {
  const schema = ACTOR_INSPECTION_OPERATIONS.find((each) => each.id === id)?.answer;
  expect(schema && checker(schema)(answer)).toMatchObject({ ok: true });
}

async function expectViews(
  { ada, eve, operator }: Awaited<ReturnType<typeof start>>,
  host: string,
): Promise<void> {
  const hosted = { hosts: [host], overloaded: null };
  expect(await ada.actorTypes()).toEqual({
    types: [{ kind: 'basket', hasTenants: true, ...hosted, active: 3, load: null }],
    unavailable: [],
  });
  const all = await operator.actorTypes();
  expectSchema('listActorTypes', all);
  expect(all.types).toMatchObject([
    { kind: 'basket', active: 3, load: { active: 5, turns: 5, queued: 0 } },
    { kind: 'vault', hasTenants: false, ...hosted, active: 1 },
  ]);

  const keysOf = async (client: SkeinClient, kind: string, options = {}) => {
    const page = await client.storedActors(kind, options);
    expectSchema('listStoredActors', page);
    return [page.actors.map(({ key }) => key), page.next];
  };
  expect(await keysOf(ada, 'basket', { limit: 2 })).toEqual([['a', 'b/1 ü'], 'b/1 ü']);
  expect(await keysOf(ada, 'basket', { limit: 1, after: 'b/1 ü' })).toEqual([['b/2'], null]);
  expect(await keysOf(ada, 'basket', { prefix: 'b/' })).toEqual([['b/1 ü', 'b/2'], null]);
  expect(await keysOf(eve, 'basket')).toEqual([['z'], null]);
  expect(await keysOf(operator, 'basket')).toEqual([['a', 'b/1 ü', 'b/2'], null]);
  expect(await keysOf(operator, 'vault')).toEqual([['ada/7'], null]);

  const basket = await ada.inspectActor('basket', 'b/1 ü');
  expectSchema('inspectActor', basket);
  expect(basket.state).toEqual({ items: { 'tea of ada': 1 } });
  expect(basket).toMatchObject({
    key: 'b/1 ü',
    node: host,
    isActive: true,
    reminders: [{ name: 'forget', everyMs: null, failures: 0 }],
  });
  expect(await eve.inspectActor('basket', 'a')).toMatchObject({ state: null, isActive: false });

  // The key starts with a tenant's name, but the type has no tenants.
  const hidden = { code: 'ACTOR_TYPE_NOT_FOUND', status: 404 };
  await expect(ada.inspectActor('vault', '7')).rejects.toMatchObject(hidden);
  await expect(ada.storedActors('vault')).rejects.toMatchObject(hidden);
  await expect(operator.storedActors('nothing')).rejects.toMatchObject(hidden);
  await expect(ada.storedActors('basket', { limit: 501 })).rejects.toThrow('ARGUMENT_INVALID');
  await expect(ada.inspectActor('basket', '')).rejects.toThrow('ARGUMENT_INVALID');
  const failing = await until('the durable message has failed', async () => {
    const actor = await operator.inspectActor('vault', 'ada/7');
    return actor.failedMessages.length > 0 && actor;
  });
  expectSchema('inspectActor', failing);
  expect(failing).toMatchObject({
    state: { secret: 'gold' },
    lastEvent: 1,
    failedMessages: [
      { type: 'refuse', payload: { why: 'locked' }, reason: expect.stringContaining('is locked') },
    ],
  });
  expect(failing.storageBytes).toBeGreaterThan(0);
}

it('shows each tenant its own actors, and types without tenants only to operators', async () => {
  const only = await start();
  await storeActors(only.node);
  await expectViews(only, only.node.id);
  expect(await only.eve.actors()).toEqual([{ skill: 'basket', key: 'z' }]);
  expect(only.node.actors.live()).toContainEqual({ skill: 'vault', tenant: null, key: 'ada/7' });
}, 120_000);

withNats.it(
  'shows the same through a node of the cluster that hosts none of the types',
  async () => {
    const host = await start({ name: 'inspect' });
    await storeActors(host.node);
    // With its own configuration, it does not get the skills that were added to the cluster.
    const other = await start({ join: valueIn(host.node.invite('other')) }, true);
    await until('the other node counts the active actors', async () => {
      const { types } = await other.operator.actorTypes();
      return types.length === 2 && types.every(({ active }) => active > 0);
    });
    // Calling a type registers its name on this node, which must not make it a type with tenants.
    await other.eve.ask('vault', '7', 'read').catch(() => undefined);
    await expect(other.ada.storedActors('vault')).rejects.toThrow('ACTOR_TYPE_NOT_FOUND');
    await expectViews(other, host.node.id);
  },
  180_000,
);
