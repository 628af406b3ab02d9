import { afterAll, expect, it } from 'vitest';
import { defineDurableActor } from '../../../../entry/actor.ts';
import { testActor, testWorkflow } from '../../../../entry/testing.ts';
import { screen } from '../../../support/guards.ts';
import { workflowFiles } from '../../../support/workflows.ts';

const files = workflowFiles();
afterAll(files.remove);
const grants = { llm: { models: ['small'] } };
const declared = { capabilities: grants, guards: ['screen'] };
const llm = ({ messages }) => `You said ${messages[0].content} to bob@shop.com`;
const say = async (_, content, ctx) =>
  (await ctx.llm.complete({ model: 'small', messages: [{ role: 'user', content }] })).text;

it('testWorkflow applies the guards that the test gives, and blocks if one is missing', async () => {
  const file = files.make(`return (${say})(null, input, ctx);`, {
    options: JSON.stringify(declared),
  });
  const run = (guards) =>
    testWorkflow(file, { input: 'ada@shop.com', grants, fakes: { llm, guards } });
  expect((await run({ screen })).value).toBe('You said [email] to [email]');
  expect((await run({})).error).toMatchObject({
    code: 'GUARD_BLOCKED',
    message: expect.stringContaining('fakes.guards'),
  });
});

it('testActor applies them too', async () => {
  const chat = defineDurableActor({ kind: 'chat', ...declared, methods: { say } });
  const actor = await testActor({ actor: chat, grants, fakes: { llm, guards: { screen } } });
  expect(await actor.call.say('ada@shop.com')).toBe('You said [email] to [email]');
  await expect(actor.call.say('CRASH')).rejects.toThrow('the guard failed');
});
