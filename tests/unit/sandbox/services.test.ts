/**
 * Tests notification channels and models over a fake network: requests, response handling and rate
 * limits.
 */

import { createHmac } from 'node:crypto';
import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import type { LlmModel, NotifyChannel, TenantId } from '../../../contracts/index.ts';
import { ModelService } from '../../../features/ai/models/model-service.ts';
import type { HttpReply, HttpSend } from '../../../host/http-client.ts';
import type { TokenUse } from '../../../sandbox/index.ts';
import { SecretStore } from '../../../sandbox/secrets/secret-store.ts';
import { Mailer } from '../../../sandbox/services/mail.ts';
import type { Note } from '../../../sandbox/services/note.ts';
import { Notifier } from '../../../sandbox/services/notifier.ts';

const TENANT = 'acme' as TenantId;
const KEY = 'the key of the provider';
const HOOK = `whsec_${Buffer.from('a key of 24 bytes or so').toString('base64')}`;
const note = (channel: string): Note => ({
  channel,
  subject: 'late',
  text: 'order 7',
  tenant: TENANT,
  skill: 'orders',
});

function world(reply: Partial<Extract<HttpReply, { kind: 'answered' }>> | HttpReply = {}) {
  const time = simulatedTime();
  const sent: HttpSend[] = [];
  const http = {
    resolve: async (host: string) => [host === 'inside.test' ? '10.0.0.1' : '93.184.215.14'],
    send: async (request: HttpSend): Promise<HttpReply> => {
      sent.push(request);
      return {
        kind: 'answered',
        status: 200,
        headers: {},
        body: '',
        bytes: 0,
        ...reply,
      } as HttpReply;
    },
  };
  const env = { KEY, HOOK, SLACK: 'https://hooks.slack.test/T1/B2/s3cret' };
  const named = Object.entries(env).map(([name, value]) => [`SKEIN_SECRET_${name}`, value]);
  const secrets = new SecretStore({ env: Object.fromEntries(named) });
  const parts = { http, secrets, clock: time.clock };
  const notes: Note[] = [];
  const uses: TokenUse[] = [];
  return {
    time,
    sent,
    notes,
    uses,
    notifier: (channels: Record<string, NotifyChannel>) =>
      new Notifier({ ...parts, channels, log: (each) => notes.push(each) }),
    models: (models: Record<string, LlmModel>) =>
      new ModelService({ ...parts, models, onUse: (use) => uses.push(use) }),
  };
}

const ask = { messages: [{ role: 'user', content: 'hi' }], maxTokens: 50, timeoutMs: 1_000 };
const completion = (model: string) => ({ ...ask, model, tenant: TENANT, skill: 'orders' });
const URL = 'https://api.test/v1/chat/completions';

it('a note goes to a webhook as JSON with a bearer token, or to the log', async () => {
  const { notifier, sent, notes } = world();
  const both = notifier({
    ops: { url: 'https://hooks.test/x', secret: 'key' },
    log: { log: true },
  });
  expect(await both.send(note('ops'))).toEqual({ ok: true, value: null });
  expect(sent).toMatchObject([
    { method: 'POST', address: '93.184.215.14', hostname: 'hooks.test', path: '/x', secure: true },
  ]);
  expect(sent[0]?.headers.authorization).toBe(`Bearer ${KEY}`);
  expect(JSON.parse(sent[0]?.body ?? '')).toMatchObject({ ...note('ops'), at: expect.any(String) });
  expect(await both.send(note('log'))).toEqual({ ok: true, value: null });
  expect(notes).toEqual([note('log')]);
});

it('a signed webhook carries the note’s ID and a valid signature', async () => {
  const { notifier, sent } = world();
  const signed = notifier({ ops: { url: 'https://hooks.test/x', sign: 'hook' } });
  expect(await signed.send({ ...note('ops'), id: 'run-1/tell/0/1' })).toMatchObject({ ok: true });
  const { headers = {}, body = '' } = sent[0] ?? {};
  expect(headers['webhook-id']).toBe('run-1/tell/0/1');
  const signedText = `${headers['webhook-id']}.${headers['webhook-timestamp']}.${body}`;
  const key = Buffer.from(HOOK.slice('whsec_'.length), 'base64');
  const expected = createHmac('sha256', key).update(signedText).digest('base64');
  expect(headers['webhook-signature']).toBe(`v1,${expected}`);
});

it('a webhook ID has no full stop and no character that a header cannot carry', async () => {
  const { notifier, sent } = world();
  const signed = notifier({ ops: { url: 'https://hooks.test/x', sign: 'hook' } });
  for (const id of ['cart/a.1#€', 'cart/a%2E1#€']) await signed.send({ ...note('ops'), id });
  expect(sent.map(({ headers }) => headers['webhook-id'])).toEqual([
    'cart/a%2E1#%E2%82%AC',
    'cart/a%252E1#%E2%82%AC',
  ]);
  expect(sent[0]?.timeoutMs).toBe(30_000);
});

it('a Slack note goes to a secret URL, with markup escaped', async () => {
  const { notifier, sent } = world();
  const channels = notifier({ ops: { slack: 'slack' } });
  expect(await channels.send({ ...note('ops'), text: '<!channel> 1 & 2' })).toMatchObject({
    ok: true,
  });
  expect(sent).toMatchObject([{ hostname: 'hooks.slack.test', path: '/T1/B2/s3cret' }]);
  expect(JSON.parse(sent[0]?.body ?? '')).toEqual({
    text: '*late*\n&lt;!channel&gt; 1 &amp; 2',
  });
});

it('a text that Slack would truncate is refused, but a webhook takes it', async () => {
  const { notifier, sent } = world();
  const channels = notifier({ chat: { slack: 'slack' }, hook: { url: 'https://hooks.test/x' } });
  const text = 'a'.repeat(40_001);
  expect(await channels.send({ ...note('chat'), text })).toMatchObject({
    error: { code: 'SERVICE_REFUSED', message: expect.stringContaining('40000 characters') },
  });
  expect(await channels.send({ ...note('hook'), text })).toMatchObject({ ok: true });
  expect(sent.map(({ body }) => JSON.parse(String(body)).text)).toEqual([text]);
});

it('an unconfigured channel or model is refused', async () => {
  const { notifier, models } = world();
  for (const name of ['ops', 'constructor', '__proto__']) {
    expect(await notifier({}).send(note(name))).toMatchObject({
      error: { code: 'SERVICE_UNKNOWN' },
    });
    const asked = await models({}).complete(completion(name));
    expect(asked).toMatchObject({ error: { code: 'SERVICE_UNKNOWN' } });
  }
});

it('notes are rate-limited per minute', async () => {
  const { notifier, time } = world();
  const bounded = notifier({ log: { log: true, perMinute: 2 } });
  const codes = async (count: number) => {
    const results = [];
    for (let at = 0; at < count; at++) results.push(await bounded.send(note('log')));
    return results.map((result) => (result.ok ? 'ok' : result.error.code));
  };
  expect(await codes(3)).toEqual(['ok', 'ok', 'SERVICE_BUSY']);
  await time.advance(60_001);
  expect(await codes(1)).toEqual(['ok']);
});

it('a completion returns text, finish reason and token usage, and the usage is counted', async () => {
  const body = JSON.stringify({
    model: 'small-2026',
    choices: [{ message: { content: `your key is ${KEY}` }, finish_reason: 'stop' }],
    usage: { prompt_tokens: 3, completion_tokens: 5 },
  });
  const { models, sent, uses } = world({ body });
  const service = models({
    small: { url: URL, secret: 'key', model: 'small-2026', maxTokens: 20 },
  });
  expect(await service.complete({ ...completion('small'), temperature: 0 })).toEqual({
    ok: true,
    value: {
      model: 'small-2026',
      text: 'your key is [secret]',
      provider: 'openai',
      finishReason: 'stop',
      usage: { inputTokens: 3, outputTokens: 5 },
    },
  });
  expect(JSON.parse(sent[0]?.body ?? '')).toEqual({
    model: 'small-2026',
    messages: ask.messages,
    max_tokens: 20,
    stream: false,
    temperature: 0,
  });
  expect(uses).toEqual([{ model: 'small', tenant: TENANT, inputTokens: 3, outputTokens: 5 }]);
});

it.each([
  [{ status: 503 }, 'SERVICE_FAILED'],
  [{ status: 429 }, 'SERVICE_BUSY'],
  [{ status: 401 }, 'SERVICE_REFUSED'],
  [{ status: 302, headers: { location: 'https://evil.test/' } }, 'SERVICE_REFUSED'],
  [{ body: 'no JSON' }, 'SERVICE_FAILED'],
  [{ body: '{"choices":[]}' }, 'SERVICE_FAILED'],
  [{ kind: 'timeout', bytes: 0 }, 'SERVICE_FAILED'],
  [{ kind: 'failed', reason: 'ECONNREFUSED', bytes: 0 }, 'SERVICE_FAILED'],
] as const)('the response %j fails with %s', async (reply, code) => {
  const { models, sent } = world(reply as HttpReply);
  const result = await models({ small: { url: URL } }).complete(completion('small'));
  expect(result).toMatchObject({ ok: false, error: { code } });
  expect(sent).toHaveLength(1);
});

it.each([
  [{ reason: 'the proxy p:3128 is unreachable: ETIMEDOUT', isUnsent: true }, undefined],
  [{ reason: 'ECONNRESET' }, true],
] as const)('after the failure %j, mayCost is %s', async (reply, mayCost) => {
  const { models } = world({ kind: 'failed', bytes: 0, ...reply });
  const result = await models({ small: { url: URL } }).complete(completion('small'));
  expect(!result.ok && result.error.details).toEqual({
    service: 'model small',
    reason: reply.reason,
    mayCost,
  });
});

it.each([
  ['https://inside.test/', {}, 'SERVICE_REFUSED'],
  ['http://169.254.169.254/', { privateAddresses: true }, 'SERVICE_REFUSED'],
  ['ftp://api.test/', {}, 'SERVICE_REFUSED'],
  ['https://user:pass@api.test/', {}, 'SERVICE_REFUSED'],
  [URL, { secret: 'other' }, 'SECRET_UNAVAILABLE'],
])('nothing is sent to %s with %j', async (url, more, code) => {
  const { models, sent } = world();
  const result = await models({ small: { url, ...more } }).complete(completion('small'));
  expect(result).toMatchObject({ ok: false, error: { code } });
  expect(sent).toHaveLength(0);
});

const CLAUDE = { api: 'anthropic', url: 'https://api.test/v1/messages', secret: 'key' } as const;

it('calls a model through the Anthropic Messages API and parses its response', async () => {
  const body = JSON.stringify({
    type: 'message',
    role: 'assistant',
    model: 'm-1',
    stop_reason: 'max_tokens',
    content: [
      { type: 'text', text: `your key ` },
      { type: 'text', text: `is ${KEY}` },
    ],
    usage: { input_tokens: 3, cache_read_input_tokens: 100, output_tokens: 5 },
  });
  const { models, sent, uses } = world({ body });
  const service = models({ near: { ...CLAUDE, model: 'm-1' } });
  const messages = [{ role: 'system', content: 'Be kind.' }, ...ask.messages];
  expect(await service.complete({ ...completion('near'), messages })).toEqual({
    ok: true,
    value: {
      provider: 'anthropic',
      model: 'm-1',
      text: 'your key is [secret]',
      finishReason: 'length',
      usage: { inputTokens: 103, outputTokens: 5 },
    },
  });
  expect(uses).toMatchObject([{ inputTokens: 103, outputTokens: 5 }]);
  expect(JSON.parse(sent[0]?.body ?? '')).toEqual({
    model: 'm-1',
    max_tokens: 50,
    system: [{ type: 'text', text: 'Be kind.' }],
    messages: [{ role: 'user', content: [{ type: 'text', text: 'hi' }] }],
  });
  const { headers = {} } = sent[0] ?? {};
  expect(headers).toMatchObject({ 'x-api-key': KEY, 'anthropic-version': '2023-06-01' });
  expect(headers).not.toHaveProperty('authorization');
});

it('sends an Open Inference Protocol model the conversation as one text and returns the continuation', async () => {
  const api = { api: 'open-inference', url: 'https://api.test/v2/models/m/generate' } as const;
  const asked = 'system: Be kind.\n\nuser: hi\n\nassistant:';
  const answer = {
    model_name: 'm-1',
    text_output: `${asked} hello`,
    details: { finish_reason: 'length' },
  };
  const { models, sent } = world({ body: JSON.stringify(answer) });
  const service = models({ near: api });
  const messages = [
    { role: 'system', content: 'Be kind.' },
    { role: 'user', content: 'hi' },
  ];
  expect(await service.complete({ ...completion('near'), messages })).toMatchObject({
    value: { provider: 'open-inference', model: 'm-1', text: 'hello', finishReason: 'length' },
  });
  expect(JSON.parse(sent[0]?.body ?? '')).toMatchObject({
    text_input: asked,
    parameters: { max_tokens: 50 },
  });
  const tools = [{ name: 'buy', description: 'Buys.', input: { type: 'object' } }];
  expect(await service.complete({ ...completion('near'), tools })).toMatchObject({
    error: { code: 'SERVICE_REFUSED', message: expect.stringContaining('does not support tools') },
  });
  expect(sent).toHaveLength(1);
});

it.each([
  ['{"type":"error","error":{"type":"overloaded_error","message":"Overloaded"}}', 200],
  ['{"choices":[{"message":{"content":"hi"}}]}', 200],
  ['{"type":"message","content":"hi"}', 200],
  ['no JSON', 200],
  ['{"type":"error","error":{"message":"Overloaded"}}', 529],
])('fails on an invalid response: %s', async (body, status) => {
  const { models } = world({ body, status });
  const answer = await models({ near: CLAUDE }).complete(completion('near'));
  expect(answer).toMatchObject({ error: { code: 'SERVICE_FAILED' } });
});

it('refuses embeddings from a completion-only model', async () => {
  const { models, sent } = world();
  const request = { model: 'near', texts: ['a'], timeoutMs: 100, tenant: TENANT, skill: 's' };
  expect(await models({ near: CLAUDE }).embed(request)).toMatchObject({
    error: { code: 'SERVICE_REFUSED' },
  });
  expect(sent).toEqual([]);
});

it('a password is not sent to a mail server that its secret does not list', async () => {
  const secrets = new SecretStore({
    env: { SKEIN_SECRET_KEY: KEY, SKEIN_SECRET_KEY_HOSTS: 'mail.test' },
  });
  const http = { resolve: async () => ['93.184.215.14'], send: () => Promise.reject() };
  const channel = {
    smtp: 'smtps://ada@other.test',
    secret: 'key',
    from: 'a@b.test',
    to: ['c@b.test'],
  };
  const error = { code: 'SECRET_UNAVAILABLE', message: expect.stringContaining('other.test:465') };
  expect(await new Mailer({ http, secrets }).send(channel, note('mail'))).toMatchObject({ error });
});
