/**
 * Importing an MCP server's tools: each skill has the tool's schema and reaches only that server.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createMcpHandler, Server } from '@modelcontextprotocol/server';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { importTools } from '../../../../cli/authoring/import-tools.ts';
import { startNode } from '../../../../entry/start.ts';
import type { SkeinNode } from '../../../../runtime/index.ts';
import { valueIn } from '../../../conformance/journal-suite.ts';

const folder = mkdtempSync(join(tmpdir(), 'skein-tools-'));
const secretsFile = join(folder, 'secrets.yaml');
const KEY = 'key-of-the-tool-server';
const LONG_ID = '1234567890123456789';
const number = { type: 'number' };
const tools = [
  {
    name: 'addNumbers',
    description: `Adds two numbers. ${'It is quick. '.repeat(60)}`,
    inputSchema: { type: 'object', properties: { a: number, b: number }, required: ['a', 'b'] },
    outputSchema: { type: 'object', properties: { sum: number } },
    annotations: { readOnlyHint: true },
  },
  { name: 'say', inputSchema: { type: 'object' }, annotations: { idempotentHint: true } },
  { name: 'fail', inputSchema: { type: 'object', properties: { a: { type: 'nothing' } } } },
];
const handler = createMcpHandler(() => {
  const server = new Server({ name: 'calc', version: '1' }, { capabilities: { tools: {} } });
  server.setRequestHandler('tools/list', async () => ({ tools }) as never);
  server.setRequestHandler('tools/call', async ({ params: { name, arguments: input } }) => {
    const { a = 0, b = 0 } = input as { a?: number; b?: number };
    const text = { type: 'text' as const, text: name };
    if (name === 'fail') return { isError: true, content: [text] };
    if (name === 'say') return { content: [text, { ...text, text: JSON.stringify(input) }] };
    return { content: [], structuredContent: { sum: a + b } };
  });
  return server;
});
let listedAtLong: readonly object[] = [];
/** Sends a request with the client's ID before each response, and never ends the stream. */
function answerWithoutClosing({ id }: { id?: number }, response: ServerResponse): void {
  if (id === undefined) return void response.writeHead(202).end();
  response.writeHead(200, { 'content-type': 'text/event-stream' });
  const result = { content: [{ type: 'text', text: 'a\u2028b' }] };
  response.write(`data: ${JSON.stringify({ id, method: 'ping' })}\n\n`, () =>
    response.write(`data: ${JSON.stringify({ id, result })}\n\n`),
  );
}
const server = createServer(async (request, response) => {
  if (request.url !== '/long' && request.headers.authorization !== `Bearer ${KEY}`)
    return void response.writeHead(401).end('who are you?');
  if (request.url === '/moved') return void response.writeHead(307, { location: '/mcp' }).end();
  let body = '';
  for await (const chunk of request) body += chunk;
  const { method = '', url } = request;
  if (url === '/open') return answerWithoutClosing(JSON.parse(body), response);
  if (url === '/long') {
    const result =
      JSON.parse(body).method === 'tools/list'
        ? JSON.stringify({ tools: listedAtLong })
        : `{"structuredContent":{"id":${LONG_ID},"n":7}}`;
    response.writeHead(200, { 'content-type': 'application/json' });
    return void response.end(`{"id":${JSON.parse(body).id ?? null},"result":${result}}`);
  }
  const headers = new Headers(request.headers as Record<string, string>);
  const asked = new Request(`http://x${url}`, { method, headers, ...(body ? { body } : {}) });
  const answer = await handler.fetch(asked);
  response.writeHead(answer.status, Object.fromEntries(answer.headers));
  response.end(Buffer.from(await answer.arrayBuffer()));
});
let url = '';
let node: SkeinNode;

beforeAll(async () => {
  await new Promise<void>((ready) => void server.listen(0, '127.0.0.1', ready));
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  url = `http://${host}/mcp`;
  const secret = `calc: { value: ${KEY}, hosts: ["${host}"], plain: true }`;
  writeFileSync(secretsFile, secret, { mode: 0o600 });
  node = valueIn(await startNode({ dataDir: 'memory', threads: 1, effects: { secretsFile } }));
});
afterAll(async () => {
  await node.close();
  server.close();
  rmSync(folder, { recursive: true, force: true });
});

it('generates one skill per tool, which runs in the sandbox with its grants', async () => {
  const request = { url, folder: join(folder, 'calc'), secret: 'calc', secretsFile };
  const made = valueIn(await importTools(request));
  expect(made.map(({ skill }) => skill)).toEqual(['calc_add_numbers', 'calc_say', 'calc_fail']);
  expect(made.map(({ note }) => note !== null)).toEqual([false, false, true]);
  const manifest = JSON.parse(readFileSync(join(folder, 'calc/calc_say/skill.json'), 'utf8'));
  expect(manifest).toMatchObject({ effects: 'idempotent' });
  expect(manifest.description).toMatch(/^The tool say of/);

  const { host } = new URL(url);
  const http = { hosts: [host], methods: ['POST', 'DELETE'], privateAddresses: true };
  const grants = { http, secret: { names: ['calc'] } } as const;
  const call = (at: number, input: object) => {
    const steps = [{ id: 'call', skill: made[at]?.folder ?? '', input: input as never }];
    return node.execute({ target: { kind: 'plan', plan: { plan: 'p', grants, steps } } });
  };
  expect(await call(0, { a: 2, b: 40 })).toMatchObject({ value: { sum: 42 } });
  expect(await call(0, { a: 'two' })).toMatchObject({ error: { code: 'INPUT_INVALID' } });
  expect(await call(1, { x: 1 })).toMatchObject({ value: { text: 'say\n{"x":1}' } });
  expect(await call(2, {})).toMatchObject({ error: { message: expect.stringContaining('fail') } });
});

const callBuiltIn = (input: object, names?: readonly string[], skill = 'mcp_call') => {
  const http = { hosts: [new URL(url).host], methods: ['POST', 'DELETE'], privateAddresses: true };
  const grants = { http, ...(names && { secret: { names } }) };
  const steps = [{ id: 'call', skill, input }];
  return node.execute({ target: { kind: 'plan', plan: { plan: 'p', grants, steps } } });
};

it('mcp_call sends a secret only if it is granted', async () => {
  const input = { url: url.replace('/mcp', '/moved'), secret: 'calc', tool: 'sagé' };
  expect(await callBuiltIn(input, ['calc'])).toMatchObject({ value: { sum: 0 } });
  for (const names of [undefined, ['other'], ['*']])
    expect(await callBuiltIn(input, names)).toMatchObject({ error: { code: 'CAPABILITY_DENIED' } });
  expect(await callBuiltIn({ url, tool: 'say' })).toMatchObject({
    error: { message: expect.stringContaining('401') },
  });
});

it('mcp_call does not wait for a stream that stays open after the response', async () => {
  const input = { url: url.replace('/mcp', '/open'), secret: 'calc', tool: 'say' };
  expect(await callBuiltIn(input, ['calc'])).toMatchObject({ value: { text: 'a\u2028b' } });
});

it('mcp_call and http_call return a long number as a string from the sandbox', async () => {
  const long = url.replace('/mcp', '/long');
  const structuredContent = { id: LONG_ID, n: 7 };
  expect(await callBuiltIn({ url: long, tool: 'say' })).toMatchObject({ value: structuredContent });
  const post = { url: long, method: 'POST', json: {} };
  expect(await callBuiltIn(post, undefined, 'http_call')).toMatchObject({
    value: { body: { result: { structuredContent } } },
  });
});

async function importListed(place: string, listed: readonly object[]) {
  listedAtLong = listed;
  const request = { url: url.replace('/mcp', '/long'), folder: join(folder, place) };
  return valueIn(await importTools(request));
}

it('an imported tool runs although one of its patterns is invalid with the `u` flag', async () => {
  const properties = { s: { type: 'string', pattern: '^[\\w-.]+$' }, t: { pattern: '^a' } };
  const inputSchema = { type: 'object', properties };
  const [made] = await importListed('patterns', [{ name: 'find', inputSchema }]);
  const call = (input: object) => callBuiltIn(input, undefined, made?.folder);
  expect(await call({ s: 'a-b' })).toMatchObject({ value: { n: 7 } });
  expect(await call({ t: 'b' })).toMatchObject({ error: { code: 'INPUT_INVALID' } });
});

it('gives tools whose names collide distinct names that do not depend on their order', async () => {
  const long = 'x'.repeat(100);
  const listed = ['ok', 'get.user', 'get-user', '搜索', '下单', `${long}a`, `${long}b`].map(
    (name) => ({ name }),
  );
  const names = (await importListed('one/s', listed)).map(({ skill }) => skill);
  expect(new Set(names).size).toBe(listed.length);
  expect(names.slice(0, 4).join(' ')).toMatch(/^s_ok( s_get_user_[0-9a-f]{8}){2} s_[0-9a-f]{8}$/);
  const reversed = await importListed('two/s', listed.toReversed());
  expect(reversed.map(({ skill }) => skill)).toEqual(names.toReversed());
});

it('an imported tool returns a 64-bit integer as a string, and a small one to a later step', async () => {
  const schema = {
    type: 'object',
    properties: { id: { type: 'integer' }, n: { type: 'integer' } },
  };
  const listed = [{ name: 'big', inputSchema: schema, outputSchema: schema }];
  const skill = (await importListed('numbers', listed))[0]?.folder ?? '';
  const http = { hosts: [new URL(url).host], methods: ['POST', 'DELETE'], privateAddresses: true };
  const steps = [
    { id: 'first', skill, input: {} },
    { id: 'second', skill, input: { n: '${steps.first.n}' } },
  ];
  const plan = { plan: 'p', grants: { http }, steps };
  expect(await node.execute({ target: { kind: 'plan', plan } })).toMatchObject({
    value: { id: LONG_ID, n: 7 },
  });
});

it('reports why an import failed, and overwrites nothing', async () => {
  const place = join(folder, 'calc');
  const refused = (request: Parameters<typeof importTools>[0]) => importTools(request);
  expect(await refused({ url, folder: place, secret: 'calc', secretsFile })).toMatchObject({
    error: { code: 'FILE_UNWRITABLE' },
  });
  expect(await refused({ url, folder: place })).toMatchObject({
    error: { message: expect.stringContaining('401') },
  });
  expect(await refused({ url, folder: place, secret: 'none', secretsFile })).toMatchObject({
    error: { code: 'SECRET_UNAVAILABLE' },
  });
  expect(await refused({ url: 'calc', folder: place })).toMatchObject({
    error: { code: 'ARGUMENT_INVALID' },
  });
});
