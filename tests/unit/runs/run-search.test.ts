/** Lists and statistics agree with a plain computation over all runs, also while the runs change. */
import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { type RunId, valueIn } from '../../../contracts/index.ts';
import { type CatalogRow, encodeRow } from '../../../runs/cluster/catalog-row.ts';
import { RunCatalog } from '../../../runs/cluster/run-catalog.ts';
import {
  percentileOf,
  type RunFilter,
  RunIndex,
  type RunSelection,
  type RunSummary,
  type RunTable,
  sumTotals,
} from '../../../runs/index.ts';
import { memoryJournal } from '../../../store/index.ts';

const START_MS = 1_800_000_000_000;
const timers = { immediate: (callback: () => void) => void setImmediate(callback) };

/** Three runs share each start time, and execution times repeat, so every order has ties. */
function rowAt(at: number): CatalogRow {
  const started = START_MS + Math.floor(at / 3) * 700.5;
  const code = at % 31 === 0 ? 'RUN_CANCELLED' : at % 10 === 0 ? 'SKILL_FAILED' : null;
  const isOpen = code === null && at % 53 === 0;
  return {
    correlation: `c${at}`,
    tenant: at % 11 === 0 ? 'eve' : 'ada',
    node: 'n',
    plan: at % 7 === 0 ? 'refunds' : 'orders',
    skills: '[]',
    labels: JSON.stringify([`team=${at % 4}`, `customer=${at % 97}`]),
    started,
    state: isOpen ? 'waiting' : code ? 'failed' : 'succeeded',
    code,
    elapsed: isOpen ? null : 1 + ((at * 7_919) % 5_003) / 2,
    wake: null,
    changed: started,
    imported: 0,
    length: 1,
    last: started,
    pinned: 0,
    approvals: 0,
  };
}

/** Returns a catalog of two partitions, each with more runs than fit one slice. */
function seeded() {
  const rows = new Map<string, CatalogRow>();
  const held = new Set([0, 1]);
  const partitionOf = (run: string): number => Number(run.slice(1)) % 2;
  const catalog = new RunCatalog({
    file: undefined,
    timers,
    partitionOf,
    isHeld: (partition) => held.has(partition),
    held: () => [...held].map((partition) => [partition, true]),
    onReset: (reason) => expect.unreachable(reason),
  });
  const put = (at: number, changes: Partial<CatalogRow> | null = {}): void => {
    const [run, row] = [`r${at}`, changes && { ...rowAt(at), ...changes }];
    if (row) rows.set(run, row);
    else rows.delete(run);
    catalog.put(partitionOf(run), run, row && encodeRow(row), undefined);
  };
  for (let at = 0; at < 10_000; at++) put(at);
  const matching = ({ sinceMs = 0, untilMs = Infinity, labels = [], ...filter }: RunSelection) =>
    [...rows].filter(
      ([run, row]) =>
        held.has(partitionOf(run)) &&
        row.started >= sinceMs &&
        row.started < untilMs &&
        row.tenant === (filter.tenant ?? row.tenant) &&
        row.state === (filter.state ?? row.state) &&
        row.plan.includes(filter.plan?.replaceAll('*', '') ?? '') &&
        !(filter.withoutCancelled && row.code === 'RUN_CANCELLED') &&
        labels.every((label) => JSON.parse(row.labels).includes(label)),
    );
  const statesOf = (selection: RunSelection): Record<string, number> => {
    const groups = Map.groupBy(matching(selection), ([, { state, code }]) =>
      code === 'RUN_CANCELLED' ? 'cancelled' : state,
    );
    return Object.fromEntries([...groups].map(([state, runs]) => [state, runs.length]));
  };
  return { catalog, held, put, matching, statesOf };
}

const totalOf = async (table: RunTable, selection: RunSelection) =>
  sumTotals(valueIn(await table.statistics(selection)));

const { catalog, matching, statesOf } = seeded();
const RANGE = { sinceMs: START_MS + 100 * 700.5, untilMs: START_MS + 3_000 * 700.5 };
const SELECTIONS: readonly RunSelection[] = [
  { tenant: 'ada' },
  { tenant: 'ada', state: 'failed', withoutCancelled: true, ...RANGE },
  { labels: ['team=1', 'customer=5'] },
  { plan: '*fund*', ...RANGE },
];

it.each([
  ['ref*', ['refunds']],
  ['*ders', ['orders']],
  ['r*s', ['refunds']],
  ['fund*', []],
  ['?rd*', []],
  ['[o]rd*', []],
])('the workflow pattern %s selects %j', async (plan, names) => {
  const runs = valueIn(await catalog.search({ plan, limit: 50 }));
  expect([...new Set(runs.map((run) => run.plan))]).toEqual(names);
});

it.each(SELECTIONS)('pages through all runs of %j in each order', async (selection) => {
  const oldest = matching(selection).sort(
    ([a, one], [b, other]) => one.started - other.started || (a < b ? -1 : 1),
  );
  const newest = oldest.toReversed();
  const slowest = newest.toSorted(([, a], [, b]) => (b.elapsed ?? -1) - (a.elapsed ?? -1));
  expect(oldest.length).toBeGreaterThan(20);
  for (const [order, expected] of Object.entries({ oldest, newest, slowest })) {
    const seen: RunSummary[] = [];
    const limit = Math.ceil(expected.length / 7);
    for (let page = 0; page < 8; page++) {
      const filter = { ...selection, order, limit, after: seen.at(-1) } as RunFilter;
      seen.push(...valueIn(await catalog.search(filter)));
    }
    expect(
      seen.map(({ runId }) => runId),
      order,
    ).toEqual(expected.map(([run]) => run));
  }
});

it.each(SELECTIONS)('counts the runs of %j, with percentiles within 2%%', async (selection) => {
  const total = await totalOf(catalog, selection);
  expect(total.states).toEqual(statesOf(selection));
  expect(total.codes.SKILL_FAILED).toBe(total.states.failed);
  const times = matching({ ...selection, withoutCancelled: true })
    .flatMap(([, { elapsed }]) => elapsed ?? [])
    .sort((a, b) => a - b);
  for (const percent of [1, 50, 95, 99, 100]) {
    const exact = times[Math.ceil((times.length * percent) / 100) - 1] ?? 0;
    expect(Math.abs((percentileOf(total, percent) ?? 0) / exact - 1)).toBeLessThan(0.02);
  }
});

it('puts each run into the bucket of its start time, and ends the last bucket with the range', async () => {
  const bucketMs = 700_500;
  const buckets = valueIn(await catalog.statistics({ ...RANGE, bucketMs }));
  const [first, second, third] = [0, 1, 2].map((at) => RANGE.sinceMs + at * bucketMs);
  expect(buckets.map(({ states }) => states)).toEqual([
    statesOf({ sinceMs: first, untilMs: second }),
    statesOf({ sinceMs: second, untilMs: third }),
    statesOf({ sinceMs: third, untilMs: RANGE.untilMs }),
  ]);
});

it('follows runs that start, change or are deleted, and partitions that leave', async () => {
  const table = seeded();
  const slowest = async () =>
    valueIn(await table.catalog.search({ order: 'slowest', limit: 1 }))[0]?.runId;
  for (const change of [
    () => undefined,
    () => table.put(20_000),
    () => table.put(10, { state: 'succeeded', code: null, elapsed: 1e6 }),
    () => table.put(5_000, null),
    () => table.put(21, { started: START_MS + 2_000_000 }),
  ]) {
    change();
    expect((await totalOf(table.catalog, {})).states).toEqual(table.statesOf({}));
  }
  expect(await slowest()).toBe('r10');
  table.held.delete(0);
  expect((await totalOf(table.catalog, {})).states).toEqual(table.statesOf({}));
  expect(await slowest()).not.toBe('r10');
});

it('yields to the event loop during a first count, and reads nothing for a repeated one', async () => {
  const table = seeded();
  const turnsDuringCount = async (): Promise<number> => {
    let turns = 0;
    table.catalog.pause = async () => void turns++;
    await totalOf(table.catalog, { tenant: 'ada' });
    return turns;
  };
  expect(await turnsDuringCount()).toBeGreaterThan(2);
  expect(await turnsDuringCount()).toBe(0);
});

it("follows a standalone node's journal, and matches only whole labels", async () => {
  const journal = memoryJournal(simulatedTime());
  const index = new RunIndex(journal, { ...timers, after: simulatedTime().timers.after });
  const begin = async (run: string, labels: Record<string, string>) => {
    const body = { correlationId: run, tenant: 't', node: 'n', plan: 'p', skills: [], labels };
    valueIn(await journal.append(`run/${run}`, [{ type: 'run.started', body }]));
  };
  const states = async () => (await totalOf(index, { labels: ['team=a'] })).states;
  await begin('first', { team: 'a' });
  expect(await states()).toEqual({ running: 1 });
  await begin('second', { note: 'x', team: 'a' });
  await begin('longer', { team: 'ab', steam: 'a' });
  await begin('quoted', { 'x,"team': 'a' });
  const outcome = { ok: true, value: null, elapsedMs: 0 };
  valueIn(await journal.append('run/first', [{ type: 'run.completed', body: { outcome } }]));
  expect(await states()).toEqual({ running: 1, succeeded: 1 });
  index.drop(['second' as RunId]);
  expect(await states()).toEqual({ succeeded: 1 });
});

it('finds the newest continuation of a chain at once, and writes no batch of other changes for that', async () => {
  const { catalog, put } = seeded();
  const first = 'run-0123456789abcdef';
  const newest = async () => valueIn(await catalog.newestInChain(first))?.runId;
  const written = () => catalog.database.prepare('SELECT total_changes() AS count').get().count;
  expect(await newest()).toBeUndefined();
  const before = written();
  put(10_000);
  expect(await newest()).toBeUndefined();
  expect(written()).toBe(before);

  put(10_001, { labels: JSON.stringify([`skein/first=${first}`]) });
  expect(await newest()).toBe('r10001');
  put(10_001, null);
  expect(await newest()).toBeUndefined();
});
