/** The typed client over HTTP: what reaches a method, and what a caller learns about a failure. */
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { defineDurableActor, type SubscriptionStatus } from '../../../entry/actor.ts';
import { type ConnectionOptions, SkeinClient } from '../../../entry/client.ts';
import mirror from '../../fixtures/mirror-actor.ts';
import { startActorGateway } from '../../support/actor-gateway.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { MIRROR_CASES } from '../../support/mirror-cases.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';

const gateway = await startActorGateway({ warmHosts: 0 });
afterAll(gateway.close);
valueIn(await gateway.node.actors.register(mirror, { expose: true }));
const { url } = await gateway.serve();
const key = gateway.keyOf('default');
const mirrorAt = (name: string, options: Partial<ConnectionOptions> = { key }) =>
  new SkeinClient({ url, ...options }).actor<typeof mirror>('mirror', name);

/** Forwards connections to the gateway until it is frozen or closed. */
async function startProxy() {
  const sockets: Socket[] = [];
  let isFrozen = false;
  const server = createServer((client) => {
    const upstream = connect(Number(new URL(url).port), '127.0.0.1');
    sockets.push(client, upstream);
    for (const socket of [client, upstream]) socket.on('error', () => undefined);
    client.on('data', (data) => isFrozen || upstream.write(data));
    upstream.on('data', (data) => isFrozen || client.write(data));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const close = () => {
    for (const socket of sockets) socket.destroy();
    return new Promise((closed) => server.close(closed));
  };
  onTestFinished(async () => void (await close()));
  const freeze = () => {
    isFrozen = true;
  };
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, freeze, close };
}

it.each(MIRROR_CASES)('%s', (name, check) => check(mirrorAt(name).call));

it('passes an omitted payload from `ask` and from the command line', async () => {
  expect(await new SkeinClient({ url, key }).ask('mirror', 'a', 'see')).toBe('omitted');
  const ask = ['actors', 'ask', 'mirror', 'a', 'see'];
  expect((await skeinInProcess(ask, gateway.dataDir)).stdout).toBe('"omitted"\n');
  expect((await skeinInProcess([...ask, 'null'], gateway.dataDir)).stdout).toBe('"null"\n');
});

it(
  'names every called actor in the audit log, also when calls share a record and the node stops',
  FULL,
  async () => {
    const gateway = await startActorGateway({ warmHosts: 0 });
    onTestFinished(gateway.close);
    valueIn(await gateway.node.actors.register(mirror, { expose: true }));
    const { url } = await gateway.serve();
    const own = gateway.keyOf('audited');
    const client = new SkeinClient({ url, key: own });
    const names = Array.from({ length: 200 }, (_, at) => `k${at}`);
    await Promise.all(names.map((name) => client.ask('mirror', name, 'see')));
    await gateway.restartNode();
    const headers = { authorization: `Bearer ${own}` };
    const { records } = await (await fetch(`${url}/v1/audit?limit=1000`, { headers })).json();
    const audited = records.flatMap(({ targets, correlationId }) =>
      targets ? Object.keys(targets) : [correlationId],
    );
    expect(audited.sort()).toEqual(names.map((name) => `mirror/${name}`).sort());
  },
);

it('says how long a key may be', async () => {
  await expect(mirrorAt('😀'.repeat(256)).call.see()).rejects.toThrow('at most 1016 bytes');
});

it('answers a client that sends the whole of an oversized body before it reads', async () => {
  const socket = connect(Number(new URL(url).port), '127.0.0.1').pause();
  onTestFinished(() => void socket.destroy());
  const body = 'x'.repeat(20 * 1024 * 1024);
  const head = `POST /v1/actors/mirror HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer ${key}`;
  socket.on('error', () => undefined);
  const request = `${head}\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
  expect(await new Promise((sent) => socket.write(request, sent))).toBeFalsy();
  const response = String(await once(socket.resume(), 'data'));
  expect(response).toContain('ARGUMENT_INVALID');
  expect(response).toContain('send large data in several calls');
});

it('suggests the nearest method, and counts the turn as failed', async () => {
  const failedTurns = () => gateway.node.virtual.statistics()[0]?.failedTurns ?? 0;
  const before = failedTurns();
  await expect(new SkeinClient({ url, key }).ask('mirror', 'b', 'tik')).rejects.toThrow(
    'did you mean tick?',
  );
  await mirrorAt('b').call.see();
  await expect(mirrorAt('b').call.keep('half')).rejects.toThrow('SKILL_OUTPUT_INVALID');
  expect(failedTurns()).toBe(before + 2);
});

it('reports a call that never reached a node as not processed, with the cause', async () => {
  const proxy = await startProxy();
  await proxy.close();
  const options = { timeoutMs: 200 };
  await expect(mirrorAt('c', { url: proxy.url, key }).call.see(1, options)).rejects.toThrow(
    /^VIRTUAL_UNREACHABLE: .*127\.0\.0\.1:\d+ failed: ECONNREFUSED.*was not processed$/,
  );
  const token = () => Promise.reject(new TypeError('offline'));
  await expect(mirrorAt('c', { token }).call.see(1, options)).rejects.toThrow(
    /^VIRTUAL_UNREACHABLE: .*token function threw TypeError: offline/,
  );
});

it('names the error of an earlier attempt if the deadline cuts off the last', async () => {
  const problem = { code: 'DEADLOCK', status: 504, detail: 'a waits for a', retryable: true };
  let requests = 0;
  const server = createHttpServer((_request, response) => {
    if (++requests > 1) return;
    response.writeHead(504, { 'content-type': 'application/problem+json' });
    response.end(JSON.stringify(problem));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close().closeAllConnections());
  const stuck = mirrorAt('c', { url: `http://127.0.0.1:${server.address().port}`, key });
  await expect(stuck.call.see(1, { timeoutMs: 2_000 })).rejects.toThrow(/^ASK_TIMEOUT: .*DEADLOCK/);
  expect(requests).toBe(2);
});

it('reports each loss and recovery of a subscription', async () => {
  const proxy = await startProxy();
  const statuses: SubscriptionStatus[] = [];
  const actor = mirrorAt('d', { url: [proxy.url, url], key });
  const events = actor.events({ after: 0, onStatus: (status) => statuses.push(status) });
  const first = events.next();
  await until('it is connected', () => statuses.length === 1);
  await proxy.close();
  await mirrorAt('d').call.tick();
  expect((await first).value).toMatchObject({ sequence: 1 });
  expect(statuses).toMatchObject([
    { isConnected: true },
    { isConnected: false, error: { message: expect.stringContaining(proxy.url) } },
    { isConnected: true },
  ]);
  await events.return();
});

it('keeps a subscription while a slow method times out', FULL, async () => {
  const { promise, resolve } = Promise.withResolvers<null>();
  const slow = defineDurableActor({ kind: 'slow', methods: { wait: () => promise } });
  valueIn(await gateway.node.actors.register(slow, { expose: true }));
  const skein = new SkeinClient({ url: [url, `${url}/`], key });
  const statuses: boolean[] = [];
  const actor = skein.actor<typeof mirror>('mirror', 'f');
  const events = actor.events({ onStatus: ({ isConnected }) => statuses.push(isConnected) });
  const first = events.next();
  await until('it is connected', () => statuses.length === 1);
  const waiting = skein.actor<typeof slow>('slow', 'a').call.wait(undefined, { timeoutMs: 7_000 });
  await expect(waiting).rejects.toThrow('ASK_TIMEOUT');
  resolve(null);
  await actor.call.tick();
  await first;
  expect(statuses).toEqual([true]);
  await events.return();
});

it('moves a subscription from a frozen node together with a call', FULL, async () => {
  const proxy = await startProxy();
  const actor = mirrorAt('e', { url: [proxy.url, url], key });
  const statuses: boolean[] = [];
  const events = actor.events({
    after: 0,
    onStatus: ({ isConnected }) => statuses.push(isConnected),
  });
  const first = events.next();
  await until('it is connected', () => statuses.length === 1);
  proxy.freeze();
  await actor.call.tick(undefined, { timeoutMs: 20_000 });
  // Without the call, the subscription would still be waiting for its heartbeats.
  expect(statuses.slice(0, 2)).toEqual([true, false]);
  expect((await first).value).toMatchObject({ sequence: 1 });
  await events.return();
});
