/**
 * Tests shared state against a real nats-server under kills, pauses, disk rollbacks and other
 * clients.
 */

import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { jetstreamManager } from '@nats-io/jetstream';
import { Kvm } from '@nats-io/kv';
import { afterEach, expect, it } from 'vitest';
import type { SharedState, StateChange } from '../../../contracts/index.ts';
import { findProgram, realPorts, realProcesses, realTimers } from '../../../host/index.ts';
import { openJetStreamState } from '../../../store/index.ts';
import { type Nats, type NatsServer, startNatsServer } from '../../../transport/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { dialTest, openTestState } from '../../support/jetstream.ts';
import { pauseProcess } from '../../support/processes.ts';
import { recordingLog } from '../../support/systems.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';
import { withNats } from '../../support/with-nats.ts';

const open: (() => Promise<unknown>)[] = [];
afterEach(async () => {
  for (const close of open.splice(0).reverse()) await close();
});

async function folder(): Promise<string> {
  const made = await mkdtemp(join(tmpdir(), 'skein-state-'));
  open.push(() => rm(made, { recursive: true, force: true }));
  return made;
}

async function start(dataDir: string, port?: number): Promise<NatsServer> {
  const program = valueIn(
    await findProgram({ program: 'nats-server', debianPackage: 'nats-server' }),
  );
  const ports = { ...realPorts, processes: realProcesses, log: recordingLog().log };
  const options = { ...ports, program, dataDir, ...(port === undefined ? {} : { port }) };
  const server = valueIn(await startNatsServer(options));
  open.push(server.close);
  return server;
}

async function dial(server: NatsServer): Promise<Nats> {
  const nats = await dialTest(server.url);
  open.push(nats.close);
  return nats;
}

function watching(state: SharedState, prefix = '') {
  const seen: StateChange[] = [];
  const known = new Map<string, unknown>();
  valueIn(
    state.watch(prefix, (change) => {
      seen.push(change);
      if (change.kind === 'begin') known.clear();
      else if (change.kind === 'entry') known.set(change.key, change.value);
      else if (change.kind === 'deleted') known.delete(change.key);
    }),
  );
  const count = (kind: StateChange['kind']) => seen.filter((change) => change.kind === kind).length;
  const caughtUp = (times: number) =>
    until(`caught up ${times} times`, () => count('caught-up') >= times);
  return { seen, known, count, caughtUp };
}

withNats.describe('shared state when nats-server is killed and restarts', () => {
  it('keeps every acknowledged write, continues the revisions, and restarts watches', async () => {
    const server = await start(await folder());
    const nats = await dial(server);
    const state = await openTestState(nats, 'killed');
    const watch = watching(state);
    await watch.caughtUp(1);
    const acknowledged = new Map<string, unknown>();
    let last = 0;
    for (let kill = 1; kill <= 3; kill++) {
      for (let at = 0; at < 100; at++) {
        const key = `k.${at % 10}`;
        const { revision } = valueIn(await state.put(key, { kill, at }));
        expect(revision).toBeGreaterThan(last);
        last = revision;
        acknowledged.set(key, { kill, at });
      }
      const gone = `gone.${kill}`;
      last = valueIn(await state.put(gone, kill)).revision;
      const late = new Promise((settle) => {
        const removeListener = nats.onLost(() => {
          removeListener();
          settle(state.update(gone, 'late', last));
        });
      });
      process.kill(server.pid() as number, 'SIGKILL');
      expect(await late).toMatchObject({
        ok: false,
        error: { code: 'STATE_UNAVAILABLE', details: { mayHaveHappened: false } },
      });
      await until('the state is available again', async () => (await state.get('k.0')).ok);
      last = valueIn(await state.delete(gone, last)).revision;
      await watch.caughtUp(kill + 1);
      expect(watch.count('lost')).toBe(kill);
      for (const [key, value] of acknowledged)
        expect(valueIn(await state.get(key))?.value).toEqual(value);
    }
    await until('the watch has received every key', () => watch.known.size === acknowledged.size);
    expect(new Map([...watch.known].sort())).toEqual(new Map([...acknowledged].sort()));
  });

  it('reuses the revisions of lost writes after a disk rollback, and restarts watches', async () => {
    const [dataDir, copy] = [await folder(), await folder()];
    const first = await start(dataDir);
    const state = await openTestState(await dial(first), 'rollback');
    const watch = watching(state);
    await watch.caughtUp(1);
    const kept = valueIn(await state.put('lease', 'kept')).revision;
    await first.close();
    await cp(dataDir, copy, { recursive: true });
    const second = await start(dataDir, first.port);
    await until('the state is available again', async () => (await state.get('lease')).ok);
    const lost = valueIn(await state.update('lease', 'lost', kept)).revision;
    valueIn(await state.put('other', 'lost, too'));
    await until('the watch has both keys', () => watch.known.size === 2);
    await second.close();
    await rm(dataDir, { recursive: true });
    await cp(copy, dataDir, { recursive: true });
    await start(dataDir, first.port);
    await until('the state is available again', async () => (await state.get('lease')).ok);
    expect(valueIn(await state.get('lease'))).toEqual({
      key: 'lease',
      value: 'kept',
      revision: kept,
    });
    expect(valueIn(await state.update('lease', 'another', kept)).revision).toBe(lost);
    await until('the watch has restarted', () => watch.known.get('lease') === 'another');
    await watch.caughtUp(3);
    expect([...watch.known]).toEqual([['lease', 'another']]);
  });
});

withNats.describe('shared state when nats-server does not respond', () => {
  it('reports a timed-out compare-and-set as unknown, because it may still be applied', async () => {
    const server = await start(await folder());
    const nats = await dial(server);
    const state = await openTestState(nats, 'paused', { timeoutMs: 1_000 });
    const { revision } = valueIn(await state.create('lease', 'free'));
    const pid = server.pid() as number;
    await pauseProcess(pid);
    const [update, read, keys] = await Promise.all([
      state.update('lease', 'taken', revision),
      state.get('lease'),
      state.keys(''),
    ]);
    process.kill(pid, 'SIGCONT');
    const code = 'STATE_UNAVAILABLE';
    expect(update).toMatchObject({ error: { code, details: { mayHaveHappened: true } } });
    expect(read).toMatchObject({ error: { code, details: { mayHaveHappened: false } } });
    expect(keys).toMatchObject({ error: { code, details: { mayHaveHappened: false } } });
    await until('the late write is applied', async () => {
      const entry = await state.get('lease');
      return entry.ok && entry.value?.value === 'taken';
    });
  });

  it('opens a bucket although a request timed out', FULL, async () => {
    const server = await start(await folder());
    const nats = await dial(server);
    const pid = server.pid() as number;
    const request = nats.connection.request.bind(nats.connection);
    let timeouts = 0;
    nats.connection.request = (...args) =>
      request(...args).catch((thrown) => {
        timeouts++;
        process.kill(pid, 'SIGCONT');
        throw thrown;
      });
    await pauseProcess(pid);
    const state = await openTestState(nats, 'busy');
    expect(timeouts).toBeGreaterThan(0);
    expect(await state.create('lease', 'free')).toMatchObject({ ok: true });
  });

  it('detects a missed write and catches up', FULL, async () => {
    const server = await start(await folder());
    const nats = await dial(server);
    let isDropping = false;
    const subscribe = nats.connection.subscribe.bind(nats.connection);
    nats.connection.subscribe = (subject, options) =>
      subscribe(subject, {
        ...options,
        callback: (error, message) => {
          if (!isDropping || !subject.includes('changes')) options?.callback?.(error, message);
        },
      });
    const state = await openTestState(nats, 'silent');
    const watch = watching(state);
    await watch.caughtUp(1);
    for (const [at, next] of [undefined, 'b'].entries()) {
      isDropping = true;
      valueIn(await state.put('a', at));
      isDropping = false;
      if (next) valueIn(await state.put(next, 1));
      await until('the watch was lost', () => watch.count('lost') === at + 1);
      await watch.caughtUp(at + 2);
      expect(watch.known.get('a')).toBe(at);
    }
  });
});

withNats.describe('a shared state bucket', () => {
  it('is readable and writable by other NATS key-value clients', async () => {
    const nats = await dial(await start(await folder()));
    const state = await openTestState(nats, 'shown');
    const bucket = await new Kvm(nats.connection).open('SKEIN_test_shown');
    const watch = watching(state);
    await watch.caughtUp(1);
    const { revision } = valueIn(await state.put('a.b', { n: 1 }));
    const entry = await bucket.get('a.b');
    expect([entry?.revision, entry?.operation, entry?.json()]).toEqual([revision, 'PUT', { n: 1 }]);
    valueIn(await state.delete('a.b'));
    expect((await bucket.get('a.b'))?.operation).toBe('DEL');
    const theirs = await bucket.put('c', '[2]');
    expect(valueIn(await state.get('c'))).toEqual({ key: 'c', value: [2], revision: theirs });
    await bucket.delete('c');
    expect(valueIn(await state.get('c'))).toBeUndefined();
    expect(valueIn(await state.create('c', 3)).revision).toBe(theirs + 2);
    await bucket.put('broken', '{');
    expect(valueIn(await state.get('broken'))).toMatchObject({ value: null });
    valueIn(await state.put('end', true));
    await until('the watch has received every key', () => watch.known.has('end'));
    expect([...watch.known]).toEqual([
      ['c', 3],
      ['broken', null],
      ['end', true],
    ]);
  });

  it(
    'yields to the event loop while it delivers many entries, and keeps their order',
    FULL,
    async () => {
      const state = await openTestState(await dial(await start(await folder())), 'large');
      for (let first = 0; first < 1_200; first += 100)
        await Promise.all(Array.from({ length: 100 }, (_, at) => state.put(`k${first + at}`, at)));
      const revisions: number[] = [];
      let seenAtYield = 0;
      valueIn(
        state.watch('', (change) => {
          if (change.kind === 'entry') revisions.push(change.revision);
          if (change.kind !== 'begin') return;
          void state.put('later', 1);
          setImmediate(() => {
            seenAtYield = revisions.length;
          });
        }),
      );
      await until('all entries have arrived', () => revisions.length === 1_201);
      expect(revisions).toEqual(revisions.map((_, at) => at + 1));
      expect(seenAtYield).toBeLessThan(1_200);
    },
  );

  it('is recreated after it has been deleted', async () => {
    const nats = await dial(await start(await folder()));
    const state = await openTestState(nats, 'gone');
    const watch = watching(state);
    await watch.caughtUp(1);
    await (await jetstreamManager(nats.connection)).streams.delete('KV_SKEIN_test_gone');
    await watch.caughtUp(2);
    valueIn(await state.put('a', 1));
    await until('the watch has resumed', () => watch.known.get('a') === 1);
  });

  it('can be opened concurrently, keeps its data after all clients close, and has a size limit', async () => {
    const server = await start(await folder());
    const nats = await dial(server);
    const states = await Promise.all(Array.from({ length: 8 }, () => openTestState(nats, 'many')));
    valueIn(await (states[0] as SharedState).put('a', 1));
    for (const state of states) await state.close();
    const again = await openTestState(await dial(server), 'many');
    expect(valueIn(await again.get('a'))?.value).toBe(1);
    const jsm = await jetstreamManager(nats.connection);
    const { config } = await jsm.streams.info('KV_SKEIN_test_many');
    expect(config).toMatchObject({ max_msgs_per_subject: 1, storage: 'file', num_replicas: 1 });
    expect(config.max_bytes).toBeGreaterThan(0);
  });

  it('fails to open for a foreign bucket, invalid options or an unsuitable server', async () => {
    const nats = await dial(await start(await folder()));
    await new Kvm(nats.connection).create('SKEIN_test_foreign', { history: 5 });
    const opened = (name: string, more: object = {}) =>
      openJetStreamState({
        nats,
        cluster: 'test',
        name,
        timers: realTimers,
        log: recordingLog().log,
        ...more,
      });
    expect(await opened('foreign')).toMatchObject({ error: { code: 'NATS_FAILED' } });
    expect(await opened('a_b')).toMatchObject({ error: { code: 'ARGUMENT_INVALID' } });
    expect(await opened('a', { cluster: 'x.y' })).toMatchObject({
      error: { code: 'ARGUMENT_INVALID' },
    });
    expect(await opened('a', { replicas: 0 })).toMatchObject({
      error: { code: 'ARGUMENT_INVALID' },
    });
    expect(await opened('a', { replicas: 3 })).toMatchObject({ error: { code: 'NATS_FAILED' } });
    await nats.close();
    expect(await opened('a')).toMatchObject({ error: { code: 'NATS_FAILED' } });
  });
});
