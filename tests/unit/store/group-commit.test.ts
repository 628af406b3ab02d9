import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { type Result, success } from '../../../contracts/index.ts';
import { openSqliteJournal } from '../../../store/index.ts';
import { groupCommit } from '../../../store/sqlite/group-commit.ts';

/** Creates a group commit over a storage whose fsyncs the test completes by hand. */
function setUp() {
  const time = simulatedTime();
  const [begun, done]: [number[][], string[]] = [[], []];
  const flushes: PromiseWithResolvers<void>[] = [];
  const commits = groupCommit({
    timers: time.timers,
    transactions: {
      begin: () => void begun.push([]),
      commit: () => undefined,
      rollback: () => true,
      flush: () => {
        const flush = Promise.withResolvers<void>();
        flushes.push(flush);
        return flush.promise;
      },
    },
    beforeCommit: () => undefined,
    rolledBack: () => done.push('rolled back'),
    committed: () => undefined,
    flushed: () => done.push('flushed'),
  });
  const write = (value: number): Promise<Result<number>> => {
    const written = commits.submit(1, () => {
      begun.at(-1)?.push(value);
      return success(value);
    });
    void written.then((result) => done.push(result.ok ? `${value}` : result.error.code));
    return written;
  };
  return { time, commits, flushes, begun, done, write };
}

it('a write is acknowledged only after fsync, and writes submitted meanwhile share the next transaction', async () => {
  const { time, flushes, begun, done, write } = setUp();
  void write(1);
  await time.advance(1);
  void write(2);
  await time.advance(1);
  void write(3);
  await time.advance(1);
  expect({ begun, done }).toEqual({ begun: [[1]], done: [] });
  flushes[0]?.resolve();
  await time.advance(1);
  expect({ begun, done }).toEqual({ begun: [[1], [2, 3]], done: ['flushed', '1'] });
  flushes[1]?.resolve();
  await time.advance(1);
  expect(done).toEqual(['flushed', '1', 'flushed', '2', '3']);
});

it('writing stops after a failed fsync, because the state of the disk is unknown', async () => {
  const { time, flushes, begun, done, write } = setUp();
  void write(1);
  await time.advance(1);
  void write(2);
  flushes[0]?.reject(new Error('EIO'));
  await time.advance(1);
  void write(3);
  await time.advance(1);
  expect(begun).toEqual([[1]]);
  expect(done).toEqual(['rolled back', ...Array(3).fill('JOURNAL_UNAVAILABLE')]);
});

it('close waits until accepted writes are durable, and rejects later ones', async () => {
  const { time, commits, flushes, done, write } = setUp();
  void write(1);
  const closed = commits.close().then(() => done.push('closed'));
  void write(2);
  await time.advance(1);
  flushes[0]?.resolve();
  await closed;
  expect(done).toEqual(['JOURNAL_UNAVAILABLE', 'flushed', '1', 'closed']);
});

it('a journal exposes an event only once it is durable, and never duplicates earlier ones', async () => {
  const folder = fs.mkdtempSync(join(tmpdir(), 'skein-flush-'));
  const { clock, timers, advance } = simulatedTime();
  // With `recentEvents: 1`, each transaction persists the index of the earlier events.
  const options = { file: join(folder, 'journal.db'), clock, timers, recentEvents: 1 };
  const opened = await openSqliteJournal(options);
  if (!opened.ok) throw new Error(opened.error.message);
  const journal = opened.value;
  const flushes: (() => void)[] = [];
  const sync = vi.spyOn(fs, 'fdatasync').mockImplementation((_file, settle) => {
    flushes.push(() => settle(null));
  });
  const visible = async () => {
    const [read, followed] = [await journal.read('a'), await journal.follow('a', 0, 9)];
    if (!read.ok || !followed.ok) throw new Error('the journal cannot be read');
    return [read.value, followed.value.events].map((events) => events.map(({ body }) => body));
  };
  const bodies: number[] = [];
  for (const body of [1, 2, 3]) {
    const written = journal.append('a', [{ type: 't', body }]);
    await advance(1);
    expect(await visible()).toEqual([bodies, bodies]);
    flushes.pop()?.();
    expect(await written).toMatchObject({ ok: true });
    bodies.push(body);
    expect(await visible()).toEqual([bodies, bodies]);
  }
  sync.mockRestore();
  await journal.close();
  fs.rmSync(folder, { recursive: true });
});
