/** The model service against a loopback server that responds as real providers do. */
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import { afterAll, beforeAll, beforeEach, describe, expect, it, vi } from 'vitest';
import { actualCostOf } from '../../../actors/index.ts';
import { type LlmModel, type TenantId, valueIn } from '../../../contracts/index.ts';
import { ModelService } from '../../../features/ai/models/model-service.ts';
import { realHttpClient as http, realPorts } from '../../../host/index.ts';
import type { Completion } from '../../../sandbox/index.ts';
import { SecretStore } from '../../../sandbox/secrets/secret-store.ts';

const KEY = 'sk-1234567890abcdef';
let reply: { body: string; status?: number; headers?: Record<string, string>; staysOpen?: true };
let sent: {
  text: string;
  body: Record<string, unknown>;
  headers: IncomingHttpHeaders;
  path?: string;
}[];
const server = createServer(async (request, response) => {
  const text = await readText(request);
  sent.push({ text, body: JSON.parse(text), headers: request.headers, path: request.url });
  response.writeHead(reply.status ?? 200, reply.headers).write(reply.body);
  if (!reply.staysOpen) response.end();
});
beforeAll(() => new Promise<void>((ready) => void server.listen(0, '127.0.0.1', ready)));
afterAll(() => void server.close());
beforeEach(() => {
  sent = [];
});

function serviceFor(settings: Partial<LlmModel> = {}): ModelService {
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/own/path?v=1`;
  const model = { url, privateAddresses: true, ...settings };
  const secrets = new SecretStore({ env: { SKEIN_SECRET_KEY: KEY } });
  const { clock } = realPorts;
  return new ModelService({ http, clock, secrets, models: { m: model, other: model }, onUse() {} });
}

const CALLER = { model: 'm', timeoutMs: 60_000, tenant: 'acme' as TenantId, skill: 'test' };
const QUESTION = { role: 'user', content: 'hi' } as const;
const TOOLS = [{ name: 'buy', description: 'Buys.', input: { type: 'object' } }];
const CLAUDE = { api: 'anthropic', model: 'claude-haiku-4-5' } as const;
const ask = (request: Partial<Completion> = {}, settings: Partial<LlmModel> = {}) =>
  serviceFor(settings).complete({ ...CALLER, messages: [QUESTION], maxTokens: 50, ...request });

const respond = (body: object): void => {
  reply = { body: JSON.stringify(body) };
};
const stream = (...events: readonly (object | string)[]): void => {
  const textOf = (event: object | string) =>
    typeof event === 'string' ? event : `data: ${JSON.stringify(event)}\n\n`;
  reply = { body: events.map(textOf).join('') };
};
const USAGE = { prompt_tokens: 3, completion_tokens: 5 };
const chat = (message: object, finish_reason = 'stop') => ({
  choices: [{ message, finish_reason }],
  usage: USAGE,
});
const delta = (fields: object) => ({ choices: [{ delta: fields }] });
const END = { choices: [{ delta: {}, finish_reason: 'stop' }], usage: USAGE };
const message = (content: readonly object[], stop_reason = 'end_turn') => ({
  type: 'message',
  content,
  stop_reason,
  usage: { input_tokens: 3, output_tokens: 5 },
});
const START = { type: 'message_start', message: { usage: { input_tokens: 1_500 } } };
const block = (index: number, content_block: object, ...deltas: readonly object[]) => [
  { type: 'content_block_start', index, content_block },
  ...deltas.map((each) => ({ type: 'content_block_delta', index, delta: each })),
  { type: 'content_block_stop', index },
];
const TEXT = block(0, { type: 'text', text: '' }, { type: 'text_delta', text: 'Hello' });
const stop = (stop_reason: string) => [
  {
    type: 'message_delta',
    delta: { stop_reason },
    usage: { input_tokens: null, output_tokens: 9 },
  },
  { type: 'message_stop' },
];
const failing = (code: string, text: string, details: object = {}) => ({
  error: { code, message: expect.stringContaining(text), details },
});

describe('a request', () => {
  it.each([
    [{ model: 'gpt-5-mini' }, 'max_completion_tokens'],
    [{ model: 'o3' }, 'max_completion_tokens'],
    [{ model: 'gpt-oss:20b' }, 'max_tokens'],
    [{ model: 'deployment', maxTokensField: 'max_completion_tokens' }, 'max_completion_tokens'],
    [{ model: 'gpt-5', maxTokensField: 'max_tokens' }, 'max_tokens'],
  ] as const)('to %j limits tokens with %s', async (settings, field) => {
    respond(chat({ content: 'yes' }));
    valueIn(await ask({}, settings));
    const limits = Object.entries(sent[0]?.body ?? {}).filter(([name]) => name.startsWith('max_'));
    expect(limits).toEqual([[field, 50]]);
  });

  it('has an empty object in place of earlier arguments that were not JSON', async () => {
    respond(chat({ content: 'yes' }));
    const calls = [
      { id: 'a', tool: 'buy', input: '{"a":', providerData: { model: 'm', arguments: '{"a":' } },
    ];
    valueIn(await ask({ messages: [QUESTION, { role: 'assistant', content: '', calls }] }));
    expect(sent[0]?.text).toContain('"arguments":"{}"');
  });

  it('has the headers and fields that the operator adds', async () => {
    respond(chat({ content: 'yes' }));
    const settings = { secret: 'key', secretHeader: 'API-Key', headers: { 'X-Team': 'a' } };
    valueIn(await ask({}, { ...settings, body: { top_k: 5, max_tokens: 9_999 } }));
    expect(sent).toMatchObject([
      { headers: { 'api-key': KEY, 'x-team': 'a' }, body: { top_k: 5, max_tokens: 50 } },
    ]);
    expect(sent[0]?.headers.authorization).toBeUndefined();
  });

  it.each([
    [{ answer: {}, note: {}, reasoning: {} }, '"reasoning":{},"answer":{},"note":{}'],
    [{ note: {}, answer: {}, reasoning: {} }, '"note":{},"answer":{},"reasoning":{}'],
  ])('sends the properties %j as %s', async (properties, text) => {
    respond(chat({ content: '{}' }));
    const schema = { type: 'object', properties, required: ['reasoning', 'answer'] };
    valueIn(await ask({ responseFormat: { type: 'json', schema: { items: schema } } }));
    expect(sent[0]?.text).toContain(text);
  });

  it('goes to the configured URL without ambient keys, connections or warnings', async () => {
    vi.stubEnv('ANTHROPIC_API_KEY', 'ambient');
    vi.stubEnv('ANTHROPIC_BASE_URL', '');
    vi.stubEnv('OPENAI_API_KEY', 'ambient');
    const spies = [
      vi.spyOn(globalThis, 'fetch'),
      vi.spyOn(console, 'warn'),
      vi.spyOn(process, 'emitWarning'),
    ];
    respond(chat({ content: 'yes' }));
    valueIn(await ask());
    respond(message([{ type: 'text', text: 'yes' }]));
    valueIn(await ask({ maxTokens: 1_000_000 }, CLAUDE));
    expect(sent.map(({ path }) => path)).toEqual(['/own/path?v=1', '/own/path?v=1']);
    expect(JSON.stringify(sent)).not.toMatch(/ambient|authorization|x-api-key/);
    for (const spy of spies) expect(spy).not.toHaveBeenCalled();
    vi.restoreAllMocks();
    vi.unstubAllEnvs();
  });

  it("has its options translated for Anthropic's API", async () => {
    respond(message([{ type: 'text', text: '{}' }]));
    const schema = { type: 'object', properties: { a: { type: 'string' } } };
    const options = { topP: 0.5, stop: ['END'], user: 'ada', frequencyPenalty: 0, temperature: 1 };
    const tools = { tools: TOOLS, mustCall: 'buy', parallelCalls: false };
    valueIn(await ask({ ...options, ...tools, responseFormat: { type: 'json', schema } }, CLAUDE));
    expect(sent[0]?.body).toMatchObject({
      top_p: 0.5,
      stop_sequences: ['END'],
      metadata: { user_id: 'ada' },
      tool_choice: { type: 'tool', name: 'buy', disable_parallel_tool_use: true },
      output_config: { format: { type: 'json_schema', schema } },
    });
    respond(message([{ type: 'tool_use', id: 'a', name: 'json', input: { a: 1 } }], 'tool_use'));
    expect(await ask({ responseFormat: { type: 'json' } }, CLAUDE)).toMatchObject({
      value: { text: '{"a":1}', finishReason: 'stop' },
    });
  });

  it('keeps its temperature for a Claude model that the SDK does not know', async () => {
    respond(message([{ type: 'text', text: 'yes' }]));
    valueIn(await ask({ temperature: 0 }, { ...CLAUDE, model: 'claude-fast' }));
    expect(sent[0]?.body.temperature).toBe(0);
  });

  it('counts thinking within its token limit', async () => {
    respond(message([{ type: 'text', text: 'yes' }]));
    valueIn(await ask({ reasoningEffort: 'low', maxTokens: 20_000 }, CLAUDE));
    expect(sent[0]?.body).toMatchObject({ max_tokens: 20_000, thinking: { type: 'enabled' } });
  });

  it.each([
    [{ seed: 1 }, CLAUDE, 'seed'],
    [
      { responseFormat: { type: 'json' } },
      { ...CLAUDE, model: 'claude-opus-5-5' },
      'JSON mode without a schema',
    ],
    [{ reasoningEffort: 'high' }, CLAUDE, 'raise maxTokens'],
    [{ openai: { store: true } }, CLAUDE, 'store'],
    [{ responseFormat: { type: 'json' } }, { api: 'open-inference' }, 'responseFormat'],
    [{ tools: TOOLS, mustCall: 'sell' }, {}, 'not among its tools'],
  ] as const)('with %j is not sent to %j', async (request, settings, reason) => {
    expect(await ask(request, settings)).toMatchObject(failing('SERVICE_REFUSED', reason));
    expect(sent).toEqual([]);
  });
});

describe('a stream', () => {
  const streamed = (settings: Partial<LlmModel> = {}) => ask({ stream: true }, settings);

  it('keeps Unicode line separators, skips empty events and joins data lines', async () => {
    const lines = 'data: {"choices":\ndata: [{"delta":{"content":"pay"}}],"error":null}\n\n';
    const words = ['do ', 'not\u2028'].map((content) => delta({ content }));
    stream(...words, 'data:\n\n', lines, { usage: USAGE }, 'data: [DONE]');
    expect(await streamed()).toMatchObject({
      value: { text: 'do not\u2028pay', finishReason: 'stop', usage: { outputTokens: 5 } },
    });
  });

  it.each([undefined, 0])('starts a call at each new ID if the index is %s', async (index) => {
    const piece = (id: string | undefined, name: string | undefined, text: string) =>
      delta({ tool_calls: [{ index, id, function: { name, arguments: text } }] });
    stream(
      piece('a', 'buy', '{"n":'),
      piece(undefined, undefined, '1}'),
      piece('b', 'buy', '{"n":2}'),
      END,
    );
    expect(Object(valueIn(await streamed())).calls).toEqual([
      { id: 'a', tool: 'buy', input: { n: 1 } },
      { id: 'b', tool: 'buy', input: { n: 2 } },
    ]);
  });

  it('ends at [DONE], although the connection stays open', async () => {
    stream(delta({ content: 'yes' }), END, 'data: [DONE]\n\n');
    reply.staysOpen = true;
    expect(await ask({ stream: true })).toMatchObject({ value: { text: 'yes' } });
  });

  it('assembles interleaved calls', async () => {
    const pieces = [
      { index: 0, id: 'a', function: { name: 'search' } },
      { index: 1, id: 'b', function: { name: 'buy', arguments: '{' } },
      { index: 0, function: { arguments: '{"for":"tea"}' } },
      { index: 1, function: { arguments: '}' } },
    ];
    stream(...pieces.map((piece) => delta({ tool_calls: [piece] })), END);
    expect(Object(valueIn(await streamed())).calls).toEqual([
      { id: 'a', tool: 'search', input: { for: 'tea' } },
      { id: 'b', tool: 'buy', input: {} },
    ]);
  });

  it('keeps earlier counts, skips unknown events and reports a full context as length', async () => {
    stream(
      START,
      { type: 'ping' },
      { type: 'news' },
      ...TEXT,
      ...stop('model_context_window_exceeded'),
    );
    expect(await streamed(CLAUDE)).toMatchObject({
      value: {
        text: 'Hello',
        finishReason: 'length',
        usage: { inputTokens: 1_500, outputTokens: 9 },
      },
    });
  });

  it("fails with the provider's error, which costs nothing if it comes first", async () => {
    stream(START, ...TEXT, {
      type: 'error',
      error: { type: 'overloaded_error', message: `Full ${KEY}` },
    });
    expect(await streamed(CLAUDE)).toMatchObject(
      failing('SERVICE_FAILED', 'Full [secret]', { mayCost: true }),
    );
    stream({ error: { type: 'invalid_request_error', message: 'Too long' } });
    const refused = await streamed();
    expect(refused).toMatchObject(failing('SERVICE_REFUSED', 'Too long'));
    expect(refused).not.toHaveProperty('error.details.mayCost');
  });

  it.each([
    ['boom', { object: 'error', message: 'boom', code: 500 }],
    ['boom', [{ error: { code: 503, message: 'boom' } }]],
    ['boom', 'event: error\ndata: {"message":"boom"}\n\n'],
    ['boom', 'event: error\ndata: boom\n\n'],
    ['boom', { choices: [{ delta: {}, error: { message: 'boom' } }] }],
    ['the reason error', { choices: [{ delta: {}, finish_reason: 'error' }] }],
  ])('fails with "%s" instead of returning the text before %j', async (reason, event) => {
    stream(delta({ content: 'do' }), event, 'data: [DONE]\n\n');
    expect(await streamed()).toMatchObject(failing('SERVICE_FAILED', reason, { mayCost: true }));
  });

  it('keeps Unicode line separators in tool arguments', async () => {
    const pieces = [
      { index: 0, id: 'a', function: { name: 'buy', arguments: '{"note":"do ' } },
      { index: 0, function: { arguments: 'not\u2029' } },
      { index: 0, function: { arguments: 'pay"}' } },
    ];
    stream(...pieces.map((piece) => delta({ tool_calls: [piece] })), END);
    expect(await streamed()).toMatchObject({
      value: { calls: [{ input: { note: 'do not\u2029pay' } }] },
    });
  });

  it.each([
    ['ended early', {}, [delta({ content: 'a' })]],
    ['ended early', CLAUDE, [START, ...TEXT]],
    ['unexpected format', {}, [delta({ content: 'a' }), 'data: {{\n\n', END]],
    ['unexpected format', {}, [delta({ content: 7 }), END]],
    ['exceeds', {}, [delta({ content: 'a'.repeat(600_000) }), END]],
  ])('fails at full cost with "%s" (%#)', async (reason, settings, events) => {
    stream(...events);
    expect(await streamed(settings)).toMatchObject({
      error: { message: expect.stringContaining(reason), details: { mayCost: true } },
    });
  });
});

describe('an answer', () => {
  it.each([
    ['refused to answer: no', {}, () => respond(chat({ content: null, refusal: 'no' }))],
    [
      'refused to answer: no',
      {},
      () => stream(delta({ refusal: 'n' }), delta({ refusal: 'o' }), END),
    ],
    ['refused to answer', CLAUDE, () => respond(message([], 'refusal'))],
    [
      'refused to answer: no',
      {},
      () => respond(chat({ content: [{ type: 'refusal', refusal: 'no' }] })),
    ],
    [
      'content filter',
      {},
      () => respond({ choices: [{ finish_reason: 'content_filter' }], usage: USAGE }),
    ],
    ['raise maxTokens', {}, () => respond(chat({ content: '' }, 'length'))],
    ['shorten the input', {}, () => respond(chat({ content: '' }, 'model_length'))],
    ['shorten the input', CLAUDE, () => respond(message([], 'model_context_window_exceeded'))],
  ])('fails for good with "%s", at its real cost (%#)', async (reason, settings, script) => {
    script();
    const answer = await ask({ stream: true }, settings);
    expect(answer).toMatchObject(failing('SERVICE_REFUSED', reason));
    const terms = { price: { input: 0, output: 0 }, most: { tokens: 99, cost: 0 } };
    expect(actualCostOf(answer, terms).tokens).toBe(8);
    expect(sent).toHaveLength(1);
  });

  it.each([
    'insufficient_system_resource',
    'abort',
    'function_call_filter: MALFORMED_FUNCTION_CALL',
  ])('fails if the provider abandoned it with %s', async (reason) => {
    respond(chat({ content: 'do' }, reason));
    expect(await ask()).toMatchObject(failing('SERVICE_FAILED', reason, { mayCost: true }));
  });

  it('fails if a named content filter stopped it', async () => {
    respond(chat({ content: 'do' }, 'content_filter: RECITATION'));
    expect(await ask()).toMatchObject(failing('SERVICE_REFUSED', 'content filter'));
  });

  it('may have any ID, time and role', async () => {
    respond({ ...chat({ role: 'model', content: 'yes' }), id: 1, created: 'today' });
    expect(await ask()).toMatchObject({ value: { text: 'yes' } });
  });

  it('is charged for reasoning that only its total counts', async () => {
    respond({ ...chat({ content: 'yes' }), usage: { ...USAGE, total_tokens: 30 } });
    expect(await ask()).toMatchObject({ value: { usage: { inputTokens: 3, outputTokens: 27 } } });
  });

  it("is charged an estimate if Anthropic's API reports no counts", async () => {
    const estimated = { value: { text: 'Hello', usage: { inputTokens: 1, outputTokens: 2 } } };
    respond({ ...message([{ type: 'text', text: 'Hello' }]), usage: undefined });
    expect(await ask({}, CLAUDE)).toMatchObject(estimated);
    const end = { type: 'message_delta', delta: { stop_reason: 'end_turn' } };
    stream({ type: 'message_start', message: {} }, ...TEXT, end, { type: 'message_stop' });
    expect(await ask({ stream: true }, CLAUDE)).toMatchObject(estimated);
  });

  it('may lack call IDs, arguments and token counts', async () => {
    const tool_calls = [{ function: { name: 'buy' } }];
    respond({ choices: [{ message: { tool_calls } }], usage: {} });
    const { calls, usage } = Object(valueIn(await ask()));
    expect(calls).toEqual([{ id: 'call-0', tool: 'buy', input: {} }]);
    expect(Math.min(usage.inputTokens, usage.outputTokens)).toBeGreaterThan(0);
  });
});

describe('reasoning', () => {
  async function secondRequest(settings: Partial<LlmModel>, model = 'm') {
    const { calls } = Object(valueIn(await ask({ tools: TOOLS, stream: true }, settings)));
    const messages = [
      QUESTION,
      { role: 'assistant', content: '', calls },
      { role: 'tool', call: 'a', content: 'done' },
    ] as const;
    await ask({ model, messages, tools: TOOLS }, settings);
    return Object(sent.at(-1)?.body.messages)[1];
  }
  const extra_content = { google: { thought_signature: 'signed' } };
  const call = { id: 'a', type: 'function', function: { name: 'buy', arguments: '{}' } };
  const tool_calls = [{ ...call, extra_content }];
  const said = { role: 'assistant', content: null, reasoning_content: 'I think', tool_calls };

  it('is sent back with its signatures, but only to the model that produced it', async () => {
    respond(chat(said, 'tool_calls'));
    expect(await secondRequest({})).toEqual(said);
    expect(await secondRequest({}, 'other')).toEqual({
      role: 'assistant',
      content: null,
      tool_calls: [call],
    });
    const thoughts = ['I ', 'think'].map((reasoning_content) => delta({ reasoning_content }));
    stream(...thoughts, delta({ tool_calls }), END);
    expect(await secondRequest({})).toEqual(said);
  });

  it("is sent back to Anthropic's API as thinking blocks", async () => {
    const thinking = { type: 'thinking', thinking: 'I think', signature: 'signed' };
    const hidden = { type: 'redacted_thinking', data: 'opaque' };
    const use = { type: 'tool_use', id: 'a', name: 'buy', input: {} };
    respond(message([thinking, hidden, use], 'tool_use'));
    expect((await secondRequest(CLAUDE)).content).toEqual([thinking, hidden, use]);
    const pieces = [
      { type: 'thinking_delta', thinking: 'I think' },
      { type: 'signature_delta', signature: 'signed' },
    ];
    const blocks = [
      block(0, { type: 'thinking', thinking: '' }, ...pieces),
      block(1, hidden),
      block(2, use),
    ];
    stream(START, ...blocks.flat(), ...stop('tool_use'));
    expect((await secondRequest(CLAUDE)).content).toEqual([thinking, hidden, use]);
  });
});

describe('a 64-bit ID', () => {
  const ID = '9007199254740993';
  const written = `{"id":${ID},"__proto__":1}`;
  const called = (input: string) => ({
    tool_calls: [{ index: 0, id: 'a', function: { name: 'buy', arguments: input } }],
  });
  const use = (input: unknown, name = 'buy') => ({ type: 'tool_use', id: 'a', name, input });
  const piece = { type: 'input_json_delta', partial_json: written };
  const blocks = (...events: object[]) => stream(START, ...events, ...stop('tool_use'));
  /** Puts the arguments into the response as an object, which `JSON.stringify` could not write. */
  const embed = (): void => {
    reply.body = reply.body.replace('"OBJECT"', written);
  };

  it.each([
    ['as text', {}, () => respond(chat(called(written)))],
    ['as an object', {}, () => respond(chat(called('OBJECT')))],
    ['as streamed text', {}, () => stream(delta(called(written)), END)],
    ['as a streamed object', {}, () => stream(delta(called('OBJECT')), END)],
    ['by Claude', CLAUDE, () => respond(message([use('OBJECT')], 'tool_use'))],
    ['by Claude in pieces', CLAUDE, () => blocks(...block(0, use({}), piece))],
    ['by Claude in one event', CLAUDE, () => blocks(...block(0, use('OBJECT')))],
  ])('in arguments sent %s keeps its digits in both directions', async (_, settings, script) => {
    script();
    embed();
    const { calls } = Object(valueIn(await ask({ tools: TOOLS, stream: true }, settings)));
    expect(JSON.stringify(calls[0].input)).toBe(`{"id":"${ID}","__proto__":1}`);
    const messages = [
      QUESTION,
      { role: 'assistant', content: '', calls },
      { role: 'tool', call: 'a', content: 'done' },
    ] as const;
    await ask({ messages, tools: TOOLS }, settings);
    expect(sent[1]?.text.replaceAll('\\', '')).toContain(written);
  });

  it("keeps its digits in Claude's JSON mode", async () => {
    respond(message([use('OBJECT', 'json')], 'tool_use'));
    embed();
    expect(await ask({ responseFormat: { type: 'json' } }, CLAUDE)).toMatchObject({
      value: { text: written },
    });
  });
});

it.each([
  [408, '', 'SERVICE_FAILED', '408'],
  [409, '{"error":"locked"}', 'SERVICE_FAILED', 'locked'],
  [429, '{"error":{"message":"No credit left"}}', 'SERVICE_BUSY', 'No credit left'],
  [400, '[{"error":{"code":400,"message":"Bad key"}}]', 'SERVICE_REFUSED', 'Bad key'],
  [404, 'channel_not_found', 'SERVICE_REFUSED', 'channel_not_found'],
])('status %i with %j keeps its reason and delay', async (status, body, code, reason) => {
  reply = { status, body, headers: { 'retry-after-ms': '1500' } };
  const delay = code === 'SERVICE_REFUSED' ? {} : { retryAfterMs: 1_500 };
  expect(await ask()).toMatchObject(failing(code, reason, delay));
  expect(sent).toHaveLength(1);
});

it('embeds 100 long vectors with one request, and refuses those of another length', async () => {
  const texts = Array.from({ length: 100 }, String);
  const data = texts.map((_, index) => ({ index, embedding: new Array(3_072).fill(index / 1e3) }));
  respond({ data: data.toReversed(), usage: { total_tokens: 7 } });
  const { vectors } = Object(valueIn(await serviceFor().embed({ ...CALLER, texts })));
  expect(JSON.stringify(vectors)).toBe(JSON.stringify(data.map(({ embedding }) => embedding)));
  expect(sent).toHaveLength(1);
  expect(await serviceFor().embed({ ...CALLER, texts, dimensions: 4 })).toMatchObject(
    failing('SERVICE_REFUSED', '3072 dimensions, not 4', { usage: { inputTokens: 7 } }),
  );
});

it.each([
  [429, { error: { message: 'no credit', code: 'insufficient_quota' } }, 'no credit'],
  [422, { message: { detail: [{ loc: ['body', 'seed'], msg: 'extra' }] } }, 'body.seed: extra'],
])('status %i with %j is final, and keeps its reason', async (status, body, reason) => {
  reply = { status, body: JSON.stringify(body) };
  expect(await ask()).toMatchObject(failing('SERVICE_REFUSED', reason));
});
