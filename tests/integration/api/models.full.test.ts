/**
 * The unmodified OpenAI client works against the configured models, and each completion is a run.
 */

import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import OpenAI from 'openai';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ApiKeys, type HttpServer, startHttpServer } from '../../../api/http/index.ts';
import { startControlServer } from '../../../api/index.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { startNode } from '../../../entry/start.ts';
import { loadHttpExtensions } from '../../../features/index.ts';
import { realPorts } from '../../../host/index.ts';
import { writeLastStart } from '../../../runtime/data-directory/last-start.ts';
import { readEffects, type SkeinNode } from '../../../runtime/index.ts';
import { makeSignerKey } from '../../../skills/index.ts';
import { keyText } from '../../../transport/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { until } from '../../support/until.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'skein-models-'));
const policyFile = join(dataDir, 'policy.cedar');
const keys = new ApiKeys(dataDir, realPorts);
const keyOptions = { name: 'app', tenant: 'ada', role: 'runner', expiresAtMs: null } as const;
const apiKey = valueIn(keys.create(keyOptions));
const asked: {
  readonly messages: readonly { readonly content: string }[];
  readonly model: string;
}[] = [];
const { promise: nextWord, resolve: continueStream } = Promise.withResolvers<void>();
/** If set, the provider's next response. */
let scripted: { body: object; status?: number; headers?: Record<string, string> } | undefined;
const provider = createServer(async (request, response) => {
  let text = '';
  for await (const chunk of request) text += chunk;
  const body = JSON.parse(text);
  asked.push(body);
  if (scripted) {
    response.writeHead(scripted.status ?? 200, scripted.headers).end(JSON.stringify(scripted.body));
    scripted = undefined;
    return;
  }
  if (request.url === '/embeddings') {
    const data = body.input.map((word: string, index: number) => ({
      index,
      embedding: word.startsWith('long')
        ? [Number(word.slice(4)), ...new Array(1_535).fill(-0.01234567)]
        : [word.length, 0.1234567891],
    }));
    return void response.end(JSON.stringify({ data: data.reverse(), usage: { prompt_tokens: 3 } }));
  }
  const prompt = body.messages.at(-1).content;
  if (body.tools && body.tool_choice === 'auto' && body.messages.at(-1).role === 'user') {
    const [{ function: tool }] = body.tools;
    const call = { id: 'call_1', function: { name: tool.name, arguments: '{"city":"Oslo"}' } };
    const choice = { message: { content: null, tool_calls: [call] }, finish_reason: 'tool_calls' };
    return void response.end(JSON.stringify({ choices: [choice], usage: {} }));
  }
  const message = { role: 'assistant', content: `you said ${prompt}` };
  const usage = { prompt_tokens: 9, completion_tokens: 4 };
  if (body.stream && prompt !== 'whole') {
    const send = (chunk: object) => void response.write(`data: ${JSON.stringify(chunk)}\n\n`);
    for (const content of ['you ', 'said ', prompt]) {
      send({ choices: [{ delta: { content } }] });
      if (prompt === 'slowly') await nextWord;
    }
    if (prompt === 'half') return void response.end();
    send({ choices: [{ delta: {}, finish_reason: 'stop' }] });
    send({ choices: [], usage });
    return void response.end('data: [DONE]\n\n');
  }
  response.end(JSON.stringify({ choices: [{ message, finish_reason: 'stop' }], usage }));
});
let node: SkeinNode;
let control: Awaited<ReturnType<typeof startControlServer>>;
let server: HttpServer;
let client: OpenAI;

beforeAll(async () => {
  await new Promise<void>((ready) => void provider.listen(0, '127.0.0.1', ready));
  const { port } = provider.address() as AddressInfo;
  const effects = join(dataDir, 'effects.yaml');
  const model = `{ url: 'http://127.0.0.1:${port}/', model: tiny-1, privateAddresses: true, price: { input: 1, output: 2 } }`;
  const near = `{ url: 'http://127.0.0.1:${port}/embeddings', privateAddresses: true }`;
  writeFileSync(
    effects,
    `llm: { small: ${model}, near: ${near} }\nnotify: { ops: { log: true } }\n`,
  );
  const person = valueIn(await makeSignerKey(join(dataDir, 'bob.key'), realPorts.random));
  const approver = `{ name: bob, publicKey: ${keyText(person.publicKey)} }`;
  writeFileSync(join(dataDir, 'approvers.yaml'), `approvers: [${approver}]\n`);
  writeFileSync(
    policyFile,
    `permit (principal, action in [Action::"run", Action::"log", Action::"llm"], resource);
     forbid (principal in Tenant::"kim", action, resource == Operation::"completeChat");
     @risk("medium") permit (principal, action == Action::"notify.send", resource);`,
  );
  const parts = {
    dataDir,
    policyFile,
    threads: 1,
    warmHosts: 0,
    effects: valueIn(await readEffects(effects)),
  };
  node = valueIn(await startNode(parts));
  writeLastStart(dataDir, { effects });
  control = await startControlServer(node, dataDir);
  const place = { dataDir, host: '127.0.0.1', port: 0 };
  server = valueIn(
    await startHttpServer({
      ...place,
      keys,
      ports: realPorts,
      version: '1',
      extensions: await loadHttpExtensions(),
    }),
  );
  client = new OpenAI({ apiKey, baseURL: `${server.url}/v1`, maxRetries: 0 });
});
afterAll(async () => {
  await server.close();
  await valueIn(control).close();
  await node.close();
  provider.close();
  rmSync(dataDir, { recursive: true, force: true });
});

const chat = { model: 'small', messages: [{ role: 'user' as const, content: 'hello' }] };

it('lists the models and completes a chat, with and without streaming', async () => {
  const { data } = await client.models.list();
  expect(data).toMatchObject([{ id: 'small', price: { input: 1, output: 2 } }, { id: 'near' }]);
  const whole = await client.chat.completions.create(chat);
  expect(whole.choices[0]?.message.content).toBe('you said hello');
  expect(whole.usage).toMatchObject({ prompt_tokens: 9, total_tokens: 13 });
  expect(asked.at(-1)).toMatchObject({ model: 'tiny-1', messages: [{ content: 'hello' }] });
  let text = '';
  const stream = await client.chat.completions.create({ ...chat, stream: true });
  for await (const { choices } of stream) text += choices[0]?.delta.content ?? '';
  expect(text).toBe('you said hello');
  expect(asked.at(-1)).toMatchObject({ stream: true });
  const runs = valueIn(await node.query({ kind: 'runs', tenant: 'ada' }));
  expect(runs.map(({ plan }) => plan)).toEqual(['chat with small', 'chat with small']);
});

it('streams words while the model is still generating', async () => {
  const say = (content: string) =>
    client.chat.completions.create({
      ...chat,
      messages: [{ role: 'user', content }],
      stream: true,
      stream_options: { include_usage: true },
    });
  const words: string[] = [];
  let total = 0;
  for await (const { choices, usage } of await say('slowly')) {
    words.push(choices[0]?.delta.content ?? '');
    total += usage?.total_tokens ?? 0;
    // The model continues only after the client has received its first word.
    if (words.includes('you ')) continueStream();
  }
  expect(words.join('')).toBe('you said slowly');
  expect(total).toBe(13);
  // Some providers do not stream.
  let text = '';
  for await (const { choices } of await say('whole')) text += choices[0]?.delta.content ?? '';
  expect(text).toBe('you said whole');
  const half = (async () => {
    for await (const _ of await say('half'));
  })();
  await expect(half).rejects.toThrow(/ended early/);
});

it("passes the client's tools to the model", async () => {
  const parameters = { type: 'object', properties: { city: { type: 'string' } } };
  const tools = [{ type: 'function' as const, function: { name: 'weather', parameters } }];
  const { choices } = await client.chat.completions.create({ ...chat, tools });
  const [{ message, finish_reason: reason } = {}] = choices;
  expect([reason, message]).toMatchObject([
    'tool_calls',
    { tool_calls: [{ id: 'call_1', function: { name: 'weather', arguments: '{"city":"Oslo"}' } }] },
  ]);
  const result = { role: 'tool' as const, tool_call_id: 'call_1', content: '-3' };
  const messages = [...chat.messages, ...(message ? [message] : []), result];
  const next = await client.chat.completions.create({ ...chat, messages, tools });
  expect(next.choices[0]?.message.content).toBe('you said -3');
  expect(asked.at(-1)?.messages.slice(1)).toMatchObject([
    { tool_calls: [{ id: 'call_1' }] },
    result,
  ]);
  const names: (string | undefined)[] = [];
  const stream = await client.chat.completions.create({ ...chat, tools, stream: true });
  for await (const { choices: pieces } of stream)
    names.push(...(pieces[0]?.delta.tool_calls ?? []).map((call) => call.function?.name));
  expect(names).toEqual(['weather']);
  const silent = client.chat.completions.create({ ...chat, tools, tool_choice: 'none' });
  expect((await silent).choices[0]?.message.content).toBe('you said hello');
});

it('returns embeddings in the order of the inputs', async () => {
  const { data, usage } = await client.embeddings.create({ model: 'near', input: ['a', 'abc'] });
  expect(data.map(({ embedding }) => embedding[0])).toEqual([1, 3]);
  expect(data[0]?.embedding[1]).toBeCloseTo(0.1234568, 7);
  expect(usage.total_tokens).toBe(3);
  const float = { model: 'near', input: 'ab', encoding_format: 'float' } as const;
  expect((await client.embeddings.create(float)).data[0]?.embedding).toEqual([2, 0.1234568]);
  const none = client.embeddings.create({ model: 'near', input: [] });
  await expect(none).rejects.toThrow(/400.*input/s);
});

it('rejects unsupported options and models that the tenant may not use', async () => {
  const bias = client.chat.completions.create({ ...chat, logit_bias: { 5: 1 } });
  await expect(bias).rejects.toThrow(/400.*logit_bias/s);
  await expect(client.chat.completions.create({ ...chat, model: 'big' })).rejects.toThrow(/big/);
  writeFileSync(
    join(dataDir, 'tenants.yaml'),
    'tenants: { ada: { grants: { llm: { models: [] } } } }',
  );
  await expect(client.chat.completions.create(chat)).rejects.toThrow(/small/);
});

it("enforces a tenant's daily token and cost quotas", async () => {
  const tenants = join(dataDir, 'tenants.yaml');
  const llm = 'grants: { llm: { models: [small] } }';
  writeFileSync(tenants, `tenants: { ada: { tokensPerDay: 120, ${llm} } }`);
  expect((await client.models.list()).data).toMatchObject([{ id: 'small' }]);
  const small = { ...chat, max_tokens: 100 };
  await client.chat.completions.create(small);
  const before = asked.length;
  // 13 of the 120 tokens are spent, and each request reserves more than 100.
  const all = await Promise.allSettled(
    Array.from({ length: 20 }, () => client.chat.completions.create(small)),
  );
  expect(new Set(all.map((each) => each.status === 'rejected' && each.reason.code))).toEqual(
    new Set(['QUOTA_EXCEEDED']),
  );
  expect(all[0]).toMatchObject({ reason: { status: 429 } });
  expect(asked).toHaveLength(before);
  const day = new Date(realPorts.clock.wallMs()).toISOString().slice(0, 10);
  const spent = { ada: { tokens: 13, cost: expect.closeTo(17e-6) } };
  expect(valueIn(await node.query({ kind: 'spent', day }))).toEqual(spent);
  writeFileSync(tenants, `tenants: { ada: { costPerDay: 0.00001, ${llm} } }`);
  await expect(client.chat.completions.create(small)).rejects.toThrow(/per day in model cost/);
  writeFileSync(tenants, 'tenants: {}');
});

const script = (message: object, finish_reason = 'stop'): void => {
  scripted = { body: { choices: [{ message, finish_reason }] } };
};
const weather = {
  type: 'function',
  function: { name: 'weather', parameters: {}, strict: true },
} as const;

it('passes the options of official clients on to the provider', async () => {
  const options = {
    top_p: 0.9,
    seed: 7,
    stop: ['END'],
    frequency_penalty: 0.5,
    presence_penalty: -0.5,
    reasoning_effort: 'low' as const,
    user: 'ada',
    store: true,
    metadata: { team: 'a' },
    parallel_tool_calls: false,
    tool_choice: { type: 'function' as const, function: { name: 'weather' } },
    response_format: {
      type: 'json_schema' as const,
      json_schema: { name: 'city', strict: true, schema: { type: 'object', $defs: {} } },
    },
  };
  await client.chat.completions.create({
    ...options,
    model: 'small',
    max_completion_tokens: 20,
    tools: [weather],
    messages: [
      { role: 'system', content: 'Be kind.' },
      { role: 'developer', content: [{ type: 'text', text: 'Be brief.' }] },
      { role: 'user', name: 'ada', content: 'hello' },
    ],
  });
  expect(asked.at(-1)).toMatchObject({
    ...options,
    max_tokens: 20,
    tools: [weather],
    messages: [
      { role: 'system', content: 'Be kind.\n\nBe brief.' },
      { role: 'user', name: 'ada', content: 'hello' },
    ],
  });
  await client.chat.completions.create({ ...chat, response_format: { type: 'json_object' } });
  expect(asked.at(-1)).toMatchObject({ response_format: { type: 'json_object' } });
});

it('treats null as unset, and names what it cannot pass on', async () => {
  const nulls = (names: string) => Object.fromEntries(names.split(' ').map((name) => [name, null]));
  const dumped = {
    role: 'assistant',
    content: 'a',
    ...nulls('tool_calls refusal audio function_call annotations'),
  };
  const unset = nulls('n stream_options tools tool_choice user response_format logit_bias seed');
  const create = (more: object) => client.chat.completions.create({ ...chat, ...more });
  await create({ ...unset, messages: [dumped, ...chat.messages] });
  expect(asked.at(-1)?.messages[0]).toEqual({ role: 'assistant', content: 'a' });
  await expect(create({ n: 2 })).rejects.toThrow(/400.*body\/n.*not supported/);
  const image = { role: 'user', content: [{ type: 'image_url', image_url: { url: 'data:,' } }] };
  await expect(create({ messages: [image] })).rejects.toThrow(/400.*image_url/);
  await expect(client.embeddings.create({ model: 'near', input: [[1]] })).rejects.toThrow(
    /400.*token IDs/,
  );
});

it('returns refusals and truncated tool calls as successes, as OpenAI does', async () => {
  script({ content: null, refusal: 'no' });
  const refused = await client.chat.completions.create(chat);
  expect(refused.choices).toMatchObject([{ message: { content: '', refusal: 'no' } }]);
  script({ content: null, refusal: 'no' });
  expect(await client.chat.completions.stream(chat).finalMessage()).toMatchObject({
    refusal: 'no',
  });
  const tool_calls = [{ id: 'a', function: { name: 'weather', arguments: '{"ci' } }];
  script({ tool_calls }, 'length');
  const cut = await client.chat.completions.create({ ...chat, tools: [weather] });
  expect(cut.choices).toMatchObject([{ finish_reason: 'length', message: { tool_calls } }]);
});

it('relays an unusable tool call after one request, and takes a long ID back', async () => {
  const tool_calls = [
    { id: 'a'.repeat(3_000), type: 'function', function: { name: 'weather', arguments: '{bad' } },
    { id: 'b', type: 'function', function: { name: 'unknown', arguments: '{}' } },
  ] as const;
  script({ tool_calls }, 'tool_calls');
  const before = asked.length;
  const { choices } = await client.chat.completions.create({ ...chat, tools: [weather] });
  expect(choices).toMatchObject([{ finish_reason: 'tool_calls', message: { tool_calls } }]);
  expect(asked).toHaveLength(before + 1);
  const results = tool_calls.map(({ id }) => ({
    role: 'tool' as const,
    tool_call_id: id,
    content: 'no',
  }));
  const messages = [...chat.messages, ...choices.map(({ message }) => message), ...results];
  await client.chat.completions.create({ ...chat, messages });
  expect(asked.at(-1)?.messages.slice(2)).toEqual(results);
});

it('keeps the order of the properties of a schema', async () => {
  const properties = { reasoning: { type: 'object', properties: { z: {}, a: {} } }, answer: {} };
  const schema = { type: 'object', properties };
  const tools = [{ type: 'function', function: { name: 'weather', parameters: schema } }] as const;
  const response_format = { type: 'json_schema', json_schema: { name: 'a', schema } } as const;
  await client.chat.completions.create({ ...chat, tools: [...tools], response_format });
  const sent = JSON.stringify(asked.at(-1));
  expect(sent.match(/"(reasoning|z|a|answer)":\{/g)?.join('')).toBe(
    '"reasoning":{"z":{"a":{"answer":{'.repeat(2),
  );
  expect(sent).not.toContain('skein');
});

it('takes a prompt of 3 MB', async () => {
  script({ content: 'read' });
  const messages = [{ role: 'user' as const, content: 'word '.repeat(600_000) }];
  const { choices } = await client.chat.completions.create({ ...chat, messages });
  expect(choices).toMatchObject([{ message: { content: 'read' } }]);
});

describe('the Responses API', () => {
  const tools = [{ type: 'function', name: 'weather', parameters: {}, strict: true } as const];
  const question = { role: 'user', content: 'hello' } as const;

  it('answers with and without streaming, and passes its options on', async () => {
    const request = { model: 'small', input: 'hello', instructions: 'Be kind.' };
    const options = {
      max_output_tokens: 9,
      top_p: 0.5,
      text: { format: { type: 'json_object' } },
    } as const;
    expect(await client.responses.create({ ...request, ...options })).toMatchObject({
      status: 'completed',
      output_text: 'you said hello',
      usage: { input_tokens: 9, output_tokens: 4 },
    });
    expect(asked.at(-1)).toMatchObject({
      messages: [{ role: 'system', content: 'Be kind.' }, question],
      max_tokens: 9,
      top_p: 0.5,
      response_format: { type: 'json_object' },
    });
    let text = '';
    const stream = client.responses
      .stream(request)
      .on('response.output_text.delta', ({ delta }) => {
        text += delta;
      });
    expect((await stream.finalResponse()).output).toMatchObject([{ content: [{ text }] }]);
    expect(text).toBe('you said hello');
  });

  it('continues after a tool call in each way that clients use, with its signature', async () => {
    const call = { id: 'a', type: 'function', function: { name: 'weather', arguments: '{}' } };
    const tool_calls = [{ ...call, extra_content: { google: { thought_signature: 'signed' } } }];
    const said = { content: 'Looking.', reasoning_content: 'I think', tool_calls };
    script(said, 'tool_calls');
    const first = { model: 'small', tools, input: [question], instructions: 'Be kind.' };
    const { id, output } = await client.responses.stream(first).finalResponse();
    expect(output).toMatchObject([{ type: 'message' }, { name: 'weather', arguments: '{}' }]);
    const { id: _, ...withoutId } = Object(output[1]);
    const result = {
      type: 'function_call_output',
      call_id: withoutId.call_id,
      output: '-3',
    } as const;
    const references = output.map((item) => ({ type: 'item_reference', id: item.id }));
    for (const next of [
      { previous_response_id: id, input: [result] },
      { input: [question, ...output, result] },
      { input: [question, ...references, result] },
      { input: [question, references[0], withoutId, result] },
    ]) {
      await client.responses.create({ model: 'small', tools, ...(next as object) });
      expect(asked.at(-1)?.messages).toMatchObject([
        question,
        said,
        { role: 'tool', tool_call_id: 'a', content: '-3' },
      ]);
    }
  });

  it('reports a refusal, a truncated answer and a broken stream', async () => {
    const request = { model: 'small', input: 'hello' };
    script({ content: null, refusal: 'no' });
    expect((await client.responses.stream(request).finalResponse()).output).toMatchObject([
      { content: [{ type: 'refusal', refusal: 'no' }] },
    ]);
    script({ content: 'I wou' }, 'length');
    expect(await client.responses.create(request)).toMatchObject({
      status: 'incomplete',
      incomplete_details: { reason: 'max_output_tokens' },
    });
    const broken = client.responses.stream({ ...request, input: 'half' });
    await expect(broken.finalResponse()).rejects.toThrow('ended early');
  });

  it('is closed to a tenant that may not complete chats', async () => {
    const key = valueIn(keys.create({ ...keyOptions, name: 'barred', tenant: 'kim' }));
    const created = client
      .withOptions({ apiKey: key })
      .responses.create({ model: 'small', input: 'hello' });
    await expect(created).rejects.toMatchObject({ status: 403, code: 'POLICY_DENIED' });
  });

  it('refuses what it cannot honour, and the responses of another tenant', async () => {
    const { id } = await client.responses.create({ model: 'small', input: 'hello' });
    const key = valueIn(keys.create({ ...keyOptions, name: 'stranger', tenant: 'eve' }));
    const stranger = client.withOptions({ apiKey: key });
    for (const [fields, text] of [
      [{ previous_response_id: id }, 'previous_response_id'],
      [{ background: true }, 'background'],
      [{ tools: [{ type: 'web_search' }] }, 'tools'],
      [{ input: [{ role: 'user', content: [{ type: 'input_image' }] }] }, 'input_image'],
    ] as const)
      await expect(
        stranger.responses.create({ model: 'small', input: 'hello', ...(fields as object) }),
      ).rejects.toMatchObject({ status: 400, message: expect.stringContaining(text) });
  });
});

it('lets a client send reasoning and signatures back', async () => {
  const call = { id: 'a', type: 'function', function: { name: 'weather', arguments: '{}' } };
  const tool_calls = [{ ...call, extra_content: { google: { thought_signature: 'signed' } } }];
  const said = { reasoning_content: 'I think', tool_calls };
  script(said, 'tool_calls');
  const { choices } = await client.chat.completions.create({ ...chat, tools: [weather] });
  const result = { role: 'tool' as const, tool_call_id: 'a', content: '-3' };
  const messages = [...chat.messages, ...choices.map(({ message }) => message), result];
  await client.chat.completions.create({ ...chat, messages, tools: [weather] });
  expect(asked.at(-1)?.messages[1]).toMatchObject(said);
});

it("sends an agent's reasoning and signatures back with the result of its tool", async () => {
  const made = { name: 'hello', arguments: '{}' };
  const extra_content = { google: { thought_signature: 'signed' } };
  const tool_calls = [{ id: 'a', type: 'function', function: made, extra_content }];
  const said = { reasoning_content: 'I think', tool_calls };
  script(said, 'tool_calls');
  const input = { model: 'small', prompt: 'hello' };
  const steps = [{ id: 'ask', skill: 'ask_model', input, tools: ['hello'] }];
  const plan = { plan: 'agent', grants: { llm: { models: ['small'] } }, steps };
  expect(await node.execute({ target: { kind: 'plan', plan }, input: {} })).toMatchObject({
    ok: true,
  });
  expect(asked.at(-1)?.messages).toMatchObject([{ role: 'user' }, said, { role: 'tool' }]);
});

it('relays a 64-bit ID in tool arguments, and refuses one that it would round', async () => {
  const made = { name: 'weather', arguments: '{"station":9007199254740993}' };
  const tool_calls = [{ id: 'a', type: 'function', function: made }];
  script({ tool_calls }, 'tool_calls');
  const { choices } = await client.chat.completions.create({ ...chat, tools: [weather] });
  expect(choices).toMatchObject([{ message: { tool_calls } }]);
  const result = { role: 'tool' as const, tool_call_id: 'a', content: '-3' };
  const messages = [...chat.messages, ...choices.map(({ message }) => message), result];
  await client.chat.completions.create({ ...chat, messages, tools: [weather] });
  expect(asked.at(-1)?.messages[1]).toMatchObject({ tool_calls });
  const seed = JSON.rawJSON('9007199254740993');
  await expect(client.chat.completions.create({ ...chat, seed })).rejects.toThrow(
    /400.*seed.*9007199254740993/,
  );
});

it('ask_model keeps the digits of a 64-bit ID, or fails with its path', async () => {
  const run = (id: object) => {
    script({ content: '{"id":9007199254740993}' });
    const input = { model: 'small', prompt: 'Which?', schema: { properties: { id } } };
    const grants = { llm: { models: ['small'] } };
    return node.execute({ target: { kind: 'skill', skill: 'ask_model' }, input, grants });
  };
  expect(JSON.stringify(await run({}))).toContain('"value":{"id":"9007199254740993"}');
  const before = asked.length;
  expect(await run({ type: 'integer' })).toMatchObject({
    error: { message: expect.stringMatching(/would be rounded.*\/id/), retryable: false },
  });
  expect(asked).toHaveLength(before + 1);
});

it("passes on the provider's delay and error code", async () => {
  scripted = { status: 429, headers: { 'retry-after': '30' }, body: {} };
  const busy = await client.chat.completions.create(chat).catch((thrown) => thrown);
  expect([busy.status, busy.headers.get('retry-after')]).toEqual([429, '30']);
  const error = { code: 'context_length_exceeded', message: 'Too long' };
  scripted = { status: 400, body: { error } };
  await expect(client.chat.completions.create(chat)).rejects.toMatchObject({
    status: 400,
    code: error.code,
  });
});

it('embeds more texts than fit into one call', async () => {
  const input = Array.from({ length: 101 }, (_, at) => `long${at}`);
  const { data } = await client.embeddings.create({ model: 'near', input });
  expect(data.map(({ embedding }) => `long${embedding[0]}`)).toEqual(input);
});

it('ask_model sends one system message and no user message after a tool result', async () => {
  const calls = [{ id: 'a', tool: 'weather', input: {} }];
  const input = {
    model: 'small',
    schema: { type: 'object', properties: { why: {}, answer: {} }, required: ['why', 'answer'] },
    messages: [{ role: 'system', content: 'Be kind.' }, ...chat.messages],
    tools: [{ name: 'weather', description: '', input: { type: 'object' } }],
    turns: [{ said: { text: '', calls }, gave: [-3] }],
    turnsLeft: 0,
  };
  const grants = { llm: { models: ['small'] } };
  const run = () => node.execute({ target: { kind: 'skill', skill: 'ask_model' }, input, grants });
  script({ content: '{"why":1,"answer":2}' });
  expect(await run()).toMatchObject({ ok: true });
  expect(asked.at(-1)?.messages).toMatchObject([
    { role: 'system', content: expect.stringMatching(/JSON.*"why":.*"answer":.*Be kind/s) },
    { role: 'user' },
    { role: 'assistant' },
    { role: 'tool', content: expect.stringMatching(/^-3.*No more tools/s) },
  ]);
  const before = asked.length;
  script({ content: null, refusal: 'no' });
  expect(await run()).toMatchObject({ error: { code: 'SERVICE_REFUSED', retryable: false } });
  expect(asked).toHaveLength(before + 1);
});

it('forecasts the policy decisions for model calls and notifications', async () => {
  const skein = new SkeinClient({ url: server.url, key: apiKey });
  const ask = '{ id: ask, skill: ask_model, input: { model: small, prompt: hi } }';
  const tell = '{ id: tell, skill: notify, input: { channel: ops, subject: a, text: b } }';
  const { steps } = await skein.forecast(`plan: p\nsteps:\n  - ${ask}\n  - ${tell}\n`);
  const verdicts = steps.map(({ asks }) => asks.find(({ call }) => call !== 'run')?.verdict);
  expect(verdicts).toEqual(['allowed', 'asks']);
});

it('shows approvals only to their tenant, verifies votes, and applies the policy to API calls', async () => {
  const note = { channel: 'ops', subject: 'Ready?', text: '' };
  const skein = new SkeinClient({ url: server.url, key: apiKey });
  const { id, correlationId } = await skein.run({ skill: 'notify', input: note });
  await until('the run is waiting', async () => (await skein.get(id)).state === 'waiting');
  const list = async (key: string) => {
    const headers = { authorization: `Bearer ${key}` };
    return (await (await fetch(`${server.url}/v1/approvals`, { headers })).json()) as object;
  };
  expect(await list(apiKey)).toMatchObject({
    approvals: [{ state: 'waiting', call: 'notify.send', arguments: [note], correlationId }],
  });
  const other = valueIn(keys.create({ ...keyOptions, tenant: 'eve' }));
  expect(await list(other)).toEqual({ approvals: [] });

  // Bob's signature approves exactly this action, and only for this tenant.
  const [shown] = await skein.approvals();
  if (!shown) throw new Error('expected a pending approval');
  const key = readFileSync(join(dataDir, 'bob.key'), 'utf8');
  const vote = { verdict: 'approve', by: 'bob', key } as const;
  const eve = new SkeinClient({ url: server.url, key: other });
  await expect(eve.vote(shown, vote)).rejects.toThrow('APPROVAL_NOT_FOUND');
  const forged = { ...shown, arguments: [{ ...note, subject: 'Buy!' }] };
  await expect(skein.vote(forged, vote)).rejects.toThrow('APPROVAL_REFUSED');
  expect(await skein.vote(shown, vote)).toMatchObject({ state: 'approved', approvedBy: ['bob'] });
  await skein.output(id);

  // The policy also governs calls to the HTTP API.
  const text = readFileSync(policyFile, 'utf8');
  const when = 'when { context.role == "runner" && principal.tenant == "ada" }';
  writeFileSync(
    policyFile,
    `${text}@id("calm") forbid (principal, action == Action::"api.call", resource == Operation::"createRun") ${when};`,
  );
  await until('the new policy is in effect', async () => {
    const asked = await skein.run({ skill: 'hello', input: { name: 'Ada' } }).catch(String);
    return String(asked).includes('POLICY_DENIED');
  });
  await new SkeinClient({ url: server.url, key: other }).run({
    skill: 'hello',
    input: { name: 'Eve' },
  });
});

it('accepts 128 tools, as OpenAI does, and no more', async () => {
  const tools = Array.from({ length: 129 }, (_, at) => ({
    type: 'function' as const,
    function: { name: `tool${at}` },
  }));
  await client.chat.completions.create({ ...chat, tools: tools.slice(1) });
  expect(asked.at(-1)).toHaveProperty('tools.length', 128);
  await expect(client.chat.completions.create({ ...chat, tools })).rejects.toThrow(/400.*tools/);
});
