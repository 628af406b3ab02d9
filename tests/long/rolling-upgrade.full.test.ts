/** This release and the next, which has another data format, serve one cluster. */
import fs from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { DATA_FORMAT, valueIn } from '../../contracts/index.ts';
import { connect } from '../../entry/app.ts';
import { realPorts } from '../../host/index.ts';
import { FORMAT_ORDER_PREFIX } from '../../sandbox/index.ts';
import { openSqliteJournal } from '../../store/index.ts';
import { startTestNats } from '../support/nats.ts';
import { installNextRelease } from '../support/next-release.ts';
import { freePort, freePortRange } from '../support/ports.ts';
import { machineAt, START_MS } from '../support/releases.ts';
import { metricAt } from '../support/scrape.ts';
import { dataDir, finished, root, startSkein } from '../support/skein-command.ts';
import { NIGHTLY } from '../support/tiers.ts';
import { until } from '../support/until.ts';
import { withNats } from '../support/with-nats.ts';

const [OLD, NEW] = [DATA_FORMAT, DATA_FORMAT + 1];
const CALLERS = Number(process.env.SKEIN_UPGRADE_CALLERS ?? 2);
const CODE = {
  'counter.ts': `import { defineDurableActor } from 'skein/actor';
    export default defineDurableActor({
      kind: 'counter', state: () => ({ n: 0 }), methods: { add: (state, by) => (state.n += by) },
    });`,
  'order.ts': `import { workflow } from 'skein/workflow';
    export default workflow('order', async (ctx, { waits }) => {
      await (waits ? ctx.signal('go') : ctx.sleep(200));
      return ctx.actor('counter', 'orders').add(1);
    }, { capabilities: { actor: { kinds: ['counter'] } } });`,
};

const folder = dataDir();
const releases = { [OLD]: root, [NEW]: join(folder.path, 'next') };
beforeAll(() => installNextRelease(releases[NEW]));
afterAll(folder.remove);

const machine = (name: string, start: readonly string[]) =>
  machineAt(join(folder.path, name), start, releases);

async function formatsInJournal(data: string) {
  const file = join(data, 'journal.db');
  const journal = valueIn(await openSqliteJournal({ ...realPorts, file }));
  const formats = new Set();
  for (let sequence = 0, isAtEnd = false; !isAtEnd;) {
    const page = valueIn(await journal.follow('', sequence));
    for (const { format } of page.events) formats.add(format);
    [sequence, isAtEnd] = [page.sequence, page.sequence === sequence];
  }
  await journal.close();
  return [...formats];
}

/** Keeps runs in flight. Each adds 1 to a counter, and returns the sum. */
function startLoad(app) {
  const sums: number[] = [];
  const errors: unknown[] = [];
  let isOver = false;
  const caller = async () => {
    while (!isOver && errors.length === 0)
      await app
        .start('order', {})
        .then(async (run) => sums.push(await run.result()))
        .catch((error) => errors.push(error));
  };
  const callers = Array.from({ length: CALLERS }, caller);
  return {
    async progresses() {
      const wanted = sums.length + 3 * CALLERS;
      await until('runs complete', () => errors.length > 0 || sums.length >= wanted, START_MS);
      expect(errors).toEqual([]);
    },
    async stop() {
      isOver = true;
      await Promise.all(callers);
      expect(errors).toEqual([]);
      return sums;
    },
  };
}

/** Starts the first two machines on the current release, and connects an application to all. */
async function startCluster(name: string, size: number) {
  const nats = await startTestNats();
  onTestFinished(nats.close);
  const [secret, workflows] = ['secret', 'workflows'].map((file) => join(folder.path, file));
  fs.writeFileSync(secret, 'a join secret of more than thirty-two characters', { mode: 0o600 });
  fs.mkdirSync(workflows, { recursive: true });
  for (const [file, text] of Object.entries(CODE)) fs.writeFileSync(join(workflows, file), text);
  const ports = await Promise.all(Array.from({ length: size }, freePort));
  const flags = ['node', '--threads=1', `--nats=${nats.url}`, `--join-secret-file=${secret}`];
  const machines = ports.map((port, at) =>
    machine(`${name}-${at}`, [...flags, `--http-port=${port}`]),
  );
  onTestFinished(() => Promise.all(machines.map((each) => each.stop())));
  for (const each of machines.slice(0, 2)) expect(await each.switchTo(OLD)).toBeUndefined();
  const key = (await machines[0].skein('keys', 'create', 'ops', '--role=admin')).stdout.trim();
  const url = ports.map((port) => `http://127.0.0.1:${port}`);
  const app = await connect({ url: url.join(), key, workflows, timeoutMs: START_MS });
  onTestFinished(app.close);
  return { machines, url, key, flags, app, nats };
}

withNats.it(
  'an old node that was cut off during the finalisation leaves its work to the others',
  async () => {
    const { machines, url, key, app } = await startCluster('cut-off', 3);
    const [old, ...upgraded] = machines;
    for (const each of upgraded) expect(await each.switchTo(NEW)).toBeUndefined();
    expect((await old.skein('upgrade', 'finalize')).stderr).toContain('CLUSTER_NOT_UPGRADED');
    const runs = await Promise.all(
      Array.from({ length: 12 }, () => app.start('order', { waits: true })),
    );
    old.kill('SIGSTOP');
    const finalized = await upgraded[0]
      .skein('upgrade', 'finalize')
      .finally(() => old.kill('SIGCONT'));
    expect(finalized).toMatchObject({ code: 0 });

    const health = async () => (await fetch(`${url[0]}/v1/health`)).json();
    await until(
      'the node is out of service',
      async () => /upgraded/.test((await health()).reason),
      START_MS,
    );
    expect(
      (await old.skein('halt', '--release', `${FORMAT_ORDER_PREFIX}000${NEW}`)).stderr,
    ).toContain('upgraded');
    expect((await old.skein('upgrade', 'finalize')).stderr).toContain('DATA_TOO_NEW');
    await using late = await connect({ url, key, timeoutMs: START_MS });
    const started = await late.start('order', {});
    await Promise.all(runs.map((run) => run.signal('go', null)));
    const sums = await Promise.all([started, ...runs].map((run) => run.result()));
    expect(sums.sort((x, y) => x - y)).toEqual(sums.map((_, at) => at + 1));

    expect((await old.switchTo(OLD)).stderr).toContain('DATA_TOO_NEW');
    expect(await old.switchTo(NEW)).toBeUndefined();
    expect(old.format()).toBe(NEW);
  },
);

withNats.it('the previous release stays out after the node that finalised is removed', async () => {
  const { machines, app } = await startCluster('replaced', 2);
  const [old, finaliser] = machines;
  await app.close();
  await old.stop();
  expect(await finaliser.switchTo(NEW)).toBeUndefined();
  expect(await finaliser.skein('upgrade', 'finalize')).toMatchObject({ code: 0 });
  const { node } = JSON.parse((await finaliser.skein('status', '--json')).stdout);
  await finaliser.stop();
  expect(await old.run(OLD, 'members', 'remove', node)).toMatchObject({ code: 0 });
  expect((await old.switchTo(OLD))?.stderr).toContain('DATA_TOO_NEW');
});

withNats.it(
  'only an operator finalises, and a restore does not bring the previous release back',
  async () => {
    const { machines, app, nats } = await startCluster('restore', 3);
    const [a, b, empty] = machines;
    await app.close();
    await b.stop();
    expect(await b.run(NEW, 'run', 'hello', '--input={"name":"Ada"}')).toMatchObject({ code: 0 });
    expect(b.format()).toBe(OLD);

    const [before, after] = ['before', 'after'].map((name) => join(folder.path, name));
    expect(await a.switchTo(NEW)).toBeUndefined();
    for (const args of [
      ['backup', before],
      ['upgrade', 'finalize'],
      ['backup', after],
    ])
      expect(await a.skein(...args)).toMatchObject({ code: 0 });
    await a.stop();
    const restore = (backup) =>
      empty.run(OLD, 'restore', backup, `--nats=${nats.url}`, '--replace');
    expect((await restore(after)).stderr).toContain('DATA_TOO_NEW');
    expect(await restore(before)).toMatchObject({ code: 0 });
    expect(await a.switchTo(NEW)).toBeUndefined();
    expect((await empty.switchTo(OLD))?.stderr).toContain('DATA_TOO_NEW');
  },
);

withNats.it(
  'a cluster under load rolls forward, back and forward again, and changes its format only when that is finalised',
  NIGHTLY,
  async () => {
    const { machines, url, key, flags, app } = await startCluster('load', 3);
    const [a, b, c] = machines;
    const waiting = await app.start('order', { waits: true });
    const load = startLoad(app);
    onTestFinished(load.stop);
    const roll = async (release, ...machines) => {
      for (const each of machines) {
        expect(await each.switchTo(release)).toBeUndefined();
        await load.progresses();
      }
    };

    // The third node has an empty directory.
    await roll(NEW, a, c);
    expect((await a.skein('status')).stdout).toMatch(/skein\s+upgrade\s+finalize/);
    for (const { code, stderr } of [
      await a.skein('upgrade', 'finalize'),
      await b.run(NEW, 'upgrade', 'finalize'),
    ])
      expect([code, stderr]).toEqual([2, expect.stringContaining('CLUSTER_NOT_UPGRADED')]);
    await roll(NEW, b);
    await roll(OLD, c, a);
    await roll(NEW, a, c);
    expect([a, b, c].map((each) => each.format())).toEqual([OLD, OLD, OLD]);
    await c.stop();
    expect(await formatsInJournal(c.data)).toEqual([OLD]);

    // A node that is down follows when it starts.
    const keyFile = join(folder.path, 'key');
    fs.writeFileSync(keyFile, key, { mode: 0o600 });
    const finalized = await finished(
      startSkein(
        ['upgrade', 'finalize', `--url=${url[0]}`, `--key-file=${keyFile}`],
        folder.path,
        releases[NEW],
      ),
    );
    expect(finalized).toMatchObject({
      code: 0,
      stdout: `The cluster writes data format ${NEW}.\n`,
    });
    await until('the running nodes have followed', () => a.format() === NEW && b.format() === NEW);
    expect((await c.switchTo(OLD)).stderr).toContain('DATA_TOO_NEW');
    await roll(NEW, c);
    expect(c.format()).toBe(NEW);
    expect((await b.skein('status')).stdout).not.toContain('finalize');

    await waiting.signal('go', null);
    const sums = [await waiting.result(), ...(await load.stop())].sort((x, y) => x - y);
    expect(sums).toEqual(sums.map((_, at) => at + 1));
    process.stdout.write(`${sums.length} runs, each counted once\n`);
    expect((await a.switchTo(OLD)).stderr).toContain('DATA_TOO_NEW');
    expect(await formatsInJournal(a.data)).toEqual([OLD, NEW]);
    const fresh = machine('late', flags);
    expect((await fresh.switchTo(OLD)).stderr).toContain('DATA_TOO_NEW');
  },
);

withNats.it(
  'a group keeps its format until it is finalised, and a standalone node does not',
  async () => {
    const port = await freePortRange(2);
    const group = machine('group', ['up', '--nodes=2', '--threads=1', `--metrics-port=${port}`]);
    const exported = (kind: string) =>
      metricAt(`http://127.0.0.1:${port}/metrics`, 'skein_data_format', { kind });
    const alone = machine('alone', ['up', '--threads=1']);
    onTestFinished(() => Promise.all([group.stop(), alone.stop()]));
    for (const release of [OLD, NEW, OLD, NEW]) {
      expect(await group.switchTo(release)).toBeUndefined();
      expect(await group.skein('run', 'hello', '--input={"name":"Ada"}')).toMatchObject({
        code: 0,
      });
      expect(group.format()).toBe(OLD);
      expect([await exported('active'), await exported('newest')]).toEqual([OLD, release]);
    }
    expect((await group.skein('doctor')).stdout).toContain(`until the upgrade to ${NEW}`);
    expect(await group.skein('upgrade', 'finalize')).toMatchObject({ code: 0 });
    expect(group.format()).toBe(NEW);
    await expect.poll(() => exported('active'), { timeout: 30_000 }).toBe(NEW);
    expect((await group.switchTo(OLD)).stderr).toContain('DATA_TOO_NEW');

    for (const release of [OLD, NEW]) {
      expect(await alone.switchTo(release)).toBeUndefined();
      expect(alone.format()).toBe(release);
    }
    const backup = join(folder.path, 'backup');
    expect(await alone.skein('backup', backup)).toMatchObject({ code: 0 });
    expect((await alone.run(OLD, 'restore', backup, '--check')).stderr).toContain('DATA_TOO_NEW');
  },
);

withNats.it('a new cluster has the new format from its start', async () => {
  const group = machine('new-group', ['up', '--nodes=2', '--threads=1']);
  onTestFinished(group.stop);
  expect(await group.switchTo(NEW)).toBeUndefined();
  expect(group.format()).toBe(NEW);
});
