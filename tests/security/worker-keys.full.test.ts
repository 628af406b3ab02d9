/** The API key of a worker opens nothing but the connection of a worker. */
import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { operationsWith } from '../../api/http/index.ts';
import { RemoteApi } from '../../api/index.ts';
import { valueIn } from '../../contracts/index.ts';
import { loadHttpExtensions } from '../../features/index.ts';
import { connectTo } from '../../features/workers/worker/connect.ts';
import { startActorGateway } from '../support/actor-gateway.ts';

const extensions = await loadHttpExtensions();
let gateway: Awaited<ReturnType<typeof startActorGateway>>;
let url: string;
let key: string;

beforeAll(async () => {
  gateway = await startActorGateway({ warmHosts: 0, log: { level: 'silent', format: 'json' } });
  ({ url } = await gateway.serve({ extensions }));
  key = gateway.keyOf('default', 'worker');
});
afterAll(() => gateway.close());

const connect = (withKey: string) => connectTo(new RemoteApi({ url, key: withKey, tls: {} }));

describe("a worker's key", () => {
  it('can call no operation, so it cannot read, steer or halt a run, or change the configuration', async () => {
    const others = [
      { method: 'GET', path: '/v1/openapi.json' },
      { method: 'POST', path: '/v1/control' },
      { method: 'POST', path: '/mcp' },
    ];
    const routes = [...operationsWith(extensions), ...others];
    expect(routes.map(({ path }) => path)).toEqual(
      expect.arrayContaining(['/v1/runs', '/v1/halts', '/v1/config', '/v1/keys', '/v1/workers']),
    );
    for (const { method, path } of routes) {
      const response = await fetch(url + path.replace('{id}', 'x'), {
        method,
        headers: { authorization: `Bearer ${key}`, 'content-type': 'application/json' },
        body: method === 'POST' ? '{}' : undefined,
      });
      const { code } = await response.json();
      expect([method, path, response.status, code]).toEqual([method, path, 403, 'ROLE_MISSING']);
    }
  });

  it("cannot subscribe to an actor's events", async () => {
    const path = operationsWith([]).find(({ id }) => id === 'subscribeToActor').path;
    const headers = { authorization: `Bearer ${key}` };
    const socket = new WebSocket(`${url}${path.replace('{id}', 'room')}?key=a`, { headers });
    const [message] = await once(socket, 'message');
    socket.terminate();
    expect(JSON.parse(message).error.code).toBe('ROLE_MISSING');
  });

  it('is the only kind that connects a worker', async () => {
    expect((await connect(gateway.keyOf('default', 'admin'))).error.code).toBe('ROLE_MISSING');
    expect((await connect('skein_unknown')).error.code).toBe('API_KEY_REFUSED');
  });

  it('is refused for good by a node that is in no cluster', async () => {
    const options = { slots: 1, labels: {}, version: '1', connect: () => connect(key) };
    const { error } = await gateway.node.workers.createWorker(options).run();
    expect(error).toMatchObject({
      code: 'WORKER_REFUSED',
      message: expect.stringContaining('skein up'),
    });
  });

  it('loses its connections when it is revoked', async () => {
    const stream = valueIn(await connect(gateway.keyOf('default', 'worker', 'eve')));
    const closed = Promise.withResolvers<void>();
    // The hub itself would close the silent connection only after the challenge and three heartbeats.
    const received = [];
    stream.onClose(closed.resolve);
    stream.onData((bytes) => received.push(bytes) === 1 && valueIn(gateway.keys.revoke('eve')));
    await closed.promise;
    expect(received.length).toBeLessThan(4);
  });
});
