/** The sockets of an application. None may outlive its `close`, or the application's process could not exit. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocketServer } from 'ws';
import { socketOpener } from '../../../api/app/open-socket.ts';
import { startProxy } from '../../support/forward-proxy.ts';

describe.each([
  ['directly', false],
  ['through a forward proxy', true],
])('a socket that connects %s', (_, isProxied) => {
  /** Opens a socket to a server, and returns once the handshake has arrived there. */
  async function handshake() {
    const server = createServer((_, health) =>
      health.writeHead(200, { 'content-type': 'application/json' }).end('{}'),
    ).listen(0, '127.0.0.1');
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const { port } = server.address();
    if (isProxied) {
      const forward = await startProxy([port]);
      onTestFinished(forward.close);
      vi.stubEnv('HTTP_PROXY', `http://${forward.host}`);
      onTestFinished(() => void vi.unstubAllEnvs());
    }
    // Only the forward proxy can reach this name.
    const url = `http://${isProxied ? 'service.test' : '127.0.0.1'}:${port}`;
    const open = socketOpener({ urls: [url], baseOf: (each) => each }, 'key');
    const [opened, received, closed] = [1, 2, 3].map(() => Promise.withResolvers());
    const socket = open(url, '/', {
      onOpen: opened.resolve,
      onMessage: received.resolve,
      onClose: closed.resolve,
    });
    const [request, connection, head] = await once(server, 'upgrade');
    onTestFinished(() => void connection.destroy());
    connection.on('error', () => undefined);
    const accept = () =>
      new Promise((resolve) =>
        new WebSocketServer({ noServer: true }).handleUpgrade(request, connection, head, resolve),
      );
    return { socket, connection, accept, opened, received, closed };
  }

  it('ends a connection whose peer never confirms the close, after it has sent the last message', async () => {
    const { socket, accept, opened, closed } = await handshake();
    const peer = await accept();
    peer.pause();
    await opened.promise;

    socket.send('last');
    socket.close();
    await closed.promise;
    peer.on('error', () => undefined).resume();
    expect(String((await once(peer, 'message'))[0])).toBe('last');
  });

  it('ends a connection whose peer never answers the handshake', async () => {
    const { socket, connection } = await handshake();
    socket.close();
    await expect(once(connection.resume(), 'end')).resolves.toEqual([]);
  });

  it('reports the close if the peer refuses the handshake', async () => {
    const { connection, closed } = await handshake();
    connection.write('HTTP/1.1 503 Service Unavailable\r\ncontent-length: 0\r\n\r\n');
    await expect(closed.promise).resolves.toBeInstanceOf(Event);
  });

  it('receives a message that arrives together with the answer to the handshake', async () => {
    const { socket, connection, accept, received } = await handshake();
    connection.cork();
    (await accept()).send('first');
    connection.uncork();
    expect(await received.promise).toBe('first');
    socket.close();
  });
});
