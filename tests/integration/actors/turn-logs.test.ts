/** A turn that stops at a read of its storage is executed again, which its log must not show. */
import { expect, it } from 'vitest';
import { runRequest, sandboxHarness } from '../../support/sandbox.ts';

const world = sandboxHarness();
const source = `export const actor = { receive: { async go(_state, _payload, { storage }) {
  console.log('before');
  await storage.get('a');
  console.warn('between');
  await storage.get('b');
  console.log('after');
  return null;
} } };`;

it('writes each line of the console once', async () => {
  const host = await world.lease();
  const lines = [];
  const effects = { log: ({ message }) => lines.push(message) };
  const cause = { kind: 'message', type: 'go', payload: null };
  for (const keys of [[], ['a'], ['a', 'b']]) {
    const reads = keys.map((key) => [JSON.stringify({ key }), '[]']);
    const input = { key: 'k', state: null, cause, ...(keys.length > 0 && { reads }) };
    const request = { ...runRequest(source, { input, effects }), entry: { kind: 'actor' } };
    expect((await host.run(request)).result).toMatchObject({ ok: true });
  }
  expect(lines).toEqual(['before', 'between', 'after']);
});
