/**
 * Egress with the real HTTP client and a local server: what is sent, where to, and the time and
 * size limits.
 */
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { DEFAULT_TENANT } from '../../contracts/index.ts';
import { realClock } from '../../host/clock.ts';
import { realHttpClient } from '../../host/http-client.ts';
import { SecretStore } from '../../sandbox/secrets/secret-store.ts';
import { postJson } from '../../sandbox/services/endpoint.ts';
import { Notifier } from '../../sandbox/services/notifier.ts';
import { refusingHost } from '../support/own-addresses.ts';
import { type AttackOptions, handlerOf, sandboxHarness } from '../support/sandbox.ts';

const world = sandboxHarness();
const seen: { method?: string; url?: string; headers: IncomingMessage['headers']; body: string }[] =
  [];
let server: Server;
let origin: string;
let otherOrigin: string;

async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
  let body = '';
  for await (const chunk of request) body += chunk;
  const { method, url, headers } = request;
  seen.push({ ...(method ? { method } : {}), ...(url ? { url } : {}), headers, body });
  if (url === '/slow') return;
  if (url === '/unescaped')
    response.writeHead(302, { location: Buffer.from('/Mü 1').toString('latin1') });
  if (url === '/empty') return void response.end();
  const [, hops, status] = /^\/hops\/(\d+)\/(\d+)$/.exec(url ?? '') ?? [];
  if (Number(hops) > 0)
    response.writeHead(Number(status), { location: `/hops/${Number(hops) - 1}/${status}` });
  if (url === '/elsewhere') response.writeHead(307, { location: `http://${otherOrigin}/taken` });
  if (url === '/redirect') response.writeHead(302, { location: `http://${origin}/taken` });
  response.end(url === '/large' ? 'x'.repeat(9 * 1024 * 1024) : `answer to ${body}`);
}

beforeAll(async () => {
  server = createServer((request, response) => void answer(request, response));
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  const { port } = server.address() as AddressInfo;
  origin = `127.0.0.1:${port}`;
  otherOrigin = `localhost:${port}`;
});
afterAll(() => {
  server.closeAllConnections();
  server.close();
});

const granted = (privateAddresses: boolean): AttackOptions => ({
  grants: { http: { hosts: [origin], methods: ['GET', 'POST'], privateAddresses } },
  effects: { http: realHttpClient },
  resources: { wallMs: 10_000 },
});
const request = (what: object) =>
  handlerOf(`return await ctx.http.request(${JSON.stringify(what)});`);

describe('egress', () => {
  test('sends a body in base64 as bytes, also after a redirect, and refuses other text', async () => {
    const upload = { url: `http://${origin}/hops/1/307`, method: 'POST', encoding: 'base64' };
    const sent = await world.attack(
      request({ ...upload, body: 'aGk=', redirect: 'follow' }),
      granted(true),
    );
    expect(sent.result).toMatchObject({ value: { body: 'answer to hi' } });
    const refused = await world.attack(request({ ...upload, body: 'hi there' }), granted(true));
    expect(refused.result).toMatchObject({ error: { code: 'HOST_CALL_INVALID' } });
  });

  test('percent-encodes spaces and letters after the host, and names the last URL of a redirect', async () => {
    await world.attack(request({ url: `http://${origin}/Mü?q=a b` }), granted(true));
    expect(seen.at(-1)?.url).toBe('/M%C3%BC?q=a%20b');
    const source = request({ url: `http://${origin}/unescaped`, redirect: 'follow' });
    expect((await world.attack(source, granted(true))).result).toMatchObject({
      value: { headers: { 'skein-final-url': `http://${origin}/M%C3%BC%201` } },
    });
  });

  test('a webhook has succeeded whatever the size of its response', async () => {
    const channels = { hook: { url: `http://${origin}/large`, privateAddresses: true } };
    const parts = { http: realHttpClient, secrets: new SecretStore({ env: {} }), clock: realClock };
    const note = { channel: 'hook', subject: 's', text: 't', tenant: DEFAULT_TENANT, skill: 'a' };
    const sent = await new Notifier({ ...parts, channels, log() {} }).send(note);
    expect(sent).toEqual({ ok: true, value: null });
  });

  test('sends a body over 1 MiB if maxBytes allows it, whatever outputBytes is', async () => {
    const source = handlerOf(`const body = 'x'.repeat(2e6);
      return (await ctx.http.request({ url: 'http://${origin}/empty', method: 'POST', body })).status;`);
    const send = async (maxBytes: number, outputBytes: number) => {
      const http = { hosts: [origin], methods: ['POST'], privateAddresses: true, maxBytes };
      const options = { grants: { http }, resources: { cpuMs: 10_000, outputBytes } };
      return (await world.attack(source, { ...granted(true), ...options })).result;
    };
    expect(await send(3e6, 1e6)).toEqual({ ok: true, value: 200 });
    expect(await send(1e6, 3e6)).toMatchObject({ error: { code: 'EGRESS_REFUSED' } });
    expect(await send(3e6, 3e6)).toEqual({ ok: true, value: 200 });
    expect(seen.at(-1)?.body).toHaveLength(2e6);
  });

  test('sends a request and returns the response', async () => {
    const source = request({
      url: `http://${origin}/a?b=1`,
      method: 'POST',
      headers: { 'X-A': 'b' },
      body: 'hello',
    });
    const report = await world.attack(source, granted(true));
    expect(report.result).toMatchObject({
      ok: true,
      value: { status: 200, body: 'answer to hello' },
    });
    expect(seen.at(-1)).toMatchObject({
      method: 'POST',
      url: '/a?b=1',
      body: 'hello',
      headers: { 'x-a': 'b', host: origin },
    });
    expect(report.usage.egressBytes).toBe('hello'.length + 'answer to hello'.length);
  });

  test('does not reach a listed private address without privateAddresses, directly or by name', async () => {
    const before = seen.length;
    const grants = { http: { hosts: [origin, otherOrigin], methods: ['GET'] } };
    for (const host of [origin, otherOrigin]) {
      const source = request({ url: `http://${host}/` });
      const report = await world.attack(source, { ...granted(false), grants });
      expect(report.result).toMatchObject({ ok: false, error: { code: 'EGRESS_REFUSED' } });
    }
    expect(seen).toHaveLength(before);
  });

  test('returns a redirect instead of following it', async () => {
    const before = seen.length;
    const report = await world.attack(request({ url: `http://${origin}/redirect` }), granted(true));
    expect(report.result).toMatchObject({
      value: { status: 302, headers: { location: `http://${origin}/taken` } },
    });
    expect(seen.slice(before).map(({ url }) => url)).toEqual(['/redirect']);
  });

  test('follows up to three redirects on request, each as a separate host call', async () => {
    const follow = (path: string, more: object = {}) =>
      request({ url: `http://${origin}${path}`, redirect: 'follow', ...more });
    const before = seen.length;
    const events: string[] = [];
    const options = {
      ...granted(true),
      onHostCall: ({ detail }: { detail: string }) => void events.push(detail),
    };
    const posted = { method: 'POST', body: 'kept', headers: { authorization: 'mine' } };
    const three = await world.attack(follow('/hops/3/307', posted), options);
    expect(three.result).toMatchObject({ value: { status: 200, body: 'answer to kept' } });
    expect(three.result).not.toHaveProperty('value.next');
    expect(seen.slice(before).map(({ method, url, body }) => `${method} ${url} ${body}`)).toEqual(
      [3, 2, 1, 0].map((hop) => `POST /hops/${hop}/307 kept`),
    );
    expect(events).toEqual([3, 2, 1, 0].map((hop) => `http://${origin}/hops/${hop}/307`));
    expect(three.usage.hostCalls).toBe(4);

    const four = await world.attack(follow('/hops/4/302'), options);
    expect(four.result).toMatchObject({ error: { code: 'EGRESS_REFUSED' } });
    const read = await world.attack(follow('/hops/1/303', posted), options);
    expect(read.result).toMatchObject({ value: { body: 'answer to ' } });
    expect(seen.at(-1)).toMatchObject({ method: 'GET', headers: { authorization: 'mine' } });
  });

  test('checks each redirect like a first request, and drops authorization across origins', async () => {
    const source = request({
      url: `http://${origin}/elsewhere`,
      redirect: 'follow',
      headers: { authorization: 'mine', 'x-a': 'b' },
    });
    const options = granted(true);
    const before = seen.length;
    const refused = await world.attack(source, options);
    expect(refused.result).toMatchObject({ error: { code: 'EGRESS_REFUSED' } });
    expect(seen.slice(before).map(({ url }) => url)).toEqual(['/elsewhere']);

    const hosts = [origin, otherOrigin];
    const grants = { http: { hosts, methods: ['GET'], privateAddresses: true } };
    const followed = await world.attack(source, { ...options, grants });
    expect(followed.result).toMatchObject({ value: { status: 200 } });
    expect(seen.at(-1)).toMatchObject({
      url: '/taken',
      headers: { host: otherOrigin, 'x-a': 'b' },
    });
    expect(seen.at(-1)?.headers).not.toHaveProperty('authorization');
  });

  test('replays from the effect log, including redirects', async () => {
    const source = request({ url: `http://${origin}/hops/2/302`, redirect: 'follow' });
    const first = await world.attack(source, granted(true));
    const before = seen.length;
    const again = await world.attack(source, { ...granted(true), tape: first.tape });
    expect(again.result).toEqual(first.result);
    expect(seen).toHaveLength(before);
  });

  test('enforces the grant’s byte limit on requests and responses', async () => {
    const options = granted(true);
    const grants = {
      http: { hosts: [origin], methods: ['GET', 'POST'], privateAddresses: true, maxBytes: 20 },
    };
    const send = (body: string) =>
      world.attack(request({ url: `http://${origin}/`, method: 'POST', body }), {
        ...options,
        grants,
      });
    const before = seen.length;
    expect((await send('x'.repeat(21))).result).toMatchObject({
      error: { code: 'EGRESS_REFUSED' },
    });
    expect(seen).toHaveLength(before);
    expect((await send('0123456789')).result).toMatchObject({ ok: true });
    expect((await send('0123456789a')).result).toMatchObject({
      error: { code: 'EGRESS_TOO_LARGE' },
    });
  });

  test('fails at its timeout and at its size limit', async () => {
    const slow = await world.attack(
      request({ url: `http://${origin}/slow`, timeoutMs: 100 }),
      granted(true),
    );
    expect(slow.result).toMatchObject({ error: { code: 'EGRESS_TIMEOUT' } });
    const large = await world.attack(request({ url: `http://${origin}/large` }), granted(true));
    expect(large.result).toMatchObject({ error: { code: 'EGRESS_TOO_LARGE' } });
  });

  test('fails with a typed error when the connection is refused', async () => {
    const options = granted(true);
    const host = await refusingHost();
    const grants = { http: { hosts: [host], methods: ['GET'], privateAddresses: true } };
    const report = await world.attack(request({ url: `http://${host}/` }), {
      ...options,
      grants,
    });
    expect(report.result).toMatchObject({
      error: { code: 'EGRESS_FAILED', details: { reason: 'ECONNREFUSED' } },
    });
  });
});

test('a service request that was aborted before it was sent is not reported as possibly billed', async () => {
  const parts = { http: realHttpClient, secrets: new SecretStore({ env: {} }), clock: realClock };
  const endpoint = { url: `http://${origin}/`, privateAddresses: true };
  const options = { body: '{}', timeoutMs: 1_000, maxBytes: 1_000, signal: AbortSignal.abort() };
  const before = seen.length;
  const result = await postJson('model', endpoint, options, parts);
  expect(result).toMatchObject({
    error: { code: 'SERVICE_FAILED', details: { reason: 'the request was aborted' } },
  });
  expect(result).not.toHaveProperty('error.details.mayCost');
  expect(seen).toHaveLength(before);
});
