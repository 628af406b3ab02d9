/**
 * The client rejects unknown options itself, because it would not send them and no node could
 * reject them.
 */
import { expect, it } from 'vitest';
import { SkeinClient } from '../../../client.ts';

const options = { url: 'http://node.invalid', key: 'key', fetch: () => expect.unreachable() };
const client = new SkeinClient(options);

it.each<[string, () => unknown]>([
  ['key', () => new SkeinClient({ ...options, keys: 'key' } as never)],
  ['idempotencyKey', () => client.run({ skill: 'hello' }, { idempotentKey: 'a' } as never)],
  ['reason', () => client.vote({} as never, { reasons: 'no' } as never)],
])('suggests %s for an unknown option', async (nearest, call) => {
  await expect(Promise.resolve().then(call)).rejects.toMatchObject({
    code: 'ARGUMENT_INVALID',
    message: expect.stringContaining(`expected ${nearest}, the nearest known option`),
  });
});
