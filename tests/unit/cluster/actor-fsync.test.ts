/** A standalone node fsyncs in the background, and lets nothing out before that has succeeded. */
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { defineVirtualActor } from '../../../cluster/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { answer, errorOf, PATIENT, world } from '../../support/virtual-world.ts';

async function slowDisk() {
  const dataDir = fs.mkdtempSync(join(tmpdir(), 'skein-actor-fsync-'));
  const fsyncs: ((error: Error | null) => void)[] = [];
  const fsync = vi.spyOn(fs, 'fdatasync').mockImplementation((_file, done) => done(null));
  onTestFinished(() => {
    fsync.mockRestore();
    fs.rmSync(dataDir, { recursive: true, force: true });
  });
  const received: string[] = [];
  const inbox = defineVirtualActor({
    kind: 'inbox',
    initial: () => ({}),
    receive: { take: (_state, word: string) => void received.push(word) },
  });
  const writer = defineVirtualActor({
    kind: 'writer',
    initial: () => ({ last: '' }),
    receive: {
      write: (state, word: string, ctx) => {
        state.last = word;
        ctx.publish?.('written', word);
        ctx.send?.({ kind: 'inbox', key: 'i' }, 'take', word);
      },
      read: (state) => state.last,
    },
  });
  const made = await world({ isStandalone: true, dataDir });
  for (const kind of [inbox, writer]) valueIn(await made.run(made.actors.register(kind)));
  await made.time.advance(100);
  fsync.mockImplementation((_file, done) => void fsyncs.push(done));
  const endFsync = async (error: Error | null = null) => {
    expect(fsyncs).toHaveLength(1);
    fsyncs.pop()?.(error);
    await made.time.advance(100);
  };
  return { ...made, received, endFsync, writer: made.actors.get(writer, 'w') };
}

it('holds back replies, events, inspections and messages until the fsync has ended', async () => {
  const { actors, time, writer, received, endFsync } = await slowDisk();
  const seen: string[] = [];
  void writer.ask('write', 'one', PATIENT).then(() => seen.push('reply'));
  await time.advance(100);
  void actors.queries.events('writer', 'w', 0).then(() => seen.push('event'));
  void actors.queries.inspect('writer', 'w').then(() => seen.push('state'));
  await time.advance(100);
  expect([seen, received]).toEqual([[], []]);
  await endFsync();
  expect([seen.sort(), received]).toEqual([['event', 'reply', 'state'], ['one']]);

  // The outbox finds this message when the receiver has stored the first.
  void writer.ask('write', 'two', PATIENT);
  await time.advance(100);
  await endFsync();
  expect(received).toEqual(['one']);
  await endFsync();
  expect(received).toEqual(['one', 'two']);
});

it('shows nothing of a turn whose fsync has failed', async () => {
  const { actors, time, run, writer, received, endFsync } = await slowDisk();
  const written = writer.ask('write', 'one', PATIENT);
  await time.advance(100);
  await endFsync(new Error('EIO'));
  expect(errorOf(await written)).toBe('unknown JOURNAL_UNAVAILABLE');
  await time.advance(1_000);
  const read = await run(writer.ask('read', undefined, { timeoutMs: 3_000 }));
  expect(() => answer(read)).toThrow('EIO; restart the node');
  expect(await run(actors.queries.inspect('writer', 'w'))).toMatchObject({ ok: false });
  expect(received).toEqual([]);
});
