/** The NATS client releases its socket in every state of the server. */
import dns from 'node:dns';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { errors } from '@nats-io/transport-node';
import { expect, it, onTestFinished, vi } from 'vitest';
import { connect } from '../../../transport/nats/socket-transport.ts';
import { LOCALHOST } from '../../support/external-nats.ts';
import { until } from '../../support/until.ts';

const INFO = 'INFO {"version":"2.10.0","proto":1,"max_payload":67108864,"headers":true}\r\n';

/** Completes the handshake of the first `answered` connections, and is silent on later ones. */
async function fakeServer(answered: number) {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    socket.on('error', () => undefined);
    if (sockets.push(socket) > answered) return void socket.resume();
    socket.write(INFO);
    socket.once('data', () => socket.write('PONG\r\n'));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  const { port } = server.address();
  const untilReleased = () =>
    until('the client has closed its sockets', () => sockets.every(({ destroyed }) => destroyed));
  return { sockets, port, servers: `127.0.0.1:${port}`, untilReleased };
}

it.each([
  ['INFO', {}],
  ['the TLS handshake', { tls: { handshakeFirst: true } }],
])('closes a first connection that waits for %s in vain', async (_, options) => {
  const { servers, sockets, untilReleased } = await fakeServer(0);
  await expect(connect({ servers, timeout: 200, ...options })).rejects.toThrow(errors.TimeoutError);
  await until('the server has accepted the connection', () => sockets.length === 1);
  await untilReleased();
});

it('closes a connection that is reconnecting to a silent server', async () => {
  const { servers, sockets, untilReleased } = await fakeServer(1);
  const connection = await connect({ servers, reconnectTimeWait: 1, timeout: 600_000 });
  sockets[0].destroy();
  await until('the client has dialled again', () => sockets.length === 2);
  await connection.close();
  await untilReleased();
});

it('drops a stale connection although the server has not read what was sent', async () => {
  const { servers, sockets } = await fakeServer(1);
  const connection = await connect({ servers, pingInterval: 20, reconnectTimeWait: 1 });
  onTestFinished(() => connection.close());
  sockets[0].pause();
  connection.publish('large', new Uint8Array(32 * 2 ** 20));
  await until('the client has dialled again', () => sockets.length === 2);
});

it('does not dial for a connection that was closed during a DNS lookup', async () => {
  const { port, sockets } = await fakeServer(2);
  const lookups = [];
  const spy = vi.spyOn(dns, 'lookup').mockImplementation((_host, _options, done) => {
    lookups.push(() => done(null, [{ address: '127.0.0.1', family: 4 }]));
    if (lookups.length === 1) lookups[0]();
  });
  onTestFinished(() => spy.mockRestore());
  const connection = await connect({ servers: `localhost:${port}`, reconnectTimeWait: 1 });
  sockets[0].destroy();
  await until('the client looks the server up again', () => lookups.length === 2);
  await connection.close();
  lookups[1]();
  const { protocol } = connection;
  await until('the client has stopped reconnecting', () => protocol.connectPromise === null);
  expect(sockets).toHaveLength(1);
});

it('survives a reset while it reads its certificates', async () => {
  const { servers, sockets } = await fakeServer(0);
  const { readFile } = fs;
  const spy = vi.spyOn(fs, 'readFile').mockImplementation(async (file, done) => {
    await until('the server has accepted the connection', () => sockets.length === 1);
    await once(sockets[0].resetAndDestroy(), 'close');
    readFile(file, done);
  });
  onTestFinished(() => spy.mockRestore());
  const tls = { handshakeFirst: true, caFile: LOCALHOST.cert };
  await expect(connect({ servers, tls, timeout: 500 })).rejects.toThrow();
  expect(spy).toHaveBeenCalledOnce();
});
