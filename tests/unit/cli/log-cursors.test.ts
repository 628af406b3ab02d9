/** `skein logs --follow` delivers every line once. */
import { appendFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { LogCursors, type ReadPage } from '../../../cli/observe/log-cursors.ts';
import { failure, success } from '../../../contracts/index.ts';
import { mergeLines } from '../../../runs/cluster/merge-results.ts';
import { type LogFilter, readLogs } from '../../../telemetry/index.ts';
import { fileAt } from '../../../telemetry/log-files.ts';

const top = mkdtempSync(join(tmpdir(), 'skein-follow-'));
afterAll(() => rmSync(top, { recursive: true }));

function follower(filter: Partial<LogFilter> = {}) {
  const folder = mkdtempSync(join(top, 'cluster-'));
  const time = simulatedTime();
  const cursors = new LogCursors(time.clock, 0, []);
  const state = { reachable: ['n-a', 'n-b'], failsAfter: Number.POSITIVE_INFINITY, linesRead: 0 };
  const write = (node: string, atMs: number, message: string, more: object = {}): void => {
    mkdirSync(join(folder, node), { recursive: true });
    const line = { level: 'info', time: new Date(atMs).toISOString(), node, message, ...more };
    appendFileSync(join(folder, node, fileAt(atMs)), `${JSON.stringify(line)}\n`);
  };
  const read: ReadPage = async (page) => {
    if (state.failsAfter-- <= 0) return failure('NODE_AWAY', { reason: 'it restarts' });
    const asked = state.reachable.map((node) =>
      readLogs(join(folder, node), { ...filter, ...page }),
    );
    const lines = mergeLines(await Promise.all(asked), page);
    state.linesRead += lines.length;
    return success(lines);
  };
  const poll = async (): Promise<readonly string[]> => {
    const messages: string[] = [];
    await cursors.poll(read, (lines) => messages.push(...lines.map(({ message }) => message)));
    await time.advance(500);
    return messages;
  };
  return { state, write, poll };
}

const numbers = (count: number): readonly string[] =>
  Array.from({ length: count }, (_, at) => `${at}`);

it('pages through a burst that spans nodes and files, and then stops reading it', async () => {
  const { state, write, poll } = follower();
  for (const at of numbers(1_300)) write(+at % 3 ? 'n-a' : 'n-b', 599_500 + +at, at);
  expect(await poll()).toEqual(numbers(1_300));
  for (const _ of numbers(5)) expect(await poll()).toEqual([]);
  state.linesRead = 0;
  await poll();
  expect(state.linesRead).toBe(2);
});

it('delivers identical lines, even if they fill more than a page', async () => {
  const { write, poll } = follower();
  for (const _ of numbers(600)) write('n-a', 5, 'same');
  expect(await poll()).toHaveLength(600);
  write('n-a', 5, 'same');
  expect(await poll()).toEqual(['same']);
});

it('delivers the lines of a node that was unreachable, and of a thread that wrote late', async () => {
  const { state, write, poll } = follower();
  state.reachable = ['n-a'];
  write('n-b', 1_000, 'unreachable');
  write('n-a', 90_000, 'first');
  expect(await poll()).toEqual(['first']);
  write('n-a', 89_990, 'late');
  expect(await poll()).toEqual(['late']);
  for (const _ of numbers(10)) await poll();
  state.reachable = ['n-a', 'n-b'];
  expect(await poll()).toEqual(['unreachable']);
});

it('continues without gaps or repeats after a failure between two pages', async () => {
  const { state, write, poll } = follower();
  for (const at of numbers(700)) write('n-a', +at, at);
  state.failsAfter = 1;
  const before = await poll();
  state.failsAfter = Number.POSITIVE_INFINITY;
  expect([...before, ...(await poll())]).toEqual(numbers(700));
});

it("is not held up by a page of another tenant's lines", async () => {
  const { write, poll } = follower({ tenant: 'mine' });
  for (const at of numbers(600)) write('n-a', +at, at, { tenant: 'other' });
  write('n-a', 700, 'visible');
  expect(await poll()).toEqual(['visible']);
});
