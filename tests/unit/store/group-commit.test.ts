import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { simulatedTime } from '../../../chaos/environment/index.ts';
import { type Result, success } from '../../../contracts/index.ts';
import { openSqliteJournal } from '../../../store/index.ts';
import { groupCommit } from '../../../store/sqlite/group-commit.ts';

/** A storage whose commits come to the disk when the test says so. */
function world() {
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

it('nothing is confirmed before it is on the disk, and what comes meanwhile shares the next transaction', async () => {
  const { time, flushes, begun, done, write } = world();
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

it('nothing is written any more after a flush has failed: nobody knows what is on the disk', async () => {
  const { time, flushes, begun, done, write } = world();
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

it('closes when what was accepted is on the disk, and refuses what comes after', async () => {
  const { time, commits, flushes, done, write } = world();
  void write(1);
  const closed = commits.close().then(() => done.push('closed'));
  void write(2);
  await time.advance(1);
  flushes[0]?.resolve();
  await closed;
  expect(done).toEqual(['JOURNAL_UNAVAILABLE', 'flushed', '1', 'closed']);
});

it('a journal tells of an event when it is on the disk, and of those before it once', async () => {
  const folder = fs.mkdtempSync(join(tmpdir(), 'skein-flush-'));
  const { clock, timers, advance } = simulatedTime();
  // Each transaction keeps the places of those before it.
  const options = { file: join(folder, 'journal.db'), clock, timers, recentEvents: 1 };
  const opened = await openSqliteJournal(options);
  if (!opened.ok) throw new Error(opened.error.message);
  const journal = opened.value;
  const flushes: (() => void)[] = [];
  const sync = vi.spyOn(fs, 'fdatasync').mockImplementation((_file, settle) => {
    flushes.push(() => settle(null));
  });
  const told = async () => {
    const [read, followed] = [await journal.read('a'), await journal.follow('a', 0, 9)];
    if (!read.ok || !followed.ok) throw new Error('it cannot be read');
    return [read.value, followed.value.events].map((events) => events.map(({ body }) => body));
  };
  const bodies: number[] = [];
  for (const body of [1, 2, 3]) {
    const written = journal.append('a', [{ type: 't', body }]);
    await advance(1);
    expect(await told()).toEqual([bodies, bodies]);
    flushes.pop()?.();
    expect(await written).toMatchObject({ ok: true });
    bodies.push(body);
    expect(await told()).toEqual([bodies, bodies]);
  }
  sync.mockRestore();
  await journal.close();
  fs.rmSync(folder, { recursive: true });
});
