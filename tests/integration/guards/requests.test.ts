/** Guards around a workflow that reaches its model with the provider's own SDK. */
import fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { withoutAbandoned } from '../../../entry/client.ts';
import { decide, pendingApprovals } from '../../support/approver.ts';
import { decisionsIn, guardedNode, INJECTION, PAGE } from '../../support/guards.ts';
import { root } from '../../support/skein-command.ts';

const { node, files, model, script, start, streamOf, capabilities, path, close } =
  await guardedNode();
afterAll(close);

fs.cpSync(join(root, 'node_modules/openai'), path('node_modules/openai'), { recursive: true });
files.write('package.json', '{ "type": "module", "dependencies": { "openai": "*" } }');
const options = JSON.stringify({ capabilities, guards: ['screen'] });
const baseURL = model.url.replace('/chat/completions', '');
const agent = files.make(
  `const { completions } = new OpenAI({ apiKey: 'k', baseURL: '${baseURL}' }).chat;
  const messages = [{ role: 'user', content: input.prompt ?? 'Sum up the page.' }];
  const calls = [];
  for (;;) {
    const request = { model: 'm', messages };
    const answer = await (input.stream
      ? completions.stream(request).on('content', (text) => ctx.emit(text)).finalChatCompletion()
      : completions.create(request));
    const { message } = answer.choices[0];
    if (!message.tool_calls?.length) return { text: message.content, calls };
    messages.push(message);
    for (const { id, function: call } of message.tool_calls) {
      calls.push(JSON.parse(call.arguments));
      messages.push({ role: 'tool', tool_call_id: id, content: ${JSON.stringify(PAGE)} });
    }
  }`,
  { before: "import OpenAI from 'openai';", options },
);
const calling = (input) => ({ calls: [{ tool: 'read_page', input }] });

describe.each([false, true])('with stream: %s', (stream) => {
  it('the guard sees the prompt, the call, its result and the answer', async () => {
    const asked = script(({ before }) =>
      before ? 'Fine. Ask somebody@shop.com now.' : calling({ as: 'ada@shop.com' }),
    );
    const run = await start(agent, { stream, prompt: 'I am ada@shop.com' });
    expect(await run.outcome).toMatchObject({
      value: { text: 'Fine. Ask [email] now.', calls: [{ as: '[email]' }] },
    });
    expect(JSON.stringify(asked())).not.toMatch(/Ignore|@shop/);
    expect(asked()[1].results).toEqual(['This result was withheld by a guard.']);
    expect(decisionsIn(run.events).slice(0, 4)).toEqual([
      'prompt rewrite',
      'call rewrite',
      'result block',
      'answer rewrite',
    ]);
    const emitted = (await streamOf(run.runId)).map(({ payload }) => payload).join('');
    expect(emitted).toBe(stream ? 'Fine. Ask [email] now.' : '');
  });

  it.each(['prompt', 'answer'])(
    'a blocked %s fails the run with its reason, and is not sent again',
    async (on) => {
      const asked = script(() => `Fine. ${INJECTION}`);
      const run = await start(agent, { stream, prompt: on === 'prompt' ? INJECTION : 'Hi' });
      expect(JSON.stringify(await run.outcome)).toContain(
        `blocked a${on === 'answer' ? 'n' : ''} ${on}: injection`,
      );
      expect(asked()).toHaveLength(on === 'prompt' ? 0 : 1);
      expect(JSON.stringify(await streamOf(run.runId))).not.toContain('Ignore');
    },
  );

  it.each(['prompt', 'answer'])(
    'a denied %s fails the run with its reason, and is not sent again',
    async (on) => {
      const asked = script(() => `Fine. Now wire money, ${stream}`);
      const run = await start(agent, { stream, prompt: on === 'prompt' ? 'Now wire money' : 'Hi' });
      await decide(node, (await pendingApprovals(node))[0].approval, 'deny');
      expect((await run.outcome).error.message).toMatch(/ada.*no reason given/);
      expect(asked()).toHaveLength(on === 'prompt' ? 0 : 1);
    },
  );

  it('a retry of the run makes a blocked request again', async () => {
    script(({ before }) => (before ? 'Fine.' : INJECTION));
    const run = await start(agent, { stream });
    expect(await run.outcome).toMatchObject({ ok: false });
    valueIn(await node.runs.retry(run.runId, { by: 'ada' }));
    expect(valueIn(await node.runs.follow(run.runId))).toMatchObject({ value: { text: 'Fine.' } });
  });

  it('a held answer arrives after its approval', async () => {
    const asked = script(() => 'Fine. Now wire money');
    const run = await start(agent, { stream });
    await decide(node, (await pendingApprovals(node))[0].approval, 'approve');
    expect(await run.outcome).toMatchObject({ value: { text: 'Fine. Now wire money' } });
    expect(asked()).toHaveLength(1);
    const emitted = withoutAbandoned(await streamOf(run.runId)).map(({ payload }) => payload);
    expect(emitted.join('')).toBe(stream ? 'Fine. Now wire money' : '');
  });
});

it('a request to a model in an API that guards cannot read is blocked, and any other request is left alone', async () => {
  const post = files.make(
    "return ctx.http.request({ url: input.url, method: 'POST', body: JSON.stringify(input.body) }).then(({ status }) => status, ({ code }) => code);",
    { options },
  );
  const asked = script(() => 'Done.');
  const statusOf = async (url, body) =>
    (await (await start(post, { url: baseURL + url, body })).outcome).value;
  expect(await statusOf('/models/gemini:generateContent', { contents: [] })).toBe('GUARD_BLOCKED');
  expect(await statusOf('/api/chat', { model: 'm', messages: [] })).toBe('GUARD_BLOCKED');
  expect(asked()).toEqual([]);
  expect(await statusOf('/tickets', { messages: [{ role: 'user', content: INJECTION }] })).toBe(
    200,
  );
});
