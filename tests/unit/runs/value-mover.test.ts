/**
 * Large values move to the blob store when their runs finish, and none is lost on the way or left
 * behind there.
 */

import { expect, it } from 'vitest';
import { seededRandom, simulatedTime } from '../../../chaos/environment/index.ts';
import { failure, type Journal, type Json, type NodeId } from '../../../contracts/index.ts';
import { ContentStore } from '../../../features/blob-store/content-store.ts';
import { Retention } from '../../../runs/history/retention.ts';
import { RunIndex } from '../../../runs/history/run-index.ts';
import { ValueMover } from '../../../runs/history/value-mover.ts';
import { Contents, loadValue, memoryJournal, readContentText } from '../../../store/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { recordingLog } from '../../support/systems.ts';

const [MINUTE_MS, HOUR_MS] = [60_000, 3_600_000];
const large = (letter: string): string => letter.repeat(100_000);

function setUp() {
  const time = simulatedTime();
  const disk = memoryJournal(time);
  const objects = new Map<string, Uint8Array>();
  const { log, lines } = recordingLog();
  /** `left` is the number of writes after which both the journal and the store fail. */
  const state = {
    isAway: false,
    keepsAll: false,
    left: Number.POSITIVE_INFINITY,
    onPut: async () => {},
  };
  const reach = (cost: number): void => {
    state.left -= cost;
    if (state.isAway || state.left < 0) throw new Error('unplugged');
  };
  const store = new ContentStore(
    '/mnt',
    { timers: time.timers, log },
    {
      put: async (name, bytes) => {
        reach(1);
        if (name.startsWith('values/')) await state.onPut();
        objects.set(name, bytes);
      },
      get: async (name) => {
        reach(0);
        return objects.get(name);
      },
      remove: async (name) => {
        reach(1);
        if (state.keepsAll) throw new Error('not now');
        objects.delete(name);
      },
    },
  );
  const dead = failure('JOURNAL_UNAVAILABLE', { reason: 'unplugged' });
  const append: Journal['append'] = async (...all) =>
    --state.left < 0 ? dead : disk.append(...all);
  const forget: Journal['forget'] = async (all) => (--state.left < 0 ? dead : disk.forget(all));
  const journal = { ...disk, append, forget, store };
  const firstIndex = new RunIndex(journal, time.timers);
  const random = seededRandom(1);
  /** Starts an incarnation of the node, which cleans up only when the test calls it. */
  const begin = (index = firstIndex) => {
    const contents = new Contents(journal, time.clock);
    const retention = new Retention({
      journal,
      contents,
      index,
      log,
      mover: new ValueMover({
        journal,
        contents,
        index,
        log,
        store,
        random,
        node: 'n-a' as NodeId,
        clock: time.clock,
      }),
      clock: time.clock,
      timers: simulatedTime().timers,
      keep: { succeededMs: HOUR_MS },
    });
    return { contents, keeper: retention };
  };
  const first = begin();
  const record = async (run: string, type: string, body: object) =>
    valueIn(await journal.append(`run/${run}`, [{ type, body: body as Json }]));
  const start = async (run: string, value: Json, field = 'definition') => {
    const { stored, written } = first.contents.store(value);
    await written;
    const facts = { correlationId: run, tenant: 't', node: 'n', plan: 'p', skills: [] };
    await record(run, 'run.started', { ...facts, [field]: stored });
    return stored as { hash: string; bytes: number };
  };
  const end = (run: string) =>
    record(run, 'run.completed', { outcome: { ok: true, elapsedMs: 1 } });
  const later = async (ms: number, { keeper: retention } = first) => {
    await time.advance(ms);
    await retention.tidy();
  };
  const isHere = async ({ hash }: { hash: string }) =>
    valueIn(await readContentText(hash, disk)) !== undefined;
  const values = () => [...objects.keys()].filter((name) => name.startsWith('values/'));
  return {
    ...first,
    time,
    disk,
    journal,
    objects,
    state,
    lines,
    begin,
    start,
    say: record,
    end,
    later,
    isHere,
    values,
  };
}

it('a value is offloaded a minute after the last run that references it finishes, and is deleted with that run', async () => {
  const { journal, disk, start, end, later, isHere, values } = setUp();
  const value = await start('one', large('x'));
  await start('two', large('x'));
  await end('one');
  await later(2 * MINUTE_MS);
  await end('two');
  await later(MINUTE_MS - 1);
  expect([await isHere(value), values().length]).toEqual([true, 0]);
  await later(1);
  expect([await isHere(value), values().length]).toEqual([false, 1]);
  expect(valueIn(await loadValue(value, journal))).toBe(large('x'));
  const error = { code: 'STORE_UNAVAILABLE', message: expect.stringMatching(/\/mnt.*--store/) };
  expect(await loadValue(value, disk)).toMatchObject({ error });
  await later(HOUR_MS);
  await later(0);
  expect(values()).toEqual([]);
  expect(valueIn(await disk.follow('', 0)).events).toEqual([]);
});

it('small values, packages, and the values of a run that moved to another node stay in the journal', async () => {
  const { start, say: record, end, later, values } = setUp();
  await start('small', 'x'.repeat(60_000));
  const code = await start('code', large('y'), 'packages');
  // A small definition names its packages like this, and any input may look the same.
  await start('input', { skills: { code } });
  await start('gone', large('z'));
  for (const run of ['small', 'code', 'input', 'gone']) await end(run);
  await record('gone', 'run.moved', {});
  await later(2 * MINUTE_MS);
  expect(values()).toEqual([]);
});

it('a value stays in the journal if a new run references it while it is being offloaded', async () => {
  const { time, state, start, end, later, isHere, values } = setUp();
  const value = await start('one', large('x'));
  await end('one');
  state.onPut = async () => void (await start('two', large('x')));
  await later(2 * MINUTE_MS);
  expect(await isHere(value)).toBe(true);
  state.onPut = async () => {};
  await time.advance(MINUTE_MS);
  await end('two');
  await later(2 * MINUTE_MS);
  expect([await isHere(value), values().length]).toEqual([false, 1]);
});

it('a node whose blob store fails logs that once, keeps its values, and catches up afterwards', async () => {
  const { keeper: retention, journal, state, lines, start, end, later, isHere, values } = setUp();
  const old = await start('old', large('x'));
  await end('old');
  await later(50 * MINUTE_MS);
  const value = await start('new', large('y'));
  await end('new');
  state.isAway = true;
  for (const _ of [1, 2]) await later(10 * MINUTE_MS);
  expect(retention.storeProblem).toBe('the blob store /mnt is unavailable: unplugged');
  expect(await isHere(value)).toBe(true);
  // The object still exists, but nothing refers to it any more.
  expect(await loadValue(old, journal)).toMatchObject({ error: { code: 'JOURNAL_CORRUPT' } });
  const [left] = values();
  state.isAway = false;
  await later(0);
  expect([retention.storeProblem, await isHere(value), values().length]).toEqual([
    undefined,
    false,
    1,
  ]);
  expect(values()).not.toContain(left);
  expect(JSON.stringify(lines).match(/is degraded|store recovered/g)).toEqual([
    'is degraded',
    'store recovered',
  ]);
});

it('no value leaves the journal if the store corrupts what it is given', async () => {
  const { keeper: retention, objects, start, end, later, isHere } = setUp();
  const value = await start('one', large('x'));
  await end('one');
  const { set } = objects;
  objects.set = (name, bytes) => set.call(objects, name, bytes.subarray(0, 1_000));
  await later(2 * MINUTE_MS);
  expect(await isHere(value)).toBe(true);
  expect(retention.storeProblem).toMatch(/has been modified/);
});

it.each(Array.from({ length: 12 }, (_, writes) => writes))(
  'nothing is lost or left behind if power fails after %i writes',
  async (writes) => {
    const { journal, state, begin, start, end, later, isHere, values } = setUp();
    const both = [await start('one', large('x')), await start('two', large('y'))];
    for (const run of ['one', 'two']) await end(run);
    const cutAfter = async (ms: number) => {
      state.left = writes;
      await later(ms, begin());
      state.left = Number.POSITIVE_INFINITY;
    };
    await cutAfter(2 * MINUTE_MS);
    for (const value of both) valueIn(await loadValue(value, journal));
    await later(0, begin());
    for (const value of both) expect(await isHere(value)).toBe(false);
    for (const value of both) valueIn(await loadValue(value, journal));
    expect(values()).toHaveLength(2);
    await cutAfter(HOUR_MS);
    await cutAfter(0);
    for (const _ of [1, 2]) await later(0, begin());
    expect(values()).toEqual([]);
  },
);

it('a value that is stored again is not offloaded under a name that awaits deletion', async () => {
  const { journal, disk, state, start, end, later, values } = setUp();
  const value = await start('one', large('x'));
  await end('one');
  await later(2 * MINUTE_MS);
  // This is the state that a node leaves if it dies halfway through a deletion.
  valueIn(await disk.append('garbage', [{ type: 'unneeded', body: values()[0] as string }]));
  await start('two', large('x'));
  await end('two');
  state.keepsAll = true;
  await later(2 * MINUTE_MS);
  state.keepsAll = false;
  await later(0);
  expect(valueIn(await loadValue(value, journal))).toBe(large('x'));
});

it.each(['its index', 'no index'])(
  'a node that starts with a different store and %s is degraded until its values are there',
  async (kind) => {
    const { objects, journal, time, begin, start, end, later } = setUp();
    await start('one', large('x'));
    await end('one');
    await later(2 * MINUTE_MS);
    const before = new Map(objects);
    objects.clear();
    const next = kind === 'no index' ? begin(new RunIndex(journal, time.timers)) : begin();
    for (const _ of [1, 2]) await later(0, next);
    expect(next.keeper.storeProblem).toMatch(/values\/n-a.* is missing/);
    for (const [name, bytes] of before) objects.set(name, bytes);
    await later(0, next);
    expect(next.keeper.storeProblem).toBeUndefined();
  },
);
