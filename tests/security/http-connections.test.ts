/** Which requests share a connection, and what is known about one that fails. */
import { once } from 'node:events';
import { afterAll, expect, it } from 'vitest';
import { BodyBuffers } from '../../host/body-buffers.ts';
import { createHttpClient } from '../../host/http-client.ts';
import { webService } from '../support/web-service.ts';

const service = await webService();
service.server.keepAliveTimeout = 60_000;
afterAll(service.close);
const client = createHttpClient({});
const { signal } = new AbortController();

const send = (tenant: string | undefined, path: string, more = {}) =>
  client.send({
    tenant,
    path,
    signal,
    address: '127.0.0.1',
    port: service.port,
    hostname: 'api.test',
    hostHeader: 'api.test',
    secure: false,
    method: 'POST',
    headers: {},
    timeoutMs: 60_000,
    maxBytes: 10_000,
    ...more,
  });
const connectionsAt = (path: string) => new Set(service.at(path).map(({ socket }) => socket)).size;

it('reuses a connection only for the same tenant and name', async () => {
  for (let count = 0; count < 20; count++) await send('a', '/shared');
  expect(connectionsAt('/shared')).toBe(1);
  await send('b', '/shared');
  await send('a', '/shared', { hostname: 'other.test' });
  await send(undefined, '/shared');
  expect(connectionsAt('/shared')).toBe(4);
});

it('does not reuse a connection to an address that was not checked for this request', async () => {
  await send('moved', '/moved');
  expect(await send('moved', '/moved', { address: 'none' })).toMatchObject({ isUnsent: true });
  expect(service.at('/moved')).toHaveLength(1);
});

it.each([
  ['closed', (socket) => socket.destroy()],
  ['written-to', (socket) => socket.write('HTTP/1.1 418 Early\r\ncontent-length: 0\r\n\r\n')],
])('drops an idle connection that was %s', async (name, disturb) => {
  await send(name, `/${name}`);
  const [{ socket }] = service.at(`/${name}`);
  disturb(socket);
  await once(socket, 'close');
  expect(await send(name, `/${name}`)).toMatchObject({ status: 200 });
});

it('repeats a read that fails on a reused connection, but no other request', async () => {
  await send('stale', '/warm');
  expect(await send('stale', '/reset-once/get', { method: 'GET' })).toMatchObject({ status: 200 });
  expect(await send('stale', '/reset-once/post')).toEqual({
    kind: 'failed',
    reason: 'ECONNRESET',
    bytes: 0,
  });
  expect(service.at('/reset-once/post')).toHaveLength(1);
});

it('does not give the rest of an unread body to the next request', async () => {
  expect(await send('cut', '/bytes/5000000/120')).toMatchObject({ kind: 'too-large' });
  expect(await send('cut', '/bytes/2/121')).toMatchObject({ body: 'yy' });
});

it('makes large bodies wait for memory, apart from the oldest', async () => {
  const buffers = new BodyBuffers(1_500_000);
  const [oldest, later, small] = [1, 2, 3].map(() => buffers.open(signal));
  const order = [];
  await oldest.grow(1_000_000);
  const waiting = later.grow(1_000_000).then(() => order.push('later'));
  await small.grow(1_000);
  await oldest.grow(2_000_000);
  order.push('oldest');
  oldest.release();
  await waiting;
  expect(order).toEqual(['oldest', 'later']);
});
