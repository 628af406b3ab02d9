import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { BUCKETS } from '../../../contracts/index.ts';
import { findProgram, realPorts, realProcesses } from '../../../host/index.ts';
import {
  adminSeedOf,
  connectNats,
  dialNats,
  invitedSubject,
  keyText,
  type MemberLine,
  type NatsAccess,
  type NatsServer,
  newSeed,
  nodeKeyOf,
  startNatsServer,
  welcomeSubject,
} from '../../../transport/index.ts';
import { codeIn, valueIn } from '../../conformance/journal-suite.ts';
import {
  LOCALHOST,
  startExternalNats,
  startHandshakeFirst,
  TLS,
} from '../../support/external-nats.ts';
import { openTestState } from '../../support/jetstream.ts';
import { refusingHost } from '../../support/own-addresses.ts';
import { startSlowReader } from '../../support/slow-reader.ts';
import { recordingLog } from '../../support/systems.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const open: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of open.splice(0).reverse()) await close();
});

async function folder(): Promise<string> {
  const made = await mkdtemp(join(tmpdir(), 'skein-access-'));
  open.push(() => rm(made, { recursive: true, force: true }));
  return made;
}

async function start(dataDir: string, guests: readonly MemberLine[] = []) {
  const keySeed = seedNamed('owner');
  const access = { cluster: 'own', keySeed, members: [lineOf('owner'), lineOf('mine'), ...guests] };
  const wanted = { program: 'nats-server', debianPackage: 'nats-server' };
  const program = valueIn(await findProgram(wanted));
  const ports = { ...realPorts, processes: realProcesses };
  const { log, lines } = recordingLog();
  const server = valueIn(await startNatsServer({ ...ports, program, dataDir, access, log }));
  open.push(server.close);
  const admin = valueIn(await dial({ url: server.url, keySeed: adminSeedOf(access) }));
  for (const name of Object.values(BUCKETS))
    await (await openTestState(admin, name, { cluster: 'own' })).close();
  await admin.close();
  return { server, lines };
}

const dial = (access: NatsAccess) => dialNats({ ...access, name: 'test', log: recordingLog().log });
const seedNamed = (name: string) => newSeed(seededRandom(name));
const lineOf = (name: string, kind: MemberLine['kind'] = 'node'): MemberLine => ({
  kind,
  name,
  key: keyText(nodeKeyOf(seedNamed(name)).publicKey),
  ...(kind === 'invited' ? { untilMs: 1e15 } : {}),
});
const accessOf = ({ url }: NatsServer, name = 'mine'): NatsAccess => ({
  url,
  keySeed: seedNamed(name),
});
const closed = { ok: false, error: { code: 'NATS_FAILED', details: { layer: 'credentials' } } };

withNats.describe('a managed nats-server', () => {
  it('admits only cluster members, identified by their keys', async () => {
    const { server } = await start(await folder());
    expect(await dial({ url: server.url })).toMatchObject(closed);
    expect(await dial(accessOf(server, 'yours'))).toMatchObject(closed);
    const mine = valueIn(await dial(accessOf(server)));
    valueIn(await server.admit([lineOf('mine'), lineOf('yours')]));
    const yours = valueIn(await dial(accessOf(server, 'yours')));
    valueIn(await server.admit([lineOf('mine')]));
    await until('the removed member is disconnected', () => !yours.isConnected());
    expect(mine.isConnected()).toBe(true);
    valueIn(await server.admit([lineOf('mine'), lineOf('yours')]));
    await until('the re-added member has reconnected', () => yours.isConnected());
    await Promise.all([mine.close(), yours.close()]);
  });

  it('restricts a member to its own subjects and denies changes to streams', async () => {
    const { server } = await start(await folder());
    const nats = valueIn(await dial(accessOf(server)));
    open.push(nats.close);
    const state = await openTestState(nats, BUCKETS.actors, { cluster: 'own' });
    valueIn(await state.create('key', 1));
    expect(valueIn(await state.get('key'))).toMatchObject({ value: 1 });
    expect(valueIn(await state.keys(''))).toEqual(['key']);
    const refused: string[] = [];
    void (async () => {
      for await (const status of nats.connection.status())
        if (status.type === 'error') refused.push(status.error.message);
    })();
    const { id } = nodeKeyOf(seedNamed('mine'));
    const own = [`skein.own.thread.${id}.main`, `skein.own.gossip.${id}`, 'skein.own.gossip.all'];
    const others = ['skein.own.thread.n-a.main', 'skein.own.gossip.n-a', 'skein.own.>', '_INBOX.>'];
    const strange = ['skein.other.gossip.all', 'elsewhere', '$SYS.>', '$KV.>'];
    for (const subject of [...own, ...others, ...strange])
      nats.connection.subscribe(subject, { callback: () => {} });
    const stream = `KV_SKEIN_own_${BUCKETS.actors}`;
    const denied = ['skein.other.thread.n-a.main', '$KV.mine.key', '_INBOX.n-a.1'];
    const changes = ['CREATE', 'DELETE', 'PURGE', 'UPDATE', 'MSG.DELETE'];
    for (const subject of [...denied, ...changes.map((each) => `$JS.API.STREAM.${each}.${stream}`)])
      nats.connection.publish(subject, 'x');
    nats.connection.publish('skein.own.thread.n-a.main', 'x');
    await nats.connection.flush();
    const count = others.length + strange.length + denied.length + changes.length;
    await until('all are refused', () => refused.length >= count);
    expect(refused).toHaveLength(count);
    expect(valueIn(await state.get('key'))).toMatchObject({ value: 1 });
  });

  it('does not let a member reach the JetStream API through a reply subject', async () => {
    const { server } = await start(await folder());
    const nats = valueIn(await dial(accessOf(server)));
    open.push(nats.close);
    const { connection } = nats;
    const state = await openTestState(nats, BUCKETS.halts, { cluster: 'own' });
    valueIn(await state.put('order', 1));
    const bucket = `SKEIN_own_${BUCKETS.halts}`;
    const orders = ['STREAM.DELETE', 'STREAM.PURGE', 'STREAM.MSG.DELETE', 'CONSUMER.CREATE'];
    const replies = orders.map((each) => `$JS.API.${each}.KV_${bucket}`);
    for (const reply of [...replies, '$JS.API.ACCOUNT.PURGE.KEPT', '$JS.API.ACCOUNT.PURGE.MEMBERS'])
      for (const subject of [
        `$KV.${bucket}.x`,
        `$JS.API.STREAM.MSG.GET.KV_${bucket}`,
        `$JS.API.STREAM.INFO.KV_${bucket}`,
        '$JS.API.INFO',
      ])
        for (const said of ['', '{}', '{"seq":1}']) connection.publish(subject, said, { reply });
    await connection.flush();
    expect(valueIn(await state.get('order'))).toMatchObject({ value: 1, revision: 1 });
  });

  it('does not let a member create consumers or publish change notifications', async () => {
    const { server } = await start(await folder());
    const nats = valueIn(await dial(accessOf(server)));
    open.push(nats.close);
    const refused: string[] = [];
    void (async () => {
      for await (const status of nats.connection.status())
        if (status.type === 'error') refused.push(status.error.message);
    })();
    const bucket = `SKEIN_own_${BUCKETS.halts}`;
    const subjects = [
      `$JS.API.CONSUMER.CREATE.KV_${bucket}`,
      `$JS.API.CONSUMER.CREATE.KV_${bucket}.mine`,
      `$JS.API.CONSUMER.DURABLE.CREATE.KV_${bucket}.mine`,
      `$JS.API.CONSUMER.MSG.NEXT.KV_${bucket}.mine`,
      `skein.own.changes.${BUCKETS.halts}.order`,
    ];
    for (const subject of subjects) nats.connection.publish(subject, '{}');
    await nats.connection.flush();
    await until('all are refused', () => refused.length >= subjects.length);
  });

  it('allows an invitation key only the join subjects', async () => {
    const { server } = await start(await folder(), [lineOf('guest', 'invited')]);
    const nats = valueIn(await dial(accessOf(server, 'guest')));
    open.push(nats.close);
    const refused: string[] = [];
    void (async () => {
      for await (const status of nats.connection.status())
        if (status.type === 'error') refused.push(status.error.message);
    })();
    const { key } = lineOf('guest');
    const [claim, welcome] = [invitedSubject('own', 'n-host', key), welcomeSubject('own', key)];
    nats.connection.subscribe(welcome, { callback: () => {} });
    nats.connection.publish(claim, 'x');
    const other = lineOf('mine').key;
    const foreign = [invitedSubject('own', 'n-host', other), 'skein.own.gossip.all', '$KV.x.y'];
    // The server replies to any subject with its own permissions, so an invitation must have no
    // JetStream access at all.
    const asked = ['$JS.API.INFO', `$JS.API.STREAM.INFO.KV_SKEIN_own_${BUCKETS.members}`];
    for (const subject of [...foreign, ...asked]) nats.connection.publish(subject, 'x');
    for (const subject of [welcomeSubject('own', other), 'skein.own.>', '_INBOX.>'])
      nats.connection.subscribe(subject, { callback: () => {} });
    await nats.connection.flush();
    await until('all else is refused', () => refused.length >= 8);
    expect(refused).toHaveLength(8);
  });

  it('keeps its port and members after being killed', async () => {
    const { server } = await start(await folder());
    const before = server.pid() ?? 0;
    process.kill(before, 'SIGKILL');
    await until(
      'the server has restarted',
      () => server.pid() !== undefined && server.pid() !== before,
    );
    await valueIn(await dial(accessOf(server))).close();
  });

  it('uses an operator-maintained configuration unchanged', async () => {
    const data = await folder();
    const { server: first } = await start(data);
    await first.close();
    const file = join(data, 'nats-server.conf');
    const [, ...rest] = (await readFile(file, 'utf8')).split('\n');
    const kept = ['# Ours.', ...rest].join('\n').replace('max_payload: 1MB', 'max_payload: 2MB');
    await writeFile(file, kept);
    const { server, lines } = await start(data);
    const nats = valueIn(await dial(accessOf(server)));
    expect(nats.connection.info?.max_payload).toBe(2 * 1024 * 1024);
    await nats.close();
    expect(await readFile(file, 'utf8')).toBe(kept);
    expect(lines.map(({ message }) => message).join()).toContain('operator-maintained');
  });

  it('counts disconnected slow consumers and logs at most once a second', async () => {
    const data = await folder();
    const { server: first } = await start(data);
    await first.close();
    const file = join(data, 'nats-server.conf');
    const written = await readFile(file, 'utf8');
    await writeFile(file, `# Ours.\n${written.replace('max_pending: 64MB', 'max_pending: 2MB')}`);
    const { server, lines } = await start(data);
    const nats = valueIn(await dial(accessOf(server)));
    open.push(nats.close);
    const slow = await startSlowReader(accessOf(server), 'skein.own.gossip.all');
    const packet = new Uint8Array(512 * 1024);
    await until('the slow consumer is disconnected', () => {
      for (let each = 0; each < 8; each++) nats.connection.publish('skein.own.gossip.all', packet);
      return server.slowConsumers().count > 0;
    });
    expect(server.slowConsumers().lastAtMs).toBeGreaterThan(0);
    const alarms = lines.filter(({ message }) => message.includes('slow consumer'));
    expect(alarms).toHaveLength(1);
    await slow.close();
  });
});

describe('credentials', () => {
  it('fail with NATS_CREDENTIALS_UNUSABLE for an invalid file, without revealing its contents', async () => {
    const data = await folder();
    const file = join(data, 'wrong');
    for (const text of ['', 'secret', 'SUSECRET', '-----BEGIN NATS USER JWT-----\nsecret']) {
      await writeFile(file, text);
      const refused = await dial({ url: `nats://${await refusingHost()}`, credsFile: file });
      expect(codeIn(refused)).toBe('NATS_CREDENTIALS_UNUSABLE');
      expect(JSON.stringify(refused)).not.toMatch(/secret/i);
    }
    const missing = await dial({
      url: `nats://${await refusingHost()}`,
      credsFile: join(data, 'none'),
    });
    expect(codeIn(missing)).toBe('NATS_CREDENTIALS_UNUSABLE');
  });
});

withNats.describe('user and password', () => {
  it('in the URL are sent to the server, and a user alone is sent as a token', async () => {
    const named = await startExternalNats(() => [
      'authorization { users: [{ user: "a b", password: "c@d" }] }',
    ]);
    open.push(named.close);
    const tokened = await startExternalNats(() => ['authorization { token: secret }']);
    open.push(tokened.close);
    const at = ({ url }: NatsServer, who: string) => ({ url: url.replace('//', `//${who}@`) });
    await valueIn(await dial(at(named, 'a%20b:c%40d'))).close();
    await valueIn(await dial(at(tokened, 'secret'))).close();
    expect(await dial(at(named, 'a%20b:wrong'))).toMatchObject({
      error: { details: { layer: 'credentials' } },
    });
  });
});

withNats.describe('TLS', () => {
  it('connects with a trusted certificate authority and fails without one', async () => {
    const server = await startExternalNats(() => [TLS]);
    open.push(server.close);
    const url = server.url.replace('127.0.0.1', 'localhost');
    const nats = valueIn(await dial({ url, caFile: LOCALHOST.cert }));
    expect(nats.isConnected()).toBe(true);
    await nats.close();
    const unknown = await dial({ url });
    expect(unknown).toMatchObject({ error: { code: 'NATS_FAILED', details: { layer: 'tls' } } });
  });

  it('detects a server that expects the handshake first, and verifies its certificate', async () => {
    const plain = await startExternalNats(() => []);
    const { url, close } = await startHandshakeFirst(plain.url);
    open.push(plain.close, close);
    const nats = valueIn(await dial({ url, caFile: LOCALHOST.cert }));
    await nats.connection.flush();
    await nats.close();
    expect(await dial({ url })).toMatchObject({ error: { details: { layer: 'tls' } } });
  });

  it(
    'detects such a server if it closes a silent connection before the client times out',
    FULL,
    async () => {
      const plain = await startExternalNats(() => []);
      const { url, close } = await startHandshakeFirst(plain.url, 1_000);
      open.push(plain.close, close);
      await valueIn(await dial({ url, caFile: LOCALHOST.cert })).close();
    },
  );

  it('tries each server of a list, wherever the running one stands', async () => {
    const [running, stopped] = [
      await startExternalNats(() => [TLS]),
      await startExternalNats(() => []),
    ];
    open.push(running.close);
    await stopped.close();
    const urls = [running.url.replace('127.0.0.1', 'localhost'), stopped.url];
    for (const url of [urls.join(','), urls.toReversed().join(',')]) {
      const nats = valueIn(await dial({ url, caFile: LOCALHOST.cert }));
      expect(nats.isConnected()).toBe(true);
      await nats.close();
    }
  });

  it('does not fall back to plaintext when it is required', async () => {
    const { server } = await start(await folder());
    const { url } = server;
    const wanted = url.replace('nats:', 'tls:');
    const refused = { error: { code: 'NATS_FAILED', details: { layer: 'tls' } } };
    expect(await dial({ ...accessOf(server), url: wanted })).toMatchObject(refused);
  });
});

withNats.describe('while the server is down', () => {
  it('published packets are dropped, not buffered', async () => {
    const { server } = await start(await folder());
    const { log } = recordingLog();
    const [sender, receiver] = await Promise.all(
      ['sender', 'receiver'].map(async (name) =>
        valueIn(await connectNats({ ...accessOf(server), name, log })),
      ),
    );
    if (!sender || !receiver) throw new Error('two were connected');
    open.push(sender.close, receiver.close);
    const received: string[] = [];
    receiver.subscribe('skein.own.gossip.all', (packet) =>
      received.push(Buffer.from(packet).toString()),
    );
    const before = server.pid() ?? 0;
    process.kill(before, 'SIGKILL');
    await until('the sender is disconnected', () => !sender.isConnected());
    for (let each = 0; each < 1_000; each++)
      sender.publish('skein.own.gossip.all', Buffer.from('late'));
    await until('both have reconnected', () => sender.isConnected() && receiver.isConnected());
    await until('packets are delivered again', () => {
      sender.publish('skein.own.gossip.all', Buffer.from('new'));
      return received.length > 0;
    });
    expect(new Set(received)).toEqual(new Set(['new']));
  });
});
