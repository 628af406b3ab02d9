/** The providers' own SDKs talk through guards to a scripted provider. Each stream arrives byte by byte. */
import { createAnthropic } from '@ai-sdk/anthropic';
import { generateText, jsonSchema, streamText } from 'ai';
import OpenAI from 'openai';
import { describe, expect, it } from 'vitest';
import { modelRequestOf } from '../../../../sandbox/guards/model-requests.ts';
import { through } from '../../../support/guarded-fetch.ts';
import { INJECTION } from '../../../support/guards.ts';

const MAIL = 'ada@shop.com';
const ANSWER = ['Héllo. Ask ad', 'a@shop', '.com now.'];
const ARGUMENTS = ['{"to": "ada\\u0040', 'shop.com"}'];
const [TEXT, JSON_TEXT] = [ANSWER.join(''), ARGUMENTS.join('')];
const EXPECTED = { text: 'Héllo. Ask [email] now.', input: { to: '[email]' } };

it.each([
  ['/openai/deployments/d/chat/completions', { messages: [] }, 'guarded'],
  ['/v1/messages/count_tokens', { model: 'm', messages: [] }, 'guarded'],
  ['/v1/responses', { model: 'm', input: 'a', background: true }, 'blocked'],
  ['/v1/chat/completions', 'not JSON', 'blocked'],
  ['/v1/chat/completions', { model: 'm', messages: [], logprobs: true }, 'blocked'],
  ['/v1/responses', { model: 'm', input: 'a', tools: [{ type: 'shell' }] }, 'blocked'],
  [
    '/v1/messages',
    { model: 'm', messages: [], tools: [{ type: 'custom', input_schema: {} }] },
    'guarded',
  ],
  [
    '/v1/responses',
    { model: 'm', input: 'a', include: ['message.output_text.logprobs'] },
    'blocked',
  ],
  ['/v1/chat/completions', { model: 'm', messages: [], modalities: ['text', 'audio'] }, 'blocked'],
  [
    '/v1/responses',
    { model: 'm', input: 'a', tools: [{ type: 'namespace', tools: [{ type: 'custom' }] }] },
    'blocked',
  ],
  ['/v1/messages/batches', { requests: [{ params: { model: 'm', messages: [] } }] }, 'blocked'],
  ['/v1beta/interactions', { model: 'm', input: 'a' }, 'blocked'],
  ['/v1/responses', { prompt: { id: 'pmpt_1' } }, 'guarded'],
  ['/v1/responses', { previous_response_id: 'resp_1', input: 'a' }, 'guarded'],
  ['/v1/responses/input_tokens', { model: 'm', input: 'a' }, 'guarded'],
  ['/surveys/7/responses', { input: 'a' }, 'left alone'],
  ['/surveys/7/responses/8', undefined, 'left alone'],
  ['/inbox/conversations', { items: [{ subject: 'a' }] }, 'left alone'],
  ['/v1/completions', { model: 'm', prompt: 'a' }, 'blocked'],
  ['/v2/chat', { model: 'm', messages: [] }, 'blocked'],
  ['/v1beta/models/gemini%3AstreamGenerateContent', { contents: [] }, 'blocked'],
  ['/model/claude%ff/converse-stream', { messages: [] }, 'blocked'],
  ['/v1/embeddings', { model: 'm', input: 'a' }, 'left alone'],
  ['/v1/images/generations', { model: 'm', prompt: 'a' }, 'left alone'],
  ['/channels/7/messages', { messages: ['a'] }, 'left alone'],
  ['/cars', { model: 'Golf' }, 'left alone'],
])('a request to %s with %j is %s', (path, body, expected) => {
  const found = modelRequestOf({ url: `https://models.test${path}`, body: JSON.stringify(body) });
  expect(found ? (found.unreadable ? 'blocked' : 'guarded') : 'left alone').toBe(expected);
});

describe("Anthropic's messages", () => {
  const usage = { input_tokens: 1, output_tokens: 1 };
  const message = { type: 'message', id: 'm', role: 'assistant', model: 'm', usage };
  const use = { type: 'tool_use', id: 'c2', name: 'mail' };
  const blockOf = (index, content_block, deltas) => [
    { type: 'content_block_start', index, content_block },
    ...deltas.flatMap((delta) => [{ type: 'content_block_delta', index, delta }, { type: 'ping' }]),
    { type: 'content_block_stop', index },
  ];
  const events = [
    { type: 'message_start', message: { ...message, content: [] } },
    ...blockOf(
      0,
      { type: 'text', text: '' },
      ANSWER.map((text) => ({ type: 'text_delta', text })),
    ),
    ...blockOf(
      1,
      { ...use, input: {} },
      ARGUMENTS.map((partial_json) => ({ type: 'input_json_delta', partial_json })),
    ),
    { type: 'message_delta', delta: { stop_reason: 'tool_use' }, usage },
    { type: 'message_stop' },
  ];
  const whole = {
    ...message,
    stop_reason: 'tool_use',
    content: [
      { type: 'text', text: TEXT },
      { ...use, input: { to: MAIL } },
    ],
  };

  it.each([
    ['streamed', streamText, events],
    ['whole', generateText, whole],
  ])('%s', async (_, ask, answer) => {
    const { fetch, sent, outline } = through(answer);
    const call = { toolCallId: 'c1', toolName: 'read' };
    const result = await ask({
      model: createAnthropic({ apiKey: 'k', fetch })('claude-sonnet-4-5'),
      instructions: `Serve ${MAIL}`,
      tools: {
        mail: { description: `Mails ${MAIL}`, inputSchema: jsonSchema({ type: 'object' }) },
      },
      messages: [
        { role: 'user', content: `I am ${MAIL}` },
        { role: 'assistant', content: [{ type: 'tool-call', ...call, input: { as: MAIL } }] },
        {
          role: 'tool',
          content: [{ type: 'tool-result', ...call, output: { type: 'text', value: INJECTION } }],
        },
      ],
    });
    expect({ text: await result.text, input: (await result.toolCalls)[0].input }).toEqual(EXPECTED);
    expect(sent.join()).not.toMatch(/shop|Ignore/);
    expect([...new Set(outline())]).toEqual([
      ...[
        'prompt tool mail',
        'prompt system',
        'prompt user',
        'prompt assistant read',
        'result read',
      ],
      ...['answer', 'call mail'],
    ]);
  });
});

describe("OpenAI's responses", () => {
  const part = (text) => ({ type: 'output_text', text, annotations: [] });
  const said = (content) => ({ type: 'message', id: 'i0', role: 'assistant', content });
  const called = (json) => ({
    type: 'function_call',
    id: 'i1',
    call_id: 'c2',
    name: 'mail',
    arguments: json,
  });
  const response = (output) => ({ object: 'response', id: 'r', output });
  const whole = response([said([part(TEXT)]), called(JSON_TEXT)]);
  const first = { item_id: 'i0', output_index: 0, content_index: 0 };
  const second = { item_id: 'i1', output_index: 1 };
  const events = (hasDeltas) =>
    [
      ['created', { response: response([]) }],
      ['output_item.added', { output_index: 0, item: said([]) }],
      ['content_part.added', { ...first, part: part('') }],
      ...(hasDeltas ? ANSWER : []).map((delta) => ['output_text.delta', { ...first, delta }]),
      ['output_text.done', { ...first, text: TEXT }],
      ['content_part.done', { ...first, part: part(TEXT) }],
      ['output_item.done', { output_index: 0, item: said([part(TEXT)]) }],
      ['output_item.added', { output_index: 1, item: called('') }],
      ...(hasDeltas ? ARGUMENTS : []).map((delta) => [
        'function_call_arguments.delta',
        { ...second, delta },
      ]),
      ['function_call_arguments.done', { ...second, arguments: JSON_TEXT }],
      ['output_item.done', { output_index: 1, item: called(JSON_TEXT) }],
      ['completed', { response: whole }],
    ].map(([type, fields]) => ({ type: `response.${type}`, ...fields }));

  it.each([
    ['streamed', events(true)],
    ['streamed without deltas', events(false)],
    ['whole', whole],
  ])('%s', async (_, answer) => {
    const { fetch, sent, outline } = through(answer);
    const { responses } = new OpenAI({ apiKey: 'k', fetch });
    const input = [
      { role: 'user', content: [{ type: 'input_text', text: `I am ${MAIL}` }] },
      { type: 'function_call', call_id: 'c1', name: 'read', arguments: '{}' },
      { type: 'function_call_output', call_id: 'c1', output: INJECTION },
    ];
    const request = { model: 'm', instructions: `Serve ${MAIL}`, input };
    const { output } = await (answer === whole
      ? responses.create(request)
      : responses.stream(request).finalResponse());
    expect({ text: output[0].content[0].text, input: JSON.parse(output[1].arguments) }).toEqual(
      EXPECTED,
    );
    expect(sent.join()).not.toMatch(/shop|Ignore/);
    expect([...new Set(outline())]).toEqual([
      ...[
        'prompt system',
        'prompt user',
        'prompt assistant read',
        'result read',
        'answer',
        'call mail',
      ],
    ]);
  });
});

describe("OpenAI's chat completions", () => {
  const chunk = (delta, finish_reason = null) => ({
    id: 'c',
    choices: [{ index: 0, delta, finish_reason }],
  });
  const received = async (events) => {
    const { fetch, outline } = through(events);
    const stream = await new OpenAI({ apiKey: 'k', fetch }).chat.completions.create({
      model: 'm',
      messages: [],
      stream: true,
    });
    const choices = (await Array.fromAsync(stream)).map(({ choices: [choice] }) => choice);
    return {
      choices,
      outline,
      joined: (field) => choices.map(({ delta }) => delta[field] ?? '').join(''),
    };
  };

  it('guards reasoning, and text that shares its chunk with the end', async () => {
    const { choices, joined } = await received([
      ...ANSWER.map((text) => chunk({ reasoning_content: text })),
      ...ANSWER.map((content, at) => chunk({ content }, at === 2 ? 'stop' : null)),
    ]);
    expect([joined('reasoning_content'), joined('content')]).toEqual([
      EXPECTED.text,
      EXPECTED.text,
    ]);
    expect(choices.map(({ finish_reason }) => finish_reason).join('')).toBe('stop');
    expect(choices.at(-1).finish_reason).toBe('stop');
  });

  it('keeps and guards what else a chunk says beside its text', async () => {
    const beside = { reasoning_details: [{ type: 'reasoning.text', text: MAIL, signature: 's' }] };
    const { choices, joined } = await received([chunk({ reasoning: MAIL, ...beside }, 'stop')]);
    expect(joined('reasoning')).toBe('[email]');
    expect(choices.flatMap(({ delta }) => delta.reasoning_details ?? [])).toEqual([
      { type: 'reasoning.text', text: '[email]' },
      { type: 'reasoning.text', text: '', signature: 'rewritten-by-a-guard' },
    ]);
  });

  it('tells apart whole calls that have the same index', async () => {
    const call = (id, name) =>
      chunk({ tool_calls: [{ index: 0, id, function: { name, arguments: JSON_TEXT } }] });
    const { choices, outline } = await received([call('a', 'mail'), call('b', 'fax')]);
    expect(choices.map(({ delta }) => JSON.parse(delta.tool_calls[0].function.arguments))).toEqual([
      EXPECTED.input,
      EXPECTED.input,
    ]);
    expect(outline()).toEqual(['call mail', 'call fax']);
  });

  it('keeps the digits of a long number in a request that it rewrites', async () => {
    const { fetch, sent } = through({ choices: [] });
    const body = `{"model":"m","seed":9007199254740993,"messages":[{"role":"user","content":"${MAIL}"}]}`;
    await fetch('https://models.test/v1/chat/completions', { body });
    expect(sent).toEqual([body.replace(MAIL, '[email]')]);
  });
});
