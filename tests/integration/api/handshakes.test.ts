import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer as createHttpsServer } from 'node:https';
import { createServer } from 'node:net';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { expect, it, onTestFinished } from 'vitest';
import { watchHandshakes } from '../../../api/client/handshakes.ts';
import { LOCALHOST } from '../../support/external-nats.ts';
import { until } from '../../support/until.ts';

it('sees the unfinished TLS handshakes of fetch, for the URLs of a client only', async () => {
  const [key, cert] = [readFileSync(LOCALHOST.key), readFileSync(LOCALHOST.cert)];
  const trusted = getCACertificates();
  setDefaultCACertificates([cert]);
  onTestFinished(() => setDefaultCACertificates(trusted));
  // `fetch` opens further connections only after its first handshake has shown that the server lacks HTTP/2.
  const https = createHttpsServer({ key, cert });
  const sockets = [];
  const server = createServer((socket) => {
    if (sockets.push(socket.on('error', () => undefined)) === 1) https.emit('connection', socket);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `https://localhost:${server.address().port}/skein`;
  const isConnecting = watchHandshakes([url]);
  const isOtherConnecting = watchHandshakes([url.replace('https:', 'http:'), '/']);

  const requests = Promise.allSettled(Array.from({ length: 20 }, () => fetch(url)));
  await until('all requests have connected', () => sockets.length === 20);
  expect([isConnecting(), isOtherConnecting()]).toEqual([true, false]);

  for (const socket of sockets) socket.destroy();
  await requests;
  expect(isConnecting()).toBe(false);
});
