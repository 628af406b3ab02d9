/** Reverse proxies on loopback: one in this process that behaves like nginx, and nginx itself. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { createServer, request as forward } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { connect } from 'node:net';
import { delimiter, join, posix } from 'node:path';
import { pipeline } from 'node:stream';
import { describe } from 'vitest';
import { freePort } from './ports.ts';
import { until } from './until.ts';

const PREFIX = '/skein';

/** Strips the prefix, and decodes and normalises the rest of the path. */
function upstreamPath(target: string): string {
  const [path, ...query] = target.slice(PREFIX.length).split('?');
  const normal = posix.normalize(decodeURIComponent(path));
  return [normal.split('/').map(encodeURIComponent).join('/'), ...query].join('?');
}

/** Its `answer`, while set, may answer a request in place of the node. */
export async function startReverseProxy(upstream: string, tls = undefined) {
  const to = { host: '127.0.0.1', port: Number(new URL(upstream).port) };
  const sockets = new Set();
  const onRequest = (request, response) => {
    const isTooLarge = Number(request.headers['content-length']) > 2 ** 20;
    if (isTooLarge) response.writeHead(413, { 'content-type': 'text/html' }).end('<h1>413</h1>');
    if (isTooLarge || proxy.answer?.(request, response)) return void request.resume();
    const { method, url } = request;
    const headers = { ...request.headers, host: to.host };
    const sent = forward({ ...to, method, path: upstreamPath(url), headers }, (answer) =>
      pipeline(answer, response.writeHead(answer.statusCode, answer.headers), () => undefined),
    );
    request.pipe(sent.on('error', () => response.destroy()));
  };
  const server = tls ? createTlsServer(tls, onRequest) : createServer(onRequest);
  server.on('connection', (socket) => sockets.add(socket));
  server.on('upgrade', ({ url, headers }, client) => {
    const node = connect(to);
    const lines = Object.entries({ ...headers, host: to.host }).map((each) => each.join(': '));
    node.write([`GET ${upstreamPath(url)} HTTP/1.1`, ...lines, '', ''].join('\r\n'));
    pipeline(client, node, client, () => undefined);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address();
  const proxy = {
    port,
    url: `${tls ? 'https' : 'http'}://127.0.0.1:${port}${PREFIX}`,
    answer: undefined,
    close: () => {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
  return proxy;
}

const { PATH = '', SKEIN_HIDDEN_PROGRAMS = '' } = process.env;
const nginx = [...PATH.split(delimiter), '/usr/sbin']
  .map((folder) => join(folder, 'nginx'))
  .find((file) => fs.existsSync(file) && !SKEIN_HIDDEN_PROGRAMS.split(',').includes('nginx'));

export const withNginx = describe.skipIf(nginx === undefined);

/** Starts nginx with one `location` block, and with its defaults for every limit. */
export async function startNginx(folder: string, location: string) {
  const port = await freePort();
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'];
  fs.mkdirSync(folder);
  fs.writeFileSync(
    join(folder, 'nginx.conf'),
    `daemon off; master_process off; pid nginx.pid; events {}
    http {
      ${temporary.map((name) => `${name}_temp_path ${name};`).join(' ')}
      log_format short '$status $request'; access_log access.log short;
      server { listen 127.0.0.1:${port}; ${location} }
    }`,
  );
  const child = spawn(nginx, ['-p', folder, '-c', 'nginx.conf', '-e', 'error.log']);
  const exited = once(child, 'exit');
  const origin = `http://127.0.0.1:${port}`;
  await until('nginx listens', () => fetch(origin).then(Boolean, () => false));
  return {
    origin,
    /** Returns the status and the request line of each finished request. */
    requests: () => fs.readFileSync(join(folder, 'access.log'), 'utf8').split('\n'),
    stop: async () => {
      child.kill();
      await exited;
    },
  };
}
