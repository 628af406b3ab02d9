/** A socket of an application must not outlive its `close`, or the application's process could not exit. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, it, onTestFinished } from 'vitest';
import { WebSocketServer } from 'ws';
import { socketOpener } from '../../../api/app/open-socket.ts';

it('ends a connection whose peer never confirms the close, after it has sent the last message', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${server.address().port}`;
  const open = await socketOpener({ urls: [url], baseOf: (each) => each }, 'key');
  const [opened, closed] = [Promise.withResolvers(), Promise.withResolvers()];
  const socket = open(url, '/', {
    onOpen: opened.resolve,
    onMessage: () => undefined,
    onClose: closed.resolve,
  });
  const [request, connection, head] = await once(server, 'upgrade');
  const peer = await new Promise((accept) =>
    new WebSocketServer({ noServer: true }).handleUpgrade(request, connection, head, accept),
  );
  peer.pause();
  await opened.promise;

  socket.send('last');
  socket.close();
  await closed.promise;
  peer.on('error', () => undefined).resume();
  expect(String((await once(peer, 'message'))[0])).toBe('last');
});
