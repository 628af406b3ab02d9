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

/** Blocks this process, as SIGSTOP or CPU starvation would. */
const pause = (ms: number) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);

describe('a request whose timeout expires while this process is paused', () => {
  it('still receives its response', async () => {
    const reply = ask('/answers');
    pause(700);
    expect(await reply).toMatchObject({ kind: 'answered', body: 'here' });
  });

  it('reports the pause instead of blaming the service', async () => {
    const reply = ask('/silent');
    pause(700);
    const reason = expect.stringMatching(/^this node was paused for \d+ ms/);
    expect(await reply).toMatchObject({ kind: 'failed', reason });
  });

  it('times out normally if there was no pause', async () => {
    expect(await ask('/silent')).toMatchObject({ kind: 'timeout' });
  });
});
