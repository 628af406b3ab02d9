/** Real nodes with separate data directories execute each tenant's code on that tenant's nodes. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished } from 'vitest';
import { rankNodes } from '../../../actors/affinity/tenant-nodes.ts';
import { valueIn } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import { startTestNats } from '../../support/nats.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';
import { ACTOR, built, folderWith, removeFolders, WORKFLOW } from '../deployments/shop.ts';

afterAll(removeFolders);

const PROGRAM = join(import.meta.dirname, '../../support/node-program.ts');
const POLICY = 'permit (principal, action, resource);';
const FILES = {
  'order.ts': `${WORKFLOW}export const order = workflow('order', async (ctx, id) => {
  console.log('ordered ' + id);
  return [await ctx.call('charge', id + ' first'), await ctx.call('charge', id + ' second')];
});
export const other = workflow('other', async () => null);`,
  'cart.ts': `${ACTOR}export const cart = defineDurableActor({
  kind: 'cart',
  state: () => ({ items: 0 }),
  methods: { add: (state) => ++state.items },
});`,
};
const SCRIPT = 'return await tools.double(input);';

/**
 * Starts two nodes in this process and one in another. The latter owns nothing that the test needs, because
 * a run without a key belongs to the node that was asked. Each keeps six hosts, and eight tenants are active.
 */
async function openCluster(ofThird = {}) {
  const nats = await startTestNats();
  onTestFinished(() => nats.close());
  const charges = [];
  const gate = { opened: Promise.resolve() };
  const charge = async (what) => {
    charges.push(what);
    await gate.opened;
    return what;
  };
  const optionsOf = () => ({
    dataDir: folderWith({ 'policy.cedar': POLICY }),
    threads: 1,
    warmHosts: 0,
    slotsPerThread: 6,
    log: { level: 'silent', format: 'json' },
    cluster: { natsUrl: nats.url, joinSecret: 'the secret of this cluster' },
  });
  const start = async (options) => {
    const node = valueIn(await startNode({ ...options, tools: { charge } }));
    onTestFinished(() => node.close());
    return node;
  };
  const own = optionsOf();
  const [owner, second] = [await start(own), await start(optionsOf())];
  const child = fork(PROGRAM, [JSON.stringify({ ...optionsOf(), ...ofThird })]);
  onTestFinished(() => void child.kill('SIGKILL'));
  const [third] = await once(child, 'message');
  const ids = [owner.id, second.id, third];
  await until('all are members', () => ids.every((id) => owner.facts().members.includes(id)));

  const names = Array.from({ length: 200 }, (_, at) => `tenant-${at}`);
  const ranked = (...order) => names.filter((name) => `${rankNodes(name, ids)}` === `${order}`);
  const [tenant] = ranked(third, second.id, owner.id);
  const others = [owner.id, second.id].flatMap((id, at) =>
    ranked(id, ids[1 - at], third).slice(0, 4 - at),
  );
  const upload = await built(folderWith(FILES));
  valueIn(await owner.deployments.deploy(tenant, { ...upload, access: 'all' }));
  const script = async (name) =>
    valueIn(
      await owner.runCode(SCRIPT, { tenant: name, input: 2, tools: { double: (n) => 2 * n } }),
    );
  const affinity = async () => (await owner.status()).affinity;
  const nodeOfTenant = async () =>
    (await affinity()).tenants.find((each) => each.tenant === tenant)?.node;
  /** Runs a script of each tenant until the tenant under test executes on a node. */
  const untilOn = (node) =>
    until(
      'the tenant executes on its node',
      async () => {
        for (const name of [...others, tenant]) expect(await script(name)).toBe(4);
        return (await nodeOfTenant()) === node;
      },
      120_000,
    );
  const order = (id, onEvent = undefined) =>
    owner.execute({ target: { kind: 'skill', skill: 'order' }, input: id, tenant }, onEvent);
  return { owner, second, third, child, own, tenant, charges, gate, affinity, untilOn, order };
}

withNats.it(
  'runs and actors continue with each effect once when their executing node is killed',
  async () => {
    const { owner, second, third, child, tenant, charges, gate, affinity, untilOn, order } =
      await openCluster();
    await untilOn(third);
    const keys = Array.from({ length: 24 }, (_, at) => `key-${at}`);
    const add = async (key, count) => {
      const message = { skill: 'cart', key, type: 'add', tenant, timeoutMs: 60_000 };
      return valueIn(await owner.actors.ask({ ...message, idempotencyKey: `${count}` }));
    };
    const before = await affinity();
    for (const key of keys) expect(await add(key, 1)).toBe(1);
    const afterTurns = await affinity();
    expect(afterTurns.completed).toBeGreaterThan(before.completed);

    const { promise, resolve } = Promise.withResolvers();
    gate.opened = promise;
    const lines = [];
    const ids = ['a', 'b', 'c'];
    const runs = ids.map((id) =>
      order(id, ({ type, message }) => type === 'skill.logged' && lines.push(message)),
    );
    await until('each run waits for its first call', () => charges.length === ids.length);
    const waiting = await affinity();
    expect(waiting.completed).toBeGreaterThan(afterTurns.completed);
    expect(waiting.repeated).toBe(before.repeated);

    child.kill('SIGKILL');
    await once(child, 'exit');
    resolve();
    const expected = ids.map((id) => [`${id} first`, `${id} second`]);
    expect((await Promise.all(runs)).map(valueIn)).toEqual(expected);
    expect(charges.toSorted()).toEqual(expected.flat());
    expect(lines.toSorted()).toEqual(ids.map((id) => `ordered ${id}`));
    expect(await Promise.all(keys.map((key) => add(key, 2)))).toEqual(keys.map(() => 2));
    expect((await affinity()).repeated).toBeGreaterThan(waiting.repeated);
    await untilOn(second.id);
  },
  300_000,
);

withNats.it(
  'a node with other sandbox settings gets no code, and the policy of the owner applies at once',
  async () => {
    const { owner, second, own, tenant, untilOn, order, affinity } = await openCluster({
      sandbox: { jitless: ['order'] },
    });
    await untilOn(second.id);
    const { completed } = await affinity();
    valueIn(await order('a'));
    expect((await affinity()).completed).toBeGreaterThan(completed);
    const { hash } = (await owner.status()).policy;
    const forbid = `forbid (principal == Skill::"${tenant}/order", action == Action::"run", resource);`;
    writeFileSync(join(own.dataDir, 'policy.cedar'), POLICY + forbid);
    await until('the policy has changed', async () => (await owner.status()).policy.hash !== hash);
    expect(await order('b')).toMatchObject({ error: { code: 'POLICY_DENIED' } });
  },
  300_000,
);
