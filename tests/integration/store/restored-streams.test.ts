/** A restore closes the gaps of a stream, and its logs and buckets behave as if it had not. */
import { jetstreamManager } from '@nats-io/jetstream';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { type LogStore, type SharedState, valueIn } from '../../../contracts/index.ts';
import { realClock } from '../../../host/index.ts';
import { copyStreams, restoreStreams } from '../../../store/index.ts';
import type { Nats } from '../../../transport/index.ts';
import { dialTest, openTestLog, openTestState } from '../../support/jetstream.ts';
import { startTestNats, type TestNats } from '../../support/nats.ts';
import { withNats } from '../../support/with-nats.ts';

/** The streams have had more writes than a restore could repeat. */
const START = 5_000_000_000;
const STREAMS = ['SKEIN_test_LOG', 'KV_SKEIN_test_VALUES'];

let server: TestNats;
let nats: Nats;

async function backUpAndRestore() {
  const messages = [];
  const { streams } = await copyStreams({
    nats,
    cluster: 'test',
    clock: realClock,
    onWait: () => undefined,
    write: async (stream, message) => void messages.push({ stream, message }),
  });
  const sources = streams.map((copied) => ({
    ...copied,
    bytes: 0,
    read: async function* () {
      for (const { stream, message } of messages) if (stream === copied.config.name) yield message;
    },
  }));
  const quiet = { onProgress: () => undefined, onNotice: () => undefined };
  const options = { nats, cluster: 'test', replicas: undefined, replaces: true, clock: realClock };
  await restoreStreams({ ...options, ...quiet, streams: sources });
}

async function recordsOf(logs, log, after = 0) {
  const record = valueIn(await logs.next(log, after));
  if (!record) return [];
  return [
    [record.sequence, `${Buffer.from(record.bytes)}`],
    ...(await recordsOf(logs, log, record.sequence)),
  ];
}

withNats.describe('streams that were restored twice', () => {
  const written = { a: [], b: [], busy: [] };
  const revisions = {};
  let logs: LogStore;
  let values: SharedState;
  const append = async (log) => {
    const text = `${log}${written[log].length}`;
    const last = written[log].at(-1)?.[0] ?? 0;
    written[log].push([valueIn(await logs.append(log, Buffer.from(text), last)), text]);
  };
  const leaveGaps = async (count) => {
    for (let at = 0; at < count; at++) {
      await append('busy');
      revisions.busy = valueIn(await values.put('busy', at)).revision;
    }
    valueIn(await logs.trim('busy', written.busy.at(-1)[0]));
  };

  beforeAll(async () => {
    server = await startTestNats();
    nats = await dialTest(server.url);
    [logs, values] = [await openTestLog(nats, 'LOG'), await openTestState(nats, 'VALUES')];
    await (await jetstreamManager(nats.connection)).streams.purge(STREAMS[0], { seq: START });
    for (const key of ['kept', 'updated', 'deleted']) {
      revisions[key] = valueIn(await values.put(key, key)).revision;
      for (const log of ['a', 'b', 'a']) await append(log);
      await leaveGaps(2);
    }
    await backUpAndRestore();
    await leaveGaps(5);
    await backUpAndRestore();
  });
  afterAll(async () => {
    await nats?.close();
    await server?.close();
  });

  it('have no gaps, and end where they did', async () => {
    const jsm = await jetstreamManager(nats.connection);
    const states = await Promise.all(STREAMS.map((name) => jsm.streams.info(name)));
    expect(states.map(({ state }) => [state.first_seq, state.last_seq])).toEqual([
      [written.busy.at(-1)[0] - 9, written.busy.at(-1)[0]],
      [revisions.busy - 3, revisions.busy],
    ]);
  });

  it('return each record with its sequence, from any point and in any order', async () => {
    for (const skipped of [0, 5, 2, 3, 1, 6, 0]) {
      const after = written.a[skipped - 1]?.[0] ?? 0;
      expect(await recordsOf(logs, 'a', after)).toEqual(written.a.slice(skipped));
    }
    expect(valueIn(await logs.last('b')).sequence).toBe(written.b[2][0]);
  });

  it('fence appends by those sequences', async () => {
    const [[stale], , [current]] = written.b;
    expect(await logs.append('b', Buffer.of(), stale)).toMatchObject({
      error: { code: 'JOURNAL_CONFLICT', details: { expected: stale, current } },
    });
    await append('b');
    expect(written.b[3][0]).toBe(written.busy.at(-1)[0] + 1);
    expect(await recordsOf(logs, 'b')).toEqual(written.b);
  });

  it('remove the record that is named, and trim none that is to stay', async () => {
    const [removed] = written.a.splice(4, 1);
    valueIn(await logs.remove('a', removed[0]));
    expect([await recordsOf(logs, 'a'), await recordsOf(logs, 'b')]).toEqual([
      written.a,
      written.b,
    ]);
    valueIn(await logs.trim('a', written.a[3][0]));
    expect((await recordsOf(logs, 'a')).slice(-2)).toEqual(written.a.slice(3));
    await append('a');
    valueIn(await logs.trim('a', written.a.at(-1)[0]));
    expect(await recordsOf(logs, 'a')).toEqual(written.a.slice(-1));
  });

  it('keep the revisions of keys for reads, watches and conditional writes', async () => {
    expect(valueIn(await values.get('kept')).revision).toBe(revisions.kept);
    const seen = {};
    const caughtUp = Promise.withResolvers();
    const stop = valueIn(
      values.watch('', (change) => {
        if (change.kind === 'entry') seen[change.key] = change.revision;
        if (change.kind === 'caught-up') caughtUp.resolve();
      }),
    );
    await caughtUp.promise.finally(stop);
    expect(seen).toEqual(revisions);

    expect(await values.update('updated', 1, revisions.updated - 1)).toMatchObject({ ok: false });
    expect(valueIn(await values.update('updated', 1, revisions.updated))).toEqual({
      revision: revisions.busy + 1,
    });
    valueIn(await values.delete('deleted', revisions.deleted));
    expect(valueIn(await values.keys(''))).toEqual(['busy', 'kept', 'updated']);
  });
});
