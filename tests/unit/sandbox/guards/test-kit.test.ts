import { afterAll, describe, expect, it } from 'vitest';
import { defineDurableActor } from '../../../../entry/actor.ts';
import { replaySkill, testActor, testSkill, testWorkflow } from '../../../../entry/testing.ts';
import { screen } from '../../../support/guards.ts';
import { manifestOf } from '../../../support/packages.ts';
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

it('testSkill applies them to an HTTP request, and its recording replays without them', async () => {
  const http = { hosts: ['models.test'], methods: ['POST'] };
  const skill = async (content, ctx) => {
    const body = JSON.stringify({ model: 'm', messages: [{ role: 'user', content }] });
    const url = 'https://models.test/v1/chat/completions';
    return (await ctx.http.request({ url, method: 'POST', body })).body;
  };
  const answer = ({ body }) => ({ json: { output_text: `${body} to bob@shop.com` } });
  const { result, recording } = await testSkill({
    skill,
    manifest: { ...manifestOf('ask', '1.0.0'), capabilities: { http }, guards: ['screen'] },
    input: 'ada@shop.com',
    grants: { http },
    fakes: { http: answer, guards: { screen } },
  });
  expect(result.value).toMatch(/\[email\].* to \[email\]/);
  await replaySkill(skill, recording);
});

describe('as on a node, a guard sees each text of a conversation once', () => {
  const twice = async (_, content, ctx) => {
    const messages = [{ role: 'user', content }];
    const { text } = await ctx.llm.complete({ model: 'small', messages });
    messages.push({ role: 'assistant', content: text }, { role: 'user', content: 'More' });
    return (await ctx.llm.complete({ model: 'small', messages })).text;
  };
  const chat = defineDurableActor({ kind: 'chat', ...declared, methods: { twice } });
  const file = files.make(`return (${twice})(null, input, ctx);`, {
    options: JSON.stringify(declared),
  });

  it.each([
    ['testWorkflow', (fakes) => testWorkflow(file, { input: 'Hi', grants, fakes })],
    [
      'testActor',
      async (fakes) => (await testActor({ actor: chat, grants, fakes })).call.twice('Hi'),
    ],
  ])('in %s', async (_, test) => {
    const seen = [];
    const guards = { screen: (input) => screen(seen[seen.push(input) - 1]) };
    const fakes = { llm: () => 'Hello', guards };
    await test(fakes);
    await test(fakes);
    const once = ['prompt Hi', 'answer Hello', 'prompt More', 'answer Hello'];
    expect(seen.map(({ on, text }) => `${on} ${text}`)).toEqual([...once, ...once]);
  });
});

it('a failed assertion in a guard fails the test, although the code catches the error', async () => {
  const file = files.make(`return (${say})(null, input, ctx).catch(() => 'caught');`, {
    options: JSON.stringify(declared),
  });
  const guards = { screen: ({ text }) => expect(text).toBe('another') };
  await expect(testWorkflow(file, { input: 'Hi', grants, fakes: { llm, guards } })).rejects.toThrow(
    'another',
  );
});

it('testWorkflow runs ask_model against the fake of the model, so that guards apply to it', async () => {
  const file = files.make(
    "return (await ctx.call('ask_model', { model: 'small', prompt: input })).text;",
    {
      options: JSON.stringify(declared),
    },
  );
  const fakes = { llm, guards: { screen } };
  const run = await testWorkflow(file, { input: 'ada@shop.com', grants, fakes });
  expect(run.value).toBe('You said [email] to [email]');
});
