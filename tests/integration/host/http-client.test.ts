import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { realHttpClient } from '../../../host/index.ts';

const server = createServer((request, response) => {
  if (request.url === '/answers') response.end('here');
});
beforeAll(async () => {
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
});
afterAll(() => server.close());

const ask = (path: string) =>
  realHttpClient.send({
    address: '127.0.0.1',
    port: (server.address() as AddressInfo).port,
    hostname: 'localhost',
    hostHeader: 'localhost',
    secure: false,
    path,
    method: 'GET',
    headers: {},
    timeoutMs: 50,
    maxBytes: 1_000,
    signal: new AbortController().signal,
  });

/** As a stopped process does, and one without a processor. */
const standStill = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

describe('a request whose time passes while this process stands still', () => {
  it('still gets its answer', async () => {
    const reply = ask('/answers');
    standStill(700);
    expect(await reply).toMatchObject({ kind: 'answered', body: 'here' });
  });

  it('blames no service for its silence', async () => {
    const reply = ask('/silent');
    standStill(700);
    const reason = expect.stringMatching(/^this node stood still for \d+ ms/);
    expect(await reply).toMatchObject({ kind: 'failed', reason });
  });

  it('is a timeout otherwise', async () => {
    expect(await ask('/silent')).toMatchObject({ kind: 'timeout' });
  });
});
