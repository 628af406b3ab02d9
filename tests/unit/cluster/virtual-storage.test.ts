/** The ordered key-value storage of a virtual actor. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { defineVirtualActor } from '../../../cluster/index.ts';
import { type StorageRange, type VirtualStorage, valueIn } from '../../../contracts/index.ts';
import { FULL } from '../../support/tiers.ts';
import { answer, errorOf, PATIENT, times, world } from '../../support/virtual-world.ts';

/** Runs the next queued function in a turn. */
async function shelves() {
  const made = await world();
  const work: ((storage: VirtualStorage) => unknown)[] = [];
  const shelf = defineVirtualActor({
    kind: 'shelf',
    pipelined: true,
    initial: () => ({}),
    receive: {
      use: (_state, _: undefined, { storage }) => storage && work.shift()?.(storage),
      erase: (_state, _: undefined, ctx) => ctx.erase(),
    },
  });
  valueIn(await made.run(made.actors.register(shelf)));
  const use = (act: (storage: VirtualStorage) => unknown, key = 'k', { actors } = made) => {
    work.push(act);
    return actors.get(shelf, key).ask('use', undefined, PATIENT);
  };
  return { ...made, shelf, use, made };
}

const byBytes = (a: string, b: string) => Buffer.compare(Buffer.from(a), Buffer.from(b));
const unit = fc.constantFrom(
  'a',
  'b',
  '/',
  '\0',
  '\x01',
  '\x02',
  '\ud7ff',
  '\uffff',
  '😀',
  '\u{10ffff}',
);
const keys = fc.string({ unit, minLength: 1, maxLength: 3 });
const ranges = fc.record(
  {
    prefix: fc.string({ unit, maxLength: 1 }),
    start: keys,
    end: keys,
    limit: fc.integer({ min: 1, max: 5 }),
    reverse: fc.boolean(),
  },
  { requiredKeys: [], noNullPrototype: true },
);
const turns = fc.record({
  writes: fc.array(fc.tuple(keys, fc.option(fc.integer(), { nil: undefined, freq: 3 }))),
  range: ranges,
  fails: fc.boolean(),
  waits: fc.boolean(),
});

function rangeOf(
  model: Map<string, number>,
  { prefix = '', start = '', end, limit, reverse }: StorageRange,
) {
  const inRange = [...model]
    .filter(([key]) => key.startsWith(prefix) && byBytes(key, start) >= 0)
    .filter(([key]) => end === undefined || byBytes(key, end) < 0)
    .sort(([a], [b]) => byBytes(a, b));
  return (reverse ? inRange.reverse() : inRange).slice(0, limit);
}

it('behaves like a sorted map, within a turn, across pipelined turns and after failed ones', async () => {
  const { use, run } = await shelves();
  let actors = 0;
  const property = fc.property(fc.array(turns, { maxLength: 8 }), async (script) => {
    const actor = `k\0${actors++}`;
    let model = new Map<string, number>();
    const [asks, expected, seen]: [Promise<unknown>[], unknown[], unknown[]] = [[], [], []];
    for (const { writes, range, fails, waits } of script) {
      const next = new Map(model);
      for (const [key, value] of writes)
        if (value === undefined) expected.push(next.delete(key));
        else expected.push(next.get(key), void next.set(key, value));
      expected.push(rangeOf(next, range));
      if (!fails) model = next;
      const turn = (storage: VirtualStorage) => {
        for (const [key, value] of writes)
          if (value === undefined) seen.push(storage.delete(key));
          else seen.push(storage.get(key), storage.put(key, value));
        seen.push(storage.range(range));
        if (fails) throw new Error('it fails');
      };
      asks.push(use(turn, actor));
      if (waits) await run(Promise.all(asks));
    }
    const all = answer(await run(use((storage) => storage.range(), actor)));
    expect([seen, all]).toEqual([expected, rangeOf(model, {})]);
  });
  await fc.assert(property, { numRuns: 60 });
});

it('refuses invalid keys, values and ranges, and changes nothing', async () => {
  const { use, run } = await shelves();
  const misuses: ((storage: VirtualStorage) => unknown)[] = [
    (storage) => storage.put('', 1),
    (storage) => storage.put('x'.repeat(1_025), 1),
    (storage) => storage.put('\ud800', 1),
    (storage) => storage.get(7 as never),
    (storage) => storage.put('k', undefined),
    (storage) => storage.put('k', { at: new Date(0) }),
    (storage) => storage.put('k', Number.NaN),
    (storage) => storage.range({ limit: 10_001 }),
    (storage) => storage.range({ from: 'a' } as never),
  ];
  for (const misuse of misuses)
    expect(errorOf(await run(use(misuse)))).toBe('unknown ARGUMENT_INVALID');
  const tooLarge = use((storage) => storage.put('k', 'x'.repeat(2 ** 21)));
  expect(errorOf(await run(tooLarge))).toBe('unknown ACTOR_STORAGE_FULL');
  expect(answer(await run(use((storage) => storage.range())))).toEqual([]);
});

it('cannot be used after its turn', async () => {
  const { use, run } = await shelves();
  const kept: VirtualStorage[] = [];
  await run(use((storage) => kept.push(storage)));
  expect(() => kept[0]?.put('k', 1)).toThrow('the turn has already ended');
});

it('counts its size, and is deleted with its actor', async () => {
  const { use, run, actors, shelf } = await shelves();
  const size = async () => valueIn(await run(actors.queries.inspect('shelf', 'k'))).storageBytes;
  await run(use((storage) => void [storage.put('a', 'x'.repeat(1_000)), storage.put('b', 1)]));
  expect(await size()).toBe(1_009);
  await run(use((storage) => storage.delete('a')));
  expect(await size()).toBe(4);
  await run(actors.get(shelf, 'k').ask('erase'));
  expect([await size(), answer(await run(use((storage) => storage.range())))]).toEqual([0, []]);
});

it('holds 100 MiB, refuses more, and has all of it after a failover', FULL, async () => {
  const { use, run, made, shelf, join, kill } = await shelves();
  const textOf = (at: number) => `${at}`.padEnd(2 ** 20 - 16, 'x');
  const fill = (from: number, count: number) =>
    run(
      use((storage) => void times(count, (at) => storage.put(`k${from + at}`, textOf(from + at)))),
    );
  expect(errorOf(await fill(0, 33))).toBe('unknown ACTOR_STORAGE_FULL');
  for (let from = 0; from < 100; from += 20) answer(await fill(from, 20));
  expect(errorOf(await fill(100, 1))).toBe('unknown ACTOR_STORAGE_FULL');
  kill(made);
  const second = { ...made, ...(await join('n-2', [shelf])) };
  const intact = use(
    (storage) => times(101, (at) => storage.get(`k${at}`) === textOf(at)),
    'k',
    second,
  );
  expect(answer(await run(intact))).toEqual([...times(100, () => true), false]);
});
