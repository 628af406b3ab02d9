/**
 * Sandboxed actors from skill packages on a single node: state per key, typed errors, reminders and
 * upgrades.
 */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import type { Json, Result } from '../../../contracts/index.ts';
import { startNode } from '../../../entry/start.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { packageOf } from '../../../skills/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import { COUNTER_SOURCE, counterModule } from '../../support/counter-module.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';

let node: SkeinNode;
beforeAll(async () => {
  node = valueIn(
    await startNode({
      dataDir: 'memory',
      threads: 1,
      warmHosts: 1,
      actorGrants: { log: true, kv: true, actor: { kinds: ['guest'] } },
    }),
  );
  valueIn(await node.register(counterModule()));
});
afterAll(async () => node.close());

const ask = (key: string, type: string, payload: Json = null): Promise<Result<Json>> =>
  node.actors.ask({ skill: 'counter', key, type, payload });

describe('an actor from a package', () => {
  it('keeps separate state for each key across messages', async () => {
    expect(valueIn(await ask('a', 'add', 2))).toBe(2);
    expect(valueIn(await ask('a', 'add', 3))).toBe(5);
    expect(valueIn(await ask('b', 'add', 1))).toBe(1);
    expect(valueIn(await ask('a', 'read'))).toEqual({ count: 5, key: 'a' });
    expect(node.actors.active()).toContainEqual({ skill: 'counter', tenant: 'default', key: 'a' });
  });

  it('keeps separate state for each tenant', async () => {
    valueIn(await ask('shared', 'add', 7));
    const message = { skill: 'counter', key: 'shared', type: 'read', tenant: 'acme' };
    expect(valueIn(await node.actors.ask(message))).toEqual({ count: 0, key: 'shared' });
  });

  it('keeps its state when a turn throws, never ends, or returns state that violates the schema', async () => {
    valueIn(await ask('c', 'add', 4));
    expect(codeIn(await ask('c', 'fail'))).toBe('SKILL_THREW');
    expect(codeIn(await ask('c', 'spin'))).toBe('SKILL_CPU_EXCEEDED');
    const invalid = await ask('c', 'spoil');
    expect(invalid).toMatchObject({
      error: { code: 'SKILL_OUTPUT_INVALID', details: { pointer: '/state/count' } },
    });
    expect(valueIn(await ask('c', 'add', 1))).toBe(5);
  });

  it('rejects a message that its manifest does not allow, before any code runs', async () => {
    expect(codeIn(await ask('d', 'multiply', 2))).toBe('MESSAGE_UNHANDLED');
    expect(codeIn(await ask('d', 'toString'))).toBe('MESSAGE_UNHANDLED');
    expect(await ask('d', 'add', 'two')).toMatchObject({
      error: { code: 'INPUT_INVALID', details: { found: '"two"' } },
    });
    expect(codeIn(await ask('', 'add', 1))).toBe('ARGUMENT_INVALID');
    const foreign = { skill: 'counter', key: 'd', type: 'add', tenant: 'a/b' };
    expect(codeIn(await node.actors.ask(foreign))).toBe('ARGUMENT_INVALID');
  });

  it('has the capabilities that it requested and the operator granted', async () => {
    expect(valueIn(await ask('e', 'remember', { x: 1 }))).toEqual({ x: 1 });
  });

  it('is activated by its reminders, and rejects invalid ones', async () => {
    valueIn(await ask('f', 'add', 500));
    await until('the reminder has halved the count', async () => {
      const { count } = valueIn(await ask('f', 'read')) as { readonly count: number };
      return count === 250;
    });
    const refused = await ask('f', 'later', { name: 'x', time: { everyMs: 1 } });
    expect(codeIn(refused)).toBe('ARGUMENT_INVALID');
    const invalid = await ask('f', 'later', { name: 'no/name', time: { afterMs: 1 } });
    expect(codeIn(invalid)).toBe('SKILL_OUTPUT_INVALID');
    expect(valueIn(await ask('f', 'read'))).toMatchObject({ count: 250 });
  });

  it('restarts from its initial state after it is erased', async () => {
    valueIn(await ask('g', 'add', 9));
    valueIn(await ask('g', 'forget'));
    expect(valueIn(await ask('g', 'read'))).toMatchObject({ count: 0 });
  });

  const keyed = (key: string, type: string, payload: Json, idempotencyKey: string) =>
    node.actors.ask({ skill: 'counter', key, type, payload, idempotencyKey });

  it('processes a message once per idempotency key, and repeats its first reply', async () => {
    const replies = await Promise.all([1, 2, 3].map(() => keyed('once', 'add', 2, 'k1')));
    expect(replies.map((reply) => valueIn(reply))).toEqual([2, 2, 2]);
    expect(valueIn(await ask('once', 'add', 1))).toBe(3);
    expect(valueIn(await keyed('once', 'add', 2, 'k1'))).toBe(2);
    expect(codeIn(await keyed('once', 'add', 9, 'k1'))).toBe('IDEMPOTENCY_KEY_REUSED');
    expect(codeIn(await keyed('once', 'add', 9, 'a b'))).toBe('ARGUMENT_INVALID');
    expect(codeIn(await keyed('once', 'fail', null, 'k2'))).toBe('SKILL_THREW');
    expect(valueIn(await keyed('once', 'read', null, 'k2'))).toEqual({ count: 3, key: 'once' });
    expect(valueIn(await keyed('other', 'add', 9, 'k1'))).toBe(9);
  });

  it('remembers its idempotency keys when it is erased', async () => {
    valueIn(await keyed('gone', 'add', 9, 'k1'));
    valueIn(await keyed('gone', 'forget', null, 'k2'));
    expect(valueIn(await keyed('gone', 'add', 9, 'k1'))).toBe(9);
    expect(valueIn(await ask('gone', 'add', 1))).toBe(1);
    valueIn(await keyed('gone', 'forget', null, 'k2'));
    expect(valueIn(await ask('gone', 'read'))).toMatchObject({ count: 1 });
  });

  it('fails with DEADLOCK and names the cycle when actors wait for each other', async () => {
    const source = `export const actor = { receive: {
      visit: (state, path, ctx) => path.length === 0 ? null
        : ctx.actor.ask('guest', path[0], 'visit', path.slice(1), { timeoutMs: 4_000 }),
    } };`;
    const manifest = {
      name: 'guest',
      version: '1.0.0',
      description: 'Visits.',
      input: false,
      output: false,
      actor: { messages: { visit: { input: true } } },
      capabilities: { actor: { kinds: ['guest'] } },
      resources: { wallMs: 20_000 },
    };
    valueIn(await node.register(packageOf(manifest, source)));
    const visit = { skill: 'guest', key: 'ada', type: 'visit', payload: ['ben', 'ada'] };
    const visited = await node.actors.ask({ ...visit, timeoutMs: 20_000 });
    expect(visited).toMatchObject({ ok: false, error: { code: 'DEADLOCK' } });
    expect(JSON.stringify(visited)).toMatch(
      /guest (ada|ben) waits for guest (ada|ben), which waits for guest/,
    );
  });

  it('cannot be run as a skill, and a skill cannot be called as an actor', async () => {
    const target = { kind: 'skill', skill: 'counter' } as const;
    expect(await node.execute({ target, input: null })).toMatchObject({
      ok: false,
      error: { code: 'SKILL_REFUSED' },
    });
    expect(codeIn(await node.actors.ask({ skill: 'hello', key: 'k', type: 'x' }))).toBe(
      'SKILL_REFUSED',
    );
  });

  it('upgrades to a new version, which can migrate the state', async () => {
    valueIn(await ask('h', 'add', 21));
    const source = COUNTER_SOURCE.replace(
      'initial:',
      'migrate: (state, version) => ({ ...state, count: state.count * 2, from: version }),\n  initial:',
    );
    valueIn(await node.register(counterModule({ version: '1.1.0', source })));
    expect(valueIn(await ask('h', 'read'))).toEqual({ count: 42, key: 'h', from: '1.0.0' });
    expect(valueIn(await ask('h', 'add', 1))).toBe(43);
  });

  it('migrates a versioned state once, and not again at a patch version', async () => {
    const { manifest } = counterModule();
    const release = async (version: string, fields: string) => {
      const source = COUNTER_SOURCE.replace('initial:', `${fields} initial:`);
      valueIn(await node.register(packageOf({ ...manifest, name: 'tally', version }, source)));
    };
    const add = (key: string) => node.actors.ask({ skill: 'tally', key, type: 'add', payload: 1 });
    const second = `version: 2, migrations: { 2: (old) => ({ count: old.count * 10 }) },
      migrate: (old) => ({ count: old.count + 1 }),`;
    await release('1.0.0', '');
    expect(valueIn(await add('old'))).toBe(1);
    await release('1.1.0', second);
    expect([valueIn(await add('old')), valueIn(await add('new'))]).toEqual([21, 1]);
    await release('1.1.1', second);
    expect([valueIn(await add('old')), valueIn(await add('new'))]).toEqual([22, 2]);
    await release('1.1.2', '');
    // This version cannot read the state, so the actor stays on 1.1.1.
    expect(valueIn(await add('old'))).toBe(23);
    await release('1.1.3', second);
    expect(valueIn(await add('old'))).toBe(24);
  });

  it('shares a resident context between the keys of one tenant and package version only', async () => {
    const source = `let turns = 0;
      export const actor = { receive: { go: (state) => [++turns, (state.n = (state.n ?? 0) + 1)] } };`;
    const actor = { messages: { go: { input: true } }, resident: true };
    const release = async (version: string) => {
      const about = { name: 'lodger', version, description: 'Stays.' };
      const manifest = { ...about, input: false, output: false, actor };
      valueIn(await node.register(packageOf(manifest, source)));
    };
    const go = async (tenant: string, key: string) =>
      valueIn(await node.actors.ask({ skill: 'lodger', tenant, key, type: 'go' })) as number[];
    await release('1.0.0');
    // The pool may open several hosts, and each has a context of its own.
    let keys = 0;
    await until('two keys have shared a context', async () => {
      const [turns = 0, stored] = await go('ann', `key${keys++}`);
      expect(stored).toBe(1);
      return turns > 1;
    });
    expect(await go('bob', 'key0')).toEqual([1, 1]);
    await release('1.0.1');
    expect(await go('ann', 'key0')).toEqual([1, 2]);
  });

  it('processes each message once and in order when the queued turns of a key are batched', async () => {
    const source =
      'export const actor = { receive: { go: (state) => (state.n = (state.n ?? 0) + 1) } };';
    const actor = { messages: { go: { input: true } }, resident: true };
    const about = { name: 'hot', version: '1.0.0', description: 'Counts.' };
    valueIn(
      await node.register(packageOf({ ...about, input: false, output: false, actor }, source)),
    );
    const asks = vi.spyOn(node.system, 'ask');
    const isBatch = ([, , call]: readonly unknown[]) => Object(call).entry?.batch?.[1]?.follows;
    let count = 0;
    await until('queued turns have been batched', async () => {
      // The second message with each idempotency key is a repeat, which the batch must not count.
      const numbers = [1, 2, 3, 2, 4, 5, 1, 6].map((at) => count + at);
      const replies = numbers.map((number) =>
        node.actors.ask({ skill: 'hot', key: 'k', type: 'go', idempotencyKey: `m${number}` }),
      );
      expect((await Promise.all(replies)).map(valueIn)).toEqual(numbers);
      count += 6;
      return asks.mock.calls.filter(isBatch).length > 3;
    });
    asks.mockRestore();
  });

  it('fails with SKILL_NOT_FOUND when no node has the package', async () => {
    const message = { skill: 'nowhere', key: 'k', type: 'x', timeoutMs: 500 };
    expect(codeIn(await node.actors.ask(message))).toBe('SKILL_NOT_FOUND');
  });
});

describe('on a node without a cluster', () => {
  it('an actor keeps its state and reminders across a restart', FULL, async () => {
    const data = mkdtempSync(join(tmpdir(), 'skein-actors-'));
    const options = { dataDir: data, threads: 1, warmHosts: 0, actorGrants: { log: true } };
    try {
      const first = valueIn(await startNode(options));
      valueIn(await first.register(counterModule()));
      const message = { skill: 'counter', key: 'kept', type: 'add', payload: 301 };
      expect(valueIn(await first.actors.ask(message))).toBe(301);
      await first.close();
      const second = valueIn(await startNode(options));
      await until('the reminder has fired', async () => {
        const read = await second.actors.ask({ skill: 'counter', key: 'kept', type: 'read' });
        return (valueIn(read) as { readonly count: number }).count === 150;
      });
      await second.close();
    } finally {
      rmSync(data, { recursive: true, force: true });
    }
  });

  it(
    "the operator's policy governs an actor's host calls and whether its turns run",
    FULL,
    async () => {
      const data = mkdtempSync(join(tmpdir(), 'skein-actors-'));
      const policyFile = join(data, 'policy.cedar');
      const keeps = '@id("keep") permit (principal, action in Action::"kv", resource);';
      const frozen = `${keeps}\n@id("freeze") forbid (principal, action == Action::"run", resource);`;
      const outcome = async (on: SkeinNode, type: string) => {
        const reply = await on.actors.ask({ skill: 'counter', key: 'ruled', type, payload: 7 });
        return reply.ok ? reply.value : reply.error.code;
      };
      try {
        for (const [policy, expected] of [
          [keeps, [7, 7]],
          ['', ['POLICY_DENIED', 7]],
          [frozen, ['POLICY_DENIED', 'POLICY_DENIED']],
        ] as const) {
          writeFileSync(policyFile, policy);
          const options = { dataDir: 'memory', threads: 1, warmHosts: 0, policyFile } as const;
          const ruled = valueIn(await startNode(options));
          valueIn(await ruled.register(counterModule()));
          expect([await outcome(ruled, 'remember'), await outcome(ruled, 'add')]).toEqual(expected);
          await ruled.close();
        }
      } finally {
        rmSync(data, { recursive: true, force: true });
      }
    },
  );
});
