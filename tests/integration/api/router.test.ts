/** Routing and the extension interface of the HTTP API. No node is needed. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import Type from 'typebox';
import { afterAll, expect, it } from 'vitest';
import {
  ApiKeys,
  type HttpExtension,
  operation,
  startHttpServer,
} from '../../../api/http/index.ts';
import { success } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';

const globalsBefore = [globalThis.Request, globalThis.Response];
const dataDir = mkdtempSync(join(tmpdir(), 'skein-router-'));
const keys = new ApiKeys(dataDir, realPorts);
const key = valueIn(keys.create({ name: 'ada', tenant: 'ada', role: 'reader', expiresAtMs: null }));
const start = async (extensions: readonly HttpExtension[]) =>
  valueIn(
    await startHttpServer({
      dataDir,
      keys,
      host: '127.0.0.1',
      port: 0,
      ports: realPorts,
      version: '1',
      extensions,
    }),
  );

const server = await start([
  {
    operations: [
      operation('echo', {
        method: 'GET',
        path: '/v1/echo/{id}',
        role: 'reader',
        status: 200,
        summary: 'Returns its path parameter.',
        answer: Type.String(),
        handle: async ({ name }) => success(name),
      }),
    ],
    problemFields: ({ code }, path) =>
      path.startsWith('/v1/echo/') ? { echoed: code } : undefined,
    mount: () => ({
      publicRoutes: [
        { method: 'GET', path: '/public', handle: async () => success('hello') },
        { method: 'GET', path: '/broken', handle: () => Promise.reject(new Error('a secret')) },
      ],
      routes: [
        {
          method: 'POST',
          path: '/raw',
          role: 'runner',
          maxBodyBytes: 10,
          handle: async ({ response }) => void response.end(),
        },
      ],
    }),
  },
]);
afterAll(async () => {
  await server.close();
  rmSync(dataDir, { recursive: true, force: true });
});

const send = (method: string, path: string): Promise<Response> =>
  fetch(`${server.url}${path}`, { method, headers: { authorization: `Bearer ${key}` } });

it('leaves the global Request and Response classes alone', () => {
  expect(globalThis.Request).toBe(globalsBefore[0]);
  expect(globalThis.Response).toBe(globalsBefore[1]);
});

it.each([
  ['GET', '/v1/caller', 200, null],
  ['HEAD', '/v1/caller', 405, 'GET'],
  ['PUT', '/v1/runs', 405, 'POST, GET'],
  ['GET', '/v1/caller/', 404, null],
  ['GET', '/v1/%63aller', 404, null],
  ['GET', `/v1/echo/${'a'.repeat(200)}`, 200, null],
  ['GET', `/v1/echo/${'a'.repeat(201)}`, 404, null],
  ['GET', '/raw', 405, 'POST'],
  ['POST', '/raw', 403, null],
  ['GET', '/v1/models', 404, null],
])('routes case %#: %s', async (method, path, status, allow) => {
  const response = await send(method, path);
  expect([response.status, response.headers.get('allow')]).toEqual([status, allow]);
});

it("serves and documents an extension's operation, and decodes its path parameter once", async () => {
  expect(await (await send('GET', '/v1/echo/a%2Fb%2541')).json()).toBe('a/b%41');
  const document = await (await send('GET', '/v1/openapi.json')).json();
  expect(document).toMatchObject({ paths: { '/v1/echo/{id}': { get: { operationId: 'echo' } } } });
});

it('requires a key for everything except public routes', async () => {
  expect(await (await fetch(`${server.url}/public`)).json()).toBe('hello');
  for (const path of ['/raw', '/v1/openapi.json', '/unknown'])
    expect((await fetch(`${server.url}${path}`)).status, path).toBe(401);
  const problem = await (await fetch(`${server.url}/v1/echo/a`)).json();
  expect(problem).toMatchObject({ status: 401, echoed: 'API_KEY_REFUSED' });
});

it('turns an exception in a handler into a problem document without its message', async () => {
  const response = await fetch(`${server.url}/broken`);
  expect(response.status).toBe(500);
  expect(response.headers.get('content-type')).toBe('application/problem+json');
  expect(await response.text()).not.toContain('a secret');
});

it('starts extensions in order and closes them in reverse', async () => {
  const calls: string[] = [];
  const named = (name: string): HttpExtension => ({
    mount: () => ({
      start: () => void calls.push(`start ${name}`),
      close: async () => void calls.push(`close ${name}`),
    }),
  });
  await (await start([named('a'), named('b')])).close();
  expect(calls).toEqual(['start a', 'start b', 'close b', 'close a']);
});
