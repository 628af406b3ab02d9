import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ApiKeys } from '../../../api/http/index.ts';
import { ControlClient } from '../../../api/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { type App, connect } from '../../../entry/app.ts';
import { SkeinClient } from '../../../entry/client.ts';
import { realPorts } from '../../../host/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import type probe from './probe-workflow.ts';

const dataDir = mkdtempSync(join(tmpdir(), 'skein-app-'));
const keyOf = (tenant: string, name: string): string =>
  valueIn(
    new ApiKeys(dataDir, realPorts).create({ name, tenant, role: 'runner', expiresAtMs: null }),
  );
const [key, otherKey] = [keyOf('default', 'web'), keyOf('acme', 'acme')];
const node = { threads: 1, log: { level: 'error' } } as const;
const tools = {
  version: () => 1,
  decline: () => Promise.reject(Object.assign(new TypeError('declined'), { amount: 5n })),
};
const RICH = { at: new Date(7), big: 2n ** 70n, map: new Map([[1, new Uint8Array([1, 2])]]) };
const OUT_OF_STOCK = {
  name: 'OutOfStock',
  message: 'no tea',
  until: new Date(5),
  cause: new RangeError('shelf 7'),
};
let app: App<typeof probe>;
let client: SkeinClient;

beforeAll(async () => {
  app = await connect({ dataDir, tools, node });
  client = new SkeinClient({ url: app.url, key });
  const folder = join(import.meta.dirname, 'probe-workflow.ts');
  valueIn(await new ControlClient(dataDir).post('/v1/skills', { folder }));
});
afterAll(async () => {
  await app.close();
  rmSync(dataDir, { recursive: true });
});

describe('a run', () => {
  it('takes and returns rich values, also after it has continued as new', async () => {
    expect(await (await app.start('probe', { value: RICH, rounds: 3 })).result()).toEqual(RICH);
    const run = await app.start('probe', { waits: true, rounds: 1 });
    expect(await run.update('add', RICH)).toEqual([1, RICH]);
    expect(await run.query('added', 1n)).toEqual([RICH, 1n]);
    await run.signal('go', RICH);
    expect(await run.result()).toEqual(RICH);
    expect(await run.status()).toMatchObject({ state: 'succeeded', output: RICH });
  });

  it('throws the errors of its workflow, handlers and tools', async () => {
    const failed = await app.start('probe', { throws: true });
    await expect(failed.result()).rejects.toMatchObject(OUT_OF_STOCK);
    const waiting = await app.start('probe', { waits: true });
    await expect(waiting.update('fail')).rejects.toMatchObject(OUT_OF_STOCK);
    const declined = await app.start('probe', { tool: 'decline' });
    await expect(declined.result()).rejects.toMatchObject({ name: 'TypeError', amount: 5n });
  });

  it('sees each request once if its response is lost, and finishes its clean-up', async () => {
    const { fetch } = globalThis;
    let posts = 0;
    const lossy = vi.spyOn(globalThis, 'fetch').mockImplementation(async (url, init) => {
      const response = await fetch(url, init);
      if (init?.method === 'POST' && posts++ % 2 === 0) throw new TypeError('fetch failed');
      return response;
    });
    onTestFinished(() => lossy.mockRestore());
    const run = await app.start('probe', { waits: true }, { labels: { test: 'lossy' } });
    await run.signal('add', 'a');
    expect(await run.update('add', 'b')).toEqual([2, 'b']);
    await run.cancel();
    await run.cancel();
    expect(posts).toBe(10);
    expect(await run.query('added')).toEqual(['a', 'b']);
    await run.signal('cleaned');
    await expect(run.result()).rejects.toMatchObject({ code: 'RUN_CANCELLED' });
    await run.cancel();
    expect((await client.list({ label: 'test=lossy' })).runs).toHaveLength(1);
  });

  it('is joined by its business key', async () => {
    const add = (value: bigint) =>
      app.start('probe', { waits: true }, { key: 'ada', signal: { name: 'add', value } });
    const [first, second] = [await add(1n), await add(2n)];
    expect(second.id).toBe(first.id);
    expect(await first.update('add', 3n)).toEqual([3, 3n]);
  });
});

describe("a caller's ID", () => {
  it.each(['order 12/3?a=%20#b', '注'.repeat(255), 'ab'.repeat(16), 'ab'.repeat(8), 'run-1'])(
    'starts one run for each tenant, and finds it on every route (%#)',
    async (id) => {
      await using replica = await connect({ url: app.url, key });
      await using other = await connect({ url: app.url, key: otherKey });
      const [first, repeat] = await Promise.all([
        app.start('probe', { value: 1 }, { id }),
        replica.start('probe', { value: 1 }, { id, labels: { release: '2' } }),
      ]);
      expect((await repeat.status()).id).toBe((await first.status()).id);
      await expect(other.run(id).result()).rejects.toMatchObject({ code: 'RUN_NOT_FOUND' });
      expect(await (await other.start('probe', { value: 2 }, { id })).result()).toBe(2);
      expect(await replica.run(id).result()).toBe(1);
      expect((await client.get(id)).callerId).toBe(id);
      for (const route of ['events', 'logs', 'trace', 'plan', 'receipt', 'calls']) {
        const headers = { authorization: `Bearer ${key}` };
        const response = await fetch(`${app.url}/v1/runs/${encodeURIComponent(id)}/${route}`, {
          headers,
        });
        expect(response.status, await response.text()).toBe(200);
      }
    },
  );

  it('names the run in commands, unless several tenants use it', async () => {
    const id = 'Zoë’s order, 1';
    const run = await app.start('probe', { waits: true, rounds: 2 }, { id });
    for (const args of [
      ['runs', 'update', id, 'add', '1'],
      ['runs', 'query', id, 'added'],
      ['runs', 'pause', id],
      ['runs', 'resume', id],
      ['runs', 'signal', id, 'go', '2'],
      ['runs', 'follow', id],
      ['runs', 'show', id],
      ['trace', id],
      ['logs', '--run', id],
      ['export', id, '-'],
    ])
      expect(await skeinInProcess(args, dataDir), args.join(' ')).toMatchObject({ code: 0 });
    expect(await run.result()).toBe(2);

    await using other = await connect({ url: app.url, key: otherKey });
    const twin = await (await other.start('probe', {}, { id })).status();
    expect((await skeinInProcess(['runs', 'cancel', id], dataDir)).stderr).toContain('2 tenants');
    const shown = await skeinInProcess(['runs', '--tenant', 'acme', id], dataDir);
    expect(shown.stdout).toContain(twin.id);
  });

  it('is refused for another input, and is not passed to a fork', async () => {
    const run = await app.start('probe', { tool: 'version' }, { id: 'taken' });
    await expect(app.start('probe', {}, { id: 'taken' })).rejects.toMatchObject({
      code: 'IDEMPOTENCY_KEY_REUSED',
      run: (await run.status()).id,
    });
    await run.result();
    const fork = await client.fork('taken', { from: 'version-1', mayRepeat: true });
    expect(fork.callerId).toBeUndefined();
  });
});

it('finds a run by labels of any text', async () => {
  const labels = {
    'sent to': 'Zoë <z@example.com>, a=b "c"\n${input.x}',
    empty: '',
    quoted: 'x,"team=a',
  };
  const run = await app.start('probe', {}, { labels });
  const filter = Object.entries(labels).map((pair) => pair.join('='));
  expect((await client.list({ labels: filter })).runs).toMatchObject([{ id: run.id, labels }]);
  expect((await client.list({ label: 'team=a' })).runs).toEqual([]);
  const flags = filter.flatMap((label) => ['--label', label]);
  expect((await skeinInProcess(['runs', ...flags], dataDir)).stdout).toContain(run.id);
});

it(
  'waits for more results than a gateway has requests, across a restart of the node',
  NIGHTLY,
  async () => {
    const numbers = Array.from({ length: 1_200 }, (_, at) => at);
    const runs = await Promise.all(numbers.map(() => app.start('probe', { waits: true })));
    const results = Promise.all(runs.map((run) => run.result()));
    await runs[0]?.status();
    await using _restarted = await connect({ dataDir, node, tools: { ...tools, added: () => 0 } });
    await Promise.all(runs.map((run, at) => run.signal('go', at)));
    expect(await results).toEqual(numbers);
  },
);

it('shares the node of a directory, which calls the newest tools', async () => {
  for (const version of [2, 3]) {
    await using reloaded = await connect({ dataDir, node, tools: { version: () => version } });
    expect(reloaded.url).toBe(app.url);
    expect(await (await app.start('probe', { tool: 'version' })).result()).toBe(version);
  }
});

it('ends a wait on an abort and on close, and leaves the run alone', async () => {
  const replica = await connect({ url: app.url, key });
  const run = await replica.start('probe', { waits: true });
  const signal = AbortSignal.timeout(1);
  await expect(run.result({ signal })).rejects.toMatchObject({ name: 'TimeoutError' });
  const waiting = run.result().catch((thrown) => thrown);
  const sent = run.signal('add', 1);
  await replica.close();
  await sent;
  expect(await waiting).toMatchObject({ code: 'APP_CLOSED' });
  await expect(run.status()).rejects.toMatchObject({ code: 'APP_CLOSED' });
  await until('it is suspended', async () => (await client.get(run.id)).state === 'waiting');
});

it('lets an embedded tool use the app while that closes', async () => {
  const [called, closing] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const version = async () => {
    called.resolve();
    await closing.promise;
    await own.run('closing').status();
    return (await own.run('closing').status()).callerId;
  };
  const own = await connect({ dataDir, node, tools: { version } });
  await own.start('probe', { tool: 'version' }, { id: 'closing' });
  await called.promise;
  await Promise.all([own.close(), closing.resolve()]);
  expect(await app.run('closing').result()).toBe('closing');
});

it('refuses an unknown key', async () => {
  await expect(connect({ url: app.url, key: 'wrong' })).rejects.toMatchObject({
    code: 'API_KEY_REFUSED',
  });
});
