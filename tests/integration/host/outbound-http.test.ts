/** The `http` capability with the real client, against servers and a proxy on loopback. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import * as zlib from 'node:zlib';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { DEFAULT_TENANT } from '../../../contracts/index.ts';
import { createHttpClient } from '../../../host/http-client.ts';
import { realPorts, VERSION } from '../../../host/index.ts';
import { S3Client } from '../../../host/s3-client.ts';
import { serveCall } from '../../../sandbox/capabilities/dispatch.ts';
import { SecretStore } from '../../../sandbox/secrets/secret-store.ts';
import { postJson } from '../../../sandbox/services/endpoint.ts';
import { testCertificates } from '../../support/certificates.ts';
import { startProxy } from '../../support/forward-proxy.ts';
import { refusingHost } from '../../support/own-addresses.ts';

let respond: (response: ServerResponse) => unknown;
let received: IncomingMessage['headers'] | undefined;
const serve = (request: IncomingMessage, response: ServerResponse): void => {
  received = request.headers;
  respond(response);
};
const certificates = await testCertificates();
const servers = [createServer(serve), createTlsServer(certificates.server, serve)];
await Promise.all(servers.map((server) => once(server.listen(0, '127.0.0.1'), 'listening')));
const [port = 0, tlsPort = 0] = servers.map((server) => (server.address() as AddressInfo).port);
const proxy = await startProxy([port, tlsPort], 'me:p@ss');

beforeEach(() => {
  respond = (response) => response.end('here');
  received = undefined;
  proxy.seen.length = 0;
});
afterAll(() => {
  for (const server of servers) server.close().closeAllConnections();
  proxy.close();
  certificates.remove();
});

const NAME = 'service.test';
const PLAIN = `http://${NAME}:${port}/`;
const SECURE = `https://${NAME}:${tlsPort}/`;
const TOKEN = 'token-0123456789';
const secrets = new SecretStore({ env: { SKEIN_SECRET_KEY: TOKEN } });
const HERE = { ok: true, value: { status: 200, body: 'here' } };
const failed = (code: string, text: string) => ({
  error: { code, message: expect.stringContaining(text) },
});

interface Options {
  readonly env?: NodeJS.ProcessEnv;
  /** What every name resolves to. With none, the lookup fails. */
  readonly addresses?: readonly string[];
  readonly privateAddresses?: boolean;
  readonly maxBytes?: number;
  readonly listCookies?: true;
  readonly headers?: Readonly<Record<string, string>>;
}

const clientFor = ({ env = {}, addresses = ['127.0.0.1'] }: Options) =>
  createHttpClient(env, async () =>
    addresses.length > 0 ? addresses : Promise.reject(new Error('not found')),
  );

function get(url: string, options: Options = {}) {
  const { privateAddresses = true, maxBytes = 500_000, headers = {}, listCookies } = options;
  const call = {
    name: 'http.request',
    args: [{ url, headers, timeoutMs: 60_000, ...(listCookies && { listCookies }) }],
    tenant: DEFAULT_TENANT,
    skill: 'reader',
    signal: new AbortController().signal,
    onEgress: () => undefined,
  };
  const http = { hosts: [new URL(url).host], methods: ['GET'], privateAddresses, maxBytes };
  return serveCall(call, { http }, { http: clientFor(options), secret: secrets });
}

function getBody(body: Buffer, headers: Record<string, string>, options?: Options) {
  respond = (response) => response.writeHead(200, headers).end(body);
  return get(PLAIN, options);
}

describe('a request', () => {
  it('names Skein as its user agent, unless the skill names another', async () => {
    await get(PLAIN);
    expect(received?.['user-agent']).toBe(`skein/${VERSION}`);
    await get(PLAIN, { headers: { 'User-Agent': 'mine' } });
    expect(received?.['user-agent']).toBe('mine');
  });

  it('returns when the server switches protocols unasked', async () => {
    respond = (response) =>
      response.writeHead(101, { connection: 'upgrade', upgrade: 'websocket' }).flushHeaders();
    expect(await get(PLAIN)).toMatchObject({ value: { status: 101, body: '' } });
  });

  it('tries every checked address', async () => {
    const [refusing = '', refusingPort] = (await refusingHost()).split(':');
    const other = createServer(serve).listen(Number(refusingPort), '127.0.0.2');
    await once(other, 'listening');
    const url = `http://${NAME}:${refusingPort}/`;
    const reply = await get(url, { addresses: [refusing, '127.0.0.2'] });
    other.close();
    expect(reply).toMatchObject(HERE);
    expect(await get(url)).toMatchObject(failed('EGRESS_FAILED', 'ECONNREFUSED'));
  });

  it('trusts the authorities in SSL_CERT_FILE and SSL_CERT_DIR, for the right name only', async () => {
    const env = { SSL_CERT_FILE: certificates.caFile };
    expect(await get(SECURE)).toMatchObject(failed('EGRESS_FAILED', 'UNABLE_TO_VERIFY'));
    expect(await get(SECURE, { env })).toMatchObject(HERE);
    expect(await get(SECURE, { env: { SSL_CERT_DIR: certificates.folder } })).toMatchObject(HERE);
    expect(await get(`https://127.0.0.1:${tlsPort}/`, { env })).toMatchObject(HERE);
    expect(await get(SECURE.replace(NAME, 'other.test'), { env })).toMatchObject(
      failed('EGRESS_FAILED', 'ALTNAME'),
    );
  });
});

it('cookies are listed separately only on request, with secrets redacted', async () => {
  expect(await get(PLAIN, { listCookies: true })).toMatchObject({ value: { cookies: [] } });
  const expiring = 'a=1; Expires=Wed, 21 Oct 2026 07:28:00 GMT';
  respond = (response) => response.setHeader('set-cookie', [expiring, `b=${TOKEN}`]).end();
  expect(await get(PLAIN, { listCookies: true })).toMatchObject({
    value: {
      cookies: [expiring, 'b=[secret]'],
      headers: { 'set-cookie': `${expiring}, b=[secret]` },
    },
  });
  expect(await get(PLAIN)).not.toHaveProperty('value.cookies');
});

describe('a response body', () => {
  it.each([
    ['text/plain; charset=ISO-8859-1', '4dfc80', 'Mü€'],
    ['text/plain;charset="Shift_JIS"', '93fa967b', '日本'],
    ['text/plain; charset=euc-kr', '8c63b9e6', '똠방'],
    ['text/plain; charset=shift_jis', '1a1c7f80', '\x1a\x1c\x7f\x80'],
    ['text/plain; charset=big5', '87408862', '䏰\u00ca\u0304'],
    ['text/plain; charset=gbk', 'a2e39439fc36', '€😀'],
    ['text/plain; charset=koi8-u', 'aebe', 'ўЎ'],
    ['text/plain; charset=windows-1252', '809381', '€“\x81'],
    ['application/json', 'efbbbf7b7d', '{}'],
    ['text/csv; charset=latin1', 'fffe4d00fc00', 'Mü'],
    ['text/plain; charset=utf8mb4', '4dc3bc', 'Mü'],
    [
      'text/html',
      `${Buffer.from('<meta charset=latin1>').toString('hex')}fc`,
      '<meta charset=latin1>ü',
    ],
  ])('of type %s is decoded from %s', async (type, hex, body) => {
    const reply = await getBody(Buffer.from(hex, 'hex'), { 'content-type': type });
    expect(reply).toMatchObject({ value: { body } });
  });

  it.each(['image/png', 'text/plain; charset=utf-8'])(
    'of type %s that is not text comes in base64',
    async (type) => {
      const reply = await getBody(Buffer.from('89504e47ff', 'hex'), { 'content-type': type });
      expect(reply).toMatchObject({ value: { body: 'iVBOR/8=', encoding: 'base64' } });
    },
  );

  it.each(['image/png', 'text/plain; charset=utf-16le'])(
    'of type %s has its secrets redacted',
    async (type) => {
      const reply = await getBody(Buffer.from(`\xffa${TOKEN}`, 'latin1'), { 'content-type': type });
      const { originalBase64, body } = Object(reply).value;
      expect(atob(originalBase64 ?? body)).toBe('\xffa[secret]');
    },
  );

  describe.each<[string, (text: string) => Buffer]>([
    ['gzip', zlib.gzipSync],
    ['deflate', zlib.deflateSync],
    ['Deflate', zlib.deflateRawSync],
    ['br', zlib.brotliCompressSync],
    ['zstd', zlib.zstdCompressSync],
    ['gzip, br', (text) => zlib.brotliCompressSync(zlib.gzipSync(text))],
  ])('in %s', (coding, compress) => {
    const headers = { 'content-encoding': coding };

    it('is decompressed, and may be empty', async () => {
      const reply = await getBody(compress('here'), headers, { maxBytes: 4 });
      expect(reply).toMatchObject(HERE);
      expect(reply).not.toHaveProperty('value.headers.content-encoding');
      expect(await getBody(Buffer.alloc(0), headers)).toMatchObject({ value: { body: '' } });
    });

    it('is limited by its decompressed size', async () => {
      const reply = await getBody(compress('x'.repeat(1_001)), headers, { maxBytes: 1_000 });
      expect(reply).toMatchObject({ error: { code: 'EGRESS_TOO_LARGE' } });
    });

    it('fails if it is truncated', async () => {
      const reply = await getBody(compress('here and there').subarray(0, -5), headers);
      expect(reply).toMatchObject(failed('EGRESS_FAILED', 'Content-Encoding'));
    });
  });

  it('is limited between two codings, although it decompresses to nothing', async () => {
    const empty = Buffer.concat(Array(10_000).fill(zlib.gzipSync('')));
    const headers = { 'content-encoding': 'gzip, gzip' };
    const reply = await getBody(zlib.gzipSync(empty), headers, { maxBytes: 10_000 });
    expect(reply).toMatchObject({ error: { code: 'EGRESS_TOO_LARGE' } });
  });

  it('is decompressed while it streams', async () => {
    const gzip = zlib.createGzip({ flush: zlib.constants.Z_SYNC_FLUSH });
    respond = (response) => gzip.pipe(response.writeHead(200, { 'content-encoding': 'gzip' }));
    gzip.write('first');
    const chunks: string[] = [];
    const onBody = (chunk: Uint8Array): void => {
      if (chunks.push(`${chunk}`) === 1) gzip.end('second');
    };
    await postJson(
      'model',
      { url: PLAIN, privateAddresses: true },
      { body: '{}', timeoutMs: 60_000, maxBytes: 100, onBody },
      { http: clientFor({}), secrets, clock: realPorts.clock },
    );
    expect(chunks).toEqual(['first', 'second']);
  });
});

describe('with a proxy', () => {
  const url = `http://me:p%40ss@${proxy.host}`;
  const env = { HTTP_PROXY: url, https_proxy: url, SSL_CERT_FILE: certificates.caFile };

  it('https is tunnelled by name, and the server does not see the credentials', async () => {
    expect(await get(SECURE, { env })).toMatchObject(HERE);
    expect(proxy.seen).toEqual([`CONNECT ${NAME}:${tlsPort}`]);
    expect(received).not.toHaveProperty('proxy-authorization');
  });

  it('plain HTTP goes only to a checked address', async () => {
    expect(await get(PLAIN, { env })).toMatchObject(HERE);
    expect(received).toMatchObject({ host: `${NAME}:${port}` });
    expect(received).not.toHaveProperty('proxy-authorization');
    expect(await get(`http://127.0.0.1:${port}/a`, { env })).toMatchObject(HERE);
    expect(proxy.seen).toEqual([`CONNECT 127.0.0.1:${port}`, `GET http://127.0.0.1:${port}/a`]);
  });

  it('a host in NO_PROXY is reached directly', async () => {
    expect(await get(SECURE, { env: { ...env, NO_PROXY: '.test' } })).toMatchObject(HERE);
    expect(proxy.seen).toEqual([]);
  });

  it.each(['', '1'])('addresses are checked, with SKEIN_PROXY_RESOLVES=%s', async (value) => {
    const options = { env: { ...env, SKEIN_PROXY_RESOLVES: value }, privateAddresses: false };
    expect(await get(SECURE, options)).toMatchObject(failed('EGRESS_REFUSED', 'private address'));
    expect(proxy.seen).toEqual([]);
  });

  it('a name that the node cannot resolve needs SKEIN_PROXY_RESOLVES', async () => {
    const advice = failed('EGRESS_FAILED', 'SKEIN_PROXY_RESOLVES=1');
    expect(await get(SECURE, { env, addresses: [] })).toMatchObject(advice);
    const trusting = { ...env, SKEIN_PROXY_RESOLVES: '1' };
    for (const each of [SECURE, PLAIN])
      expect(await get(each, { env: trusting, addresses: [] })).toMatchObject(HERE);
    expect(await get(PLAIN, { env: { ...trusting, NO_PROXY: NAME }, addresses: [] })).toMatchObject(
      failed('EGRESS_FAILED', 'cannot be resolved'),
    );
    expect(proxy.seen).toEqual([`CONNECT ${NAME}:${tlsPort}`, `GET ${PLAIN}`]);
  });

  it('failures name the proxy without its credentials, and nothing is sent directly', async () => {
    for (const [host, reason] of [
      [proxy.host, 'status 407'],
      [await refusingHost(), 'is unreachable: ECONNREFUSED'],
    ] as const) {
      const wrong = `http://me:hunter2@${host}`;
      for (const each of [SECURE, PLAIN, `http://127.0.0.1:${port}/`]) {
        const reply = await get(each, { env: { HTTP_PROXY: wrong, HTTPS_PROXY: wrong } });
        expect(reply).toMatchObject(failed('EGRESS_FAILED', reason));
        expect(JSON.stringify(reply)).not.toContain('hunter2');
      }
    }
    expect(received).toBeUndefined();
  });

  it('S3 requests use it too', async () => {
    const client = new S3Client(`s3+https://key:secret@${NAME}:${tlsPort}/bucket`, env);
    expect(`${await client.get('blob', 100, new AbortController().signal)}`).toBe('here');
    expect(received?.authorization).toMatch(/^AWS4-HMAC-SHA256/);
    expect(proxy.seen).toEqual([`CONNECT ${NAME}:${tlsPort}`]);
  });
});
