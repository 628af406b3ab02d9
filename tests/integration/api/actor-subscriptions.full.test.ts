/** Subscriptions to an actor's events, by server-sent events and WebSocket, against a real node. */
import { once } from 'node:events';
import { get, type IncomingMessage } from 'node:http';
import { afterAll, describe, expect, it } from 'vitest';
import { WebSocket as NodeWebSocket } from 'ws';
import { LIMITS } from '../../../contracts/index.ts';
import { defineDurableActor, typed } from '../../../entry/actor.ts';
import { type ConnectionOptions, SkeinClient } from '../../../entry/client.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { startActorGateway } from '../../support/actor-gateway.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';

const feed = defineDurableActor({
  kind: 'feed',
  events: { item: typed<string>() },
  methods: {
    publish: (_, { count, text }: { count: number; text: string }, ctx) => {
      for (let at = 0; at < count; at++) ctx.publish('item', text);
    },
    sleep: (_, __, ctx) => ctx.passivate(),
  },
});

const gateway = await startActorGateway({ metrics: { port: 0 } });
afterAll(gateway.close);
valueIn(await gateway.node.actors.register(feed, { expose: { methods: [] } }));
const { url } = await gateway.serve();
const key = gateway.keyOf('ada');
const ada = new SkeinClient({ url, key });

const publisherAt = (name: string, tenant = 'ada') =>
  gateway.node.actors.actor<typeof feed>('feed', name, { tenant }).call;
const publish = (name: string, count = 1, text = 'x', tenant = 'ada') =>
  publisherAt(name, tenant).publish({ count, text });
const feedAt = (name: string, options: Partial<ConnectionOptions>) =>
  new SkeinClient({ url, ...options }).actor<typeof feed>('feed', name);
const range = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, at) => from + at);
async function take(events: AsyncIterator<{ sequence: number }>, count: number) {
  const sequences: number[] = [];
  while (sequences.length < count) sequences.push((await events.next()).value.sequence);
  return sequences;
}
async function metric(name: string, label = ''): Promise<number> {
  // The server shares this busy event loop, so an idle connection could expire as it is reused.
  const headers = { connection: 'close' };
  const text = await (await fetch(gateway.node.metricsUrl ?? '', { headers })).text();
  const line = text
    .split('\n')
    .find((each) => each.match(/^\w+/)?.[0] === name && each.includes(label));
  return Number(line?.split(' ').at(-1));
}
const untilOpen = (count: number) =>
  until(`${count} are open`, async () => (await metric('skein_actor_subscriptions')) === count);

/** Opens a subscription without the client. It reads nothing until `read` is called. */
async function openStream(base: string, query: string, headers: object = {}) {
  const sent = get(`${base}/v1/actors/feed/events?${query}`, {
    agent: false,
    headers: {
      ...(query.includes('token=') ? {} : { authorization: `Bearer ${key}` }),
      ...headers,
    },
  });
  const [response] = (await once(sent, 'response')) as [IncomingMessage];
  response.on('error', () => undefined);
  const stream = {
    status: response.statusCode,
    text: '',
    close: () => void response.destroy(),
    read: () => {
      response.setEncoding('utf8').on('data', (chunk) => {
        stream.text += chunk;
      });
      return stream;
    },
  };
  return stream;
}

function openSocket(base: string, query: string, credential = key) {
  const address = `${base.replace('http', 'ws')}/v1/actors/feed/events?${query}`;
  const socket = new NodeWebSocket(address, ['skein.events', credential]);
  const messages: unknown[] = [];
  socket.on('message', (data) => messages.push(JSON.parse(`${data}`)));
  return { socket, messages };
}

describe.each(['sse', 'websocket'] as const)('a client that subscribes by %s', (transport) => {
  it("gets its tenant's events once and in order, through passivation and a lost gateway", async () => {
    const name = `${transport}/a b`;
    const first = await gateway.serve();
    await publish(name, 3, 'of eve', 'eve');
    await publish(name, 3);
    const events = feedAt(name, { url: [first.url, url], key, transport }).events({ after: 1 });
    expect((await events.next()).value).toEqual({
      sequence: 2,
      type: 'item',
      payload: 'x',
      atMs: expect.any(Number),
    });
    await publisherAt(name).sleep();
    await publish(name, 2);
    expect(await take(events, 3)).toEqual([3, 4, 5]);
    await Promise.all([publish(name, 600), first.close(), publish(name, 600)]);
    expect(await take(events, 1_200)).toEqual(range(6, 1_205));
    await events.return();
    await untilOpen(0);
  });

  it('starts at the latest event by default, and ends when its signal aborts', async () => {
    const name = `${transport}-b`;
    await publish(name, 2);
    const stop = new AbortController();
    const events = feedAt(name, { key, transport }).events({ signal: stop.signal });
    let first: number | undefined;
    void take(events, 1).then(([sequence]) => {
      first = sequence;
    });
    await until('an event arrives', () => publish(name).then(() => first));
    expect(first).toBeGreaterThan(2);
    stop.abort();
    expect(await events.next()).toMatchObject({ done: true });
    await untilOpen(0);
  });

  it('ends when its token expires, or resumes with a fresh one', async () => {
    const name = `${transport}-c`;
    let created = 0;
    const token = async () => {
      const expiresInMs = created++ < 2 ? 500 : 60_000;
      return (await ada.createToken('feed', name, { methods: [], expiresInMs })).token;
    };
    await publish(name);
    const fixed = feedAt(name, { token: await token(), transport }).events({ after: 1 });
    await expect(fixed.next()).rejects.toMatchObject({ code: 'TOKEN_EXPIRED', status: 401 });
    const events = feedAt(name, { token, transport }).events({ after: 0 });
    const renewed = take(events, 2);
    await until('the token is renewed', () => created === 3);
    await publish(name);
    expect(await renewed).toEqual([1, 2]);
    await events.return();
    await untilOpen(0);
  });

  it('reports a position whose events are no longer stored', async () => {
    const name = `${transport}-d`;
    for (let batch = 0; batch < 30; batch++) await publish(name, LIMITS.actorEvents / 20);
    await expect(
      feedAt(name, { key, transport }).events({ after: 0 }).next(),
    ).rejects.toMatchObject({
      code: 'EVENTS_EXPIRED',
      status: 410,
      last: LIMITS.actorEvents * 1.5,
      message: expect.stringContaining(`feed/${name} has no stored event that follows number 0`),
    });
  });
});

it('reports a kind that no node hosts', async () => {
  const events = ada.actor('fed', 'k').events();
  await expect(events.next()).rejects.toMatchObject({ code: 'SKILL_NOT_FOUND', status: 404 });
});

it('serves an EventSource: a token in the URL, Last-Event-ID over `after`, and heartbeats', async () => {
  const quick = await gateway.serve({ subscriptions: { heartbeatMs: 20 } });
  await publish('e', 3);
  const { token } = await ada.createToken('feed', 'e', { methods: [] });
  const query = `key=e&after=0&token=${token}`;
  const stream = (await openStream(quick.url, query, { 'last-event-id': '2' })).read();
  await until('a heartbeat follows', () => stream.text.includes('{"after":3}\n\n'));
  stream.close();
  expect(stream.text.replace(/"atMs":[\d.]+/, '"atMs":0').split('\n\n', 4)).toEqual([
    'retry: 1000',
    'event: heartbeat\nid: 2\ndata: {"after":2}',
    'id: 3\ndata: {"sequence":3,"type":"item","payload":"x","atMs":0}',
    'event: heartbeat\nid: 3\ndata: {"after":3}',
  ]);
  expect((await openStream(url, 'key=e', { 'last-event-id': 'x' })).read().status).toBe(400);
  expect((await openStream(url, 'key=e&after=-1')).read().status).toBe(400);
});

it('ends the subscription of a revoked API key with an error and a close code', async () => {
  const quick = await gateway.serve({ subscriptions: { heartbeatMs: 20 } });
  const { socket, messages } = openSocket(
    quick.url,
    'key=f',
    gateway.keyOf('ada', 'reader', 'old'),
  );
  await once(socket, 'message');
  expect(socket.protocol).toBe('skein.events');
  valueIn(gateway.keys.revoke('old'));
  const [code, reason] = await once(socket, 'close');
  expect([code, `${reason}`]).toEqual([4401, 'API_KEY_REFUSED']);
  expect(messages.at(-1)).toMatchObject({ error: { code: 'API_KEY_REFUSED' } });
});

it('disconnects subscribers that do not read, without delaying one that does', async () => {
  const strict = await gateway.serve({ subscriptions: { stalledMs: 2_000 } });
  const stream = await openStream(strict.url, 'key=g');
  const { socket } = openSocket(strict.url, 'key=g');
  await once(socket, 'message');
  socket.pause();
  const events = feedAt('g', { url: strict.url, key }).events({ after: 0 });
  const reading = take(events, 200);
  for (let batch = 0; batch < 20; batch++) await publish('g', 10, 'x'.repeat(60_000));
  expect(await reading).toEqual(range(1, 200));
  const dropped = () => metric('skein_actor_subscriptions_dropped_total', 'slow');
  await until('both are disconnected', async () => (await dropped()) === 2);
  await untilOpen(1);
  await events.return();
  stream.close();
  socket.terminate();
});

it("refuses subscriptions beyond a tenant's share of the limit", async () => {
  const small = await gateway.serve({ subscriptions: { limit: 2 } });
  const open = await openStream(small.url, 'key=h');
  const refused = (await openStream(small.url, 'key=h')).read();
  const eve = { authorization: `Bearer ${gateway.keyOf('eve')}` };
  const other = await openStream(small.url, 'key=h', eve);
  expect([open.status, refused.status, other.status]).toEqual([200, 429, 200]);
  await until('it is counted', () =>
    metric('skein_actor_subscriptions_dropped_total', 'limit').then(Boolean),
  );
  open.close();
  other.close();
});

it(
  'holds more subscriptions than the limits on requests and connections, and still serves requests',
  NIGHTLY,
  async () => {
    const streams: Awaited<ReturnType<typeof openStream>>[] = [];
    for (let batch = 0; batch < 21; batch++)
      streams.push(
        ...(await Promise.all(range(1, 200).map((at) => openStream(url, `key=i${at % 20}`)))),
      );
    await untilOpen(4_200);
    expect(await ada.caller()).toMatchObject({ tenant: 'ada' });
    for (const stream of streams) stream.read();
    await Promise.all(range(0, 19).map((at) => publish(`i${at}`)));
    await until('all have the event', () =>
      streams.every(({ text }) => text.includes('"sequence":1')),
    );
    for (const stream of streams) stream.close();
    await untilOpen(0);
  },
);

it('resumes after a restart of the node', async () => {
  await publish('j');
  const events = feedAt('j', { key }).events({ after: 0 });
  expect(await take(events, 1)).toEqual([1]);
  const later = take(events, 2);
  await gateway.restartNode();
  valueIn(await gateway.node.actors.register(feed, { expose: { methods: [] } }));
  await publish('j', 2);
  expect(await later).toEqual([2, 3]);
  await events.return();
});
