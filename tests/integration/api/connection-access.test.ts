/** What becomes of open connections when an operator revokes, halts, suspends, limits, deploys or deletes. */
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { realPorts } from '../../../host/index.ts';
import { startActorGateway } from '../../support/actor-gateway.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';

const sourceWith = (more = '') => `import { defineDurableActor, typed } from 'skein/actor';
export default defineDurableActor({
  kind: 'room',
  events: { said: typed() },
  transientEvents: { typing: typed() },
  clientEvents: ['typing'],
  onDisconnect(state) { if (state.isFragile) throw new Error('cannot say goodbye'); },
  methods: {
    say: (_, text, ctx) => ctx.publish('said', text),
    set: (state, fields) => void Object.assign(state, fields),
    fill: (_, name, ctx) => ctx.storage.put(name, 'x'.repeat(400_000)),
    ${more}
  },
});`;

const gateway = await startActorGateway({ metrics: { host: '127.0.0.1', port: 0 } });
const own = { url: (await gateway.serve()).url, key: gateway.keyOf('default', 'admin') };
const [app, admin] = [await connect(own), new SkeinClient(own)];
afterAll(async () => {
  await app.close();
  await gateway.close();
});

// Clients use another gateway than the operator. Its cache is always out of date, and the test decides when tokens expire.
const expiries = [];
let leadMs = 0;
const { url } = await gateway.serve({
  ports: {
    ...realPorts,
    clock: { ...realPorts.clock, monotonicMs: () => realPorts.clock.monotonicMs() + leadMs },
    timers: {
      ...realPorts.timers,
      after(delayMs, fire) {
        if (delayMs > 600_000) expiries.push(fire);
        return realPorts.timers.after(delayMs, fire);
      },
    },
  },
});
const outdateCache = () => (leadMs += 1_000);

async function create(name, more) {
  const tenant = app.tenant(name);
  await tenant.configure({});
  await tenant.deploy({ files: { 'room.ts': sourceWith(more) } });
  return tenant;
}

async function enter(credential) {
  const statuses = [];
  const room = new SkeinClient({ url, ...credential }).actor('room', 'lobby');
  const connection = room.connect({ onStatus: (status) => statuses.push(status) });
  onTestFinished(connection.close);
  await connection.call.set({}, { timeoutMs: 60_000 });
  return Object.assign(connection, { statuses, room });
}

async function tokenOf(tenant) {
  const { token } = await tenant.actor('room', 'lobby').createToken();
  return { token: () => token };
}

it('refuses the calls of a connection whose key has been revoked, and counts connections', async () => {
  const tenant = await create('revoked');
  const { id, key } = await tenant.createKey('server');
  const connection = await enter({ key });
  await until('the metric has the connection', async () =>
    /^skein_actor_connections\S* 1$/m.test(await (await fetch(gateway.node.metricsUrl)).text()),
  );
  await tenant.revokeKey(id);
  outdateCache();
  await expect(connection.call.say('late')).rejects.toMatchObject({ code: 'API_KEY_REFUSED' });
});

it('gives the streams of a deleted tenant nothing of a new one with its name', async () => {
  const connection = await enter(await tokenOf(await create('reborn')));
  const opened = Promise.withResolvers();
  const streams = [connection.events(), connection.room.events({ onStatus: opened.resolve })];
  const firsts = Promise.allSettled(streams.map((stream) => stream.next()));
  await opened.promise;
  await app.tenant('reborn').delete();
  const successor = await create('reborn');
  outdateCache();
  await successor.actor('room', 'lobby').call.say('secret');
  expect((await firsts).map(({ status }) => status)).toEqual(['rejected', 'rejected']);
});

it.for([
  ['HALTED', () => admin.haltAll('test'), () => admin.release('all', 'done')],
  ['TENANT_SUSPENDED', (tenant) => tenant.suspend(), (tenant) => tenant.resume()],
])(
  'drops the events of clients during %s, and reconnects after it',
  FULL,
  async ([code, stop, resume]) => {
    const tenant = await create(code.toLowerCase());
    const credential = await tokenOf(tenant);
    const [sender, reader] = [await enter(credential), await enter(credential)];
    expiries.length = 0;
    const renewing = await enter(credential);
    using relayed = vi.spyOn(gateway.node.actors.virtual.gatewayRequests, 'relay');
    await stop(tenant);
    outdateCache();
    sender.broadcast('typing', 'stopped');
    for (const expire of expiries.splice(0)) expire();
    await until(
      'it is refused twice',
      () => renewing.statuses.filter(({ error }) => error?.code === code).length > 1,
    );
    expect(relayed).not.toHaveBeenCalled();
    await resume(tenant);
    outdateCache();
    await renewing.call.set({}, { timeoutMs: 60_000 });
    sender.broadcast('typing', 'resumed');
    expect((await reader.events().next()).value.payload).toBe('resumed');
  },
);

it('does not repeat a call at the storage quota, which would hold up the next', FULL, async () => {
  const tenant = await create('full');
  const connection = await enter(await tokenOf(tenant));
  await tenant.configure({ storageBytes: 500_000 });
  let count = 0;
  const refusal = await until('the storage is full', () =>
    connection.call.fill(`${count++}`).then(
      () => undefined,
      (error) => error,
    ),
  );
  expect(refusal.code).toBe('QUOTA_EXCEEDED');
  const client = new SkeinClient({ url, key: (await tenant.createKey('owner')).key });
  const { recentTurns } = await client.inspectActor('room', 'lobby');
  expect(recentTurns.filter(({ method }) => method === 'fill')).toHaveLength(count);
});

it('does not take a waiting onDisconnect for a call of a removed method', FULL, async () => {
  const tenant = await create('fragile', 'old() {},');
  const connection = await enter(await tokenOf(tenant));
  await connection.call.set({ isFragile: true });
  await connection.close();
  await until('the handler has failed', async () =>
    JSON.stringify(await tenant.actorRepairs.failing({ kind: 'room', key: 'lobby' })).includes(
      'goodbye',
    ),
  );
  const { impact } = await tenant.deploy({ files: { 'room.ts': sourceWith() } });
  expect(JSON.stringify(impact)).not.toContain('onDisconnect');
});
