/** Which version is current, and which are deleted. The nodes share one store. */
import { expect, test } from 'vitest';
import { failure, success, type ToolAccess, valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { DeploymentStore } from '../../../runtime/deployments/deployment-store.ts';
import type { WaitingDelivery } from '../../../runtime/deployments/impact.ts';
import {
  NodeDeployments,
  type NodeDeploymentsParts,
} from '../../../runtime/deployments/node-deployments.ts';
import { ABSENCE_MS, DeploymentUpkeep, RETIRED_MS } from '../../../runtime/deployments/upkeep.ts';
import { UPLOAD_MS_MAX } from '../../../runtime/deployments/uploads.ts';
import { memoryKeyValue } from '../../../store/index.ts';
import { manifestOf } from '../../support/packages.ts';

const tenant = 'acme';
const ignore = (): void => undefined;

function cluster({ isStrict = false } = {}) {
  const facts = {
    nowMs: 0,
    replicas: [] as string[],
    open: [] as string[],
    failed: [] as string[],
    isWhole: true,
    deliveries: [] as WaitingDelivery[],
    format: 6,
  };
  const clock = { ...realPorts.clock, wallMs: () => facts.nowMs, monotonicMs: () => facts.nowMs };
  const values = memoryKeyValue(clock);
  const store = new DeploymentStore(values);
  const parts: NodeDeploymentsParts = {
    store,
    ports: { ...realPorts, clock },
    log: { info: ignore, warn: ignore },
    format: () => facts.format,
    actors: () => ({
      versions: { describe: async () => [] },
      presenceOf: async () => 'hosted',
      census: async () => [],
    }),
    deliveriesOf: async () => facts.deliveries,
    schedulesOf: async () => [],
    isInCluster: false,
    isStrict,
    audit: async () => undefined,
    replicas: () => facts.replicas.map((version) => ({ tenant, deployment: `shop@${version}` })),
    search: async (_, id, { isOpen }) => {
      const runs = (isOpen ? facts.open : facts.failed).filter((each) => id === `shop@${each}`);
      return facts.isWhole
        ? success(runs.map((runId) => ({ runId })))
        : failure('NODE_AWAY', { reason: 'down' });
    },
    admit: async (_, { code }) =>
      success({
        definitions: [
          { manifest: { ...manifestOf('cart', '1.0.0'), actor: { messages: {} } }, source: 0 },
          {
            manifest: {
              ...manifestOf('thank', '1.0.0'),
              workflow: { on: ['paid'], reuseContext: code === 'sharing' || undefined },
            },
            source: 0,
          },
        ],
        sources: [code],
      }),
  };
  const node = new NodeDeployments(parts);
  const upkeep = new DeploymentUpkeep({ ...parts, deployments: node, clock });
  const upload = (version: string, access: ToolAccess = 'connected', code = version, to = node) =>
    to.deploy(tenant, { name: 'shop', version, access, code, keepsCurrent: false });
  return {
    facts,
    node,
    store,
    upload,
    operate: (version: string, request = {}) =>
      node.deploy(tenant, { name: 'shop', version, access: 'all', ...request }),
    otherNode: () => new NodeDeployments(parts),
    deploy: async (...versions: string[]) => {
      for (const version of versions) valueIn(await upload(version));
    },
    current: async () => valueIn(await node.lookup.toStart(tenant, 'cart')).source,
    versions: async () => valueIn(await node.list(tenant))[0]?.versions.map((each) => each.version),
    storedKeys: async () => valueIn(await values.list(`skill/_deployments/${tenant}`)).length,
    after: async (ms: number) => {
      facts.nowMs += ms;
      await upkeep.followReplicas();
      await upkeep.deleteUnused(true);
    },
  };
}

test('an old replica changes nothing until the newer ones have stayed away', async () => {
  const { facts, deploy, current, after } = cluster();
  await deploy('v1', 'v2');
  facts.replicas = ['v2'];
  await deploy('v1');
  for (const replicas of [['v1'], ['v1', 'v2'], ['v1']]) {
    facts.replicas = replicas;
    await after(ABSENCE_MS);
    expect(await current()).toBe('v2');
  }
  await after(ABSENCE_MS);
  expect(await current()).toBe('v1');
  facts.replicas = ['v1', 'v2'];
  await after(0);
  expect(await current()).toBe('v2');
});

test('old code is current at once if no newer replica is connected', async () => {
  const { deploy, current } = cluster();
  await deploy('v1', 'v2', 'v1');
  expect(await current()).toBe('v1');
});

test('a pin outlasts restarts of newer replicas, and ends with a new version', async () => {
  const { facts, node, deploy, current, after } = cluster();
  await deploy('v1', 'v2');
  facts.replicas = ['v2'];
  valueIn(await node.pin(tenant, 'shop', 'v1', 'Ada'));
  await deploy('v2');
  await after(ABSENCE_MS);
  expect(await current()).toBe('v1');
  await deploy('v3');
  expect(valueIn(await node.list(tenant))).toMatchObject([{ current: 'v3', isPinned: false }]);
});

test('only versions without replicas, unfinished runs and failed runs are deleted', async () => {
  const { facts, node, deploy, versions, storedKeys, after } = cluster();
  await deploy('unused', 'late', 'open', 'failed', 'served', 'a', 'b', 'c');
  Object.assign(facts, { replicas: ['served', 'c'], open: ['open'], failed: ['failed'] });
  const before = await storedKeys();
  await after(1_000);
  const late = { name: 'shop', version: 'late' };
  expect(await node.lookup.toStart(tenant, 'cart', late)).toMatchObject({
    error: { code: 'DEPLOYMENT_NOT_FOUND' },
  });
  expect(await node.lookup.inVersion(tenant, 'cart', late)).toMatchObject({ ok: true });
  facts.open.push('late');
  facts.isWhole = false;
  await expect(after(RETIRED_MS)).rejects.toThrow('down');
  expect(await versions()).toContain('unused');
  facts.isWhole = true;
  await after(0);
  expect(await versions()).toEqual(['c', 'b', 'a', 'served', 'failed', 'open', 'late']);
  expect(await storedKeys()).toBe(before - 2);
});

test('the version that has accepted a waiting event is kept, although the current one has its subscriber', async () => {
  const { facts, deploy, versions, after } = cluster();
  await deploy('accepting', 'unused', 'a', 'b', 'c');
  facts.deliveries = [{ workflow: 'thank', event: 'paid', deployment: 'shop@accepting', count: 1 }];
  await after(1_000);
  await after(RETIRED_MS);
  expect(await versions()).toEqual(['c', 'b', 'a', 'accepting']);
});

test('nodes that store one version at once keep one copy', async () => {
  const { node, upload, otherNode, versions, current, storedKeys, after } = cluster();
  const nodes = [node, node, otherNode(), otherNode()];
  await Promise.all(nodes.map(async (to) => valueIn(await upload('v1', 'all', 'v1', to))));
  await after(UPLOAD_MS_MAX);
  expect([await versions(), await current(), await storedKeys()]).toEqual([['v1'], 'v1', 3]);
});

test('a key that serves no tools can neither supply nor replace the code of an application', async () => {
  const { upload, deploy, current } = cluster();
  valueIn(await upload('v1', 'public', 'other code'));
  await deploy('v1');
  expect(await current()).toBe('v1');
  await deploy('v2');
  expect(await upload('v3', 'public')).toMatchObject({ error: { code: 'DEPLOYMENT_REFUSED' } });
  valueIn(await upload('v1', 'public'));
  expect(await current()).toBe('v2');
});

test('a removal waits for unfinished runs, and frees the code and the actor kinds', async () => {
  const { facts, node, store, deploy, storedKeys, after } = cluster();
  await deploy('v1');
  facts.open = ['v1'];
  expect(await node.remove(tenant, 'shop', 'Ada')).toMatchObject({
    error: { code: 'DEPLOYMENT_REFUSED' },
  });
  await after(UPLOAD_MS_MAX + 1);
  expect(await store.kinds()).toHaveProperty('cart');
  facts.open = [];
  valueIn(await node.remove(tenant, 'shop', 'Ada'));
  await after(0);
  expect([await store.kinds(), await storedKeys()]).toEqual([{}, 1]);
});

test('a rollback outlasts the replicas of the newer version, and their restarts', async () => {
  const { facts, deploy, upload, operate, current, after } = cluster();
  await deploy('v1', 'v2');
  facts.replicas = ['v2'];
  expect(valueIn(await operate('v1'))).toMatchObject({ version: 'v1', current: 'v1' });
  expect(valueIn(await upload('v2')).impact).toMatchObject([
    { message: expect.stringContaining('shop@v2 is not current, because v1 is pinned') },
  ]);
  await after(ABSENCE_MS);
  await after(ABSENCE_MS);
  expect(await current()).toBe('v1');
});

test('a deploy stays current although only replicas of an older version are connected', async () => {
  const { facts, deploy, operate, current, after } = cluster();
  await deploy('v1');
  facts.replicas = ['v1'];
  valueIn(await operate('v2', { code: 'v2' }));
  await after(ABSENCE_MS);
  await after(ABSENCE_MS);
  expect(await current()).toBe('v2');
});

test('a key that cannot change a deployment is told so', async () => {
  const { deploy, operate, current } = cluster();
  await deploy('v1', 'v2');
  for (const request of [{}, { share: 0.5 }, { withdraws: true }])
    expect(await operate('v1', { ...request, access: 'public' })).toMatchObject({
      error: { code: 'DEPLOYMENT_REFUSED' },
    });
  expect(await current()).toBe('v2');
});

test('a ramp takes its share whichever version a replica names, until it is withdrawn', async () => {
  const { facts, node, deploy, operate, after } = cluster();
  const served = async (version?: string) => {
    const id = version && { name: 'shop', version };
    const starts = Array.from({ length: 400 }, (_, key) =>
      node.lookup.toStart(tenant, 'cart', id, { key: `${key}` }),
    );
    return (await Promise.all(starts)).flatMap((found, key) =>
      valueIn(found).source === 'v2' ? key : [],
    );
  };
  await deploy('v1');
  valueIn(await operate('v2', { code: 'v2', share: 0.25, keepsCurrent: false }));
  facts.replicas = ['v1', 'v2'];
  await after(ABSENCE_MS);
  const quarter = await served();
  expect(Math.abs(quarter.length - 100)).toBeLessThan(25);
  expect([await served('v1'), await served('v2')]).toEqual([quarter, quarter]);
  valueIn(await operate('v2', { share: 0.5 }));
  // A replica that restarts does not reset the share.
  valueIn(await operate('v2', { share: 0.25, keepsCurrent: false }));
  const half = await served();
  expect(half).toEqual(expect.arrayContaining(quarter));
  expect(Math.abs(half.length - 200)).toBeLessThan(30);
  valueIn(await operate('v2', { withdraws: true }));
  await deploy('v2');
  await after(ABSENCE_MS);
  expect([await served(), await served('v2')]).toEqual([[], []]);
  valueIn(await operate('v2'));
  expect(await served()).toHaveLength(400);
});

test('withdrawing the current version brings back the one that it replaced', async () => {
  const { deploy, operate, current } = cluster();
  await deploy('v1');
  expect(await operate('v1', { withdraws: true })).toMatchObject({
    error: { code: 'DEPLOYMENT_REFUSED' },
  });
  await deploy('bad');
  valueIn(await operate('v1'));
  await deploy('worse');
  expect(valueIn(await operate('worse', { withdraws: true, dryRun: true })).current).toBe('v1');
  expect(await current()).toBe('worse');
  valueIn(await operate('worse', { withdraws: true }));
  expect(await current()).toBe('v1');
});

test('a ramp, a withdrawal or a lock waits for the end of an upgrade, and a rollback does not', async () => {
  const { facts, deploy, operate } = cluster();
  await deploy('v1', 'v2');
  facts.format = 5;
  for (const request of [{ share: 0.5 }, { withdraws: true }, { isLocked: true }])
    expect((await operate('v1', request)).error.message).toContain('skein upgrade finalize');
  expect(valueIn(await operate('v1')).current).toBe('v1');
});

test('a version with reuseContext waits for the end of an upgrade', async () => {
  const { facts, upload, versions } = cluster();
  facts.format = 5;
  expect((await upload('sharing')).error.message).toMatch(/reuseContext.*skein upgrade finalize/);
  expect(await versions()).toBeUndefined();
  facts.format = 6;
  expect(valueIn(await upload('sharing')).current).toBe('sharing');
});

test('a node at the sandbox level strict refuses a version with reuseContext, and takes others', async () => {
  const { upload } = cluster({ isStrict: true });
  expect((await upload('sharing')).error).toMatchObject({
    code: 'DEPLOYMENT_REFUSED',
    message: expect.stringContaining('reuseContext is not available at the sandbox level strict'),
  });
  expect(valueIn(await upload('v1')).current).toBe('v1');
});

test('a withdrawal does not bring back a version that was rolled back', async () => {
  const { deploy, operate, current } = cluster();
  await deploy('good', 'broken');
  valueIn(await operate('good'));
  await deploy('third', 'fourth');
  for (const version of ['fourth', 'third']) valueIn(await operate(version, { withdraws: true }));
  expect(await current()).toBe('good');
});

test('a canary that another one replaces is withdrawn, and a repeated deploy does not revive it', async () => {
  const { facts, deploy, operate, current, after } = cluster();
  await deploy('v1');
  facts.replicas = ['v1', 'v2', 'v3'];
  for (const code of ['v2', 'v3'])
    valueIn(await operate(code, { code, share: 0.1, keepsCurrent: false }));
  valueIn(await operate('v3', { withdraws: true }));
  await after(ABSENCE_MS);
  expect((await operate('v2', { code: 'v2' })).error.message).toContain('it has been withdrawn');
  expect(await current()).toBe('v1');
});

test('a ramp outlasts a repeated deploy and a withdrawal of the current version', async () => {
  const { node, deploy, operate } = cluster();
  await deploy('v1', 'v2');
  valueIn(await operate('v3', { code: 'v3', share: 0.1 }));
  valueIn(await operate('v2', { code: 'v2' }));
  valueIn(await operate('v2', { withdraws: true }));
  expect(valueIn(await node.list(tenant))).toMatchObject([
    { current: 'v1', ramp: { version: 'v3', share: 0.1 } },
  ]);
});

test('a replica that asks for a share of a stored version gets it, unless that is older', async () => {
  const { node, deploy, operate } = cluster();
  await deploy('v1', 'v2', 'v3', 'v2');
  const rampAfter = async (version: string) => {
    valueIn(await operate(version, { share: 0.1, keepsCurrent: false, access: 'connected' }));
    return valueIn(await node.list(tenant))[0].ramp?.version;
  };
  expect([await rampAfter('v1'), await rampAfter('v3')]).toEqual([undefined, 'v3']);
});
