/** Run lists, statistics and schedules through the HTTP API, on a standalone node, a cluster and a group. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { RUN_SEARCH_OPERATIONS } from '../../../api/http/run-search.ts';
import { SCHEDULE_OPERATIONS } from '../../../api/http/schedules.ts';
import { checker, valueIn } from '../../../contracts/index.ts';
import { type ListedRunView, SkeinClient } from '../../../entry/client.ts';
import { startNode } from '../../../entry/start.ts';
import type { Schedule, Schedules } from '../../../runs/index.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { NatsNodes } from '../../support/nats-nodes.ts';
import { freePort } from '../../support/ports.ts';
import { greet, serveNode, startWaiting } from '../../support/run-gateway.ts';
import { dataDir as commandDataDir, skein, startSkeinUp } from '../../support/skein-command.ts';
import { NIGHTLY } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const yearly = (tenant: string): Schedule => ({
  cron: '0 0 29 2 *',
  timeZone: 'Europe/Vienna',
  overlap: 'skip',
  catchUpMs: 0,
  request: { target: { kind: 'skill', skill: 'hello' }, input: { name: 'Ada' }, tenant },
});
const schedules: Schedules = new Map([
  ['leap', yearly('cron')],
  ['foreign', yearly('limited')],
]);
const NO_RUNS = { running: 0, waiting: 0, paused: 0, succeeded: 0, failed: 0, cancelled: 0 };

function expectAnswerOf(id: string, answer: unknown): void {
  const operation = [...RUN_SEARCH_OPERATIONS, ...SCHEDULE_OPERATIONS].find(
    (each) => each.id === id,
  );
  const check = checker(operation?.answer ?? expect.unreachable(id));
  expect(check(answer)).toMatchObject({ ok: true });
}

/** Reads a list in pages of two, each from the next client. */
async function paged(clients: readonly SkeinClient[], filter: Parameters<SkeinClient['list']>[0]) {
  const runs: ListedRunView[] = [];
  for (let page = 0, cursor: string | undefined; page === 0 || cursor; page++) {
    const found = await clients[page % clients.length]?.list({ ...filter, cursor, limit: 2 });
    runs.push(...(found?.runs ?? []));
    cursor = found?.next ?? undefined;
  }
  return runs;
}

async function expectOrders(clients: readonly SkeinClient[], count: number): Promise<void> {
  const newest = await paged(clients, {});
  expect(new Set(newest.map(({ id }) => id)).size).toBe(count);
  expect(await paged(clients, { order: 'oldest' })).toEqual(newest.toReversed());
  const slowest = await paged(clients, { order: 'slowest' });
  expect(new Set(slowest)).toEqual(new Set(newest));
  const times = slowest.map(({ elapsedMs }) => elapsedMs ?? -1);
  expect(times).toEqual(times.toSorted((a, b) => b - a));
}

describe('a standalone node', () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'skein-search-'));
  let node: SkeinNode;
  let api: Awaited<ReturnType<typeof serveNode>>;
  let ada: SkeinClient;
  beforeAll(async () => {
    writeFileSync(join(dataDir, 'tenants.yaml'), 'tenants:\n  limited: { skills: [signal] }\n');
    node = valueIn(await startNode({ dataDir, threads: 1, schedules }));
    api = await serveNode(node, dataDir);
    ada = api.clientOf('ada');
    await greet(ada, 'a', { team: 'a', env: 'prod' });
    await greet(ada, 'b', { team: 'a', env: 'test' });
    await greet(ada, '', { team: 'b', env: 'prod' });
    for (const team of ['a', 'b', 'c']) await startWaiting(ada, { team });
    await ada.cancel(await startWaiting(ada));
    await greet(api.clientOf('eve'), 'e', { team: 'a' });
  });
  afterAll(async () => {
    await api[Symbol.asyncDispose]();
    await node.close();
    rmSync(dataDir, { recursive: true });
  });

  it("counts only the caller's runs, in total and in buckets", async () => {
    const since = new Date(Date.now() - 3_600_000).toISOString();
    const found = await api.clientOf('ada', 'reader').statistics({ since, bucketMs: 1_500_000 });
    expectAnswerOf('getRunStatistics', found);
    expect(found.total).toMatchObject({
      runs: 7,
      states: { ...NO_RUNS, succeeded: 2, failed: 1, waiting: 3, cancelled: 1 },
      codes: { INPUT_INVALID: 1 },
    });
    expect(found.buckets.map(({ runs }) => runs)).toEqual([0, 0, 7]);
    expect(found.buckets[0]).toEqual({
      since,
      runs: 0,
      states: NO_RUNS,
      codes: {},
      latencyMs: null,
    });
    const [slowest] = (await ada.list({ order: 'slowest', withoutCancelled: true })).runs;
    expect((found.total.latencyMs?.p99 ?? 0) / (slowest?.elapsedMs ?? 0)).toBeCloseTo(1, 1);
    expect((await api.clientOf('eve').statistics()).total.runs).toBe(1);
    expect((await api.clientOf('bob', 'operator').statistics()).total.runs).toBe(0);
  });

  it('applies labels, times and states to lists and counts alike', async () => {
    const [, second, third] = (await ada.list({ order: 'oldest' })).runs;
    for (const [filter, count] of [
      [{ labels: ['team=a'] }, 3],
      [{ labels: ['team=a', 'env=prod'] }, 1],
      [{ label: 'team=b', labels: ['env=test'] }, 0],
      [{ since: second?.startedAt }, 6],
      [{ since: second?.startedAt, until: third?.startedAt }, 1],
      [{ idPrefix: second?.id.slice(0, 12) }, 1],
      [{ idPrefix: second?.id.slice(4, 12), state: 'failed' }, 0],
      [{ code: 'input_invalid' }, 1],
      [{ state: 'failed' }, 2],
      [{ state: 'failed', withoutCancelled: true }, 1],
    ] as const) {
      const counts = [
        (await paged([ada], filter)).length,
        (await ada.statistics(filter)).total.runs,
      ];
      expect(counts, JSON.stringify(filter)).toEqual([count, count]);
    }
    expect(second?.labels).toEqual({ team: 'a', env: 'test' });
    expectAnswerOf('listRuns', await ada.list());
  });

  it('finds runs by a prefix of any length, but not those of another tenant', async () => {
    const ids = (await ada.list()).runs.map(({ id }) => id);
    for (const length of [5, 7, 8, 20]) {
      const idPrefix = ids[0]?.slice(0, length) ?? '';
      const found = (await paged([ada], { idPrefix })).map(({ id }) => id);
      expect(found).toEqual(ids.filter((id) => id.startsWith(idPrefix)));
    }
    expect((await api.clientOf('eve').list({ idPrefix: ids[0] })).runs).toEqual([]);
  });

  it('breaks the figures down by plan, busiest first', async () => {
    expect(await ada.statistics()).not.toHaveProperty('plans');
    const found = await ada.statistics({ by: 'plan' });
    expectAnswerOf('getRunStatistics', found);
    expect(found.plans).toEqual([
      { plan: 'visits', ...(await ada.statistics({ plan: 'visits' })).total },
      { plan: 'greetings', ...(await ada.statistics({ plan: 'greetings' })).total },
    ]);
  });

  it('pages through every order', () => expectOrders([ada], 7));

  it('rejects bad times, buckets, labels and cursors', async () => {
    const since = '2020-01-01T00:00:00Z';
    const { next } = await ada.list({ order: 'slowest', limit: 1 });
    for (const [request, text] of [
      [() => ada.list({ since: 'yesterday' }), 'query/since'],
      [() => ada.list({ since: '2016-12-31T23:59:60Z' }), 'query/since'],
      [() => ada.list({ since, until: since }), 'a time after'],
      [() => ada.list({ idPrefix: 'run-' }), 'query/idPrefix'],
      [() => ada.statistics({ since, bucketMs: 60_000, by: 'plan' }), 'query/by'],
      [() => ada.list({ labels: ['team'] }), 'query/labels'],
      [() => ada.list({ cursor: next ?? '' }), 'a cursor for the order newest'],
      [() => ada.statistics({ bucketMs: 60_000 }), 'because `bucketMs` is given'],
      [() => ada.statistics({ since, bucketMs: 60_000 }), '1 to 500 buckets'],
    ] as const)
      await expect(request()).rejects.toMatchObject({
        code: 'ARGUMENT_INVALID',
        message: expect.stringContaining(text),
      });
    expect(await node.query({ kind: 'runs', order: 'fastest' as never })).toMatchObject({
      error: { code: 'ARGUMENT_INVALID' },
    });
  });

  it("pauses, resumes and runs only the tenant's own schedules", async () => {
    const [runner, reader] = [api.clientOf('cron'), api.clientOf('cron', 'reader')];
    const listed = await reader.schedules();
    expectAnswerOf('listSchedules', { schedules: listed, next: null });
    expect(listed).toMatchObject([{ name: 'leap', target: 'hello', isPaused: false, last: null }]);
    expect(await runner.pauseSchedule('leap')).toMatchObject({
      isPaused: true,
      nextAt: null,
    });
    expect((await runner.resumeSchedule('leap')).nextAt).toMatch(/-02-28T23:00:00/);
    const { last } = await runner.triggerSchedule('leap');
    expect(JSON.stringify(await reader.output(last?.run ?? ''))).toContain('Hello, Ada!');
    await expect(reader.pauseSchedule('leap')).rejects.toThrow('ROLE_MISSING');
    for (const name of ['foreign', 'missing'])
      await expect(runner.pauseSchedule(name)).rejects.toThrow('SCHEDULE_NOT_FOUND');
    const limited = api.clientOf('limited');
    await expect(limited.triggerSchedule('foreign')).rejects.toThrow('CAPABILITY_DENIED');
    expect(await limited.schedules()).toMatchObject([{ isPaused: false, last: null }]);
  });
});

withNats.describe('a cluster', () => {
  it(
    'gives the same lists, figures and schedules on nodes with separate data directories',
    NIGHTLY,
    async () => {
      await using nodes = await NatsNodes.open();
      const a = await nodes.start('a', { schedules });
      await using apiA = await serveNode(a, nodes.dataDir('a'));
      await using apiB = await serveNode(await nodes.start('b'), nodes.dataDir('b'));
      const c = await nodes.start('c');
      const clients = [apiA.clientOf('ada'), apiB.clientOf('ada')] as const;
      for (const client of clients) {
        await greet(client, 'x', { team: 'a' });
        await greet(client, '', { team: 'b' });
        await startWaiting(client, { team: 'a' });
      }
      await greet(apiB.clientOf('eve'), 'e', { team: 'a' });
      const target = { kind: 'skill', skill: 'hello' } as const;
      await c.execute({ target, tenant: 'ada', input: { name: 'c' }, labels: { team: 'a' } });
      const window = { since: new Date(Date.now() - 3_600_000).toISOString(), bucketMs: 1_500_000 };
      const figures = await clients[0].statistics(window);
      expect(figures.total.states).toEqual({ ...NO_RUNS, succeeded: 3, failed: 2, waiting: 2 });
      const own = valueIn(await a.query({ kind: 'run-statistics', tenant: 'ada', isHere: true }));
      expect(own[0]?.states.succeeded ?? 0).toBeLessThan(3);
      const expectSameEverywhere = async (): Promise<void> => {
        for (const client of clients) {
          expect(await client.statistics(window)).toEqual(figures);
          expect((await client.statistics({ labels: ['team=a'] })).total.runs).toBe(5);
          const { plans } = await client.statistics({ by: 'plan' });
          expect(plans?.map(({ runs }) => runs)).toEqual([4, 2, 1]);
          for (const { id } of (await client.list()).runs)
            expect((await client.list({ idPrefix: id.slice(0, 12) })).runs).toMatchObject([{ id }]);
        }
        expect(await paged(clients, { labels: ['team=a'] })).toHaveLength(5);
        await expectOrders(clients, 7);
      };
      await expectSameEverywhere();

      // No answer may miss or repeat a run while the partitions move.
      let isMoving = true;
      const moved = nodes
        .stop('c')
        .then(() => nodes.balanced())
        .finally(() => {
          isMoving = false;
        });
      while (isMoving) expect(await clients[1].statistics(window)).toEqual(figures);
      await moved;
      await expectSameEverywhere();

      const [first, second] = [apiA.clientOf('cron'), apiB.clientOf('cron')];
      await until('node b has the schedule', async () => (await second.schedules()).length === 1);
      await second.pauseSchedule('leap');
      expect(await first.schedules()).toMatchObject([{ name: 'leap', isPaused: true }]);
    },
  );

  it('answers for all nodes of a group', { timeout: 240_000 }, async () => {
    const data = commandDataDir();
    const key = (await skein(['keys', 'create', 'shop'], data.path)).stdout.trim();
    const file = join(data.path, 'schedules.yaml');
    writeFileSync(file, 'leap: { cron: "0 0 29 2 *", skill: hello, input: { name: Ada } }\n');
    const port = await freePort();
    const flags = ['--nodes', '2', '--threads', '1', '--http-port', `${port}`, '--schedules', file];
    const { up, ended } = await startSkeinUp(data.path, flags);
    onTestFinished(async () => {
      up.kill('SIGINT');
      await ended;
      data.remove();
    });
    const client = new SkeinClient({ url: `http://127.0.0.1:${port}`, key });
    await until('the schedule is listed', () =>
      client.schedules().then(
        ([first]) => first,
        () => undefined,
      ),
    );
    await Promise.all(['a', 'b', 'c', ''].map((name) => greet(client, name)));
    const { last } = await client.triggerSchedule('leap');
    await client.output(last?.run ?? '');
    expect((await client.statistics()).total.states).toEqual({
      ...NO_RUNS,
      succeeded: 4,
      failed: 1,
    });
    expect(await paged([client], { labels: ['schedule=leap'] })).toMatchObject([{ id: last?.run }]);
    await expectOrders([client], 5);
  });
});
