/** The storage of actors' partitions: snapshots, takeover, lost data, and the files of a node. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join as pathOf } from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { defineVirtualActor, type VirtualActors } from '../../../cluster/index.ts';
import { type Result, valueIn } from '../../../contracts/index.ts';
import { codeIn } from '../../conformance/journal-suite.ts';
import { blockOnFsync } from '../../support/blocking-fsync.ts';
import {
  answer,
  errorOf,
  PATIENT,
  times,
  type WorldOptions,
  world,
} from '../../support/virtual-world.ts';

const folder = fs.mkdtempSync(pathOf(tmpdir(), 'skein-actor-partitions-'));
afterAll(() => fs.rmSync(folder, { recursive: true, force: true }));
const newDirectory = () => fs.mkdtempSync(pathOf(folder, 'node-'));

const box = defineVirtualActor({
  kind: 'box',
  initial: () => ({}),
  receive: {
    set: (_state, value: string | null, ctx) =>
      value === null ? ctx.erase() : ctx.storage?.put('v', value),
    get: (_state, _: undefined, ctx) => ctx.storage?.get('v') ?? null,
  },
});
const LOG = 'actors.box.0';
type Host = { actors: VirtualActors };

async function boxes(options: WorldOptions = {}) {
  const made = await world({ partitions: 1, snapshotBytes: 8_000, ...options });
  valueIn(await made.run(made.actors.register(box)));
  const model = new Map<string, string | null>();
  const random = seededRandom('boxes');
  const set = async ({ actors }: Host, entries: [string, string | null][]) => {
    const asks = entries.map(([key, value]) => actors.get(box, key).ask('set', value, PATIENT));
    (await made.run(Promise.all(asks))).map(answer);
    for (const [key, value] of entries) model.set(key, value);
  };
  const textOf = (bytes: number) => Buffer.from(random.bytes(bytes)).toString('hex');
  /** Each round is one record. Some are too large to be inline. */
  const churn = async (host: Host, rounds: number, keys = 200) => {
    for (let round = 0; round < rounds; round++) {
      const entry = (): [string, string | null] => [
        `k${Math.floor(random.next() * keys)}`,
        random.next() < 0.1 ? null : textOf(Math.ceil(random.next() ** 3 * 1_500)),
      ];
      await set(host, times(4, entry));
    }
  };
  const read = async ({ actors }: Host) => {
    const get = async (key: string) =>
      [key, answer(await actors.get(box, key).ask('get', undefined, PATIENT))] as const;
    return new Map(await made.run(Promise.all([...model.keys()].map(get))));
  };
  return { ...made, model, set, churn, read, textOf };
}

describe('a partition in a cluster', () => {
  it.each([
    ['streams', {}],
    ['a shared state', { openLogs: undefined }],
  ])(
    'in %s keeps every change through snapshots, and takeovers with and without a cache',
    async (_, options) => {
      const made = await boxes(options);
      const { churn, read, model, join, kill } = made;
      const dataDir = newDirectory();
      let owner: Awaited<ReturnType<typeof join>> = made;
      for (let at = 2; at < 6; at++) {
        await churn(owner, 15);
        // The cache in `dataDir` is reopened after it has missed the changes of one owner.
        if (at % 2) await made.run(owner.actors.handOverAll());
        kill(owner);
        owner = await join(`n-${at}`, [box], at % 2 ? {} : { dataDir });
        expect(await read(owner)).toEqual(model);
      }
    },
  );

  it('has a short log, and frees the space of overwritten and erased data', async () => {
    const made = await boxes();
    const { churn, set, model, server, time } = made;
    await churn(made, 120, 50);
    const live = [...model.values()].join('').length;
    expect(server.logs.partitions.usage().bytes).toBeLessThan(20_000);
    expect(server.logs.data.usage().bytes).toBeLessThan(2.5 * live);
    await set(
      made,
      [...model.keys()].map((key) => [key, null]),
    );
    await time.advance(700_000);
    expect(server.logs.data.names()).toEqual([]);
  });

  it('deletes what a dead owner had uploaded but not recorded, and nothing else', async () => {
    let onUpload = null;
    const made = await boxes({
      logs: (logs) => {
        const append = async (name, ...rest) => {
          const appended = await logs.data.append(name, ...rest);
          return onUpload?.(name) ?? appended;
        };
        return { ...logs, data: { ...logs.data, append } };
      },
    });
    const { actors, churn, read, model, join, kill, server, time, textOf } = made;
    await churn(made, 30);
    const uploaded = Promise.withResolvers();
    onUpload = (name) => new Promise(() => uploaded.resolve(name));
    void actors.get(box, 'unrecorded').ask('set', textOf(4_000));
    const orphan = await made.run(uploaded.promise);
    onUpload = null;
    kill(made);
    const second = await join('n-2', [box]);
    await time.advance(170_000);
    expect(server.logs.data.names()).toContain(orphan);
    await time.advance(20_000);
    await churn(second, 10);
    expect(server.logs.data.names()).not.toContain(orphan);
    kill(second);
    expect(await read(await join('n-3', [box]))).toEqual(model);
  });

  it('is taken over without loading what its successor has preloaded', async () => {
    let loadedBytes = 0;
    const made = await boxes({
      handOverAfterMs: 1e9,
      logs: (logs) => ({
        ...logs,
        data: {
          ...logs.data,
          last: async (name) => {
            const found = await logs.data.last(name);
            loadedBytes += (found.ok && found.value?.bytes?.length) || 0;
            return found;
          },
        },
      }),
    });
    const { set, read, model, join, kill, time, textOf } = made;
    await set(
      made,
      times(150, (at) => [`k${at}`, textOf(8_000)]),
    );
    const second = await join('n-2', [box]);
    await time.advance(11_000);
    expect(loadedBytes).toBeGreaterThan(1_200_000);
    loadedBytes = 0;
    kill(made);
    expect(await read(second)).toEqual(model);
    expect(loadedBytes).toBeLessThan(400_000);
  });

  it.each([
    ['its latest records', 'partitions', 3],
    ['its whole log', 'partitions', 1e6],
    ['its latest objects', 'data', 3],
    ['all its objects', 'data', 1e6],
  ] as const)(
    'is restored from the cache of its owner when NATS loses %s',
    async (_, stream, appends) => {
      const made = await boxes();
      const { churn, read, model, join, kill, server, time } = made;
      await churn(made, 20);
      server.setDown(true);
      server.logs[stream].rollBack(appends);
      await time.advance(500);
      server.setDown(false);
      await time.advance(8_000);
      kill(made);
      expect(await read(await join('n-2', [box]))).toEqual(model);
    },
  );

  it('falls back on its previous snapshot when the latest is lost together with its owner', async () => {
    const made = await boxes();
    const { set, read, model, join, kill, server } = made;
    for (let at = 0; at < 30; at++) await set(made, [[`k${at}`, `v${at}`]]);
    kill(made);
    server.logs.data.rollBack(1);
    expect(await read(await join('n-2', [box]))).toEqual(model);
  });

  it('reports a loss that nobody can restore, and then continues', async () => {
    const made = await boxes();
    const { churn, read, join, kill, server } = made;
    await churn(made, 20);
    kill(made);
    server.logs.data.rollBack(1e6);
    const second = await join('n-2', [box]);
    await read(second);
    expect(
      second.lines.filter(({ level }) => level === 'error').map(({ message }) => message),
    ).toEqual(['NATS has lost actor data that this node cannot restore']);
  });

  it('keeps the changes that are still in the log when both snapshots are lost', async () => {
    const made = await boxes();
    const { set, read, join, kill, server } = made;
    for (let at = 0; at < 30; at++) await set(made, [[`k${at}`, `v${at}`]]);
    kill(made);
    server.logs.data.rollBack(1e6);
    const logged = [];
    for (let next = server.logs.partitions.next(LOG, 0); next;) {
      logged.push(...(Buffer.from(next.bytes).toString().match(/v\d+/g) ?? []));
      next = server.logs.partitions.next(LOG, next.sequence);
    }
    const found = [...(await read(await join('n-2', [box]))).values()];
    expect(logged.length).toBeGreaterThan(0);
    expect(found.filter((value) => value !== null)).toEqual(logged);
  });

  it.each([
    ['during an election if the state cannot lose writes', false, 0, 2_000],
    ['only after an election if the state can lose writes', true, 5_500, 8_000],
  ])('of a dead node becomes free %s', async (_, isStateForgetful, leastMs, mostMs) => {
    const made = await boxes({ terms: { isStateForgetful }, handOverAfterMs: 1e9 });
    const { set, read, model, join, kill, server, time } = made;
    await set(made, [['k', 'v']]);
    const second = await join('n-2', [box]);
    await join('n-3', [box]);
    await time.advance(10_000);
    kill(made);
    // Silence counts from when the others see the last renewal.
    await time.advance(100);
    server.setDown(true);
    await time.advance(6_000);
    server.setDown(false);
    const electedAtMs = time.clock.monotonicMs();
    expect(await read(second)).toEqual(model);
    const waitedMs = time.clock.monotonicMs() - electedAtMs;
    expect(waitedMs).toBeGreaterThanOrEqual(leastMs);
    expect(waitedMs).toBeLessThan(mostMs);
  });

  it('discards a cache with changes that the log has lost and another owner has continued without', async () => {
    const dataDir = newDirectory();
    const made = await boxes({ snapshotBytes: 1e6 });
    const { set, read, model, join, kill, server, run } = made;
    kill(made);
    const second = await join('n-2', [box], { dataDir });
    await set(second, [['kept', 'a']]);
    await set(second, [['lost', 'b']]);
    await run(second.actors.handOverAll());
    kill(second);
    const last = server.logs.partitions.last(LOG)?.sequence;
    server.logs.partitions.delete(LOG, (sequence) => sequence === last);
    model.set('lost', null);
    const third = await join('n-3', [box]);
    await set(third, [['later', 'c']]);
    kill(third);
    expect(await read(await join('n-2', [box], { dataDir }))).toEqual(model);
  });

  it('sends its successor nothing while it is idle', async () => {
    let records = 0;
    const counted = <T>(found: Result<T>) => {
      if (found.ok && found.value) records++;
      return found;
    };
    const made = await boxes({
      handOverAfterMs: 1e9,
      logs: ({ partitions, ...logs }) => ({
        ...logs,
        partitions: {
          ...partitions,
          last: (name) => partitions.last(name).then(counted),
          next: (name, after) => partitions.next(name, after).then(counted),
        },
      }),
    });
    await made.churn(made, 10);
    await made.join('n-2', [box]);
    await made.time.advance(25_000);
    const before = records;
    await made.time.advance(25_000);
    expect([before > 0, records]).toEqual([true, before]);
  });

  it('is never restored from the cache of another cluster', async () => {
    const dataDir = newDirectory();
    const other = await boxes({ dataDir, clusterId: 'other' });
    await other.set(other, [['k', 'foreign']]);
    await other.run(other.actors.handOverAll());
    const made = await boxes({ dataDir, clusterId: 'own' });
    expect(answer(await made.run(made.actors.get(box, 'k').ask('get')))).toBeNull();
  });

  it('does not rewrite large values because many small ones were deleted', async () => {
    const made = await boxes();
    const { set, server, textOf, time } = made;
    await set(made, [['large', textOf(200_000)]]);
    await time.advance(100);
    const [first] = server.logs.data.names().slice(-1);
    for (let at = 0; at < 30; at++) await set(made, [[`k${at >> 1}`, at % 2 ? null : 'v']]);
    expect(server.logs.data.names()).toContain(first);
  });

  it('names the reason when its storage is full, and continues once there is room', async () => {
    const made = await boxes();
    const { set, read, model, server, run, actors, textOf } = made;
    await set(made, [['k', 'a']]);
    server.logs.data.maxBytes = 0;
    expect(await run(actors.get(box, 'k').ask('set', textOf(9_000), PATIENT))).toMatchObject({
      error: { code: 'STATE_UNAVAILABLE', details: { reason: 'maximum bytes exceeded' } },
    });
    expect(await read(made)).toEqual(model);
    server.logs.data.maxBytes = 1e9;
    await set(made, [['k', textOf(9_000)]]);
  });
});

it('damage to the cache of a member is an outage, which ends when the rows are rebuilt', async () => {
  const dataDir = newDirectory();
  const made = await boxes({ dataDir });
  const { set, read, model, join, kill, run, time } = made;
  await set(made, [['a', 'first value']]);
  await run(made.actors.handOverAll());
  kill(made);
  const file = pathOf(dataDir, 'actor-partitions.db');
  const bytes = fs.readFileSync(file);
  bytes.write('F', bytes.indexOf('first value'));
  fs.writeFileSync(file, bytes);
  const again = await join('n-1', [box]);
  expect(await run(again.actors.get(box, 'a').ask('get'))).toMatchObject({
    error: { code: 'JOURNAL_UNAVAILABLE' },
  });
  await time.advance(5_000);
  expect(await read(again)).toEqual(model);
});

describe('the file of a standalone node', () => {
  beforeEach(blockOnFsync);

  async function stored() {
    const dataDir = newDirectory();
    const made = await boxes({ isStandalone: true, dataDir });
    await made.set(made, [
      ['a', 'first value'],
      ['b', 'second value'],
    ]);
    await made.run(made.actors.handOverAll());
    made.kill(made);
    return { ...made, file: pathOf(dataDir, 'actors.db') };
  }

  it('moves into the cluster that the node joins, whose own actors win', async () => {
    const { set, read, model, join, file, time } = await stored();
    const member = await join('n-2', [box], { isStandalone: false, dataDir: undefined });
    await set(member, [['b', 'from the cluster']]);
    await join('n-1', [box], { isStandalone: false });
    await time.advance(2_000);
    expect(await read(member)).toEqual(model);
    expect([fs.existsSync(file), fs.existsSync(`${file}.moved`)]).toEqual([false, true]);
  });

  it('never yields a changed value, and keeps the other rows when it is recovered', async () => {
    const { read, model, join, kill, file, run } = await stored();
    const bytes = fs.readFileSync(file);
    bytes.write('F', bytes.indexOf('first value'));
    fs.writeFileSync(file, bytes);
    const again = await join('n-1', [box]);
    expect(errorOf(await run(again.actors.get(box, 'a').ask('get')))).toBe(
      'unknown JOURNAL_CORRUPT',
    );
    await run(again.actors.handOverAll());
    kill(again);
    expect(await read(await join('n-1', [box], { recovers: true }))).toEqual(model.set('a', null));
    expect(fs.existsSync(`${file}.damaged-1`)).toBe(true);
  });

  it('is refused, and left as it is, when it is not a database', async () => {
    const { join, file, run } = await stored();
    fs.writeFileSync(file, 'x'.repeat(5_000));
    expect(codeIn(await run((await join('n-1', [])).actors.register(box)))).toBe('JOURNAL_CORRUPT');
    expect(fs.readFileSync(file, 'utf8')).toBe('x'.repeat(5_000));
  });
});
