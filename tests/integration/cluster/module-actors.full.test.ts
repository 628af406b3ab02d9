/**
 * Packaged actors on real nodes with a real nats-server: calls from a node without the package, and
 * failover.
 */
import { afterAll, expect } from 'vitest';
import type { Json } from '../../../contracts/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { startNode } from '../../../start.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { counterModule } from '../../support/counter-module.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const nodes: SkeinNode[] = [];
afterAll(async () => {
  for (const node of nodes.reverse()) await node.close();
});

const TERMS = { ttlMs: 2_000, stopMs: 200, isStateForgetful: false };

async function startMember(first?: SkeinNode): Promise<SkeinNode> {
  const cluster = first ? { join: valueIn(first.invite('next')) } : { name: 'modules' };
  const options = { dataDir: 'memory', threads: 1, warmHosts: 1, cluster } as const;
  const node = valueIn(await startNode({ ...options, virtual: { terms: TERMS } }));
  nodes.push(node);
  return node;
}

withNats.it(
  'activates on a node that has the package, and fails over with its state and idempotency keys when that node stops',
  async () => {
    const sender = await startMember();
    const first = await startMember(sender);
    const nobody = { skill: 'counter', key: 'k', type: 'read', timeoutMs: 1_000 };
    expect(codeIn(await sender.actors.ask(nobody))).toBe('SKILL_NOT_FOUND');
    valueIn(await first.register(counterModule()));
    const ask = (type: string, payload: Json, idempotencyKey: string) =>
      until('the actor answers', async () => {
        const reply = await sender.actors.ask({
          skill: 'counter',
          key: 'k',
          type,
          payload,
          idempotencyKey,
        });
        return reply.ok && reply;
      });
    expect(valueIn(await ask('add', 2, 'first'))).toBe(2);
    const activation = { skill: 'counter', tenant: 'default', key: 'k' };
    expect(first.actors.active()).toEqual([activation]);
    expect(sender.actors.active()).toEqual([]);
    const second = await startMember(sender);
    valueIn(await second.register(counterModule()));
    await first.close();
    expect(valueIn(await ask('add', 2, 'first'))).toBe(2);
    expect(valueIn(await ask('add', 3, 'second'))).toBe(5);
    expect(second.actors.active()).toEqual([activation]);
  },
);
