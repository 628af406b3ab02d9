/**
 * Counts the active tenants whose hosts stay resident on six nodes, against one node with the same
 * `--host-memory`. In a round, each tenant submits a script, starts a deployed workflow and calls a deployed
 * actor, through every node. Tenants are added until the rounds keep starting or evicting hosts.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { TenantId } from '../../../contracts/index.ts';
import type { SkeinNode } from '../../../entry/index.ts';
import { scanDeployment } from '../../../skills/index.ts';
import { startTestNats } from '../../../tests/support/nats.ts';
import { until } from '../../../tests/support/until.ts';
import { contest, type Results } from '../harness/contest.ts';
import { startNode, temporaryFolder, unwrap } from '../runs/parts/skein.ts';
import { tenantAt } from './parts/deployments.ts';
import { progress, SUITE } from './parts/load.ts';

const HOST_MEMORY_MIB = 640;
const METRIC = `tenants with a script, a workflow and an actor that stay resident on six nodes of ${HOST_MEMORY_MIB} MiB`;
/** The hosts that a node no longer needs stay until they are evicted, which takes a few rounds. */
const ROUNDS_MAX = 8;
/** Each step adds one tenant for each node, so the result for six nodes can be up to five too low. */
const PER_NODE = process.env.BENCH_SMOKE ? { first: 1, last: 1 } : { first: 3, last: 40 };
/** With this many keys for each node, nearly every node owns an actor of each tenant. */
const KEYS_PER_NODE = 2;
const LIMIT_MS = 1_800_000;

const CODE = `import { defineDurableActor } from 'skein/actor';
import { workflow } from 'skein/workflow';
export const count = workflow('count', async (ctx, input) => ctx.call('increment', input));
export const counter = defineDurableActor({
  kind: 'counter',
  state: () => ({ count: 0 }),
  methods: { add: (state, amount) => (state.count += amount) && amount },
});`;
const tools = { increment: (count: number): number => count + 1 };

function expectTwo(value: unknown): void {
  if (value !== 2) throw new Error(`a call returned ${value} instead of 2`);
}

async function useOn(node: SkeinNode, tenant: TenantId): Promise<void> {
  const script = 'return await tools.increment(input);';
  expectTwo(unwrap(await node.runCode(script, { tools, input: 1, tenant })));
  const target = { kind: 'skill', skill: 'count' } as const;
  expectTwo(unwrap(await node.execute({ target, input: 1, tenant })));
  for (let at = 0; at < KEYS_PER_NODE; at++) {
    const message = { skill: 'counter', key: `${node.id} ${at}`, type: 'add', payload: 2 };
    expectTwo(unwrap(await node.actors.ask({ ...message, tenant, timeoutMs: 60_000 })));
  }
}

/** Returns the hosts that the nodes have started or evicted so far. */
async function churnOf(nodes: readonly SkeinNode[]): Promise<number> {
  let churn = 0;
  for (const node of nodes) {
    const { hosts } = await node.status();
    if (!hosts) throw new Error('the skill pool did not answer');
    churn += hosts.starts + hosts.evictions;
  }
  return churn;
}

/** Returns whether a round passes in which no node starts or evicts a host. */
async function settles(
  nodes: readonly SkeinNode[],
  tenants: readonly TenantId[],
): Promise<boolean> {
  for (let round = 1; round <= ROUNDS_MAX; round++) {
    const before = await churnOf(nodes);
    // A call in flight reserves memory, so both clusters have one at a time.
    for (const tenant of tenants) for (const node of nodes) await useOn(node, tenant);
    const churn = (await churnOf(nodes)) - before;
    progress(`${tenants.length} tenants, round ${round}: ${churn} starts and evictions`);
    if (churn === 0) return true;
  }
  return false;
}

async function startCluster(
  size: number,
  folder: string,
  cleanup: AsyncDisposableStack,
): Promise<readonly SkeinNode[]> {
  const nats = await startTestNats();
  cleanup.defer(() => nats.close());
  const nodes: SkeinNode[] = [];
  for (let at = 0; at < size; at++) {
    const node = await startNode({
      dataDir: join(folder, `node-${at}`),
      hostMemoryMiB: HOST_MEMORY_MIB,
      tools,
      cluster: { natsUrl: nats.url, joinSecret: 'the secret of this benchmark' },
    });
    cleanup.defer(() => node.close());
    nodes.push(node);
  }
  const hasShare = (node: SkeinNode): boolean =>
    node.facts().members.length === size && Boolean(node.facts().partitions?.owned.length);
  await until('every node has partitions', () => nodes.every(hasShare), 120_000);
  return nodes;
}

async function measure(size: number): Promise<Results> {
  await using cleanup = new AsyncDisposableStack();
  const folder = temporaryFolder(cleanup);
  const app = join(folder, 'app');
  mkdirSync(app);
  writeFileSync(join(app, 'package.json'), '{ "name": "counters" }');
  writeFileSync(join(app, 'count.ts'), CODE);
  const upload = unwrap(await unwrap(await scanDeployment(app, {})).build());
  const nodes = await startCluster(size, folder, cleanup);
  const tenants: TenantId[] = [];
  let fitting = 0;
  for (let perNode = PER_NODE.first; perNode <= PER_NODE.last; perNode++) {
    while (tenants.length < perNode * size) {
      const tenant = tenantAt(tenants.length);
      const { deployments } = nodes[tenants.length % size] as SkeinNode;
      unwrap(await deployments.deploy(tenant, { ...upload, access: 'all' }));
      tenants.push(tenant);
    }
    if (!(await settles(nodes, tenants))) break;
    fitting = tenants.length;
  }
  if (fitting === 0) throw new Error(`the first ${tenants.length} tenants do not fit`);
  return { [METRIC]: { value: fitting, n: 1 } };
}

await contest(import.meta.filename, [
  {
    ...SUITE,
    limitMs: LIMIT_MS,
    units: { [METRIC]: 'tenants' },
    contestants: { Skein: () => measure(6), '1 node': () => measure(1) },
  },
]);
