/** Guards in runs and actors, in front of a provider that signs its reasoning and rejects what does not match. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { createAnthropic } from '@ai-sdk/anthropic';
import { generateText, jsonSchema, stepCountIs, streamText } from 'ai';
import { afterAll, describe, expect, it } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { defineDurableActor } from '../../../entry/actor.ts';
import { guardedNode, INJECTION } from '../../support/guards.ts';

const THOUGHT = 'I will write to ada@shop.com now.';
const LONG = '9007199254740993';
const signatureOf = (text) => Buffer.from(text).toString('base64');
const usage = { input_tokens: 7, output_tokens: 5 };
const received = [];
let thought = THOUGHT;

function eventsOf({ content, stop_reason, ...message }) {
  const deltasOf = ({ type, thinking, signature, text, input }) =>
    ({
      thinking: () => [
        ...[...thinking].map((each) => ({ type: 'thinking_delta', thinking: each })),
        { type: 'signature_delta', signature },
      ],
      text: () => [{ type: 'text_delta', text }],
      tool_use: () => [{ type: 'input_json_delta', partial_json: JSON.stringify(input) }],
    })[type]();
  const empty = {
    thinking: { thinking: '', signature: '' },
    text: { text: '' },
    tool_use: { input: {} },
  };
  return [
    { type: 'message_start', message: { ...message, content: [] } },
    ...content.flatMap((block, index) => [
      { type: 'content_block_start', index, content_block: { ...block, ...empty[block.type] } },
      ...deltasOf(block).map((delta) => ({ type: 'content_block_delta', index, delta })),
      { type: 'content_block_stop', index },
    ]),
    { type: 'message_delta', delta: { stop_reason }, usage },
    { type: 'message_stop' },
  ];
}

function messageFor({ messages }) {
  const thoughts = messages
    .flatMap(({ content }) => content)
    .filter(({ type }) => type === 'thinking');
  if (thoughts.some(({ thinking, signature }) => signature !== signatureOf(thinking)))
    return undefined;
  const message = { type: 'message', id: 'm', role: 'assistant', model: 'm', usage };
  if (messages.length > 1)
    return {
      ...message,
      stop_reason: 'end_turn',
      content: [{ type: 'text', text: `Thoughts: ${thoughts.length}` }],
    };
  const content = [
    { type: 'thinking', thinking: thought, signature: signatureOf(thought) },
    { type: 'tool_use', id: 'c', name: 'mail', input: {} },
  ];
  return { ...message, stop_reason: 'tool_use', content };
}

function completionFor({ messages: [{ content }] }) {
  const tool_calls = [
    {
      id: 'c',
      type: 'function',
      function: { name: 'mail', arguments: `{"id":${LONG},"to":"ada@shop.com"}` },
    },
  ];
  const message = content.startsWith('Refuse')
    ? { refusal: thought }
    : { reasoning_content: thought, tool_calls };
  return {
    choices: [{ message, finish_reason: 'stop' }],
    usage: { prompt_tokens: 7, completion_tokens: 5 },
  };
}

const server = createServer(async (request, response) => {
  const body = await json(request);
  received.push(body);
  const answer = request.url.endsWith('/messages') ? messageFor(body) : completionFor(body);
  const isStream = answer && body.stream;
  response.writeHead(answer ? 200 : 400, {
    'content-type': isStream ? 'text/event-stream' : 'application/json',
  });
  const error = {
    type: 'error',
    error: { type: 'invalid_request_error', message: 'Invalid signature' },
  };
  response.end(
    isStream
      ? eventsOf(answer)
          .map((event) => `event: ${event.type}\ndata: ${JSON.stringify(event)}\n\n`)
          .join('')
      : JSON.stringify(answer ?? error),
  );
}).listen(0, '127.0.0.1');
await once(server, 'listening');
const host = `127.0.0.1:${server.address().port}`;
const local = { privateAddresses: true, perMinute: 100_000 };
const capabilities = {
  llm: { models: ['signing', 'plain'] },
  http: { hosts: [host], methods: ['POST'] },
};
const grants = { ...capabilities, http: { ...capabilities.http, privateAddresses: true } };
const llm = {
  signing: { ...local, api: 'anthropic', url: `http://${host}/v1/messages` },
  plain: { ...local, url: `http://${host}/v1/chat/completions` },
};
const { node, files, close } = await guardedNode({ effects: { llm }, actorGrants: grants });
afterAll(async () => {
  await close();
  server.close();
});

/** Asks a model, answers its tool call, and asks again. */
const converse = async (_, { model, content = 'Hi', ...more }, ctx) => {
  const messages = [{ role: 'user', content }];
  const { calls } = await ctx.llm.complete({ model, messages, ...more });
  messages.push(
    { role: 'assistant', content: '', calls },
    { role: 'tool', call: 'c', content: 'Sent' },
  );
  return { calls, text: (await ctx.llm.complete({ model, messages, ...more })).text };
};
const withSdk = async (_, { stream }, ctx) => {
  const fetch = async (url, { method, body }) => {
    const response = await ctx.http.request({ url, method, body });
    return new Response(response.body, response);
  };
  const result = await (stream ? streamText : generateText)({
    model: createAnthropic({ apiKey: 'k', baseURL: `http://${host}/v1`, fetch })(
      'claude-sonnet-4-5',
    ),
    prompt: 'Hi',
    tools: { mail: { inputSchema: jsonSchema({ type: 'object' }), execute: () => 'Sent' } },
    stopWhen: stepCountIs(2),
  });
  return { text: await result.text, thought: (await result.steps)[0].reasoningText };
};
for (const [kind, guard] of [
  ['all', 'screen'],
  ['prompts', { name: 'screen', on: ['prompt'] }],
])
  valueIn(
    await node.actors.register(
      defineDurableActor({ kind, capabilities, guards: [guard], methods: { converse, withSdk } }),
    ),
  );
const workflow = files.make(`return (${converse})(null, input, ctx);`, {
  options: JSON.stringify({ capabilities, guards: ['screen'] }),
});
const actor = (kind) => node.actors.actor(kind, 'one').call;
const PATIENT = { timeoutMs: 60_000 };
const run = (input) => node.execute({ target: { kind: 'workflow', workflow }, input, grants });

describe.each([false, true])("with the provider's SDK and stream: %s", (stream) => {
  it.each([
    ['all', THOUGHT, 'I will write to [email] now.', 0],
    ['prompts', THOUGHT, THOUGHT, 0],
    ['all', 'Nothing to hide.', 'Nothing to hide.', 1],
  ])(
    'an agent with guards on %s continues after the thought %j',
    async (kind, said, shown, returned) => {
      thought = said;
      expect(await actor(kind).withSdk({ stream }, PATIENT)).toEqual({
        text: `Thoughts: ${returned}`,
        thought: shown,
      });
    },
  );
});

describe.each([
  ['a run', async (input) => valueIn(await run(input))],
  ['an actor', (input) => actor('all').converse(input, PATIENT)],
])('ctx.llm.complete in %s', (_, ask) => {
  it.each([false, true])(
    'rewrites signed reasoning and continues, with stream: %s',
    async (stream) => {
      thought = THOUGHT;
      const { calls, text } = await ask({ model: 'signing', stream });
      expect(JSON.stringify(calls)).toContain('write to [email]');
      expect(text).toBe('Thoughts: 0');
      thought = 'Nothing to hide.';
      expect((await ask({ model: 'signing', stream })).text).toBe('Thoughts: 1');
    },
  );

  it('rewrites the reasoning beside a call, and keeps a long number of the call', async () => {
    thought = THOUGHT;
    const { calls } = await ask({ model: 'plain' });
    expect(calls[0].input).toEqual({ id: LONG, to: '[email]' });
    expect(JSON.stringify([calls, received.at(-1)])).not.toContain('@shop');
    expect(received.at(-1).messages[1].tool_calls[0].function.arguments).toContain(`:${LONG},`);
  });

  it('rewrites the refusal that an error quotes', async () => {
    thought = THOUGHT;
    await expect(ask({ model: 'plain', content: 'Refuse' })).rejects.toThrow('write to [email]');
    thought = INJECTION;
    await expect(ask({ model: 'plain', content: 'Refuse' })).rejects.toThrow('blocked an answer');
  });

  it.each([
    ['a tool', (schema) => ({ tools: [{ name: 'mail', description: 'Mails', input: schema }] })],
    ['the answer', (schema) => ({ responseFormat: { type: 'json', schema } })],
  ])('blocks an instruction in the schema of %s', async (_, fieldsWith) => {
    const schema = { type: 'object', properties: { to: { description: INJECTION } } };
    await expect(ask({ model: 'plain', ...fieldsWith(schema) })).rejects.toThrow(
      'blocked a prompt',
    );
  });
});

it('a run is charged for an answer that its guard blocks', async () => {
  thought = INJECTION;
  for (const content of ['Hi', 'Refuse'])
    expect(await run({ model: 'plain', content })).toMatchObject({
      error: { code: 'GUARD_BLOCKED' },
      usage: { tokens: 12 },
    });
});
