/** Which runs and values a node deletes, and which it keeps. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { AUDIT_STREAM, type JournalEvent, type Json } from '../../../contracts/index.ts';
import { type KeepSettings, Retention } from '../../../runs/history/retention.ts';
import { RunIndex } from '../../../runs/history/run-index.ts';
import { Contents, memoryJournal } from '../../../store/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { incompressible } from '../../support/incompressible.ts';
import { recordingLog } from '../../support/systems.ts';

const HOUR_MS = 3_600_000;
const END = { succeeded: { ok: true, value: { value: 1 } }, failed: { ok: false, error: {} } };

function setUp(keep: KeepSettings, file?: string) {
  const time = simulatedTime();
  const journal = memoryJournal(time);
  const contents = new Contents(journal, time.clock);
  const index = new RunIndex(journal, time.timers, file);
  const { log, lines } = recordingLog();
  // These timers never advance, so cleanup runs only when the test calls it.
  const { timers } = simulatedTime();
  const retention = new Retention({ ...time, timers, journal, contents, index, log, keep });
  const run = async (id: string, value: Json, end?: keyof typeof END) => {
    const { stored } = contents.store(value);
    const started = { correlationId: id, tenant: 't', node: 'n', plan: 'p', skills: [] };
    const events = [{ type: 'run.started', body: { ...started, definition: stored } }];
    if (end) events.push({ type: 'run.completed', body: { outcome: END[end] } } as never);
    valueIn(await journal.append(`run/${id}`, events as unknown as readonly JournalEvent[]));
    valueIn(await journal.append(`trace/${id}`, [{ type: 'trace.spans', body: '' }]));
    return 'hash' in stored ? stored.hash : '';
  };
  const listed = async () =>
    valueIn(await index.search({ limit: 100 }))
      .map(({ runId }) => runId as string)
      .sort();
  const isKept = async (hash: string) => valueIn(await journal.read(`content/${hash}`)).length > 0;
  return { time, journal, contents, index, keeper: retention, run, there: listed, isKept, lines };
}

it('deletes finished runs after their retention period, which is longer for failed runs', async () => {
  const {
    time,
    journal,
    keeper: retention,
    run,
    there: listed,
  } = setUp({
    succeededMs: HOUR_MS,
    failedMs: 3 * HOUR_MS,
  });
  await run('good', 1, 'succeeded');
  await run('bad', 1, 'failed');
  await run('living', 1);
  valueIn(await journal.append(AUDIT_STREAM, [{ type: 'halt.ordered', body: null }]));
  await retention.tidy();
  expect(await listed()).toEqual(['bad', 'good', 'living']);
  await time.advance(2 * HOUR_MS);
  await retention.tidy();
  expect(await listed()).toEqual(['bad', 'living']);
  await time.advance(2 * HOUR_MS);
  await retention.tidy();
  expect(await listed()).toEqual(['living']);
  for (const stream of ['run/good', 'trace/good'])
    expect(valueIn(await journal.read(stream))).toEqual([]);
  for (const stream of ['trace/living', AUDIT_STREAM])
    expect(valueIn(await journal.read(stream))).toHaveLength(1);
  retention.close();
});

it('deletes a value together with the last run that references it', async () => {
  const {
    time,
    keeper: retention,
    run,
    isKept,
  } = setUp({ succeededMs: HOUR_MS, failedMs: 3 * HOUR_MS });
  const shared = await run('one', 'x'.repeat(10_000), 'succeeded');
  const own = await run('two', 'y'.repeat(10_000), 'succeeded');
  await run('three', 'x'.repeat(10_000), 'failed');
  await time.advance(2 * HOUR_MS);
  await retention.tidy();
  expect([await isKept(shared), await isKept(own)]).toEqual([true, false]);
  await run('four', 'y'.repeat(10_000));
  expect(await isKept(own)).toBe(true);
  await time.advance(2 * HOUR_MS);
  await retention.tidy();
  expect([await isKept(shared), await isKept(own)]).toEqual([false, true]);
  retention.close();
});

it('deletes the oldest runs early when the journal is too large, and warns if that is not enough', async () => {
  const { time, keeper: retention, run, there: listed, lines } = setUp({ journalMiB: 1 });
  const [first, ...more] = ['a', 'b', 'c', 'd', 'e', 'f'];
  await run('living', incompressible(200_000));
  for (const name of [first, ...more]) {
    await run(name as string, incompressible(250_000, name), 'succeeded');
    await time.advance(1_000);
  }
  await time.advance(HOUR_MS);
  await retention.tidy();
  const kept = await listed();
  expect(kept).toContain('living');
  expect(kept).not.toContain(first);
  await run('more', incompressible(1_200_000, 'more'));
  await time.advance(HOUR_MS);
  await retention.tidy();
  expect(await listed()).toEqual(['living', 'more']);
  expect(lines.filter(({ message }) => message.includes('exceeds its size limit'))).toHaveLength(1);
  retention.close();
});

it.each(['run/', 'content/'])(
  'can be closed while it deletes %s…, and the next incarnation finishes the cleanup',
  async (stream) => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-retention-'));
    const file = join(folder, 'runs.db');
    const { time, journal, contents, index, keeper: retention, run, isKept } = setUp({}, file);
    const hash = await run('one', 'x'.repeat(10_000), 'succeeded');
    await time.advance(31 * 24 * HOUR_MS);
    const { forget } = journal;
    const ending: typeof forget = async (streams) => {
      const forgotten = await forget(streams);
      if (!streams.some((name) => name.startsWith(stream))) return forgotten;
      retention.close();
      index.close();
      return forgotten;
    };
    Object.assign(journal, { forget: ending });
    await retention.tidy();
    Object.assign(journal, { forget });
    const next = new RunIndex(journal, time.timers, file);
    const { log } = recordingLog();
    const nextRetention = new Retention({
      ...time,

      journal,
      contents,
      index: next,
      log,
      keep: {},
    });
    await nextRetention.tidy();
    expect(valueIn(await next.search({ limit: 9 }))).toEqual([]);
    expect(next.unreferenced(9)).toEqual([]);
    expect(await isKept(hash)).toBe(false);
    nextRetention.close();
    next.close();
    rmSync(folder, { recursive: true });
  },
);
