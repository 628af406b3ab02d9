/**
 * Guards the process crossings of one run of an application: a start, three calls of its tools and the result.
 * docs/internals/run-path.md explains each number.
 */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { partitionOf } from '../../../cluster/index.ts';
import { connect } from '../../../entry/app.ts';
import { runIdForKey } from '../../../runs/index.ts';
import { countCrossings } from '../../support/crossings.ts';
import { APP_KEY, gatewayFor, gatewayOf, supervisorFor } from '../../support/gateways.ts';
import { NatsNodes, ownedBy } from '../../support/nats-nodes.ts';
import { dataDir } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';
import { workflowFiles, workflowNode } from '../../support/workflows.ts';

/** The start, its confirmation and the output pass the gateway. Three calls and their results do not. */
const DIRECT = { application: 9, supervisor: 0, nodes: 3, peers: 0 };
/** The gateway of a group relays the calls and their results too. */
const RELAYED = { ...DIRECT, nodes: 9 };

const files = workflowFiles();
files.make(
  `for (let call = 0; call < 3; call++) input = await ctx.call('next', input); return input;`,
  {
    name: 'count',
  },
);
afterAll(files.remove);

const connectTo = (url) =>
  connect({ url, key: APP_KEY, workflows: files.folder, tools: { next: (n) => n + 1 } });
const complete = async (app, id) =>
  expect(await (await app.start('count', 1, { id })).result()).toBe(4);

function expectAtMost(counts, limits) {
  expect(counts.application, 'the frames are counted').toBeGreaterThanOrEqual(8);
  for (const [stage, limit] of Object.entries(limits))
    expect(counts[stage], `${stage} in ${JSON.stringify(counts)}`).toBeLessThanOrEqual(limit);
}

it('takes twelve frames on a standalone node, and starts many runs with one frame', async () => {
  await using stack = new AsyncDisposableStack();
  const data = dataDir();
  stack.defer(data.remove);
  const crossings = stack.use(countCrossings());
  const node = await workflowNode({ dataDir: data.path, control: true });
  stack.defer(() => node.close());
  const gateway = await gatewayOf(node, data.path);
  stack.defer(gateway.close);
  const app = stack.use(await connectTo(gateway.url));
  await complete(app, 'first');
  expectAtMost(await crossings.during(() => complete(app, 'second')), DIRECT);

  const sent = WebSocket.prototype.send.mock.calls;
  const from = sent.length;
  await Promise.all(Array.from({ length: 16 }, (_, at) => complete(app, `many-${at}`)));
  const frames = sent.slice(from).map(([frame]) => frame.split('"/v1/runs"').length - 1);
  expect(frames.filter((starts) => starts > 0)).toEqual([16]);
});

withNats.describe('in a cluster', () => {
  const stack = new AsyncDisposableStack();
  const nodes = {};
  let [group, crossings, ids] = ['', undefined, 0];

  beforeAll(async () => {
    crossings = stack.use(countCrossings((path) => !path.includes('/nodes/')));
    const cluster = stack.use(await NatsNodes.open());
    group = cluster.dataDir('group');
    for (const name of ['a', 'b'])
      nodes[name] = await cluster.start(name, { dataDir: `${group}/nodes/${name}`, control: true });
  }, 180_000);
  afterAll(() => stack.disposeAsync(), 120_000);

  function idOwnedBy(node) {
    for (;;) {
      const id = `run ${ids++}`;
      if (ownedBy(node).includes(partitionOf(runIdForKey('default', id), 64))) return id;
    }
  }

  async function expectDirectRuns(url, limits) {
    await using app = await connectTo(url);
    const hasShard = ({ id, replicas }) =>
      replicas.slots
        .candidates({ tool: 'next', tenant: 'default' })
        .some(({ node }) => node === id);
    await until('each node has a shard of the replica', () => Object.values(nodes).every(hasShard));
    for (const node of Object.values(nodes)) {
      const run = () => crossings.during(() => complete(app, idOwnedBy(node)));
      // The gateways and the application learn of the owners in the background, and until then a run is direct only by chance.
      const direct = [];
      await until('five runs in a row go straight to their owner', async () => {
        const counts = await run();
        if (counts.supervisor + counts.peers > 0) direct.length = 0;
        else direct.push(counts);
        return direct.length === 5;
      });
      expectAtMost(direct.at(-1), limits);
    }
  }

  it('takes no more for a run of any node, if each has a gateway', async () => {
    const gateways = await Promise.all(
      ['a', 'b'].map((name) => gatewayOf(nodes[name], `${group}/nodes/${name}`)),
    );
    for (const { close } of gateways) stack.defer(close);
    await expectDirectRuns(
      gateways.map(({ url }) => url),
      DIRECT,
    );
  });

  it('takes eighteen, and none through the supervisor, behind the one gateway of a group', async () => {
    stack.defer((await supervisorFor(group, nodes)).close);
    const gateway = await gatewayFor(group);
    stack.defer(gateway.close);
    await expectDirectRuns(gateway.url, RELAYED);
  });
});
