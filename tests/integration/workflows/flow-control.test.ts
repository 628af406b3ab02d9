/** Concurrency limits, rate limits, priority and debounce on a real node. */
import { join } from 'node:path';
import { afterAll, beforeEach, expect, it } from 'vitest';
import { adviceFor, valueIn } from '../../../contracts/index.ts';
import { skeinInProcess } from '../../support/in-process-command.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import {
  runWorkflow,
  startWorkflow,
  untilState,
  workflowFiles,
  workflowNode,
} from '../../support/workflows.ts';

const files = workflowFiles();
const by = 'test';
let started = [];
const options = {
  dataDir: join(files.folder, 'data'),
  tools: { note: { effects: 'none', run: (id) => void started.push(id) } },
};
let node = await workflowNode(options);
beforeEach(() => {
  started = [];
});
afterAll(async () => {
  await node.close();
  files.remove();
});

const HOLD = `await ctx.call('note', input.id); await ctx.signal('done');`;
async function queue(file, input) {
  const run = await startWorkflow(node, file, { input });
  await untilState(node, run.runId, 'waiting');
  return run;
}

it('a concurrency limit delays runs by key, admits them by priority, and survives a restart', async () => {
  const file = files.make(HOLD, {
    options: '{ concurrency: { limit: 1, key: (i) => i.key }, priority: (i) => i.rank ?? 0 }',
  });
  const first = await queue(file, { id: 'first', key: 'a' });
  const low = await queue(file, { id: 'low', key: 'a' });
  const gone = await queue(file, { id: 'gone', key: 'a', rank: 9 });
  const high = await queue(file, { id: 'high', key: 'a', rank: 5 });
  await queue(file, { id: 'other', key: 'b' });
  expect(started).toEqual(['first', 'other']);
  valueIn(await node.runs.cancel(gone.runId, by));
  await gone.outcome;
  await node.close();
  node = await workflowNode(options);
  valueIn(await node.runs.signal(first.runId, 'done', { by }));
  await until('the next run has started', () => started.length > 2);
  await untilState(node, high.runId, 'waiting');
  expect(started.slice(2)).toEqual(['high']);
  valueIn(await node.runs.cancel(high.runId, by));
  await until('the last run has started', () => started.at(-1) === 'low');
  valueIn(await node.runs.signal(low.runId, 'done', { by }));
  expect(valueIn(await node.runs.follow(low.runId))).toMatchObject({ ok: true });
});

it('a concurrency limit holds for many runs that arrive at once', FULL, async () => {
  const file = files.make(`await ctx.call('note', 1); await ctx.call('note', -1);`, {
    options: '{ concurrency: { limit: 3 } }',
  });
  const outcomes = await Promise.all(Array.from({ length: 150 }, () => runWorkflow(node, file)));
  expect(outcomes.filter(({ ok }) => !ok)).toEqual([]);
  const active = started.map((_, at) => started.slice(0, at + 1).reduce((a, b) => a + b));
  expect(started).toHaveLength(300);
  expect(Math.max(...active)).toBeLessThanOrEqual(3);
});

it('a rate limit queues the runs beyond it, by key', async () => {
  const file = files.make(HOLD, {
    options: "{ rateLimit: { limit: 2, per: '1d', key: (i) => i.key } }",
  });
  for (const id of ['a1', 'a2', 'a3', 'b1']) await queue(file, { id, key: id[0] });
  await until('three runs have started', () => started.length >= 3);
  expect(started.toSorted()).toEqual(['a1', 'a2', 'b1']);
});

it('a rate limit delays runs instead of refusing them', FULL, async () => {
  const file = files.make('return Date.now();', {
    options: "{ rateLimit: { limit: 2, per: '1s' } }",
  });
  await node.describe(file);
  const startMs = Date.now();
  const outcomes = await Promise.all(Array.from({ length: 5 }, () => runWorkflow(node, file)));
  const windows = outcomes
    .map(({ value }) => Math.floor((value - startMs) / 1000))
    .sort((a, b) => a - b);
  for (const [at, window] of windows.entries()) expect(window).toBeGreaterThanOrEqual(at >> 1);
});

it('a debounce cancels the earlier run of a key, and starts the last one', async () => {
  const file = (period) =>
    files.make('return input.id;', {
      name: 'search',
      options: `{ debounce: { for: '${period}', key: (i) => i.key } }`,
    });
  const early = await queue(file('1d'), { id: 1, key: 'a' });
  const other = await queue(file('1d'), { id: 2, key: 'b' });
  const last = await runWorkflow(node, file('50ms'), { input: { id: 3, key: 'a' } });
  expect(last).toMatchObject({ ok: true, value: 3 });
  expect((await early.outcome).error).toMatchObject({
    code: 'RUN_CANCELLED',
    message: expect.stringContaining(last.runId),
  });
  await untilState(node, other.runId, 'waiting');
});

it('no advice for a superseded run names a retry or a fork, which are refused', FULL, async () => {
  const file = files.make('', { options: "{ debounce: { for: '1d' } }" });
  const early = await queue(file, {});
  const later = await queue(file, {});
  await early.outcome;
  const { error } = await node.runs.retry(early.runId, { by });
  expect(error.code).toBe('RUN_CONFLICT');
  expect(adviceFor(error)).toContain('start the workflow again');
  await node.close();
  const { stdout } = await skeinInProcess(['runs', 'show', early.runId], options.dataDir);
  node = await workflowNode(options);
  expect(stdout).toContain(`skein runs show ${later.runId}`);
  expect(stdout).not.toMatch(/skein (runs retry|fork)/);
});

it('invalid settings and keys fail the run with the reason', FULL, async () => {
  const errorOf = async (options) => (await runWorkflow(node, files.make('', { options }))).error;
  expect((await errorOf('{ concurrency: { limit: 0 } }')).message).toMatch(/concurrency.*limit/);
  expect((await errorOf('{ concurrency: { limit: 1, key: (i) => i.no } }')).message).toMatch(
    /key of concurrency .* not undefined/,
  );
  expect((await errorOf('{ concurency: { limit: 1 } }')).code).toBe('MANIFEST_INVALID');
});
