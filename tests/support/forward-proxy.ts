/** A forward proxy on loopback. Whatever host a client names, it connects only to one server of the test. */
import { once } from 'node:events';
import { createServer, request as httpRequest, type IncomingMessage } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { pipeline } from 'node:stream';

export interface TestProxy {
  /** `127.0.0.1:port`. */
  readonly host: string;
  /** The method and target of each request. */
  readonly seen: string[];
  readonly close: () => void;
}

/** Requests for any port but those in `ports` get status 403, and those without `login` get 407. */
export async function startProxy(ports: readonly number[], login?: string): Promise<TestProxy> {
  const seen: string[] = [];
  const expected = login && `Basic ${Buffer.from(login).toString('base64')}`;
  const statusFor = ({ method, url, headers }: IncomingMessage, port: number): number => {
    seen.push(`${method} ${url}`);
    if (headers['proxy-authorization'] !== expected) return 407;
    return ports.includes(port) ? 200 : 403;
  };
  const server = createServer((request, response) => {
    const { port, pathname: path } = new URL(request.url ?? '');
    const status = statusFor(request, Number(port));
    if (status !== 200) return void response.writeHead(status).end();
    const { 'proxy-authorization': _, ...headers } = request.headers;
    const options = {
      host: '127.0.0.1',
      port,
      path,
      method: request.method,
      headers,
      agent: false,
    };
    request.pipe(
      httpRequest(options, (answer) =>
        answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers)),
      ),
    );
  });
  server.on('connect', (request, client) => {
    const port = Number(request.url?.split(':').at(-1));
    const status = statusFor(request, port);
    client.on('error', () => undefined).write(`HTTP/1.1 ${status} Status\r\n\r\n`);
    if (status !== 200) return void client.end();
    pipeline(client, connect(port, '127.0.0.1'), client, () => undefined);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { host, seen, close: () => server.close().closeAllConnections() };
}
