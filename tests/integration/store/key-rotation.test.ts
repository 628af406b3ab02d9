/** Messages are encrypted again, on a real NATS, while they are read, written and deleted. */
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { valueIn } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import {
  LogObjects,
  openJetStreamLog,
  readRecords,
  reencryptStreams,
  SealedValues,
} from '../../../store/index.ts';
import { messagesOpenedBy } from '../../support/data-keys.ts';
import { dialTest, openTestState } from '../../support/jetstream.ts';
import { startTestNats, type TestNats } from '../../support/nats.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const { random, clock } = realPorts;
let server: TestNats;
let count = 0;

async function openCluster() {
  const [cluster, nats, secret] = [`c${++count}`, await dialTest(server.url), random.bytes(32)];
  onTestFinished(nats.close);
  const keys = [];
  const cipher = (known = () => keys) =>
    new SealedValues({
      secret,
      dataKeys: { current: () => keys.length, known },
      random,
      onForeign: () => undefined,
    });
  const values = cipher();
  return {
    keys,
    cipher,
    addKey: () => keys.push(random.bytes(32)),
    log: async (name, defaultBytes = 2 ** 24) =>
      valueIn(await openJetStreamLog({ nats, cluster, name, values, defaultBytes })),
    state: (name, more) => openTestState(nats, name, { cluster, values, ...more }),
    rewrite: (onProgress = () => undefined, signal = new AbortController().signal) =>
      reencryptStreams({ nats, cluster, values, number: keys.length, clock, signal, onProgress }),
    stale: () => messagesOpenedBy(nats, cluster, secret, keys.slice(0, -1)),
  };
}

/** Appends as the owner of a log does, with the sequence of its previous record. */
function ownerOf(store, log) {
  const written = [];
  const append = async (bytes = 10) => {
    const text = `${written.length}`.padEnd(bytes);
    const after = written.at(-1)?.sequence ?? 0;
    written.push({ text, sequence: valueIn(await store.append(log, Buffer.from(text), after)) });
  };
  const shown = ({ sequence, bytes }) => ({ sequence, text: `${bytes}` });
  return {
    written,
    append,
    fill: async (records, bytes) => {
      for (let at = 0; at < records; at++) await append(bytes);
    },
    check: async (reader, from = 0) => {
      const expected = written.slice(from);
      const upTo = expected.at(-1).sequence;
      expect(valueIn(await readRecords(reader, { log, after: 0, upTo })).map(shown)).toEqual(
        expected,
      );
      expect(shown(valueIn(await reader.last(log)))).toEqual(expected.at(-1));
      expect(valueIn(await reader.next(log, upTo))).toBeUndefined();
    },
  };
}

withNats.describe('encrypting the streams again', () => {
  beforeAll(async () => {
    server = await startTestNats();
  });
  afterAll(() => server.close());

  it('keeps the sequences and the order of a log whose owner appends meanwhile, in two rotations', async () => {
    const cluster = await openCluster();
    const [store, reader] = [await cluster.log('NODES'), await cluster.log('NODES')];
    const owner = ownerOf(store, 'node.a');
    await owner.fill(100);
    for (let round = 0; round < 2; round++) {
      cluster.addKey();
      expect((await cluster.stale()).length).toBe(owner.written.length);
      let isDone = false;
      const rewritten = cluster.rewrite().finally(() => {
        isDone = true;
      });
      while (!isDone) {
        await owner.append();
        const known = owner.written[Math.floor(random.next() * (owner.written.length - 1))];
        const next = owner.written[owner.written.indexOf(known) + 1];
        expect(valueIn(await reader.next('node.a', known.sequence)).sequence).toBe(next.sequence);
        expect(valueIn(await reader.last('node.a')).sequence).toBe(owner.written.at(-1).sequence);
      }
      await rewritten;
      expect(await cluster.stale()).toEqual([]);
      await owner.check(reader);
    }
    const outdated = await store.append('node.a', Buffer.of(1), owner.written.at(-2).sequence);
    expect(outdated.error).toMatchObject({
      code: 'JOURNAL_CONFLICT',
      details: { current: owner.written.at(-1).sequence },
    });
    valueIn(await store.trim('node.a', owner.written[40].sequence));
    await owner.check(await cluster.log('NODES'), 40);
  });

  it('leaves a log whole wherever it stops, and finishes at the next attempt', async () => {
    const cluster = await openCluster();
    const store = await cluster.log('LOG');
    const owner = ownerOf(store, '7');
    await owner.fill(12);
    cluster.addKey();
    for (const copies of [1, 5, 14]) {
      const stop = new AbortController();
      const stopsAt = ({ done, total }) => done >= total / 2 + copies - 1 && stop.abort();
      await expect(cluster.rewrite(stopsAt, stop.signal)).rejects.toThrow('aborted');
      await owner.check(await cluster.log('LOG'));
      await owner.append();
      await owner.check(store);
    }
    valueIn(await store.trim('7', owner.written[3].sequence));
    await cluster.rewrite();
    expect(await cluster.stale()).toEqual([]);
    await owner.check(store, 3);
    expect(valueIn(await store.usage()).bytes).toBeLessThan(12 * 300);
  });

  it.each([
    [100, 10, 60],
    [100, 80, 100],
    [20, 5, 20],
    [20, 19, 8],
  ])(
    'of %i records, after %i copies, brings back none of the %i that the owner trims',
    async (records, copies, trimmed) => {
      const cluster = await openCluster();
      const store = await cluster.log('NODES');
      const owner = ownerOf(store, 'a');
      await owner.fill(records);
      cluster.addKey();
      let trim: Promise<unknown> | undefined;
      const rewritten = cluster.rewrite(({ done }) => {
        if (done >= records + copies)
          trim ??= store.trim('a', owner.written[trimmed - 1].sequence + 1);
      });
      await rewritten.catch(() => undefined);
      valueIn(await trim);
      await cluster.rewrite();
      expect(await cluster.stale()).toEqual([]);
      if (trimmed < records) return owner.check(store, trimmed);
      expect(valueIn(await store.next('a', 0))).toBeUndefined();
      valueIn(await store.append('a', Buffer.of(1), 0));
    },
  );

  it('rewrites a nearly full stream of objects', async () => {
    const cluster = await openCluster();
    const objects = new LogObjects(await cluster.log('DATA', 2 ** 21));
    for (let at = 0; at < 19; at++) valueIn(await objects.put(`${at}`, Buffer.alloc(100_000)));
    cluster.addKey();
    await cluster.rewrite();
    expect(await cluster.stale()).toEqual([]);
    valueIn(await objects.put('more', Buffer.alloc(100_000)));
  });

  it('loses nothing when two members rewrite the same logs', async () => {
    const cluster = await openCluster();
    const store = await cluster.log('NODES');
    const owners = ['a', 'b', 'c'].map((name) => ownerOf(store, name));
    await Promise.all(owners.map((owner) => owner.fill(30)));
    cluster.addKey();
    await Promise.allSettled([cluster.rewrite(), cluster.rewrite(), owners[0].fill(10)]);
    for (const owner of owners) await owner.check(store);
    await cluster.rewrite();
    expect(await cluster.stale()).toEqual([]);
    for (const owner of owners) await owner.check(store);
  });

  it('does not fill a stream that has no room for the copy of a log', async () => {
    const cluster = await openCluster();
    const store = await cluster.log('NODES', 2 ** 21);
    const owner = ownerOf(store, 'a');
    await owner.fill(12, 100_000);
    cluster.addKey();
    await expect(cluster.rewrite()).rejects.toThrow(/NODES lacks .* --stream-storage/);
    await owner.fill(6, 100_000);
  });

  it.each(['SKILLS', 'VALUES'])(
    'keeps the revisions of the bucket %s, and tells no watcher',
    async (name) => {
      const cluster = await openCluster();
      const state = await cluster.state(name);
      onTestFinished(state.close);
      for (const key of ['a', 'b', 'gone']) valueIn(await state.put(key, key));
      valueIn(await state.delete('gone'));
      const [a, b] = [valueIn(await state.get('a')), valueIn(await state.get('b'))];
      const changes = [];
      valueIn(state.watch('', (change) => changes.push(change.key ?? change.kind)));
      await until('the watch has caught up', () => changes.includes('caught-up'));
      cluster.addKey();
      await cluster.rewrite();
      expect(await cluster.stale()).toEqual([]);
      expect(valueIn(await state.get('a'))).toEqual(a);
      valueIn(await state.delete('a', a.revision));
      valueIn(await state.update('b', 'new', b.revision));
      expect(await state.update('b', 'late', b.revision)).toMatchObject({ ok: false });
      await until('the writes have arrived', () => changes.length >= 6);
      expect(changes).toEqual(['begin', 'a', 'b', 'caught-up', 'a', 'b']);
      expect(valueIn(await state.keys(''))).toEqual(['b']);
    },
  );

  it('brings back no object that is deleted meanwhile', async () => {
    const cluster = await openCluster();
    const store = await cluster.log('DATA');
    const objects = new LogObjects(store);
    const names = Array.from({ length: 200 }, (_, at) => `o.${at}`);
    await Promise.all(names.map((name) => objects.put(name, Buffer.from(name))));
    cluster.addKey();
    const remove = async (from) => {
      for (const name of names.slice(from, from + 10)) valueIn(await objects.remove(name));
    };
    await Promise.all([cluster.rewrite(), ...[0, 10, 20, 30, 40, 50, 60, 70, 80, 90].map(remove)]);
    expect(await cluster.stale()).toEqual([]);
    expect(valueIn(await store.list('o.'))).toHaveLength(100);
    for (const name of names.slice(100)) expect(`${valueIn(await objects.get(name))}`).toBe(name);
  });

  it('is unavailable, and not empty, to a node that lacks the key, until that arrives', async () => {
    const cluster = await openCluster();
    let known = [];
    const late = await cluster.state('SKILLS', { values: cluster.cipher(() => known) });
    onTestFinished(late.close);
    const changes = [];
    valueIn(late.watch('', (change) => changes.push(change)));
    await until('the watch has caught up', () => changes.length === 2);
    cluster.addKey();
    valueIn(await (await cluster.state('SKILLS')).put('a', 1));
    const lacking = { code: 'STATE_UNAVAILABLE', message: expect.stringContaining('data key 1') };
    expect((await late.get('a')).error).toMatchObject(lacking);
    expect((await late.put('b', 2)).error).toMatchObject(lacking);
    await until('the watch is interrupted', () => changes.some(({ kind }) => kind === 'lost'));
    known = cluster.keys;
    await until('the entry has arrived', () => changes.some(({ key }) => key));
    expect(changes.filter(({ key }) => key)).toMatchObject([{ key: 'a', value: 1 }]);
  });
});
