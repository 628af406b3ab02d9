/**
 * Every blob store backend returns what was put or a typed failure, and recovers after an outage.
 */

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { seededRandom, simulatedTime } from '../../chaos/environment/index.ts';
import { sleep } from '../../contracts/index.ts';
import { backendAt } from '../../features/blob-store/backends.ts';
import { ContentStore } from '../../features/blob-store/content-store.ts';
import { readLastStart, writeLastStart } from '../../runtime/data-directory/index.ts';
import { blobStoreObjects, memoryObjects } from '../../store/index.ts';
import { skeinInProcess } from '../support/in-process-command.ts';
import { dataDir } from '../support/skein-command.ts';
import { STORES, type TestStore } from '../support/stores.ts';
import { recordingLog } from '../support/systems.ts';
import { NIGHTLY } from '../support/tiers.ts';
import { valueIn } from './journal-suite.ts';

const secret = seededRandom(1).bytes(32);
const { signal } = new AbortController();
const failed = (code: string, words: RegExp) => ({
  error: { code, message: expect.stringMatching(words) },
});

for (const { kind, isThere, make } of STORES)
  describe.skipIf(!isThere)(kind, () => {
    const folder = dataDir();
    const { log } = recordingLog();
    let server: TestStore;
    let store: ContentStore;
    /** Direct access to the backend, as its operator has. */
    let raw: ReturnType<typeof backendAt>;
    beforeAll(async () => {
      server = await make(folder.path);
      await server.start();
      // Simulated timers ensure that no call times out on a busy machine.
      store = new ContentStore(server.address, { timers: simulatedTime().timers, log });
      raw = backendAt(server.address, log);
    }, 180_000);
    afterAll(async () => {
      await store.close();
      await raw.close?.();
      await server.stop();
      folder.remove();
    });

    it('returns what was put, stores it encrypted, and deletes it on remove', NIGHTLY, async () => {
      const content = { name: 'values/n-a/large', secret };
      const bytes = Buffer.alloc(3_000_000, 'canary');
      valueIn(await store.put(content, bytes));
      expect(valueIn(await store.get(content, bytes.length)).equals(bytes)).toBe(true);
      const seen = await raw.get(content.name, 4_000_000, signal);
      expect(seen?.length).toBe(bytes.length + 16);
      expect(Buffer.from(seen ?? []).includes('canary')).toBe(false);
      for (const _ of ['once', 'again']) valueIn(await store.remove(content.name));
      valueIn(await store.remove('values/n-b/never'));
      expect(await store.get(content, 10)).toMatchObject(failed('CONTENT_DAMAGED', /is missing/));
    });

    it.each<[string, (own: Buffer, other: Buffer) => Buffer]>([
      ['a bit is flipped', (own) => own.fill(~(own[3] as number), 3, 4)],
      ['the object is truncated', (own) => own.subarray(0, -1)],
      ['the object is empty', () => Buffer.alloc(0)],
      ['the object has grown', (own) => Buffer.concat([own, Buffer.alloc(2_000_000)])],
      ['the object is replaced by another', (_, other) => other],
    ])('reports damage when %s, and accepts a new put', async (_, change) => {
      const content = { name: 'packages/own', secret };
      const other = { name: 'packages/other', secret };
      valueIn(await store.put(content, Buffer.from('the first')));
      valueIn(await store.put(other, Buffer.from('the other')));
      const read = async (name: string) => Buffer.from((await raw.get(name, 99, signal)) ?? []);
      await raw.put(content.name, change(await read(content.name), await read(other.name)), signal);
      expect(await store.get(content, 9)).toMatchObject(failed('CONTENT_DAMAGED', /modified/));
      valueIn(await store.put(content, Buffer.from('the first')));
    });

    it('is copied into a backup, and back after it has lost its objects', async () => {
      const at = (name: string) => join(folder.path, `skein-${name}`);
      const skein = (...args: string[]) => skeinInProcess(args, at('data'));
      const names = ['packages/0a', 'values/n-a/0b', 'values/n-b/0c'];
      for (const name of names) valueIn(await store.put({ name, secret }, Buffer.from(name)));
      valueIn(writeLastStart(at('data'), { store: server.address }));
      expect((await skein('backup', at('without'))).stderr).toContain('add --with-blobs');
      const backedUp = await skein('backup', at('with'), '--with-blobs');
      expect(backedUp.stdout).toContain('3 objects of the blob store');
      for (const name of names) valueIn(await store.remove(name));

      const restored = await skein('restore', at('with'), '--store', server.address);
      expect(restored).toMatchObject({ code: 0, stdout: expect.stringContaining('3 objects') });
      for (const name of names)
        expect(`${valueIn(await store.get({ name, secret }, 99))}`).toBe(name);
      mkdirSync(at('other'));
      await skein('restore', at('with'), '--store', at('other'), '--into', at('moved'));
      expect(valueIn(readLastStart(at('moved')))).toEqual({ store: at('other') });
      const lacking = await skein('restore', at('without'), '--into', at('back'));
      expect(lacking.stderr.replace(/\s+/g, ' ')).toContain('does not contain its objects');
      expect(JSON.stringify([backedUp, restored, lacking])).not.toContain('hunter2');
    });

    it('is unavailable while stopped, hides the password, and keeps its data across a restart', {
      ...NIGHTLY,
      timeout: 180_000,
    }, async () => {
      const content = { name: 'values/n-a/kept', secret };
      valueIn(await store.put(content, Buffer.from('kept')));
      await server.stop();
      // An existing connection might not have noticed the shutdown, and would wait for a reply.
      const fresh = new ContentStore(server.address, { timers: simulatedTime().timers, log });
      const results = [await fresh.get(content, 4), await fresh.put(content, Buffer.from('kept'))];
      for (const answer of results)
        expect(answer).toMatchObject(failed('STORE_UNAVAILABLE', /is unavailable/));
      expect(JSON.stringify(results)).not.toContain('hunter2');
      await server.start();
      expect(`${valueIn(await fresh.get(content, 4))}`).toBe('kept');
      await fresh.close();
    });
  });

it('a hanging store gets one request, and the other callers fail fast', async () => {
  const time = simulatedTime();
  const hanging = Promise.withResolvers<undefined>();
  let calls = 0;
  const hang = () => {
    calls++;
    return hanging.promise;
  };
  const parts = { timers: time.timers, log: recordingLog().log };
  const store = new ContentStore('/mnt', parts, { put: hang, get: hang, remove: hang });
  const first = Promise.all(['a', 'b', 'c'].map((name) => store.remove(name)));
  await time.advance(5_000);
  for (const answer of [...(await first), await store.remove('d')])
    expect(answer).toMatchObject(failed('STORE_UNAVAILABLE', /does not respond/));
  hanging.resolve(undefined);
  await time.settle();
  expect(calls).toBe(1);
  valueIn(await store.remove('e'));
});

it('the timeout of a queued call starts when the call does', async () => {
  const time = simulatedTime();
  const slow = () => sleep(time.timers, 4_000).then(() => undefined);
  const parts = { timers: time.timers, log: recordingLog().log };
  const store = new ContentStore('/mnt', parts, { put: slow, get: slow, remove: slow });
  const all = Promise.all(['a', 'b', 'c'].map((name) => store.remove(name)));
  await time.advance(12_000);
  for (const answer of await all) valueIn(answer);
});

it('two clusters that share a store keep separate copies of the same package', async () => {
  const folder = dataDir();
  const store = new ContentStore(folder.path, {
    timers: simulatedTime().timers,
    log: recordingLog().log,
  });
  const both = [1, 2].map((seed) =>
    blobStoreObjects(store, () => [seededRandom(seed).bytes(32)], memoryObjects()),
  );
  for (const objects of both) valueIn(await objects.put('hash', Buffer.from('code')));
  for (const objects of both) expect(`${valueIn(await objects.get('hash'))}`).toBe('code');
  folder.remove();
});
