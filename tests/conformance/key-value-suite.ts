/** The contract of every `KeyValue` implementation. `open` must return a new, empty store. */
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  type Clock,
  type KeyValue,
  LIMITS,
  type PutOptions,
  type Result,
} from '../../contracts/index.ts';
import { codeIn, valueIn } from './journal-suite.ts';

export interface KeyValueImplementation {
  readonly name: string;
  readonly open: (clock: Clock) => Promise<KeyValue>;
}

export function keyValueSuite(implementation: KeyValueImplementation): void {
  describe(`key-value: ${implementation.name}`, () => {
    let store: KeyValue;
    let nowMs = 1_000;
    beforeEach(async () => {
      nowMs = 1_000;
      store = await implementation.open({ wallMs: () => nowMs, monotonicMs: () => nowMs });
    });
    afterEach(() => store.close());

    const put = async (key: string, value: number) =>
      valueIn(await store.put('space', key, value)).revision;

    test('returns what was put, with an increasing revision', async () => {
      const first = await put('k', 1);
      const second = await put('k', 2);
      expect(first).toBeGreaterThan(0);
      expect(second).toBeGreaterThan(first);
      await put('other', 3);
      expect(valueIn(await store.get('space', 'k'))).toEqual({ value: 2, revision: second });
    });

    test('returns undefined for a missing key or a key in another space', async () => {
      await put('k', 1);
      expect(valueIn(await store.get('space', 'none'))).toBeUndefined();
      expect(valueIn(await store.get('elsewhere', 'k'))).toBeUndefined();
    });

    test('stores any JSON value under any well-formed key', async () => {
      const value = { b: [null, true, -1.5, 'é😀'], a: { 10: 1, 9: 2 } };
      for (const key of ['/', ' ', 'a\u0000b', 'é😀', '__proto__', "'; DROP TABLE entries"]) {
        expect(codeIn(await store.put('space', key, value))).toBe('ok');
        expect(valueIn(await store.get('space', key))?.value).toEqual(value);
      }
    });

    test('copies the value, so later changes by the caller are not stored', async () => {
      const mutable = [1];
      const written = store.put('space', 'k', mutable);
      mutable.push(2);
      await written;
      expect(valueIn(await store.get('space', 'k'))?.value).toEqual([1]);
    });

    test('writes only if the expected revision matches', async () => {
      const current = await put('k', 1);
      const late = await store.put('space', 'k', 9, { expectedRevision: 0 });
      expect(late).toMatchObject({
        ok: false,
        error: {
          code: 'JOURNAL_CONFLICT',
          details: { stream: 'space/k', expected: 0, current },
        },
      });
      expect(codeIn(await store.put('space', 'k', 2, { expectedRevision: current }))).toBe('ok');
      expect(codeIn(await store.put('space', 'none', 2, { expectedRevision: current }))).toBe(
        'JOURNAL_CONFLICT',
      );
    });

    test('lets exactly one writer win when all expect the same revision', async () => {
      const results = await Promise.all(
        Array.from({ length: 20 }, (_, at) => store.put('space', 'k', at, { expectedRevision: 0 })),
      );
      expect(results.filter((result) => result.ok)).toHaveLength(1);
      const won = results.findIndex((result) => result.ok);
      expect(valueIn(await store.get('space', 'k'))?.value).toBe(won);
    });

    test('expires a key on time and keeps its revisions increasing', async () => {
      // Real clocks return fractional milliseconds.
      nowMs = 1_000.25;
      const { revision } = valueIn(await store.put('space', 'k', 'a', { expiresInMs: 50 }));
      nowMs = 1_049;
      expect(valueIn(await store.get('space', 'k'))).toEqual({ value: 'a', revision });
      nowMs = 1_051;
      expect(valueIn(await store.get('space', 'k'))).toBeUndefined();
      expect(valueIn(await store.list('space'))).toEqual([]);
      expect(valueIn(await store.delete('space', 'k'))).toBe(false);
      const late = await store.put('space', 'k', 'b', { expectedRevision: revision });
      expect(codeIn(late)).toBe('JOURNAL_CONFLICT');
      await store.put('space', 'k', 'c', { expectedRevision: 0, expiresInMs: 50 });
      await store.put('space', 'k', '@1 d');
      nowMs = 1_100;
      const after = valueIn(await store.get('space', 'k'));
      expect(after?.value).toBe('@1 d');
      expect(after?.revision).toBeGreaterThan(revision);
    });

    test('reuses the slots of expired keys for new keys', async () => {
      const fill = (options: PutOptions) =>
        Promise.all(
          Array.from({ length: LIMITS.kvKeysPerTenant / 2 }, (_, at) =>
            store.put('space', `${Object.keys(options)} ${at}`, at, options),
          ),
        );
      await fill({});
      await fill({ expiresInMs: 50 });
      expect(codeIn(await store.put('space', 'new', 1))).toBe('ARGUMENT_INVALID');
      // A shared store recounts a full space only after a few seconds.
      nowMs = 10_000;
      expect(valueIn(await store.put('space', 'new', 1)).revision).toBeGreaterThan(0);
      await fill({ expiresInMs: 60 });
      expect(valueIn(await store.get('space', ' 7'))).toMatchObject({ value: 7 });
    });

    test.each([0, -1, 1.5, Number.NaN])('rejects an expiry of %s ms', async (ms) => {
      const refused = await store.put('space', 'k', 1, { expiresInMs: ms });
      expect(codeIn(refused)).toBe('ARGUMENT_INVALID');
    });

    test('keeps revisions increasing across a delete, so a stale writer cannot win', async () => {
      await put('k', 1);
      const expectedRevision = await put('k', 2);
      expect(valueIn(await store.delete('space', 'k'))).toBe(true);
      expect(valueIn(await store.get('space', 'k'))).toBeUndefined();
      const { revision } = valueIn(await store.put('space', 'k', 3, { expectedRevision: 0 }));
      expect(revision).toBeGreaterThan(expectedRevision);
      expect(codeIn(await store.put('space', 'k', 4, { expectedRevision }))).toBe(
        'JOURNAL_CONFLICT',
      );
    });

    test('reports whether a delete found the key', async () => {
      expect(valueIn(await store.delete('space', 'k'))).toBe(false);
      await put('k', 1);
      expect(valueIn(await store.delete('space', 'k'))).toBe(true);
      expect(valueIn(await store.delete('space', 'k'))).toBe(false);
    });

    test('lists the live keys with a prefix in byte order, up to a limit', async () => {
      for (const key of ['b/2', 'a', 'b/10', 'b/\u0000', 'é', 'b']) await put(key, key.length);
      await store.put('elsewhere', 'b/9', 0);
      await store.delete('space', 'b/10');
      const keys = async (options?: object) =>
        valueIn(await store.list('space', options)).map(({ key }) => key);
      expect(await keys()).toEqual(['a', 'b', 'b/\u0000', 'b/2', 'é']);
      expect(await keys({ prefix: 'b/' })).toEqual(['b/\u0000', 'b/2']);
      expect(await keys({ limit: 2 })).toEqual(['a', 'b']);
      expect(valueIn(await store.list('space', { prefix: 'b/2' }))).toEqual([
        { key: 'b/2', value: 3 },
      ]);
      expect(valueIn(await store.list('none'))).toEqual([]);
      for (const limit of [0, 1.5, 1_001, Number.NaN])
        expect(codeIn(await store.list('space', { limit }))).toBe('ARGUMENT_INVALID');
    });

    test('rejects invalid spaces, keys, values and revisions', async () => {
      const results = [
        store.put('', 'k', 1),
        store.put('a b', 'k', 1),
        store.put('space', '', 1),
        store.put('space', 'é'.repeat(LIMITS.kvKeyBytes / 2 + 1), 1),
        store.put('space', '\ud800', 1),
        store.put('space', 'k', undefined as never),
        store.put('space', 'k', 'x'.repeat(LIMITS.kvValueBytes - 1)),
        store.put('space', 'k', 1, { expectedRevision: -1 }),
        store.get('a b', 'k'),
        store.delete('space', ''),
      ];
      expect((await Promise.all<Result<unknown>>(results)).map(codeIn)).toEqual(
        results.map(() => 'ARGUMENT_INVALID'),
      );
    });

    test('accepts a key and a value at the size limit', async () => {
      const key = 'é'.repeat(LIMITS.kvKeyBytes / 2);
      const value = 'x'.repeat(LIMITS.kvValueBytes - 2);
      expect(codeIn(await store.put('space', key, value))).toBe('ok');
      expect(valueIn(await store.get('space', key))?.value).toBe(value);
    });

    test('rejects a new key in a full space until another key is deleted', async () => {
      await Promise.all(
        Array.from({ length: LIMITS.kvKeysPerTenant }, (_, at) => put(`k${at}`, at)),
      );
      expect(codeIn(await store.put('space', 'more', 1))).toBe('ARGUMENT_INVALID');
      expect(codeIn(await store.put('space', 'k7', 1))).toBe('ok');
      expect(codeIn(await store.put('elsewhere', 'more', 1))).toBe('ok');
      await store.delete('space', 'k3');
      expect(codeIn(await store.put('space', 'more', 1))).toBe('ok');
    });

    test('purges tombstones without ever reusing a revision', async () => {
      await put('old', 1);
      await put('old', 2);
      await Promise.all<unknown>(
        Array.from({ length: LIMITS.kvKeysPerTenant }, (_, at) => [
          store.put('space', `k${at}`, at),
          store.delete('space', `k${at}`),
        ]).flat(),
      );
      expect(await put('k0', 1)).toBeGreaterThan(1);
      expect(await put('fresh', 1)).toBeGreaterThan(1);
      expect(await put('old', 3)).toBeGreaterThan(2);
    });

    test('commits writes accepted before close and rejects later calls', async () => {
      const written = store.put('space', 'k', 1);
      await store.close();
      await store.close();
      expect(codeIn(await written)).toBe('ok');
      const late = [
        store.get('space', 'k'),
        store.put('space', 'k', 2),
        store.delete('space', 'k'),
      ];
      expect((await Promise.all<Result<unknown>>(late)).map(codeIn)).toEqual(
        late.map(() => 'JOURNAL_UNAVAILABLE'),
      );
    });
  });
}
