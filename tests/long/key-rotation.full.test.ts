/** The data key of a running cluster is replaced, with real processes and a real NATS. */
import fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished } from 'vitest';
import { readRotationProgress } from '../../cluster/index.ts';
import { DATA_FORMAT } from '../../contracts/index.ts';
import { connect } from '../../entry/app.ts';
import { messagesOpenedBy } from '../support/data-keys.ts';
import { dialTest, openTestState } from '../support/jetstream.ts';
import { startTestNats } from '../support/nats.ts';
import { freePort } from '../support/ports.ts';
import { machineAt, START_MS } from '../support/releases.ts';
import { dataDir, root, skein } from '../support/skein-command.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const files = {
  'counter.ts': `import { defineDurableActor } from 'skein/actor';
    export default defineDurableActor({
      kind: 'counter', state: () => ({ n: 0 }), methods: { add: (state, by) => (state.n += by) },
    });`,
  'order.ts': `import { workflow } from 'skein/workflow';
    export default workflow('order', async (ctx, { key, text }) => {
      if (text) await ctx.signal('go');
      return text ?? ctx.actor('counter', key).add(1);
    }, { capabilities: { actor: { kinds: ['counter'] } } });`,
};
const LARGE = Buffer.from(crypto.getRandomValues(new Uint8Array(60_000))).toString('hex');

const folder = dataDir();
afterAll(folder.remove);

function secretFile(name) {
  const file = join(folder.path, name);
  fs.writeFileSync(file, `the join secret that is called ${name}`, { mode: 0o600 });
  return file;
}

async function machine(name, flags) {
  const port = await freePort();
  const start = ['node', '--threads=1', `--node-name=${name}`, `--http-port=${port}`, ...flags];
  const each = machineAt(join(folder.path, name), start, { [DATA_FORMAT]: root });
  onTestFinished(each.stop);
  const run = async (...args) => {
    const { code, stdout, stderr } = await skein(args, each.data);
    expect(code, stdout + stderr).toBe(0);
    return stdout.trim();
  };
  const json = async (...args) => JSON.parse(await run(...args, '--json'));
  return {
    ...each,
    url: `http://127.0.0.1:${port}`,
    start: () => each.switchTo(DATA_FORMAT),
    run,
    json,
  };
}

async function application(machines, key) {
  const app = await connect({
    url: machines.map(({ url }) => url).join(),
    key,
    timeoutMs: START_MS,
  });
  onTestFinished(app.close);
  return app;
}

const fileIn = ({ data }, name) => JSON.parse(fs.readFileSync(join(data, name), 'utf8'));
const bytesOf = (key) => Buffer.from(key, 'base64url');

/** Each caller adds 1 to a counter of its own, so its sums show a loss or a repetition. */
function startLoad(tenant) {
  let isOver = false;
  const callers = ['a', 'b', 'c', 'd'].map(async (key) => {
    const sums = [];
    while (!isOver) sums.push(await (await tenant.start('order', { key })).result());
    return sums;
  });
  for (const caller of callers) caller.catch(() => undefined);
  return () => {
    isOver = true;
    return Promise.all(callers);
  };
}

withNats.it(
  'a rotation under load outlives the node that leads it, and shuts out a removed member',
  async () => {
    const server = await startTestNats();
    onTestFinished(server.close);
    const nats = await dialTest(server.url);
    onTestFinished(nats.close);
    const [first, second] = [secretFile('first'), secretFile('second')];
    const flags = (secret) => [`--nats=${server.url}`, `--join-secret-file=${secret}`];
    const all = await Promise.all(
      ['a', 'b', 'c', 'removed'].map((name) => machine(name, flags(first))),
    );
    expect(await Promise.all(all.map((each) => each.start()))).toEqual(all.map(() => undefined));
    const [nodes, [a, , , removed]] = [all.slice(0, 3), all];
    const key = await a.run('keys', 'create', 'ops', '--role=admin');
    const tea = (await application(nodes, key)).tenant('tea');
    await tea.configure();
    await tea.deploy({ files });
    const audit = ['audit', `--until=${new Date().toISOString()}`];
    const waiting = await tea.start('order', { text: LARGE });
    await tea.actor('counter', 'idle').call.add(5);
    await Promise.all(Array.from({ length: 200 }, () => tea.start('order', { key: 'many' })));
    await until(
      'the runs have ended',
      async () => (await tea.actor('counter', 'many').call.add(0)) === 200,
      START_MS,
    );
    const backup = join(folder.path, 'backup');
    await a.run('backup', backup);
    await removed.stop();
    const audited = await a.run(...audit);
    expect(audited).toContain('deploy');
    const removedAt = new Date().toISOString();
    await a.run('members', 'remove', 'removed');

    await a.run('join-secret', 'rotate', second);
    const rotate = ['members', 'rotate-key', `--join-secret-file=${second}`];
    expect((await skein(rotate, a.data)).stderr).toContain('an earlier one that is still valid');
    await a.run('join-secret', 'rotate', second, '--grace=0s');
    expect((await skein(rotate.slice(0, 2), a.data)).stderr).toContain('--join-secret-file');
    const secret = bytesOf(fileIn(removed, 'cluster.json').secret);
    expect((await messagesOpenedBy(nats, 'default', secret)).length).toBeGreaterThan(200);

    expect(await a.run(...rotate, '--no-wait')).toContain('is being passed to the members');
    const stopLoad = startLoad(tea);
    const changes = await a.run('audit', '--limit=1000', `--since=${removedAt}`);
    for (const type of ['member.removed', 'join-secret.rotated', 'data-key.rotated'])
      expect(changes).toContain(type);
    const rotated = skein(rotate, a.data);
    const members = await openTestState(nats, 'MEMBERS', { cluster: 'default' });
    const { by } = await until(
      'the rotation has begun to copy',
      async () => readRotationProgress(members).then((progress) => progress.done > 0 && progress),
      START_MS,
    );
    const listed = (await a.json('members')).members.find((member) => member.key === by);
    const leader = nodes.find(({ data }) => data.endsWith(`/${listed.name}`));
    leader.kill('SIGKILL');
    const { code, stdout, stderr } = await rotated;
    expect([code, stdout], stderr).toEqual([
      0,
      expect.stringMatching(/^Data key 1 .* all stored messages/),
    ]);
    expect((await readRotationProgress(members)).by).not.toBe(by);
    expect(await leader.start()).toBeUndefined();
    const sums = await stopLoad();
    for (const each of sums) expect(each).toEqual(each.map((_, at) => at + 1));
    await until(
      'no check is open',
      async () => (await a.json('members')).dataKey.stage === 'finished',
      START_MS,
    );
    expect(await messagesOpenedBy(nats, 'default', secret)).toEqual([]);
    expect((await removed.start()).stderr).toContain('NOT_A_MEMBER');
    expect(fileIn(removed, 'data-keys.json').keys).toEqual([]);

    // A node with an empty disk has only what NATS holds.
    await Promise.all(nodes.map((each) => each.stop()));
    const fresh = await machine('fresh', flags(second));
    expect(await fresh.start()).toBeUndefined();
    const later = (await application([fresh], key)).tenant('tea');
    const count = (tenant, name) => tenant.actor('counter', name).call.add(0);
    expect([await count(later, 'idle'), await count(later, 'a')]).toEqual([5, sums[0].length]);
    await later.run(waiting.id).signal('go');
    expect(await later.run(waiting.id).result()).toBe(LARGE);
    expect((await fresh.run(...audit)).split('\n').length).toBe(audited.split('\n').length);
    await fresh.stop();

    const other = await startTestNats();
    onTestFinished(other.close);
    const restored = await machine('restored', [
      `--nats=${other.url}`,
      `--join-secret-file=${first}`,
    ]);
    await restored.run('restore', backup, `--nats=${other.url}`);
    expect(await restored.start()).toBeUndefined();
    expect(await count((await application([restored], key)).tenant('tea'), 'many')).toBe(200);
  },
  900_000,
);

withNats.it(
  'a group with its own NATS server passes the new key to its guests, also to one that was stopped',
  async () => {
    const host = machineAt(join(folder.path, 'host'), ['up', '--nodes=2', '--threads=1'], {
      [DATA_FORMAT]: root,
    });
    onTestFinished(host.stop);
    expect(await host.switchTo(DATA_FORMAT)).toBeUndefined();
    const invited = async (name) => {
      const { invitation } = JSON.parse((await host.skein('invite', name, '--json')).stdout);
      const guest = await machine(name, [`--join=${invitation}`]);
      expect(await guest.start()).toBeUndefined();
      return guest;
    };
    const early = await invited('early');
    const key = (await host.skein('keys', 'create', 'ops', '--role=admin')).stdout.trim();
    await early.stop();
    for (const number of [1, 2]) {
      const { stdout, stderr } = await host.skein('members', 'rotate-key', '--json');
      expect(JSON.parse(stdout).dataKey, stderr).toMatchObject({ number, stage: 'finished' });
    }
    expect(await early.start()).toBeUndefined();
    for (const guest of [early, await invited('late')]) {
      expect(fileIn(guest, 'data-keys.json').keys).toEqual(fileIn(host, 'data-keys.json').keys);
      const list = () =>
        fetch(`${guest.url}/v1/runs`, { headers: { authorization: `Bearer ${key}` } });
      const listed = await until('the gateway listens', () => list().catch(() => undefined));
      expect(listed.status).toBe(200);
    }
  },
  600_000,
);
