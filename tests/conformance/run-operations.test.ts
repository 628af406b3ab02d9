/** Every interface of a node gives the same values and the same error codes for the operations on runs. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { linkTo } from '../../api/control/dispatch.ts';
import { type HttpServer, startGateway } from '../../api/http/index.ts';
import { ControlClient } from '../../api/index.ts';
import { valueIn } from '../../contracts/index.ts';
import type { SkeinNode } from '../../runtime/index.ts';
import { NatsNodes } from '../support/nats-nodes.ts';
import { control, http, library } from '../support/node-interfaces.ts';
import { dataDir } from '../support/skein-command.ts';
import { FULL } from '../support/tiers.ts';
import { withNats } from '../support/with-nats.ts';
import { workflowFiles, workflowNode } from '../support/workflows.ts';

const files = workflowFiles();
afterAll(files.remove);
const cart = files.make(
  `const items = [input];
  ctx.on('add', (item) => items.push(item));
  ctx.query('items', () => items);
  if ((await ctx.signal('end')) === 'fail') throw new Error('out of stock');
  return items;`,
  { name: 'cart' },
);
const register = async (node) => valueIn(await node.register(valueIn(await node.describe(cart))));
const ownKey = 'k'.repeat(72);
const rows = (length) => Array.from({ length }, (_, id) => ({ id, title: 'tea "緑茶" 🍵\n' }));
let keys = 0;

function suite(use) {
  it.each([
    ['small', { none: null, text: '' }],
    ['stored apart', rows(200)],
    ['compressed', rows(1_000)],
    ['larger than a poll', rows(10_000)],
  ])('returns a value that is %s', async (_, input) => {
    const run = await use().start('cart', input);
    expect(await use().signal(run, 'end')).toBeNull();
    expect(await use().result(run)).toEqual([input]);
  });

  it('applies a start, a signal and an update once for each idempotency key', async () => {
    const { start, signal, update, query, result } = use();
    const key = `key-${++keys}`;
    const [run, repeat] = await Promise.all([start('cart', 1, key), start('cart', 1, key)]);
    expect([run, repeat]).toEqual([expect.stringMatching(/^run-/), run]);
    expect(await start('cart', 2, key)).toEqual({ code: 'IDEMPOTENCY_KEY_REUSED' });
    for (let times = 0; times < 2; times++) {
      expect(await signal(run, 'add', 'tea', 'first')).toBeNull();
      expect(await update(run, 'add', 'milk', 'second')).toBe(3);
    }
    expect(await query(run, 'items')).toEqual([1, 'tea', 'milk']);
    await signal(run, 'end');
    expect(await result(run)).toEqual([1, 'tea', 'milk']);
    expect(await start('cart', 1, key)).toBe(run);
  });

  it('reports a failed run and a cancelled one', async () => {
    const { start, signal, cancel, result } = use();
    const [failing, cancelled] = [await start('cart', 1), await start('cart', 2)];
    await signal(failing, 'end', 'fail');
    expect(await cancel(cancelled)).toBeNull();
    expect(await result(failing)).toEqual({ code: 'WORKFLOW_THREW' });
    expect(await result(cancelled)).toEqual({ code: 'RUN_CANCELLED' });
    expect(await signal(failing, 'end')).toEqual({ code: 'RUN_CONFLICT' });
  });

  it('upgrades, pauses and resumes an open run, but neither retries nor forks it', async () => {
    const { start, signal, pause, resume, upgrade, retry, fork, result } = use();
    const run = await start('cart', 1);
    for (const refused of [retry, fork])
      expect(await refused(run)).toEqual({ code: 'RUN_CONFLICT' });
    for (const accepted of [upgrade, pause, resume]) expect(await accepted(run)).toBeNull();
    await signal(run, 'end');
    expect(await result(run)).toEqual([1]);
  });

  it('knows neither a missing workflow nor a missing run', async () => {
    expect(await use().start('basket', 1)).toEqual({ code: 'SKILL_NOT_FOUND' });
    for (const operation of Object.keys(use()).filter((name) => name !== 'start'))
      expect(await use()[operation]('run-0123456789abcdef', 'items'), operation).toEqual({
        code: 'RUN_NOT_FOUND',
      });
  });
}

describe('one node', () => {
  const data = dataDir();
  let node: SkeinNode;
  let gateway: HttpServer;
  beforeAll(async () => {
    node = await workflowNode({ dataDir: data.path, control: true, http: { port: 0, ownKey } });
    const place = { dataDir: data.path, host: '127.0.0.1', port: 0 };
    gateway = valueIn(await startGateway({ ...place, ownKey, warn: expect.unreachable }));
    await register(node);
  });
  afterAll(async () => {
    await gateway.close();
    await node.close();
    data.remove();
  });

  describe.each([
    ['the library', () => library(node)],
    ['control routes in the process', () => control(ControlClient.beside(data.path, linkTo(node)))],
    ['the control socket', () => control(new ControlClient(data.path))],
    ["HTTP in the node's process", () => http(node.httpUrl, ownKey)],
    ['HTTP through the control socket', () => http(gateway.url, ownKey)],
  ])('%s', (_, use) => suite(use));
});

withNats.describe('a peer of the owner', FULL, () => {
  let nodes: NatsNodes;
  let peers: SkeinNode[];
  beforeAll(async () => {
    nodes = await NatsNodes.open();
    peers = [await nodes.start('a'), await nodes.start('b')];
    for (const node of peers) await register(node);
  }, 120_000);
  afterAll(() => nodes[Symbol.asyncDispose]());

  suite(() => library(...peers));
});
