/** npm packages in the frozen context of a deployment with `reuseContext`. */
import { afterAll, expect, test } from 'vitest';
import { refusingHost } from '../../support/own-addresses.ts';
import { sandboxHarness } from '../../support/sandbox.ts';
import { hostFor, sharingBundle } from '../../support/shared-context.ts';
import { removeFolders } from './shop.ts';

const world = sandboxHarness(undefined, 'compact');
afterAll(removeFolders);

test('zod validates, and the settings of one run do not reach the next', async () => {
  const text = `import { z } from 'zod';
export default workflow('main', async (ctx, isCustom) => {
  if (isCustom) z.config({ customError: () => 'custom' });
  return z.object({ mail: z.email() }).safeParse({ mail: 'x' }).error.issues[0].message;
});`;
  const start = await hostFor(world, await sharingBundle(text, ['zod']));
  const resultOf = async (input) => (await start({ input })).first.status.ending.value;
  expect([await resultOf(true), await resultOf(false)]).toEqual([
    'custom',
    'Invalid email address',
  ]);
});

test('the OpenAI client sends the request that it sends from a fresh context', async () => {
  const url = `http://${await refusingHost()}/v1`;
  const text = `import OpenAI from 'openai';
export default workflow('main', async () => {
  const client = new OpenAI({ apiKey: 'key', baseURL: '${url}' });
  return client.chat.completions.create({ model: Buffer.from('m').toString('hex'), messages: [] });
});`;
  const source = await sharingBundle(text, ['openai']);
  const commandsIn = async (isShared) =>
    (await (await hostFor(world, source, isShared))()).first.commands;
  const shared = await commandsIn(true);
  expect(shared.join()).toContain(`${url}/chat/completions`);
  expect(shared).toEqual(await commandsIn(false));
});

test('reflect-metadata, which extends a built-in, fails with the name of the option', async () => {
  const text = "import 'reflect-metadata'; export default workflow('main', async () => 1);";
  const start = await hostFor(world, await sharingBundle(text, ['reflect-metadata']));
  expect((await start()).first.status.ending.message).toContain('reuseContext freezes');
});
