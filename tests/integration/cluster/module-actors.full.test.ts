/**
 * Packaged actors on real nodes with a real nats-server: calls from a node without the package,
 * failover and deadlocks.
 */
import { join } from 'node:path';
import { afterAll, expect } from 'vitest';
import type { Json } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { relayOf } from '../../fixtures/relay-actor.ts';
import { counterModule } from '../../support/counter-module.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const nodes: SkeinNode[] = [];
afterAll(async () => {
  for (const node of nodes.reverse()) await node.close();
});

const TERMS = { ttlMs: 2_000, stopMs: 200, isStateForgetful: false };

async function startMember(first?: SkeinNode, name = 'modules'): Promise<SkeinNode> {
  const cluster = first ? { join: valueIn(first.invite('next')) } : { name };
  const options = { dataDir: 'memory', threads: 1, warmHosts: 1, cluster } as const;
  const actorGrants = { actor: { kinds: ['relay', 'trusted-relay'] } };
  const node = valueIn(await startNode({ ...options, actorGrants, virtual: { terms: TERMS } }));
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

withNats.it(
  'ends a call cycle across nodes with DEADLOCK, with the default timeouts',
  NIGHTLY,
  async () => {
    const first = await startMember(undefined, 'cycles');
    const hosts = [first, await startMember(first)];
    const caller = await startMember(first);
    const file = join(import.meta.dirname, '../../fixtures/relay-actor.ts');
    const relay = valueIn(await loadSkillPackage(file));
    for (const host of hosts) {
      valueIn(await host.register(relay));
      valueIn(await host.actors.register(relayOf('trusted-relay')));
    }
    for (const skill of ['relay', 'trusted-relay']) {
      const pass = (key: string, payload: readonly string[]) =>
        caller.actors.ask({ skill, key, type: 'pass', payload });
      let tried = 0;
      const [here, there] = await until('each host has an actor', async () => {
        await pass(`k${tried++}`, []);
        const keys = hosts.map(
          ({ actors }) => actors.active().find((each) => each.skill === skill)?.key,
        );
        return keys.every((key) => key !== undefined) && (keys as [string, string]);
      });
      for (const path of [[here], [there, here], [there, 'third', here]])
        expect(codeIn(await pass(here, path))).toBe('DEADLOCK');
    }
  },
);
