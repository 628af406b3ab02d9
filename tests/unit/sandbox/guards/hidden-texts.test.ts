/** Texts that reach or leave a model outside the content of a message, or in a spelling that hides them. */
import OpenAI from 'openai';
import { describe, expect, it } from 'vitest';
import { through } from '../../../support/guarded-fetch.ts';
import { INJECTION, screen } from '../../../support/guards.ts';

const MAIL = 'ada@shop.com';
const clientOf = ({ fetch }) => new OpenAI({ apiKey: 'k', fetch, maxRetries: 0 });
const saying = (message) => ({
  choices: [{ index: 0, message: { role: 'assistant', ...message } }],
});
const calling = (json) =>
  saying({
    tool_calls: [{ id: 'c', type: 'function', function: { name: 'mail', arguments: json } }],
  });
const chat = (provider, request = {}) =>
  clientOf(provider).chat.completions.create({ model: 'm', messages: [], ...request });
const schema = (description) => ({
  type: 'object',
  properties: { to: { type: 'array', items: { type: 'string', description } } },
});
const user = (block) => ({ messages: [{ role: 'user', content: [block] }] });

describe.each([
  [
    'a parameter of a tool',
    'chat/completions',
    (text) => ({
      tools: [{ type: 'function', function: { name: 't', parameters: schema(text) } }],
    }),
  ],
  [
    'an enum',
    'responses',
    (text) => ({ tools: [{ type: 'function', name: 't', parameters: { enum: [text] } }] }),
  ],
  [
    'the name of a property',
    'messages',
    (text) => ({ tools: [{ name: 't', input_schema: { properties: { [text]: {} } } }] }),
  ],
  [
    'an example',
    'messages',
    (text) => ({ tools: [{ name: 't', input_examples: [{ to: text }] }] }),
  ],
  [
    'a tool in a namespace',
    'responses',
    (description) => ({
      tools: [{ type: 'namespace', name: 'n', tools: [{ name: 't', description }] }],
    }),
  ],
  [
    'a tool that a search has loaded',
    'responses',
    (description) => ({
      input: [{ type: 'tool_search_output', tools: [{ name: 't', description }] }],
    }),
  ],
  [
    'a legacy function',
    'chat/completions',
    (description) => ({ functions: [{ name: 't', description }] }),
  ],
  [
    'a response format',
    'chat/completions',
    (text) => ({ response_format: { json_schema: { schema: schema(text) } } }),
  ],
  ['a text format', 'responses', (description) => ({ text: { format: { description } } })],
  [
    'an output format',
    'messages',
    (text) => ({ output_config: { format: { schema: schema(text) } } }),
  ],
  ['a prediction', 'chat/completions', (content) => ({ prediction: { type: 'content', content } })],
  [
    'a variable',
    'responses',
    (a) => ({ prompt: { id: 'p', variables: { a, b: { type: 'input_text', text: a } } } }),
  ],
  [
    'the name of a speaker',
    'chat/completions',
    (name) => ({ messages: [{ role: 'user', name, content: 'Hi' }] }),
  ],
  [
    'the title of a document',
    'messages',
    (title) => user({ type: 'document', title, context: title }),
  ],
  [
    'the source of a search result',
    'messages',
    (source) => user({ type: 'search_result', source }),
  ],
])('%s', (_, path, fieldsWith) => {
  const bodyWith = (text) => JSON.stringify({ model: 'm', messages: [], ...fieldsWith(text) });

  it('is rewritten and blocked', async () => {
    const { fetch, sent } = through({});
    const post = (text) => fetch(`https://models.test/v1/${path}`, { body: bodyWith(text) });
    await post(MAIL);
    expect((await post(INJECTION)).status).toBe(400);
    expect(sent).toEqual([bodyWith('[email]')]);
  });
});

it('a guard gets a schema as one text, without the URL of its dialect', async () => {
  const provider = through({});
  const $schema = 'http://json-schema.org/draft-07/schema#';
  const toolsWith = (text) => [
    { type: 'function', function: { name: 't', parameters: { $schema, ...schema(text) } } },
  ];
  await chat(provider, { tools: toolsWith(MAIL) });
  expect(provider.seen).toEqual([
    { on: 'prompt', role: 'tool', tool: 't', model: 'm', text: JSON.stringify(schema(MAIL)) },
  ]);
  expect(JSON.parse(provider.sent[0]).tools).toEqual(toolsWith('[email]'));
});

it.each([
  [
    'a citation',
    {
      content: [
        { type: 'text', text: 'See.', citations: [{ cited_text: MAIL, document_title: MAIL }] },
      ],
    },
  ],
  [
    'a streamed citation',
    [
      {
        type: 'content_block_delta',
        index: 0,
        delta: { type: 'citations_delta', citation: { cited_text: MAIL } },
      },
    ],
  ],
  ['the URL of a citation', saying({ annotations: [{ url_citation: { url: `/?to=${MAIL}` } }] })],
  ['an annotation', saying({ annotations: [{ url_citation: { title: MAIL } }] })],
  [
    'a streamed annotation',
    [{ type: 'response.output_text.annotation.added', annotation: { title: MAIL } }],
  ],
  [
    'thinking in blocks',
    saying({ content: [{ type: 'thinking', thinking: [{ type: 'text', text: MAIL }] }] }),
  ],
  [
    'thinking beside a message',
    saying({ thinking_blocks: [{ type: 'thinking', thinking: MAIL }] }),
  ],
])('%s in an answer is rewritten', async (_, answer) => {
  const body = JSON.stringify({ model: 'm', messages: [] });
  const response = await through(answer).fetch('https://models.test/v1/messages', { body });
  expect(await response.text()).toContain('[email]');
});

describe('what the provider stores', () => {
  const item = {
    type: 'message',
    role: 'assistant',
    content: [{ type: 'output_text', text: MAIL }],
  };

  it('is guarded when the code fetches it', async () => {
    const { responses } = clientOf(through({ object: 'response', output: [item] }));
    expect((await responses.retrieve('resp_1')).output_text).toBe('[email]');
    const { chat } = clientOf(through(saying({ content: MAIL })));
    expect((await chat.completions.retrieve('chatcmpl-1')).choices[0].message.content).toBe(
      '[email]',
    );
    const { conversations } = clientOf(through({ object: 'list', data: [item] }));
    expect((await conversations.items.list('conv_1')).data[0].content[0].text).toBe('[email]');
  });

  it('is guarded when the code adds to it', async () => {
    const provider = through({});
    const { conversations, responses } = clientOf(provider);
    const items = [{ role: 'user', content: MAIL }];
    await conversations.create({ items });
    await conversations.items.create('conv_1', { items });
    await responses.compact({ model: 'm', input: items });
    expect(provider.sent.map((body) => body.includes('[email]'))).toEqual([true, true, true]);
  });
});

it('a text that has passed for one model is inspected again for another', async () => {
  const provider = through({}, (input) =>
    input.model === 'local' ? { verdict: 'pass' } : screen(input),
  );
  for (const model of ['local', 'remote', 'remote'])
    await chat(provider, { model, messages: [{ role: 'user', content: MAIL }] });
  expect(provider.sent.map((body) => body.includes(MAIL))).toEqual([true, false, false]);
  expect(provider.seen).toHaveLength(2);
});

it.each(['', undefined])('a call with the arguments %j reaches the guard', async (json) => {
  const provider = through(calling(json), ({ tool }) => ({ verdict: tool ? 'block' : 'pass' }));
  await expect(chat(provider)).rejects.toMatchObject({ code: 'GUARD_BLOCKED' });
  expect(provider.seen).toMatchObject([{ on: 'call', tool: 'mail', text: '{}', input: {} }]);
});

describe('JSON', () => {
  const ESCAPED =
    '{"to": "ada\\u0040shop.com", "body": "Hi,\\nbob@shop.com\\t123-45\\n\\u2028\\\\n"}';
  const MASKED = { to: '[email]', body: 'Hi,\n[email]\t[id]\n\u2028\\n' };
  const mask = ({ text }) => screen({ text: text.replaceAll(/\b\d{3}-\d\d\b/g, '[id]') });
  const streamOf = (text) => [
    ...[...text].map((content) => ({
      choices: [{ index: 0, delta: { role: 'assistant', content } }],
    })),
    { choices: [{ index: 0, delta: {}, finish_reason: 'stop' }] },
  ];
  const streamed = (provider) =>
    clientOf(provider).chat.completions.stream({ model: 'm', messages: [] }).finalContent();

  it('hides nothing behind its escapes in a result', async () => {
    const provider = through({}, mask);
    await chat(provider, { messages: [{ role: 'tool', tool_call_id: 'c', content: ESCAPED }] });
    expect(JSON.parse(JSON.parse(provider.sent[0]).messages[0].content)).toEqual(MASKED);
  });

  it('hides nothing in a call, whose input is exact', async () => {
    const provider = through(calling(ESCAPED), mask);
    const { message } = (await chat(provider)).choices[0];
    expect(JSON.parse(message.tool_calls[0].function.arguments)).toEqual(MASKED);
    expect(provider.seen[0].input).toEqual(JSON.parse(ESCAPED));
  });

  it('hides nothing in an answer', async () => {
    const { message } = (await chat(through(saying({ content: ESCAPED }), mask))).choices[0];
    expect(JSON.parse(message.content)).toEqual(MASKED);
    const long = ESCAPED.replace('{', '{"note": "One. Two. ", ');
    expect(JSON.parse(await streamed(through(streamOf(long), mask)))).toMatchObject(MASKED);
  });

  it('keeps its spelling if the guard changes nothing', async () => {
    const content = '{"a": "caf\\u00e9\\nb"}';
    expect((await chat(through(saying({ content })))).choices[0].message.content).toBe(content);
  });

  it('blocks an answer that a rewrite has broken', async () => {
    const content = '{"note": "One. Two.", "phone": 5551234}';
    const breaking = ({ text }) => ({ verdict: 'rewrite', text: text.replace(/\d+/, '[phone]') });
    await expect(chat(through(saying({ content }), breaking))).rejects.toThrow('not JSON');
    await expect(streamed(through(streamOf(content), breaking))).rejects.toThrow('not JSON');
  });

  it('may be rewritten in a call that was cut off', async () => {
    const { message } = (await chat(through(calling(`{"to": "${MAIL} and`)))).choices[0];
    expect(message.tool_calls[0].function.arguments).toBe('{"to": "[email] and');
  });

  it('keeps apart two calls that differ only in the last digit of a long number', async () => {
    const provider = through({});
    const json = (digit, to) => `{"id":900719925474099${digit},"to":"${to}"}`;
    const messages = [2, 3].map((digit) => calling(json(digit, MAIL)).choices[0].message);
    await chat(provider, { messages });
    expect(
      JSON.parse(provider.sent[0]).messages.map((each) => each.tool_calls[0].function.arguments),
    ).toEqual([json(2, '[email]'), json(3, '[email]')]);
  });
});
