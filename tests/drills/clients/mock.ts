/** A loopback server that records requests, and gives the answers that a use has posted to `/script`. */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';

interface Answer {
  /** It answers only a request with this method. */
  readonly method?: string;
  readonly status?: number;
  readonly headers?: Readonly<Record<string, string | string[]>>;
  readonly parts?: readonly { readonly text: string | Buffer; readonly times?: number }[];
  readonly delayMs?: number;
}

/** These headers belong to the connection, name the runtime, or are added by the node. */
const IGNORED =
  /^(connection|content-length|transfer-encoding|accept-(encoding|language)|sec-fetch-mode|traceparent|idempotency-key)$|user-agent|runtime|^x-stainless-(os|arch)$|^x-goog-api-client$|^x-client-info$/;
/** Times and random values, and the signatures over them. */
const VARYING = /[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}|\d{8}T\d{6}Z|\/\d{8}\/|SignedHeaders=.*/g;
const SHOWN_BYTES_MAX = 2_000;

function linesOf({ method, url, headers: sent }: IncomingMessage, body: Buffer): string[] {
  // A client that uses `node:http` in Node.js leaves this default unsaid.
  const headers: IncomingHttpHeaders = { accept: '*/*', ...sent };
  const [, boundary] = /boundary=([\w.-]{10,})/.exec(headers['content-type'] ?? '') ?? [];
  const steady = (text: string): string =>
    (boundary ? text.replaceAll(boundary, 'BOUNDARY') : text).replace(
      /----formdata-undici-\d+|skein[a-z\d]{20,}/g,
      'BOUNDARY',
    );
  const text = steady(body.toString('latin1'));
  const names = Object.keys(headers).filter((name) => !IGNORED.test(name));
  return [
    `${method} ${url}`,
    ...names.sort().map((name) => steady(`${name}: ${headers[name]}`).replace(VARYING, '…')),
    `body: ${text.length > SHOWN_BYTES_MAX ? hash('sha256', text) : JSON.stringify(text)}`,
  ];
}

export async function startMock() {
  let script: Answer[] = [];
  const requests: string[][] = [];

  function answerTo(request: IncomingMessage, body: Buffer): Answer {
    if (request.url === '/script') {
      script = JSON.parse(String(body));
      return {};
    }
    requests.push(linesOf(request, body));
    const type = request.headers['content-type'];
    if (request.url === '/echo')
      return { headers: type ? { 'content-type': type } : {}, parts: [{ text: body }] };
    const at = script.findIndex(({ method = request.method }) => method === request.method);
    return (at >= 0 && script.splice(at, 1)[0]) || { status: 405 };
  }

  const server = createServer(async (request, response) => {
    const body = await buffer(request).catch(() => undefined);
    if (!body) return;
    const { status = 200, headers, parts = [], delayMs } = answerTo(request, body);
    if (delayMs) await setTimeout(delayMs);
    response.writeHead(status, headers);
    for (const { text, times = 1 } of parts)
      for (let count = 0; count < times; count++) response.write(text);
    response.end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    /** Returns the lines of each request since the last call. */
    takeRequests: () => requests.splice(0),
    [Symbol.dispose]: () => server.close().closeAllConnections(),
  };
}
