/** Call cycles on one node, with the default timeouts. */
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startNode } from '../../../entry/start.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { loadSkillPackage } from '../../../skills/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { relayOf } from '../../fixtures/relay-actor.ts';

let node: SkeinNode;
beforeAll(async () => {
  const actorGrants = { actor: { kinds: ['relay', 'trusted-relay'] } };
  node = valueIn(await startNode({ dataDir: 'memory', threads: 1, warmHosts: 1, actorGrants }));
  const file = join(import.meta.dirname, '../../fixtures/relay-actor.ts');
  valueIn(await node.register(valueIn(await loadSkillPackage(file))));
  valueIn(await node.actors.register(relayOf('trusted-relay')));
  valueIn(
    await node.actors.ask({
      skill: 'relay',
      key: 'warm',
      type: 'pass',
      payload: [],
      timeoutMs: 60_000,
    }),
  );
});
afterAll(() => node.close());

describe.each([
  ['sandboxed', 'relay'],
  ['trusted', 'trusted-relay'],
])('a call cycle of %s actors', (_mode, skill) => {
  const pass = ([key = '', ...payload]: readonly string[]) =>
    node.actors.ask({ skill, key, type: 'pass', payload });

  it('fails with DEADLOCK, which names them, and the message that closed it is not processed', async () => {
    const cycles = [['self'], ['a@', 'b#'], ['x', 'y', 'z']];
    const ended = await Promise.all(
      cycles.map((keys) => pass([`to ${keys[0]}`, ...keys, keys[0] as string])),
    );
    for (const [at, keys] of cycles.entries()) {
      expect(ended[at]).toMatchObject({ error: { code: 'DEADLOCK' } });
      for (const key of keys)
        expect(JSON.stringify(ended[at])).toContain(`waits for ${skill} ${key}`);
      expect(valueIn(await pass(keys.slice(0, 1)))).toBe(1);
    }
  });
});
