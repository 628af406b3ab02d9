/** The request socket of a gateway, as `skein/app` uses it and with messages that it would not send. */
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket as Client } from 'ws';
import { GatewayTenants } from '../../../api/http/gateway-tenants.ts';
import { SocketRoutes } from '../../../api/http/socket-routes.ts';
import { valueIn } from '../../../contracts/index.ts';
import { connect } from '../../../entry/app.ts';
import { APP_KEY, gatewayFor } from '../../support/gateways.ts';
import { dataDir } from '../../support/skein-command.ts';
import { until } from '../../support/until.ts';
import { workflowFiles, workflowNode } from '../../support/workflows.ts';

const [files, data] = [workflowFiles(), dataDir()];
files.make(
  `if (input.fails) throw new RangeError('declined');
  if (input.continues) return ctx.continueAsNew({ value: input.value });
  if (input.waits) await ctx.signal('go');
  return input.length ? 'x'.repeat(input.length) : input.value;`,
  { name: 'flow' },
);
const CALLERS = {
  reader: { id: '00000001', name: 'reader', role: 'reader', tenant: 'default' },
  other: { id: '00000002', name: 'other', role: 'runner', tenant: 'other' },
  limited: { id: '00000003', name: 'limited', role: 'runner', tenant: 'limited' },
  worker: { id: '00000004', name: 'worker', role: 'worker', tenant: 'default' },
};
const HELLO = JSON.stringify({ skill: 'hello', input: { name: 'Ada' } });
const stack = new AsyncDisposableStack();
let [node, gateway, app] = [];

const connectApp = () => connect({ url: gateway.url, key: APP_KEY, workflows: files.folder });

beforeAll(async () => {
  stack.defer(files.remove);
  stack.defer(data.remove);
  const tenants = 'tenants: { default: {}, other: {}, limited: { runsPerSecond: 0.01 } }';
  writeFileSync(`${data.path}/tenants.yaml`, tenants, { mode: 0o600 });
  node = await workflowNode({ dataDir: data.path, control: true });
  stack.defer(() => node.close());
  gateway = await gatewayFor(data.path, CALLERS);
  stack.defer(gateway.close);
  app = stack.use(await connectApp());
});
afterAll(() => stack.disposeAsync());

async function open(key, { url } = gateway) {
  const headers = { authorization: `Bearer ${key}` };
  const socket = new Client(`${url}/v1/requests`, { headers });
  onTestFinished(() => socket.terminate());
  const received = [];
  socket.on('message', (frame) =>
    received.push(
      ...String(frame)
        .split('\n')
        .map((line) => JSON.parse(line)),
    ),
  );
  await once(socket, 'open');
  let ids = 0;
  const ask = async (path, body = undefined, more = {}) => {
    const id = ++ids;
    const head = JSON.stringify({ id, path, headers: { prefer: 'return=minimal', ...more } });
    socket.send(body === undefined ? head : `${head}\u001e${body}`);
    await until('the request has its answer', () => received.some((each) => each.id === id));
    return received.find((each) => each.id === id);
  };
  return { socket, ask, received };
}

describe('an application', () => {
  /** Returns the paths of the requests that it sends on sockets during `action`. */
  async function requestsDuring(action) {
    using send = vi.spyOn(WebSocket.prototype, 'send');
    await action();
    return send.mock.calls.flatMap(([frame]) => frame.match(/(?<="path":")[^"?]+/g) ?? []);
  }

  it('gets with its start the output that a later request gets', async () => {
    const value = { z: 1n, a: new Map([[1, new Date(5)]]), text: 'é\n\u001e'.repeat(3_000) };
    let [run, output] = [];
    const requests = await requestsDuring(async () => {
      run = await app.start('flow', { value });
      output = await run.result();
    });
    expect([requests, output]).toEqual([['/v1/runs'], value]);
    const again = await run.result();
    expect([again, Object.keys(again)]).toEqual([output, Object.keys(output)]);
  });

  it.each([
    ['has failed', { fails: true }, new RangeError('declined')],
    ['has continued as new', { continues: true, value: 2 }, 2],
    ['has a large output', { length: 300_000 }, 'x'.repeat(300_000)],
  ])('asks for the result of a run that %s', async (id, input, expected) => {
    const requests = await requestsDuring(async () => {
      const run = await app.start('flow', input, { id });
      expect(await run.result().catch((thrown) => thrown)).toEqual(expected);
    });
    expect(requests).toEqual(['/v1/runs', `/v1/runs/${encodeURIComponent(id)}/result`]);
  });

  it('gets the first run for a repeated start, and an error for another input', async () => {
    const start = (value) => app.start('flow', { value }, { id: 'a/b' });
    expect([await (await start(1)).result(), await (await start(1)).result()]).toEqual([1, 1]);
    await expect(start(2)).rejects.toMatchObject({ code: 'IDEMPOTENCY_KEY_REUSED' });
  });

  it('sends an input that exceeds a frame by HTTP', async () => {
    const value = '€'.repeat(400_000);
    expect(await (await app.start('flow', { value })).result()).toBe(value);
  });

  it('gets an output that exceeds a frame by HTTP, so that it delays no other request', async () => {
    const run = await app.start('flow', { length: 2_000_000 });
    const { ask } = await open(APP_KEY);
    expect(Object.keys(await ask(`/v1/runs/${run.id}/result?waitMs=60000`))).toEqual([
      'id',
      'isTooLarge',
    ]);
    expect(await run.result()).toBe('x'.repeat(2_000_000));
  });

  it('can abort the wait for an output', async () => {
    const run = await app.start('flow', { waits: true, value: 3 });
    const timeout = new AbortController();
    const result = run.result({ signal: timeout.signal });
    timeout.abort(new Error('too late'));
    await expect(result).rejects.toThrow('too late');
    await run.signal('go');
    expect(await run.result()).toBe(3);
  });

  it('starts one run if the socket closes before the response', async () => {
    const { send } = WebSocket.prototype;
    using _ = vi.spyOn(WebSocket.prototype, 'send').mockImplementation(function (frame) {
      send.call(this, frame);
      if (frame.includes('"/v1/runs"')) this.close();
    });
    await using own = await connectApp();
    const run = await own.start('flow', { value: 4 }, { labels: { lost: 'yes' } });
    expect(await run.result()).toBe(4);
    expect(valueIn(await node.query({ kind: 'runs', label: 'lost=yes', limit: 5 }))).toHaveLength(
      1,
    );
  });

  it('uses HTTP if the gateway is of a release without request sockets', async () => {
    const { routeOf } = SocketRoutes.prototype;
    using _ = vi.spyOn(SocketRoutes.prototype, 'routeOf').mockImplementation(function (request) {
      return request.url === '/v1/requests' ? undefined : routeOf.call(this, request);
    });
    await using own = await connectApp();
    const requests = await requestsDuring(async () =>
      expect(await (await own.start('flow', { value: 5 })).result()).toBe(5),
    );
    expect(requests).toEqual([]);
  });
});

describe('a request', () => {
  it("has the role and the tenant of the socket's key, whatever its headers claim", async () => {
    const { id } = await app.start('flow', { value: 6 });
    const [reader, other] = [await open('reader'), await open('other')];
    const result = `/v1/runs/${id}/result?waitMs=60000`;
    const asApp = { authorization: `Bearer ${APP_KEY}` };
    expect((await reader.ask(result)).body).toMatchObject({ output: 6 });
    expect((await reader.ask('/v1/runs', HELLO, asApp)).problem.code).toBe('ROLE_MISSING');
    expect((await other.ask(result, undefined, asApp)).problem.code).toBe('RUN_NOT_FOUND');
    const named = await other.ask(result, undefined, { 'skein-tenant': 'default' });
    expect(named.problem.code).toBe('ROLE_MISSING');
    await expect(open('worker')).rejects.toThrow('403');
    await expect(open('unknown')).rejects.toThrow('401');
  });

  it('acts for the tenant that an admin names, and is checked by the policy', async () => {
    using query = vi.spyOn(node, 'query');
    const { ask } = await open(APP_KEY);
    const { body } = await ask('/v1/runs', HELLO, { 'skein-tenant': 'other' });
    const permit = { kind: 'permit', operation: 'createRun', tenant: 'other', by: 'app' };
    expect(query).toHaveBeenCalledWith(expect.objectContaining(permit));
    expect(valueIn(await node.query({ kind: 'run', run: body.id })).run.tenant).toBe('other');
  });

  it('is told how long to wait at a quota', async () => {
    const { ask } = await open('limited');
    expect((await ask('/v1/runs', HELLO)).body).toEqual({ id: expect.any(String) });
    const { problem } = await ask('/v1/runs', HELLO);
    expect(problem).toMatchObject({ code: 'QUOTA_EXCEEDED', status: 429, retryAfterMs: 100_000 });
  });

  it.each([
    ['/v1/keys', '{}', 'PATH_UNKNOWN'],
    ['/v1/runs', '{"skill":', 'ARGUMENT_INVALID'],
    ['/v1/runs', '{"skill":"hello","target":1}', 'ARGUMENT_INVALID'],
    ['/v1/runs?waitMs=soon', HELLO, 'ARGUMENT_INVALID'],
  ])('for %s with %s fails with %s', async (path, body, code) => {
    const { ask } = await open(APP_KEY);
    expect((await ask(path, body)).problem.code).toBe(code);
  });

  it.each([
    ['is not JSON', 'hello'],
    ['has no ID', '{"path":"/v1/runs"}'],
    ['has the ID of an open one', Array(2).fill('{"id":1,"path":"/v1/runs/a/result"}').join('\n')],
  ])('closes the socket if it %s', async (_flaw, frame) => {
    const { socket } = await open(APP_KEY);
    socket.send(frame);
    expect((await once(socket, 'close'))[0]).toBe(1008);
  });
});

it('answers a start that is in flight when the gateway closes', async () => {
  const own = await gatewayFor(data.path);
  const { socket, received } = await open(APP_KEY, own);
  const execute = node.execute.bind(node);
  let closed: Promise<void> | undefined;
  using _ = vi.spyOn(node, 'execute').mockImplementation((...args) => {
    closed = own.close();
    return execute(...args);
  });
  const head = { id: 1, path: '/v1/runs', headers: { prefer: 'return=minimal' } };
  socket.send(`${JSON.stringify(head)}\u001e${HELLO}`);
  await once(socket, 'close');
  await closed;
  expect(received).toContainEqual({ id: 1, body: { id: expect.any(String) } });
});

it('refuses the requests of a revoked key, and closes its socket', async () => {
  const { socket, received } = await open('other');
  const { callerOf } = GatewayTenants.prototype;
  using _ = vi.spyOn(GatewayTenants.prototype, 'callerOf').mockImplementation(function (key) {
    return key === 'other' ? undefined : callerOf.call(this, key);
  });
  const closed = once(socket, 'close');
  // The periodic check may close the socket before the request arrives.
  socket.send(`{"id":1,"path":"/v1/runs"}\u001e${HELLO}`);
  await closed;
  expect(received.filter(({ id, problem }) => id && problem?.code !== 'API_KEY_REFUSED')).toEqual(
    [],
  );
});

it('does not delay a drain by a wait for an output', async () => {
  const run = await app.start('flow', { waits: true });
  await until('the run is suspended', async () => (await run.status()).state === 'waiting');
  expect(await node.drain({ timeoutMs: 5_000 })).toMatchObject({ ok: true });
});
