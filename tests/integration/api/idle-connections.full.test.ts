/** A process that was busy must not close an idle connection on which a request has meanwhile arrived. */
import { once } from 'node:events';
import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import { listenForControl } from '../../../api/control/socket.ts';
import { ApiKeys, startHttpServer } from '../../../api/http/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { dataDir } from '../../support/skein-command.ts';

/** By default, Node's servers close an idle connection after 6 s. */
const STALL_MS = 6_500;

async function controlSocket(path) {
  const server = valueIn(await listenForControl(path, async (_request, answer) => answer.end()));
  onTestFinished(server.close);
  return { socketPath: server.path };
}

async function httpApi(path) {
  const place = { dataDir: path, host: '127.0.0.1', port: 0 };
  const keys = new ApiKeys(path, realPorts);
  const server = valueIn(await startHttpServer({ ...place, keys, ports: realPorts, version: '1' }));
  onTestFinished(server.close);
  return { host: place.host, port: new URL(server.url).port, path: '/v1/runs' };
}

async function statusOf(sent) {
  const [response] = await once(sent, 'response');
  await text(response);
  return response.statusCode;
}

it.each([
  ['the control socket', controlSocket],
  ['the HTTP API', httpApi],
])('%s answers a request that arrives during a stall', async (_name, listen) => {
  const data = dataDir();
  onTestFinished(data.remove);
  const target = await listen(data.path);
  const status = await statusOf(request(target).end());
  await new Promise(setImmediate);

  const second = request(target).end();
  second.once('finish', () =>
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, STALL_MS),
  );
  expect(await statusOf(second)).toBe(status);
  expect(second.reusedSocket).toBe(true);
});
