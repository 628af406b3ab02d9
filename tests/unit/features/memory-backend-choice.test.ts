/** Tests that an agent's facts stay in the backend that was chosen for it. */
import { expect, it } from 'vitest';
import { DEFAULT_TENANT, type TenantId, valueIn } from '../../../contracts/index.ts';
import { BackendChoice } from '../../../features/ai/memory/backend-choice.ts';
import { tenantMemories } from '../../../features/ai/memory/tenant-memories.ts';
import { realPorts } from '../../../host/index.ts';
import { refuseBeforeUpgrade } from '../../../runs/index.ts';
import { memoryKeyValue } from '../../../store/index.ts';
import { memoriesOver, stateBackend } from '../../support/memories.ts';

const owner = { tenant: DEFAULT_TENANT, agent: 'clerk' };
const invalid = (text: string) => ({
  error: { code: 'ARGUMENT_INVALID', message: expect.stringContaining(text) },
});

function cluster() {
  const values = memoryKeyValue(realPorts.clock);
  const [own, pg, other] = [stateBackend(), stateBackend(), stateBackend()].map((backend) => ({
    backend,
    memories: memoriesOver(backend),
  }));
  const choice = (extra: object = { pg }, format?: number) =>
    new BackendChoice({
      stores: new Map(Object.entries({ default: own, other, ...extra })),
      own: { name: 'default', store: own },
      values,
      refuseEarly: () => refuseBeforeUpgrade('backend', format),
    });
  const node = (...args: Parameters<typeof choice>) => choice(...args).memories();
  return { own, pg, other, node, choice };
}

it('finds the chosen backend on every node, for that agent of that tenant only', async () => {
  const { own, pg, other, node } = cluster();
  valueIn(await node().recall(owner, { backend: 'pg' }));
  const stranger = { ...owner, tenant: 'acme' as TenantId };
  for (const each of [owner, stranger]) valueIn(await node().remember(each, { text: 'Tea.' }));
  valueIn(await other.memories.remember({ ...owner, agent: 'never chosen' }, { text: 'Tea.' }));
  expect(await pg.backend.collections()).toMatchObject([owner]);
  expect(await own.backend.collections()).toMatchObject([stranger]);
  expect(valueIn(await node().recall(owner)).facts).toHaveLength(1);
  expect(valueIn(await node().agents(DEFAULT_TENANT))).toEqual([{ ...owner, facts: 1 }]);
  expect(await node({}).recall(owner)).toMatchObject({ error: { code: 'STATE_UNAVAILABLE' } });
});

it('refuses an unknown backend, and a change that would hide facts', async () => {
  const memories = cluster().node();
  expect(await memories.recall(owner, { backend: 'gp' })).toMatchObject(invalid('other, pg'));
  valueIn(await memories.remember(owner, { text: 'Tea.' }));
  expect(await memories.recall(owner, { backend: 'pg' })).toMatchObject(invalid('forget them'));
  valueIn(await memories.forget(owner, { ids: 'all' }));
  expect(await memories.recall(owner, { backend: 'pg' })).toMatchObject({ ok: true });
});

it('records no choice from an invalid request, or before an upgrade is finalised', async () => {
  const { pg, node } = cluster();
  expect(await node().recall(owner, { backend: 'pg', limit: 0 })).toMatchObject(invalid('limit'));
  expect(await node({ pg }, 5).recall(owner, { backend: 'pg' })).toMatchObject(invalid('finalize'));
  valueIn(await node().remember(owner, { text: 'Tea.' }));
  expect(await pg.backend.collections()).toEqual([]);
});

it("measures and erases a tenant's facts in a chosen backend", async () => {
  const { pg, node, choice } = cluster();
  valueIn(await node().recall(owner, { backend: 'pg' }));
  valueIn(await node().remember(owner, { text: 'Tea.' }));
  const backends = async () => (await choice().storesInUse()).map(({ backend }) => backend);
  const { bytesOf, erase } = tenantMemories(backends, realPorts.timers);
  expect(await bytesOf(DEFAULT_TENANT)).toBeGreaterThan(0);
  expect(await Array.fromAsync(erase(DEFAULT_TENANT))).toEqual([1]);
  expect(await pg.backend.collections()).toEqual([]);
});
