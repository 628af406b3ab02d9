/**
 * Virtual actors on real nodes with a real nats-server: calls from any node, and handover when a
 * node stops.
 */

import { setTimeout as delay } from 'node:timers/promises';
import { afterEach, expect, it } from 'vitest';
import { defineVirtualActor, partitionOf, place } from '../../../cluster/index.ts';
import { newCorrelationId } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import type { AskResult } from '../../../kernel/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { counterOf } from '../../drills/activation/counter.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const nodes: SkeinNode[] = [];
afterEach(async () => {
  for (const node of nodes.splice(0).reverse()) await node.close();
});

const TERMS = { ttlMs: 2_000, stopMs: 200, isStateForgetful: false };

/** Picks six keys placed on each node, since node IDs are random in every test run. */
function keysOf(...among: SkeinNode[]): readonly string[] {
  const candidates = among.map(({ id }) => ({ node: id, labels: {}, weight: 1 }));
  const all = Array.from({ length: 200 }, (_, at) => `key/${at}`);
  return among.flatMap(({ id }) =>
    all
      .filter((key) => place(`counter/${partitionOf(key, 32)}`, candidates)[0]?.node === id)
      .slice(0, 6),
  );
}

async function startMember(first?: SkeinNode): Promise<SkeinNode> {
  const cluster = first ? { join: valueIn(first.invite('next')) } : { name: 'virtual' };
  const options = { dataDir: 'memory', threads: 1, warmHosts: 0, cluster } as const;
  const node = valueIn(
    await startNode({ ...options, virtual: { terms: TERMS, handOverAfterMs: 200 } }),
  );
  nodes.push(node);
  valueIn(await node.virtual.register(counterOf(node.id)));
  return node;
}

const isAnswered = <T>(result: AskResult<T>): result is AskResult<T> & { kind: 'answered' } =>
  result.kind === 'answered';

withNats.it(
  'spreads keys across nodes, answers through any node, and hands keys over when a node drains',
  FULL,
  async () => {
    const alpha = await startMember();
    const beta = await startMember(alpha);
    const keys = keysOf(beta, alpha);
    const asked = (node: SkeinNode, key: string) =>
      until(`${key} answers`, async () => {
        const result = await node.virtual.get(counterOf(''), key).ask('increment');
        return isAnswered(result) && result.value;
      });
    const members = async (node: SkeinNode) => (await node.status()).cluster?.members.length;
    await until('both are members', async () => (await members(alpha)) === 2);
    await until('both are members', async () => (await members(beta)) === 2);
    await until('each key is active on its preferred node', async () => {
      const counted = await Promise.all(keys.map((key) => asked(alpha, key)));
      return counted.every(({ node }, at) => node === (at < 6 ? beta : alpha).id);
    });
    const before = new Map<string, number>();
    for (const key of keys) {
      const one = await asked(alpha, key);
      const two = await asked(beta, key);
      expect({ key, ...two }).toEqual({ key, ...one, count: one.count + 1 });
      before.set(key, two.count);
    }
    expect(await beta.drain({ timeoutMs: 20_000 })).toMatchObject({ ok: true });
    expect([...beta.virtual.live().values()].flat()).toEqual([]);
    const oneOfBetas = keys[0] ?? '';
    const moved = await asked(beta, oneOfBetas);
    expect(moved).toMatchObject({ node: alpha.id, count: (before.get(oneOfBetas) ?? 0) + 1 });
    before.set(oneOfBetas, moved.count);
    nodes.splice(nodes.indexOf(beta), 1);
    await beta.close();
    for (const key of keys) {
      const after = await asked(alpha, key);
      expect({ key, count: after.count }).toEqual({ key, count: (before.get(key) ?? 0) + 1 });
      expect(after.node).toBe(alpha.id);
    }
  },
);

it('runs in memory on a node without a cluster', async () => {
  const node = valueIn(await startNode({ dataDir: 'memory', threads: 1, warmHosts: 0 }));
  nodes.push(node);
  const counter = counterOf(node.id);
  valueIn(await node.virtual.register(counter));
  const one = node.virtual.singleton(counter);
  expect(await one.ask('increment')).toMatchObject({ kind: 'answered', value: { count: 1 } });
  expect(await one.ask('increment')).toMatchObject({ kind: 'answered', value: { count: 2 } });
  await node.virtual.handOverAll();
  expect(await one.ask('increment', undefined, { timeoutMs: 300 })).toMatchObject({
    kind: 'not-delivered',
    error: { code: 'VIRTUAL_UNREACHABLE' },
  });
  expect(codeIn(await node.virtual.register({ ...counter, kind: 'late' }))).toBe('SYSTEM_STOPPING');
});

it('reports an overloaded actor in the metrics and the alerts', FULL, async () => {
  const options = { dataDir: 'memory', threads: 1, warmHosts: 0, metrics: { port: 0 } };
  const node = valueIn(await startNode(options));
  nodes.push(node);
  const slow = defineVirtualActor({
    kind: 'slow',
    initial: () => ({}),
    receive: { work: () => delay(100) },
  });
  valueIn(await node.virtual.register(slow));
  const actor = node.virtual.get(slow, 'hot');
  for (let turns = 0; turns < 3; turns++) await actor.ask('work');
  const queued = Array.from({ length: 5 }, () =>
    actor.ask('work', undefined, { timeoutMs: 30_000 }),
  );
  expect(await actor.ask('work', undefined, { timeoutMs: 300 })).toMatchObject({
    kind: 'not-delivered',
    error: { code: 'ACTOR_OVERLOADED' },
  });
  await Promise.all(queued);
  const metrics = await (await fetch(new URL('/metrics', node.metricsUrl))).text();
  expect(metrics).toMatch(/^skein_virtual_refused_total\{.*kind="slow".*\} 1$/m);
  expect(metrics).toMatch(/^skein_virtual_waiting_receivers\{.*kind="slow".*\} 0$/m);
  expect(metrics).toMatch(/^skein_virtual_turn_duration_seconds_count\{.*kind="slow".*\} 8$/m);
  expect(await node.alerts.list()).toMatchObject([
    { summary: expect.stringContaining('slow/hot'), culprit: { kind: 'slow', key: 'hot' } },
  ]);
});

it('names the kind and key of an actor in its trace', FULL, async () => {
  const node = valueIn(await startNode({ dataDir: 'memory', threads: 1, warmHosts: 0 }));
  nodes.push(node);
  const counter = counterOf(node.id);
  valueIn(await node.virtual.register(counter));
  const actor = node.virtual.get(counter, 'a/b');
  const correlationId = newCorrelationId(node.system.random);
  const trace = { correlationId, spanId: 'b'.repeat(16), sampled: true };
  expect(await actor.ask('increment', undefined, { trace })).toMatchObject({ kind: 'answered' });
  const turn = await until('the turn is in the trace', async () =>
    (await node.trace(correlationId)).find(({ name }) => name.startsWith('turn ')),
  );
  expect(turn.attributes['skein.actor']).toBe(actor.address);
});
