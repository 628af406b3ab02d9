/** Which version is current, and which are deleted. The nodes share one store. */
import { expect, test } from 'vitest';
import { failure, success, type ToolAccess, valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { DeploymentStore } from '../../../runtime/deployments/deployment-store.ts';
import {
  NodeDeployments,
  type NodeDeploymentsParts,
  UPLOAD_MS_MAX,
} from '../../../runtime/deployments/node-deployments.ts';
import { ABSENCE_MS, DeploymentUpkeep, RETIRED_MS } from '../../../runtime/deployments/upkeep.ts';
import { memoryKeyValue } from '../../../store/index.ts';
import { manifestOf } from '../../support/packages.ts';

const tenant = 'acme';
const ignore = (): void => undefined;

function cluster() {
  const facts = {
    nowMs: 0,
    replicas: [] as string[],
    open: [] as string[],
    failed: [] as string[],
    isWhole: true,
  };
  const clock = { ...realPorts.clock, wallMs: () => facts.nowMs, monotonicMs: () => facts.nowMs };
  const values = memoryKeyValue(clock);
  const store = new DeploymentStore(values);
  const parts: NodeDeploymentsParts = {
    store,
    ports: { ...realPorts, clock },
    log: { info: ignore },
    isInCluster: false,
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
        ],
        sources: [code],
      }),
  };
  const node = new NodeDeployments(parts);
  const upkeep = new DeploymentUpkeep({ ...parts, deployments: node, clock });
  const upload = (version: string, access: ToolAccess = 'connected', code = version, to = node) =>
    to.deploy(tenant, { name: 'shop', version, access, code });
  return {
    facts,
    node,
    store,
    upload,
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
