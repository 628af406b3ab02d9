/** Loopback addresses that this process owns, for tests whose dialler is real. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';

let refusing: Promise<string> | undefined;

/**
 * A `127.0.0.1:port` that refuses connections for as long as this process lives. The port is the local end of an open
 * connection, so nothing listens on it and no other program can take it, which a fixed or a released port cannot promise.
 */
export function refusingHost(): Promise<string> {
  refusing ??= reservePort();
  return refusing;
}

async function reservePort(): Promise<string> {
  const server = createServer((accepted) => accepted.unref()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.unref().address() as AddressInfo;
  const socket = connect({ host: '127.0.0.1', port, localAddress: '127.0.0.1' });
  await once(socket, 'connect');
  return `127.0.0.1:${socket.unref().localPort}`;
}
