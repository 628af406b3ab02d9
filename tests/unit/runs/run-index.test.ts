/** The run index follows the journal, whatever happens to its own file. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, it, vi } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import type { JournalEvent } from '../../../contracts/index.ts';
import { newestRuns, sumCounts, withoutStaleMatches } from '../../../runs/cluster/merge-results.ts';
import { RunIndex } from '../../../runs/history/run-index.ts';
import type { RunFilter, RunSummary } from '../../../runs/history/run-summary.ts';
import { memoryJournal } from '../../../store/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { runOn } from '../../support/virtual-run.ts';

it('answers queries while its file is not writable, as on a full disk', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-index-'));
  const time = simulatedTime();
  const journal = memoryJournal(time);
  const index = new RunIndex(journal, time.timers, join(folder, 'runs.db'));
  const begin = async (run: string) => {
    const body = { correlationId: run, tenant: 't', node: 'n', plan: 'p', skills: [] };
    valueIn(await journal.append(`run/${run}`, [{ type: 'run.started', body }]));
  };
  const known = async () => valueIn(await index.search({ limit: 9 })).map(({ runId }) => runId);
  await begin('one');
  expect(await known()).toEqual(['one']);
  const other = new DatabaseSync(join(folder, 'runs.db'));
  other.exec('BEGIN IMMEDIATE');
  await begin('two');
  expect((await known()).sort()).toEqual(['one', 'two']);
  other.close();
  index.close();
  rmSync(folder, { recursive: true });
});

it.for([0, 1, 2, 3, 4, 5, 6, 7, 8])(
  'finds a run that was written %i microtasks after another query had begun',
  async (microtasks) => {
    const time = simulatedTime();
    const journal = memoryJournal(time);
    const index = new RunIndex(journal, time.timers);
    await index.unfinished();
    const earlier = index.unfinished();
    for (let count = 0; count < microtasks; count++) await undefined;
    const body = { correlationId: 'one', tenant: 't', node: 'n', plan: 'p', skills: [] };
    valueIn(await journal.append('run/one', [{ type: 'run.started', body }]));
    expect(valueIn(await index.unfinished())).toEqual(['one']);
    await earlier;
  },
);

it('finds the runs that started in a time range, excluding its end', async () => {
  const time = simulatedTime();
  const journal = memoryJournal(time);
  const index = new RunIndex(journal, time.timers);
  const firstMs = time.clock.wallMs();
  for (const run of ['one', 'two', 'three']) {
    const body = { correlationId: run, tenant: 't', node: 'n', plan: 'p', skills: [] };
    valueIn(await journal.append(`run/${run}`, [{ type: 'run.started', body }]));
    await time.advance(1_000);
  }
  const found = valueIn(
    await index.search({ sinceMs: firstMs + 1_000, untilMs: firstMs + 2_000, limit: 9 }),
  );
  expect(found.map(({ runId }) => runId)).toEqual(['two']);
  index.close();
});

it("counts a run's outcome once per cluster, and filters by its newest copy", async () => {
  const time = simulatedTime();
  const nodes = [memoryJournal(time), memoryJournal(time)].map((journal) => ({
    journal,
    index: new RunIndex(journal, time.timers),
  }));
  const [standIn, owner] = nodes as [(typeof nodes)[0], (typeof nodes)[0]];
  const started = { correlationId: 'c', tenant: 't', node: 'n', plan: 'p', skills: [] };
  const failed = { outcome: { ok: false, error: { code: 'EFFECT_UNKNOWN' }, elapsedMs: 1 } };
  const events = [
    { type: 'run.started', body: started },
    { type: 'run.completed', body: failed },
  ];
  valueIn(await standIn.journal.append('run/one', events));
  const replicated = events.map(({ type, body }) => ({ type, body: { atMs: 1, ...body } }));
  valueIn(await owner.journal.append('run/one', replicated));
  const ends = async () =>
    sumCounts(await Promise.all(nodes.map(async ({ index }) => valueIn(await index.ends(0)))));
  expect(await ends()).toEqual({ EFFECT_UNKNOWN: 1 });

  await time.advance(10);
  const again: readonly JournalEvent[] = [
    { type: 'run.retried', body: { by: 'ada' } },
    { type: 'run.completed', body: { outcome: { ok: true, value: {}, elapsedMs: 2 } } },
  ];
  valueIn(await owner.journal.append('run/one', again));
  const ask = async (query: Partial<RunFilter>) =>
    newestRuns(
      await Promise.all(
        nodes.map(async ({ index }) => valueIn(await index.search({ limit: 9, ...query }))),
      ),
    );
  const found = async (filter: Pick<RunFilter, 'state' | 'code'>) =>
    (await withoutStaleMatches(await ask(filter), filter, ask)).map(({ runId }) => runId);
  expect(await found({ state: 'failed' })).toEqual([]);
  expect(await found({ code: 'EFFECT_UNKNOWN' })).toEqual([]);
  expect(await found({ state: 'succeeded' })).toEqual(['one']);
});

it('pages through runs with equal start times on two nodes while new runs arrive', async () => {
  const time = simulatedTime();
  const journals = [memoryJournal(time), memoryJournal(time)];
  const indexes = journals.map((journal) => new RunIndex(journal, time.timers));
  const begin = async (run: string, node: number) => {
    const body = { correlationId: run, tenant: 't', node: 'n', plan: 'p', skills: [] };
    await journals[node % 2]?.append(`run/${run}`, [{ type: 'run.started', body }]);
  };
  for (const [at, run] of [...'xz'].entries()) await begin(run, at);
  await time.advance(1);
  for (const [at, run] of [...'dagcebf'].entries()) await begin(run, at);
  const seen: RunSummary[] = [];
  for (let page = 0; page < 6; page++) {
    const after = seen.at(-1);
    const filter = { limit: 2, ...(after ? { after } : {}), ...(page % 2 ? { tenant: 't' } : {}) };
    const lists = await Promise.all(
      indexes.map(async (each) => valueIn(await each.search(filter))),
    );
    seen.push(...newestRuns(lists, 2));
    await time.advance(1);
    await begin(`new-${page}`, page);
  }
  expect(seen.map(({ runId }) => runId).join('')).toBe('gfedcbazx');
});

it('reads a page as a range of an index, without sorting', async () => {
  const time = simulatedTime();
  const prepare = vi.spyOn(DatabaseSync.prototype, 'prepare');
  const index = new RunIndex(memoryJournal(time), time.timers);
  const after = { startedAtMs: 5, runId: 'run-a' };
  for (const filter of [{ after }, { after, tenant: 't', state: 'failed' } as const]) {
    valueIn(await index.search({ ...filter, limit: 20 }));
    const database = prepare.mock.contexts.at(-1) as DatabaseSync;
    const steps = database.prepare(`EXPLAIN QUERY PLAN ${prepare.mock.lastCall?.[0]}`).all();
    const plan = steps.map(({ detail }) => detail).join('\n');
    expect(plan).toMatch(/SEARCH runs USING INDEX newest.*\(started,run\)<\(\?,\?\)/);
    expect(plan).not.toContain('TEMP B-TREE');
  }
  prepare.mockRestore();
});

it('follows a busy journal without a query, until it is quiet or the index is closed', async () => {
  const time = simulatedTime();
  const journal = memoryJournal(time);
  const follow = vi.spyOn(journal, 'follow');
  const index = new RunIndex(journal, time.timers);
  const writeAndQuery = async () => {
    const events = Array.from({ length: 500 }, () => ({ type: 'noted', body: null }));
    valueIn(await journal.append('other', events));
    await runOn(time, index.unfinished());
  };
  const readsDuring = async (ms: number) => {
    follow.mockClear();
    await time.advance(ms);
    return follow.mock.calls.length;
  };
  await writeAndQuery();
  expect(await readsDuring(1_500)).toBeGreaterThan(0);
  expect(await readsDuring(60_000)).toBe(0);
  await writeAndQuery();
  index.close();
  expect(await readsDuring(60_000)).toBe(0);
});
