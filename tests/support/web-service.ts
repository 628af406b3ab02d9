/** A loopback service whose behaviour each request chooses by the first segment of its path. */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';

export async function webService() {
  const received = [];
  /** Returns the requests for a path, in order. */
  const at = (path: string) => received.filter(({ url }) => url.startsWith(path));
  const server = createServer(async (request, response) => {
    const { url, method, headers, socket } = request;
    const body = Buffer.concat(await request.toArray().catch(() => []));
    const seen = { url, method, headers, body, socket, response };
    received.push(seen);
    const [, action, first, second] = url.split('/');
    const isFirst = at(url).length === 1;
    if (action === 'hold' || (action === 'hold-once' && isFirst)) return;
    if (action === 'reset-once' && isFirst) return socket.destroy();
    if (action === 'denied') response.statusCode = 401;
    if (action === 'bytes') return response.end(Buffer.alloc(Number(first), Number(second)));
    if (action === 'hops' && first > 0) response.writeHead(307, { location: `/hops/${first - 1}` });
    else if (action === 'to') response.writeHead(307, { location: `http://${first}/echo` });
    else response.setHeader('content-type', 'application/json');
    response.end(JSON.stringify({ headers, size: body.length, sha256: hash('sha256', body) }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address();
  const close = () => server.close().closeAllConnections();
  return { server, port, host: `127.0.0.1:${port}`, at, close };
}
