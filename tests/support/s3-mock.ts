/** A bucket in memory on loopback. Like one with Object Lock, it requires the checksum of each upload. */
import { hash } from 'node:crypto';
import { once } from 'node:events';
import {
  createServer,
  type IncomingMessage,
  type RequestListener,
  type ServerResponse,
} from 'node:http';
import type { AddressInfo } from 'node:net';
import { onTestFinished } from 'vitest';

export const refuse = (response: ServerResponse, status: number, code: string, message = code) =>
  response
    .writeHead(status)
    .end(`<Error><Code>${code}</Code><Message>${message}</Message></Error>`);

/** Serves until the test ends, and returns the host and port. */
export async function serveOnLoopback(listener: RequestListener): Promise<string> {
  const server = createServer(listener);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** `intercept` sees each request first, and returns a truthy value if it has answered. */
export async function startS3Mock(
  intercept: (request: IncomingMessage, response: ServerResponse) => unknown = () => false,
) {
  const objects = new Map<string, Buffer>();
  const host = await serveOnLoopback(async (request, response) => {
    const body = Buffer.concat(await request.toArray());
    if (await intercept(request, response)) return;
    const { method, url = '', headers } = request;
    const key = url.slice('/bucket/'.length);
    if (url.includes('list-type')) {
      const keys = [...objects.keys()].map((each) => `<Key>${each}</Key>`);
      return response.end(`<ListBucketResult>${keys.join('')}</ListBucketResult>`);
    }
    if (method === 'GET')
      return objects.has(key) ? response.end(objects.get(key)) : refuse(response, 404, 'NoSuchKey');
    if (method === 'DELETE') objects.delete(key);
    else if (headers['content-md5'] === hash('md5', body, 'base64')) objects.set(key, body);
    else return refuse(response, 400, 'InvalidRequest');
    return response.end();
  });
  return {
    objects,
    address: `s3+http://AKID:hunter2@${host}/bucket`,
    keyless: `s3+http://${host}/bucket`,
  };
}
