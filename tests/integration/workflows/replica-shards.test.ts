/** A replica that has a shard on each node, on the real engine and virtual time. Only `OWNER` has runs. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { executeTool } from '../../../api/app/tools/execute-tool.ts';
import { ReplicaShards } from '../../../api/app/tools/replica-shards.ts';
import { sleep, valueIn } from '../../../contracts/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { OWNER, RELAY, simulatedReplicas } from '../../support/simulated-replicas.ts';
import { workflowFiles } from '../../support/workflows.ts';

const files = workflowFiles();
const packages = {};
beforeAll(async () => {
  const body = `for (let call = 0; call < input; call++) await ctx.call('work', call); return 'done';`;
  packages.flow = valueIn(await loadSkillPackage(files.make(body, { name: 'flow' })));
});
afterAll(files.remove);

/** Each node is its own URL. A call takes `callMs`. */
async function application({
  concurrency = 17,
  callMs = 0,
  nodes = [RELAY, OWNER],
  hasAcks = true,
  urls = [RELAY, OWNER],
} = {}) {
  const simulated = simulatedReplicas({ packages });
  const { engine, time } = simulated;
  const [received, links, unreachable] = [[], [], new Set()];
  const busy = { now: 0, most: 0, calls: 0 };
  const run = async () => {
    busy.calls++;
    busy.most = Math.max(busy.most, ++busy.now);
    await sleep(time.timers, callMs);
    busy.now--;
  };
  const reachable = () => nodes.filter((node) => !unreachable.has(node));
  const shards = new ReplicaShards({
    identity: { instance: 'sharded-1', name: 'shop', concurrency, tools: { work: {} } },
    urls,
    cluster: {
      nodes: () => reachable().map((node) => ({ node, url: node })),
      silentUrls: () => [],
    },
    random: () => 0,
    open: ({ url }, _isExtra, events) => {
      const onMessage = (text) => {
        if (!hasAcks && JSON.parse(text).type === 'ack') return;
        received.push({ ...JSON.parse(text), via: url, atMs: time.clock.monotonicMs() });
        events.onMessage(text);
      };
      const link = simulated.open(url, { ...events, onMessage });
      link.isBlackHole = unreachable.has(url);
      links.push(link);
      return link;
    },
    onWelcome: () => undefined,
    onFailure: () => undefined,
    shared: {
      timers: time.timers,
      soon: (act) => time.timers.immediate(act),
      nowMs: time.clock.monotonicMs,
      backoffMs: () => 50,
      execute: (request, controls) => executeTool({ run }, request, controls, () => undefined),
      startStandIn: () => undefined,
    },
  });
  await time.advance(20);
  await Promise.all([shards.connected(), time.advance(20)]);
  const complete = async (runs, calls, forMs = 500) => {
    const started = Array.from({ length: runs }, () => engine.start('flow', { input: calls }));
    await time.advance(forMs);
    const outcomes = await Promise.all(started.map((each) => engine.outcomeOf(each)));
    return [...new Set(outcomes.map((outcome) => outcome?.value ?? outcome?.error.code))];
  };
  const ofType = (type) => received.filter((message) => message.type === type);
  const lose = (node) => {
    unreachable.add(node);
    for (const link of links) if (link.node === node) link.cut();
  };
  return { ...simulated, shards, busy, links, unreachable, complete, ofType, lose };
}

it('is called by the owner of a run without a second node, and listed as one replica', async () => {
  const app = await application();
  expect(await app.complete(1, 3)).toEqual(['done']);
  expect(app.ofType('call').map(({ via }) => via)).toEqual([OWNER, OWNER, OWNER]);
  expect(app.tools().list()).toMatchObject([{ id: 'sharded-1@key', concurrency: 17 }]);
});

it('gets each acknowledgement but the last together with the next call', async () => {
  const app = await application({ callMs: 10 });
  await app.complete(1, 4);
  const [calls, acks] = [app.ofType('call'), app.ofType('ack')];
  const alone = acks.filter(({ atMs }) => !calls.some((call) => call.atMs === atMs));
  expect(acks.flatMap(({ ids }) => ids)).toEqual(calls.map(({ id }) => id));
  expect(alone).toEqual([acks.at(-1)]);
});

it('executes exactly its concurrency at once if one node has all the runs', async () => {
  const app = await application({ callMs: 1_000 });
  expect(await app.complete(40, 1, 10_000)).toEqual(['done']);
  expect(app.busy).toMatchObject({ most: 17, calls: 40 });
});

it.each([
  ['a small concurrency', { concurrency: 15 }],
  ['nodes of an earlier release', { nodes: [] }],
])('has one connection with %s', async (_reason, options) => {
  const app = await application(options);
  expect(await app.complete(1, 1)).toEqual(['done']);
  expect(app.links).toHaveLength(1);
});

it('moves a shard away from an unreachable node and back, and repeats no call', async () => {
  const app = await application({ callMs: 20_000 });
  await app.complete(17, 1, 1_000);
  app.lose(OWNER);
  await app.time.advance(8_000);
  expect(app.ofType('welcome').map(({ via }) => via)).toEqual([RELAY, OWNER, RELAY]);
  app.unreachable.clear();
  await app.time.advance(60_000);
  expect(app.ofType('welcome').map(({ via }) => via)).toEqual([RELAY, OWNER, RELAY, OWNER]);
  expect([app.busy.calls, app.ofType('ack').flatMap(({ ids }) => ids).length]).toEqual([17, 17]);
});

it('shares the calls evenly with a replica that has no shard on the owner', async () => {
  const app = await application({ callMs: 1_000 });
  await app.connect({ work: () => sleep(app.time.timers, 1_000) }, { concurrency: 17 });
  expect(await app.complete(10, 1, 3_000)).toEqual(['done']);
  expect(app.busy.calls).toBe(5);
});

it('is killed with all its shards by kill-replica', async () => {
  const app = await application();
  const hits = [];
  for (const node of [OWNER, RELAY]) {
    app.faultsOf(node).onHit((hit) => hits.push(hit));
    app.faultsOf(node).set([{ id: 0, scope: {}, fault: 'kill-replica', pick: 0.9 }]);
  }
  await app.time.advance(2_000);
  expect([app.tools().list(), hits.length]).toEqual([[], 1]);
});

it('closes all its shards when their calls have finished', async () => {
  const app = await application({ callMs: 1_000 });
  await app.complete(17, 1, 100);
  await Promise.all([app.shards.close(), app.time.advance(2_000)]);
  expect([app.tools().list(), app.ofType('ack').flatMap(({ ids }) => ids).length]).toEqual([
    [],
    17,
  ]);
});

it.each([
  ['is cut, and it returns to that node', (app) => app.links[1].cut(), [OWNER]],
  ['is cut, and it moves to another node', (app) => app.lose(OWNER), [RELAY, OWNER]],
  ['falls silent', (app) => Object.assign(app.links[1], { isBlackHole: true }), [RELAY, OWNER]],
])('gets a lost acknowledgement again if its connection %s', async (_how, lose, urls) => {
  const app = await application({ urls });
  expect(await app.complete(1, 1, 50)).toEqual(['done']);
  expect(app.ofType('ack')).toEqual([]);
  lose(app);
  while (app.ofType('welcome').length < 3) await app.time.advance(100);
  let isClosed = false;
  void app.shards.close().then(() => {
    isClosed = true;
  });
  await app.time.advance(1_000);
  expect(isClosed).toBe(true);
  expect(app.ofType('ack').flatMap(({ ids }) => ids)).toEqual([app.ofType('call')[0].id]);
});

describe('if no node repeats a lost acknowledgement', () => {
  async function withLostAck() {
    const app = await application({ hasAcks: false });
    expect(await app.complete(1, 1, 50)).toEqual(['done']);
    app.lose(OWNER);
    await app.time.advance(15_000);
    expect(app.ofType('ack')).toEqual([]);
    const secondsToClose = async () => {
      const { monotonicMs } = app.time.clock;
      const sinceMs = monotonicMs();
      const closed = app.shards.close().then(() => Math.round((monotonicMs() - sinceMs) / 1_000));
      await app.time.advance(30_000);
      return closed;
    };
    return { ...app, secondsToClose };
  }

  it('closes when a node has had the result for 20 s', async () => {
    const app = await withLostAck();
    expect(await app.secondsToClose()).toBe(5);
  });

  it('does not wait for that result again after a later move', async () => {
    const app = await withLostAck();
    await app.time.advance(10_000);
    app.unreachable.clear();
    await app.time.advance(4_000);
    expect(app.ofType('welcome').map(({ via }) => via)).toEqual([RELAY, OWNER, RELAY, OWNER]);
    expect(await app.secondsToClose()).toBe(0);
  });
});
