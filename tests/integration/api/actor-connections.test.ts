/** Connections to a sandboxed actor, through a real gateway and real WebSockets. */
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { WebSocket } from 'ws';
import { ActorPartition } from '../../../cluster/virtual-actors/storage/actor-partition.ts';
import { valueIn } from '../../../contracts/index.ts';
import { defineDurableActor, typed } from '../../../entry/actor.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { realPorts } from '../../../host/index.ts';
import { startActorGateway } from '../../support/actor-gateway.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { FULL, NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';

const gateway = await startActorGateway();
afterAll(gateway.close);
const file = join(import.meta.dirname, '../../fixtures/live-room.ts');
valueIn(await gateway.node.register(valueIn(await gateway.node.describe(file))));
const { url } = await gateway.serve();
const key = gateway.keyOf('default');
const server = new SkeinClient({ url, key });
const operator = new SkeinClient({ url, key: gateway.keyOf('default', 'operator') }).actorRepairs;
const room = (name) => server.actor('live', name);
const tokenOf = async (name, user, options = {}) =>
  (await room(name).createToken({ identity: { name: user }, ...options })).token;
const codeOf = (pending) => pending.then(String, ({ code }) => code);
const logBecomes = (name, log) =>
  expect.poll(() => room(name).call.log(), { timeout: 60_000 }).toEqual(log);

/** Connects as a browser does, and collects what arrives. */
async function enter(name, user, { at = url, isReading = true } = {}) {
  const statuses = [];
  const token = () => tokenOf(name, user);
  const onStatus = ({ isConnected }) => statuses.push(isConnected);
  const connection = new SkeinClient({ url: at, token }).actor('live', name).connect({ onStatus });
  onTestFinished(connection.close);
  const seen = [];
  const read = async () => {
    for await (const { type, payload } of connection.events()) seen.push([type, payload]);
  };
  const ended = isReading ? read().catch((error) => error) : undefined;
  await until(`${user} is connected`, () => statuses.length > 0);
  const sees = (...events) => expect.poll(() => seen.slice(1), { timeout: 30_000 }).toEqual(events);
  return { connection, call: connection.call, seen, sees, statuses, ended };
}

/** Opens a WebSocket as a client in another language would. */
async function rawSocket(
  name,
  credential,
  query = `connection=${crypto.randomUUID()}`,
  options = {},
) {
  const address = `${options.at ?? url}/v1/actors/live/events?key=${name}&${query}`.replace(
    'http',
    'ws',
  );
  const socket = new WebSocket(address, ['skein.events', credential], options);
  onTestFinished(() => socket.terminate());
  const messages = [];
  socket.on('message', (data) => messages.push(JSON.parse(String(data))));
  const awaitMessage = (test) => until('a message has arrived', () => messages.find(test));
  return { socket, messages, awaitMessage, first: await awaitMessage(Boolean) };
}

/** Forwards to the gateway, and can cut its sockets, or stop passing on answers. */
async function startProxy() {
  const proxy = {
    sockets: [],
    isDeaf: false,
    cut: () => proxy.sockets.splice(0).map((each) => each.destroy()),
  };
  const listener = createServer((client) => {
    const upstream = connect(Number(new URL(url).port), '127.0.0.1');
    proxy.sockets.push(client, upstream);
    proxy.onSocket?.();
    for (const socket of [client, upstream]) socket.on('error', () => undefined);
    client.pipe(upstream);
    upstream.on('data', (data) => proxy.isDeaf || client.write(data));
    upstream.on('end', () => client.end());
  }).listen(0, '127.0.0.1');
  await once(listener, 'listening');
  onTestFinished(() => void (proxy.cut() && listener.close()));
  return Object.assign(proxy, { url: `http://127.0.0.1:${listener.address().port}` });
}

it('tells the actor who connects and who leaves, and lists the connections', async () => {
  const ada = await enter('presence', 'Ada');
  const grace = await enter('presence', 'Grace');
  await until('Grace is welcomed', () => grace.seen.length > 0);
  expect([ada.seen, grace.seen]).toEqual([[['welcome', ['Ada']]], [['welcome', ['Ada', 'Grace']]]]);
  expect(await server.inspectActor('live', 'presence')).toMatchObject({
    connections: expect.arrayContaining([
      { id: ada.connection.id, identity: { name: 'Ada' }, connectedAt: expect.any(String) },
    ]),
  });
  const shown = await skeinInProcess(['actors', 'show', 'live', 'presence'], gateway.dataDir);
  expect(shown.stdout).toMatch(new RegExp(`Connections\n(.*\n)?  ${grace.connection.id} .*Grace`));
  await ada.connection.close();
  expect(await ada.ended).toBeUndefined();
  await logBecomes('presence', ['+Ada', '+Grace', '-Ada left']);
  expect(await grace.call.present()).toEqual(['Grace']);
  expect(await codeOf(ada.call.present())).toBe('CONNECTION_CLOSED');
});

it('delivers durable and transient events in the order of their turns, and only to their receivers', async () => {
  const [ada, grace] = [await enter('order', 'Ada'), await enter('order', 'Grace')];
  const other = new SkeinClient({ url, key: gateway.keyOf('eve') }).actor('live', 'order');
  await other.call.type('in another tenant');
  const at = new Date(5);
  await Promise.all([
    ada.call.type('h'),
    ada.call.say('hi'),
    codeOf(ada.call.typeAndFail()),
    ada.call.whisper({ id: ada.connection.id, text: 'to myself' }),
    ada.call.stamp(at),
  ]);
  await grace.sees(['typing', 'h'], ['said', 'Ada: hi'], ['at', at]);
  await ada.sees(['said', 'Ada: hi'], ['typing', 'to myself'], ['at', at]);
});

it("passes a client's event to the other connections without a turn, if the actor and the token allow it", async () => {
  const ada = await enter('relay', 'Ada');
  const grace = await rawSocket('relay', await tokenOf('relay', 'Grace', { methods: ['at'] }));
  const turns = async () => (await server.inspectActor('live', 'relay')).recentTurns.length;
  const before = await turns();
  const odd = JSON.parse('{"__proto__":1}');
  ada.connection.broadcast('typing', odd);
  expect(await grace.awaitMessage(({ type }) => type === 'typing')).toMatchObject({
    payload: odd,
    from: ada.connection.id,
  });
  const at = { $skein: 'Value', value: { $skein: 'Date', value: new Date(5) } };
  grace.socket.send(JSON.stringify({ broadcast: 'at', payload: at }));
  await ada.sees(['at', new Date(5)]);
  expect(await turns()).toBe(before);
  expect(() => ada.connection.broadcast('welcome', [])).toThrow('allows: typing, at');
  expect(() => ada.connection.broadcast('typing', 'é'.repeat(9_000))).toThrow(
    'less than 16384 bytes',
  );
  grace.socket.send(JSON.stringify({ broadcast: 'typing', payload: 'not mine to send' }));
  expect((await grace.awaitMessage(({ error }) => error)).error.detail).toContain('allows: at');
  await ada.call.say('end');
  await ada.sees(['at', new Date(5)], ['said', 'Ada: end']);
});

it('processes a burst of calls once each and in order, although their answers are lost', async () => {
  const proxy = await startProxy();
  const ada = await enter('burst', 'Ada', { at: proxy.url });
  const { id } = ada.connection;
  const texts = Array.from({ length: 40 }, (_, at) => `${at}`);
  await until('Ada is welcomed', () => ada.seen.length > 0);
  proxy.isDeaf = true;
  const replies = Promise.all(texts.map((text) => ada.call.say(text)));
  await until(
    'some are processed',
    async () => (await server.inspectActor('live', 'burst')).lastEvent > 3,
  );
  proxy.cut();
  proxy.isDeaf = false;
  expect(await replies).toEqual(texts.map((_, at) => at + 1));
  await ada.sees(...texts.map((text) => ['said', `Ada: ${text}`]));
  expect([ada.connection.id, ada.statuses, await ada.call.log()]).toEqual([
    id,
    [true, false, true],
    ['+Ada'],
  ]);
});

it('keeps a connection while its client renews the token, also if its actor is paused', async () => {
  const expiries = [];
  const after = (delayMs, fire) => {
    if (delayMs > 600_000) expiries.push(fire);
    return realPorts.timers.after(delayMs, fire);
  };
  const { url: at } = await gateway.serve({
    ports: { ...realPorts, timers: { ...realPorts.timers, after } },
  });
  const ada = await enter('renewed', 'Ada', { at });
  await operator.pause('live', 'renewed');
  for (const expire of expiries.splice(0)) expire();
  await until('the connection was resumed', () => expiries.length > 0);
  await operator.resume('live', 'renewed');
  expect(await ada.call.log()).toEqual(['+Ada']);
  expect(ada.statuses).toEqual([true]);
});

it('gives methods the identity of a token or an API key, and lets no token choose one', async () => {
  const token = await tokenOf('who', 'Ada');
  const browser = new SkeinClient({ url, token }).actor('live', 'who');
  expect(await browser.call.whoAmI()).toEqual({ name: 'Ada' });
  expect(await room('who').call.whoAmI()).toBe('nobody');
  expect(await room('who').call.whoAmI(undefined, { identity: { name: 'Bo' } })).toEqual({
    name: 'Bo',
  });
  expect(await codeOf(room('who').call.whoAmI(undefined, { identity: { name: 7 } }))).toBe(
    'INPUT_INVALID',
  );
  expect(await codeOf(browser.call.whoAmI(undefined, { identity: { name: 'Bo' } }))).toBe(
    'ARGUMENT_INVALID',
  );
  expect(() => browser.connect({ identity: { name: 'Bo' } })).toThrow('ARGUMENT_INVALID');
  const [, claims, signature] = /^skein_token_(.*)\.(.*)$/.exec(token);
  const forged = Buffer.from(
    Buffer.from(claims, 'base64url').toString().replace('Ada', 'Eve'),
  ).toString('base64url');
  const forger = new SkeinClient({ url, token: `skein_token_${forged}.${signature}` });
  expect(await codeOf(forger.actor('live', 'who').call.whoAmI())).toBe('TOKEN_INVALID');
  // Another user must not get the reply to Ada's call by repeating its key.
  await browser.call.say('mine', { idempotencyKey: 'first' });
  const repeat = room('who').call.say('mine', {
    idempotencyKey: 'first',
    identity: { name: 'Bo' },
  });
  expect(await codeOf(repeat)).toBe('IDEMPOTENCY_KEY_REUSED');
  for (const identity of [null, 'x'.repeat(5_000)])
    expect(await codeOf(room('who').createToken({ identity }))).toBe('ARGUMENT_INVALID');
});

it('lets neither a reader nor another identity use a connection', async () => {
  const readerKey = gateway.keyOf('default', 'reader');
  const reader = new SkeinClient({ url, key: readerKey }).actor('live', 'guarded');
  expect(await codeOf(reader.createToken({ methods: [], identity: { name: 'Ada' } }))).toBe(
    'ROLE_MISSING',
  );
  for (const credential of [readerKey, (await reader.createToken({ methods: [] })).token])
    expect((await rawSocket('guarded', credential)).first.error.code).toBe('ROLE_MISSING');
  const deaf = await tokenOf('guarded', 'Ada', { events: false });
  expect((await rawSocket('guarded', deaf)).first.error.code).toBe('TOKEN_OUT_OF_SCOPE');
  const secret = `connection=${crypto.randomUUID()}`;
  const ada = await rawSocket('guarded', await tokenOf('guarded', 'Ada'), secret);
  const eve = await rawSocket(
    'guarded',
    await tokenOf('guarded', 'Eve', { methods: ['present'] }),
    secret,
  );
  expect(eve.first.connection).not.toBe(ada.first.connection);
  eve.socket.send(JSON.stringify({ id: 1, type: 'say', payload: 'hi' }));
  eve.socket.send(JSON.stringify({ id: 2, type: 'present' }));
  expect((await eve.awaitMessage(({ id }) => id === 1)).problem.code).toBe('TOKEN_OUT_OF_SCOPE');
  expect((await eve.awaitMessage(({ id }) => id === 2)).reply).toEqual(['Ada', 'Eve']);
  eve.socket.send(JSON.stringify({ id: 3, type: 'present', identity: { name: 'Ada' } }));
  expect((await eve.awaitMessage(({ error }) => error)).error.code).toBe('ARGUMENT_INVALID');
});

it('refuses a connection for good if onConnect throws or the identity is missing', async () => {
  const banned = room('refused').connect({ identity: { name: 'banned' } });
  await expect(banned.call.say('hi')).rejects.toThrow('not welcome here');
  expect(await codeOf(banned.events().next())).toBe('SKILL_THREW');
  await expect(room('refused').connect().call.say('hi')).rejects.toThrow(
    'a token with an identity',
  );
  expect(await room('refused').call.log()).toEqual([]);
  const plain = await fetch(
    `${url}/v1/actors/live/events?key=a&connection=${crypto.randomUUID()}`,
    { headers: { authorization: `Bearer ${key}` } },
  );
  expect(await plain.json()).toMatchObject({ detail: expect.stringContaining('a WebSocket') });
});

it('closes a connection after the events of that turn, and its client stays away', async () => {
  const [ada, grace] = [await enter('kick', 'Ada'), await enter('kick', 'Grace')];
  expect(await codeOf(ada.call.kickInReadOnly(grace.connection.id))).toBe('ACTOR_READ_ONLY');
  await ada.call.kick(grace.connection.id);
  expect(await ada.call.present()).toEqual(['Ada']);
  expect(await grace.ended).toMatchObject({
    code: 'CONNECTION_CLOSED',
    message: expect.stringContaining('you were rude'),
  });
  await grace.sees(['said', 'out']);
  await logBecomes('kick', ['+Ada', '+Grace', '-Grace closed']);
});

it('lets a connection wait while its actor is paused, and accepts a token with a line break', async () => {
  await operator.pause('live', 'paused');
  const refused = Promise.withResolvers();
  const client = new SkeinClient({ url, token: `${await tokenOf('paused', 'Ada')}\n` });
  const connection = client.actor('live', 'paused').connect({ onStatus: refused.resolve });
  onTestFinished(connection.close);
  expect((await refused.promise).error.code).toBe('ACTOR_PAUSED');
  await operator.resume('live', 'paused');
  expect(await connection.call.log()).toEqual(['+Ada']);
});

it('tells a client that was offline that the actor has closed its connection', async () => {
  const [token, secret] = [await tokenOf('absent', 'Ada'), `connection=${crypto.randomUUID()}`];
  await room('absent').call.kick((await rawSocket('absent', token, secret)).first.connection);
  await logBecomes('absent', ['+Ada', '-Ada closed']);
  const { first } = await rawSocket('absent', token, secret);
  expect(first.error).toMatchObject({
    retryable: false,
    detail: expect.stringContaining('you were rude'),
  });
});

it('closes the connections of an erased actor, without an onDisconnect that would bring it back', async () => {
  const ada = await enter('dissolved', 'Ada');
  await room('dissolved').call.dissolve();
  expect((await ada.ended).message).toContain('the actor was erased');
  // Sockets are reported in order, so Ada's end is stored before Bo's.
  await (await enter('dissolved', 'Bo')).connection.close();
  await logBecomes('dissolved', ['+Bo', '-Bo left']);
});

it('ends a connection at once that its client closes during the handshake', async () => {
  const proxy = await startProxy();
  proxy.onSocket = () => void connection.close();
  const token = await tokenOf('early', 'Ada');
  const connection = new SkeinClient({ url: proxy.url, token }).actor('live', 'early').connect();
  await logBecomes('early', ['+Ada', '-Ada left']);
});

it('asks for a new token for each connection, and again after a failure of the token function', async () => {
  const proxy = await startProxy();
  const answers = [await tokenOf('login', 'Ada'), await tokenOf('login', 'Bo')];
  const client = new SkeinClient({ url: proxy.url, token: () => answers.shift() });
  const first = client.actor('live', 'login').connect();
  expect(await first.call.whoAmI()).toEqual({ name: 'Ada' });
  await first.close();
  const second = client.actor('live', 'login').connect();
  onTestFinished(second.close);
  expect(await second.call.whoAmI()).toEqual({ name: 'Bo' });
  // A connection that is closed at once uses up the cached token.
  answers.push(
    '<h1>502 Bad Gateway</h1>',
    '<h1>502 Bad Gateway</h1>',
    await tokenOf('login', 'Bo'),
  );
  await client.actor('live', 'login').connect().close();
  proxy.cut();
  expect([await second.call.whoAmI(), answers]).toEqual([{ name: 'Bo' }, []]);
});

it('leaves with its page, and connects again when the browser restores that', async () => {
  const page = new EventTarget();
  vi.stubGlobal('document', {});
  vi.stubGlobal('addEventListener', page.addEventListener.bind(page));
  const entering = enter('cached', 'Ada');
  vi.unstubAllGlobals();
  await entering;
  page.dispatchEvent(new Event('pagehide'));
  await logBecomes('cached', ['+Ada', '-Ada left']);
  page.dispatchEvent(new Event('pageshow'));
  await logBecomes('cached', ['+Ada', '-Ada left', '+Ada']);
});

it('retries an onDisconnect that throws, and shows it to the operator', async () => {
  const ada = await enter('fragile', 'Ada');
  await ada.call.setFragile(true);
  await ada.connection.close();
  const failed = async () =>
    (await server.inspectActor('live', 'fragile')).failedMessages.find(
      ({ failures }) => failures > 0,
    );
  expect(await until('it has failed', failed)).toMatchObject({
    type: 'onDisconnect',
    payload: { reason: 'left' },
  });
  await room('fragile').call.setFragile(false);
  await logBecomes('fragile', ['+Ada', '-Ada left']);
});

it('continues from an earlier event on the same connection', async () => {
  for (const text of ['a', 'b']) await room('seek').call.say(text, { identity: { name: 'Bo' } });
  const { connection } = await enter('seek', 'Ada', { isReading: false });
  await connection.call.say('c');
  const said = [];
  for await (const { type, payload } of connection.events({ after: 1 }))
    if (type === 'said' && said.push(payload) === 2) break;
  expect([said, await connection.call.log()]).toEqual([['Bo: b', 'Ada: c'], ['+Ada']]);
  expect(await codeOf(Array.fromAsync(connection.events({ after: 99 })))).toBe('EVENTS_EXPIRED');
  expect(await connection.call.say('d')).toBe(4);
});

it('lets a reader leave a quiet stream while it waits for the next event', async () => {
  const { connection } = await enter('left', 'Ada', { isReading: false });
  const local = gateway.node.actors.actor('live', 'left');
  const streams = [connection.events(), room('left').events(), local.events()];
  await streams[0].next();
  for (const stream of streams) {
    const pending = stream.next();
    await room('left').call.log();
    await stream.return();
    expect(await pending).toEqual({ done: true, value: undefined });
  }
  await connection.call.say('hi');
  expect((await connection.events().next()).value.payload).toBe('Ada: hi');
});

it('releases the socket of a closed connection although its node is silent', FULL, async () => {
  const proxy = await startProxy();
  const { connection } = await enter('frozen', 'Ada', { at: proxy.url });
  const [client, upstream] = proxy.sockets;
  client.unpipe(upstream).resume();
  proxy.isDeaf = true;
  const closed = new Promise((resolve) => client.on('close', resolve));
  await connection.close();
  await closed;
  expect(upstream.destroyed).toBe(false);
});

it('processes 10,000 calls that are made at once, in order', {
  ...NIGHTLY,
  timeout: 900_000,
}, async () => {
  const { connection } = await enter('flood', 'Ada', { isReading: false });
  const counts = Array.from({ length: 10_000 }, (_, at) => at + 1);
  expect(await Promise.all(counts.map(() => connection.call.say('')))).toEqual(counts);
});

it('needs neither a write nor an active actor for idle connections and transient events', async () => {
  const commits = [];
  const quiet = defineDurableActor({
    kind: 'quiet',
    transientEvents: { ping: typed() },
    readOnly: ['ping'],
    methods: {
      ping(_state, _input, ctx) {
        ctx.connections.broadcast('ping', 1);
        ctx.passivate();
      },
    },
  });
  valueIn(await gateway.node.actors.register(quiet, { expose: true }));
  const connection = server.actor('quiet', 'a').connect();
  onTestFinished(connection.close);
  await connection.call.ping();
  const { commit } = ActorPartition.prototype;
  ActorPartition.prototype.commit = function (rows) {
    const all = [...rows];
    commits.push(...all.filter(([actor]) => actor === 'default/a'));
    return commit.call(this, all);
  };
  onTestFinished(() => void Object.assign(ActorPartition.prototype, { commit }));
  await connection.call.ping();
  const events = connection.events();
  expect([(await events.next()).value.type, (await events.next()).value.type]).toEqual([
    'ping',
    'ping',
  ]);
  expect(commits).toEqual([]);
  expect(await server.inspectActor('quiet', 'a')).toMatchObject({
    isActive: false,
    state: null,
    connections: [{ id: connection.id }],
  });
  await connection.close();
  await until('the connection has ended', () =>
    commits.some(([, field, value]) => field.startsWith('m:') && value === null),
  );
  await expect
    .poll(() => server.storedActors('quiet'), { timeout: 30_000 })
    .toMatchObject({ actors: [] });
});

it(
  'fetches the durable events again that a client has dropped because nobody read them',
  FULL,
  async () => {
    const { connection } = await enter('unread', 'Ada', { isReading: false });
    for (let count = 0; count < 12; count++) await connection.call.shout(500_000);
    const sequences = [];
    for await (const { sequence } of connection.events())
      if (sequence && sequences.push(sequence) === 12) break;
    expect(sequences).toEqual(Array.from({ length: 12 }, (_, at) => at + 1));
  },
);

it('drops transient events for a reader that is slow, and no durable ones', FULL, async () => {
  const slow = await rawSocket('slow', await tokenOf('slow', 'Slow'));
  const fast = await enter('slow', 'Fast');
  slow.socket.pause();
  const startMs = Date.now();
  let count = 0;
  for (; count < 100 || Date.now() - startMs < 3_000; count++)
    await room('slow').call.type('x'.repeat(200_000));
  await fast.call.say('end');
  slow.socket.resume();
  await slow.awaitMessage(({ type }) => type === 'said');
  await until('the fast reader has everything', () => fast.seen.at(-1)[0] === 'said');
  expect(fast.seen.filter(([type]) => type === 'typing')).toHaveLength(count);
  expect(slow.messages.filter(({ type }) => type === 'typing').length).toBeLessThan(count);
});

it(
  'gives a client that resumes the events of both kinds that it has missed, in order',
  FULL,
  async () => {
    const [token, secret] = [await tokenOf('resumed', 'Ada'), `connection=${crypto.randomUUID()}`];
    (await rawSocket('resumed', token, secret)).socket.terminate();
    await room('resumed').call.type('h');
    await room('resumed').call.say('hi');
    const { messages, awaitMessage } = await rawSocket(
      'resumed',
      token,
      `${secret}&after=0&since=0`,
    );
    await awaitMessage(({ type }) => type === 'said');
    expect(messages.flatMap(({ type }) => type ?? [])).toEqual(['welcome', 'typing', 'said']);
  },
);

it('ends the connection of a client that no longer answers pings', FULL, async () => {
  const { url: at } = await gateway.serve({ subscriptions: { heartbeatMs: 200 } });
  const ada = await enter('silent', 'Ada', { at });
  await rawSocket('silent', await tokenOf('silent', 'Grace'), undefined, { at, autoPong: false });
  await logBecomes('silent', ['+Ada', '+Grace', '-Grace lost']);
  expect(await ada.call.present()).toEqual(['Ada']);
});

it(
  'keeps the connections that resume after a lost gateway and a restart of the node, and ends the others',
  FULL,
  async () => {
    const doomed = await gateway.serve();
    const ada = await enter('lost', 'Ada', { at: [doomed.url, url] });
    await rawSocket('lost', await tokenOf('lost', 'Grace'), undefined, { at: doomed.url });
    await doomed.close();
    await gateway.restartNode();
    await logBecomes('lost', ['+Ada', '+Grace', '-Grace lost']);
    expect(await ada.call.present()).toEqual(['Ada']);
    await room('lost').call.type('still here');
    await ada.sees(['typing', 'still here']);
  },
);
