import fs from 'node:fs';
import os from 'node:os';
import path from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { BUCKETS, type Clock, success } from '../../contracts/index.ts';
import { realTimers } from '../../host/index.ts';
import {
  memoryKeyValue,
  memoryState,
  openSqliteKeyValue,
  SharedKeyValue,
} from '../../store/index.ts';
import type { Nats } from '../../transport/index.ts';
import { dialTest, openTestState } from '../support/jetstream.ts';
import { startTestNats, type TestNats } from '../support/nats.ts';
import { withNats } from '../support/with-nats.ts';
import { valueIn } from './journal-suite.ts';
import { keyValueSuite } from './key-value-suite.ts';

const folder = fs.mkdtempSync(path.join(os.tmpdir(), 'skein-key-value-'));
afterAll(() => fs.rmSync(folder, { recursive: true, force: true }));
let files = 0;

keyValueSuite({ name: 'memory', open: async (clock) => memoryKeyValue(clock) });

keyValueSuite({
  name: 'cluster-wide',
  open: async (clock) =>
    new SharedKeyValue({ clock, openState: async () => success(memoryState()) }),
});

withNats.describe('over a real server', () => {
  let server: TestNats;
  let nats: Nats;
  beforeAll(async () => {
    server = await startTestNats();
    nats = await dialTest(server.url);
  });
  afterAll(async () => {
    await nats.close();
    await server.close();
  });

  it('counts the keys of a space without fetching their values', async () => {
    const state = await openTestState(nats, BUCKETS.values, { cluster: 'count' });
    const opened = () => new SharedKeyValue({ clock, openState: async () => success(state) });
    const writer = opened();
    await Promise.all(Array.from({ length: 100 }, (_, at) => writer.put('space', `k${at}`, at)));
    const before = nats.connection.stats().outMsgs;
    valueIn(await opened().put('space', 'new', 1));
    // One request each reads the key, lists the space and writes the key.
    expect(nats.connection.stats().outMsgs - before).toBe(3);
    valueIn(await writer.delete('space', 'k0'));
    expect(valueIn(await state.keys(''))).toHaveLength(100);
    await writer.close();
  });

  it('reports that a write to a full bucket did not happen', async () => {
    const state = await openTestState(nats, BUCKETS.values, { cluster: 'full' });
    const manager = await jetstreamManager(nats.connection);
    await manager.streams.update(`KV_SKEIN_full_${BUCKETS.values}`, { max_bytes: 1_000 });
    valueIn(await state.put('first', 'x'.repeat(600)));
    expect(await state.put('second', 'x'.repeat(600))).toMatchObject({
      error: {
        message: expect.stringContaining('its stream is full'),
        details: { mayHaveHappened: false },
      },
    });
    expect(valueIn(await state.get('second'))).toBeUndefined();
    await state.close();
  });

  it('expired keys and forgotten memories leave no message in their buckets', async () => {
    const open = (name) => openTestState(nats, name, { cluster: 'gone' });
    const [values, memories] = [await open(BUCKETS.values), await open(BUCKETS.memories)];
    const store = new SharedKeyValue({ clock, openState: async () => success(values) });
    await store.put('space', 'expired', 1, { expiresInMs: 10 });
    await store.put('space', 'kept', 2, { expiresInMs: 60_000 });
    nowMs += 20;
    valueIn(await store.deleteExpired());
    for (const key of ['forgotten', 'kept']) valueIn(await memories.put(key, 1));
    valueIn(await memories.delete('forgotten'));
    const { streams } = await jetstreamManager(nats.connection);
    for (const name of [BUCKETS.values, BUCKETS.memories])
      expect((await streams.info(`KV_SKEIN_gone_${name}`)).state.messages).toBe(1);
    expect(valueIn(await store.get('space', 'kept'))).toMatchObject({ value: 2 });
    await Promise.all([store.close(), memories.close()]);
  });

  it('a deleted key leaves no message in the bucket', async () => {
    const state = await openTestState(nats, BUCKETS.values, { cluster: 'own' });
    const store = new SharedKeyValue({ clock, openState: async () => success(state) });
    for (let at = 0; at < 5; at++) await store.put('space', `k${at}`, at);
    for (let at = 0; at < 4; at++)
      expect(valueIn(await store.delete('space', `k${at}`))).toBe(true);
    const manager = await jetstreamManager(nats.connection);
    const found = await manager.streams.info(`KV_SKEIN_own_${BUCKETS.values}`);
    expect(found.state.messages).toBe(1);
    await store.close();
  });
});

const clock = { wallMs: () => nowMs, monotonicMs: () => nowMs };
let nowMs = 1_000;

it('moveTo moves keys to another store without overwriting its keys', async () => {
  const file = path.join(folder, 'moved.db');
  const own = valueIn(await openSqliteKeyValue({ file, clock, timers: realTimers }));
  const other = memoryKeyValue(clock);
  await own.put('skill/a', 'stays', 1);
  await own.put('skill/a', 'goes', 2, { expiresInMs: 50 });
  await own.put('skill/b', 'known', 3);
  await own.put('telemetry', 'place', 4);
  await other.put('skill/b', 'known', 'newer');
  // Real clocks return fractional milliseconds.
  nowMs += 0.5;
  expect(valueIn(await own.moveTo(other, 'skill/'))).toBe(3);
  expect(valueIn(await other.list('skill/a'))).toHaveLength(2);
  expect(valueIn(await other.get('skill/b', 'known'))?.value).toBe('newer');
  nowMs += 51;
  expect(valueIn(await other.list('skill/a'))).toEqual([{ key: 'stays', value: 1 }]);
  expect(valueIn(await own.list('skill/a'))).toEqual([]);
  expect(valueIn(await own.get('telemetry', 'place'))?.value).toBe(4);
  await own.close();
});

keyValueSuite({
  name: 'sqlite',
  open: async (clock: Clock) => {
    const file = path.join(folder, `${++files}.db`);
    return valueIn(await openSqliteKeyValue({ file, clock, timers: realTimers }));
  },
});

it.each([
  [
    'cluster-wide',
    async () => new SharedKeyValue({ clock, openState: async () => success(memoryState()) }),
  ],
  [
    'sqlite',
    async () =>
      valueIn(
        await openSqliteKeyValue({
          file: path.join(folder, 'writers.db'),
          clock,
          timers: realTimers,
        }),
      ),
  ],
])('a repeated compare-and-set succeeds without writing again (%s)', async (_name, open) => {
  const store = await open();
  const put = (value, expectedRevision, writer) =>
    store.put('space', 'count', value, { expectedRevision, writer });
  const { revision } = valueIn(await put(1, 0, 'first'));
  valueIn(await put(2, revision, 'second'));
  valueIn(await put(1, 0, 'first'));
  expect(await put(1, 0, 'third')).toMatchObject({ error: { code: 'JOURNAL_CONFLICT' } });
  expect(valueIn(await store.list('space'))).toEqual([{ key: 'count', value: 2 }]);
  await store.close();
});
