/** Tests how agent memory is searched and packed into a token budget. */
import * as fc from 'fast-check';
import { countTokens } from 'gpt-tokenizer/encoding/o200k_base';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { valueIn } from '../../../contracts/index.ts';
import { MemoryIndex } from '../../../features/ai/memory/memory-index.ts';
import { lineOf, packFacts } from '../../../features/ai/memory/packing.ts';
import { rankFacts } from '../../../features/ai/memory/ranking.ts';
import { hybridSearch } from '../../../features/ai/memory/search.ts';
import { packedVector, VectorTable } from '../../../features/ai/memory/vector-table.ts';
import { FULL } from '../../support/tiers.ts';

let index: MemoryIndex;
beforeEach(() => {
  index = new MemoryIndex();
});
afterEach(() => index.close());

const fact = (id: string, text = id, tokens = 1) => ({ id, text, tokens, atMs: 0 });
const put = (entry: ReturnType<typeof fact>, vector?: Int8Array) =>
  index.put({ entry, revision: 1, embedder: 'test' }, vector);
const idsOf = (text: string) => index.match(text, { limit: 50 }).map(({ entry }) => entry.id);
async function hybridIds(text: string, values: Int8Array) {
  const backend = {
    scoredMatch: (_: unknown, ...asked: Parameters<MemoryIndex['match']>) => index.match(...asked),
    nearest: (_: unknown, ...asked: Parameters<MemoryIndex['nearest']>) => index.nearest(...asked),
  };
  const vector = { embedder: 'test', values };
  const query = { text, embed: async () => vector };
  const found = await hybridSearch(backend as never, {} as never, query, { limit: 10 });
  return found.map(({ entry }) => entry.id);
}

it('finds facts by stemmed, case-insensitive words, including in scripts without spaces', () => {
  for (const text of ["The cow's milk is late.", '港口在星期一关闭。', 'Das Café ist zu.'])
    put(fact(text));
  expect(idsOf('Where are the COWS?')).toEqual(["The cow's milk is late."]);
  expect(idsOf('港口')).toEqual(['港口在星期一关闭。']);
  expect(idsOf('cafe')).toEqual(['Das Café ist zu.']);
  expect(idsOf('what is it for? "NEAR(" OR * -')).toEqual([]);
});

it('finds facts by vector similarity, and ranks matches of both searches first', async () => {
  put(fact('east', 'a harbour'), packedVector([1, 0, 0]));
  put(fact('north', 'a mountain'), packedVector([0, 1, 0]));
  put(fact('north-east', 'a river'), packedVector([1, 1, 0]));
  put(fact('far', 'a river'), packedVector([-1, -1, 0]));
  put(fact('without', 'a lake'));
  expect(await hybridIds('', packedVector([0.9, 0.1, 0]))).toEqual(['east', 'north-east', 'north']);
  expect((await hybridIds('river', packedVector([0.9, 0.1, 0])))[0]).toBe('north-east');
  // A vector from another model has a different dimension.
  expect(await hybridIds('', packedVector([1, 0, 0, 0, 0]))).toEqual([]);
});

it('indexes each fact once and drops deleted ones', () => {
  for (let round = 0; round < 3; round++) {
    for (let at = 0; at < 300; at++) put(fact(`f${at}`, `tea number ${at} of ${round}`));
    for (let at = 0; at < 300; at += 2) index.delete(`f${at}`);
  }
  expect(index.size).toBe(150);
  expect(idsOf('number 7')).toContain('f7');
  expect(idsOf('number 8')).not.toContain('f8');
  put(fact('f7', 'coffee'));
  expect(idsOf('coffee')).toEqual(['f7']);
});

it('handles pathological text: long runs of combining marks, and characters that expand on normalisation', () => {
  const marks = `${'\u0301'.repeat(50_000)}${'\u0f73'.repeat(50_000)}`;
  for (let at = 0; at < 100; at++) put(fact(`f${at}`, `tea ${at} ${marks.slice(46_000, 54_000)}`));
  for (const goal of [marks, '\ufdfa'.repeat(100_000), 'tea '.repeat(25_000)]) idsOf(goal);
  expect(idsOf('tea')).toHaveLength(50);
  expect(lineOf({ text: 'one\u0085two\u001ethree\n- four' })).toBe('- one two three - four\n');
});

it('never exceeds the token budget, as a model counts the whole text', FULL, async () => {
  const text = fc.oneof(
    fc.string({ unit: 'binary', maxLength: 60 }),
    fc.lorem({ maxCount: 12 }),
    fc.constantFrom(
      '<|endoftext|>',
      '1,000.50 €',
      "it's\n\n- two facts",
      '港口在星期一关闭。',
      ' ',
      '...',
    ),
  );
  const plain = { disallowedSpecial: new Set<string>() };
  const time = fc.integer({ min: 0, max: Date.UTC(9999, 11, 31) });
  await fc.assert(
    fc.property(fc.array(text, { maxLength: 12 }), fc.nat(120), time, (texts, maxTokens, atMs) => {
      const facts = texts.map((each, at) => ({
        ...fact(`${at}`, each, countTokens(lineOf({ text: each }), plain)),
        atMs,
      }));
      const packed = valueIn(packFacts(facts, maxTokens));
      expect(countTokens(packed.text, plain)).toBeLessThanOrEqual(packed.tokens);
      expect(packed.tokens).toBeLessThanOrEqual(maxTokens);
      expect(packed.text.split('\n').length - 1).toBe(packed.facts.length);
      expect(packed.facts.length + packed.leftOut.length).toBe(texts.length);
      for (const { tokens } of packed.leftOut) expect(tokens).toBeGreaterThan(0);
    }),
    { numRuns: 2_000 },
  );
});

it('dates each fact, unless the dates would displace a pinned fact or the best match', () => {
  const rule = { ...fact('rule'), pinned: true };
  const tea = { ...fact('tea'), atMs: Date.UTC(2027, 2, 14, 23) };
  const textWithin = (maxTokens: number) => valueIn(packFacts([tea, rule], maxTokens)).text;
  expect(textWithin(18)).toBe('- [1970-01-01] rule\n- [2027-03-14] tea\n');
  expect(textWithin(17)).toBe('- rule\n- tea\n');
  expect(textWithin(1)).toBe('- rule\n');
});

it('keeps entries in order of age through additions, replacements and many deletions', () => {
  let revision = 0;
  const store = (id: string, atMs: number) =>
    index.put({ entry: { id, text: id, atMs }, revision: ++revision });
  const around = (id: string) => index.surrounding([id], 1)[0]?.map((entry) => entry.id);
  for (let at = 0; at < 300; at++) store(`f${at}`, 5);
  expect(around('f10')).toEqual(['f9', 'f10', 'f11']);
  store('early', 1);
  store('f0', 9);
  expect(around('f1')).toEqual(['early', 'f1', 'f2']);
  expect(around('f0')).toEqual(['f299', 'f0']);
  for (let at = 2; at < 299; at++) index.delete(`f${at}`);
  expect(around('f1')).toEqual(['early', 'f1', 'f299']);
});

it('ranks a much newer fact above one that matches slightly better', async () => {
  const firstAfter = async (days: number) =>
    (
      await rankFacts(
        [
          { entry: fact('tea'), score: 1 },
          { entry: { ...fact('soup'), atMs: days * 86_400_000 }, score: 0.95 },
        ],
        'lunch',
        async () => [],
      )
    )[0]?.id;
  expect(await Promise.all([1, 365].map(firstAfter))).toEqual(['tea', 'soup']);
});

it('keeps every pinned fact in a stable order, or says how many tokens they need', async () => {
  const sizes = fc.array(
    fc.record({ tokens: fc.integer({ min: 1, max: 30 }), pinned: fc.boolean() }),
  );
  await fc.assert(
    fc.property(sizes, fc.nat(150), (all, maxTokens) => {
      const facts = all.map((each, at) => ({ ...fact(`f${at}`), ...each }));
      const pinned = facts.filter((each) => each.pinned);
      const needed = pinned.reduce((sum, { tokens }) => sum + tokens, 0);
      const packed = packFacts(facts, maxTokens);
      if (needed > maxTokens)
        return void expect(packed).toMatchObject({
          error: {
            code: 'ARGUMENT_INVALID',
            message: expect.stringContaining(`at least ${needed},`),
          },
        });
      const { facts: kept, leftOut, tokens } = valueIn(packed);
      const first = kept.slice(0, pinned.length);
      expect(new Set(first)).toEqual(new Set(pinned));
      const reversed = valueIn(packFacts(facts.toReversed(), maxTokens));
      expect(reversed.facts.slice(0, pinned.length)).toEqual(first);
      expect(kept.slice(pinned.length)).toEqual(
        facts.filter((each) => !each.pinned && !leftOut.includes(each)),
      );
      expect(tokens).toBeLessThanOrEqual(maxTokens);
      const dateTokens = valueIn(packed).text.startsWith('- [') ? 8 : 0;
      for (const each of leftOut)
        expect(tokens + each.tokens + dateTokens).toBeGreaterThan(maxTokens);
    }),
    { numRuns: 500 },
  );
});

it('ignores a very common word beside a rare one, unless it is all that the query or a filter leaves', () => {
  for (let at = 0; at < 5_100; at++) put(fact(`f${at}`, at === 7 ? 'tea scones' : 'tea'));
  expect(idsOf('tea scones')).toEqual(['f7']);
  expect(idsOf('tea unknown')).toHaveLength(50);
  expect(index.match('tea scones', { ids: ['f8'] })).toMatchObject([{ entry: { id: 'f8' } }]);
});

it(
  'finds the same neighbours as a brute-force search, for any dimension, filter and deletions',
  FULL,
  async () => {
    const dot = (one: Float32Array, other: Float32Array) =>
      one.reduce((sum, value, at) => sum + value * (other[at] ?? 0), 0);
    const cases = fc.record({
      seed: fc.string(),
      dimensions: fc.oneof(fc.integer({ min: 2, max: 130 }), fc.constant(1_536)),
      // With a small spread, vectors differ by less than one step of the quantisation.
      spread: fc.constantFrom(0.01, 100),
      limit: fc.integer({ min: 1, max: 40 }),
    });
    await fc.assert(
      fc.property(cases, ({ seed, dimensions, spread, limit }) => {
        const random = seededRandom(seed);
        const vector = () =>
          Float32Array.from(
            { length: dimensions },
            (_, at) => Math.sin(at) + spread * (random.next() - 0.5),
          );
        const all = Array.from({ length: 200 }, vector);
        const table = new VectorTable(dimensions);
        for (const [at, each] of all.entries()) table.add(`${at}`, each);
        for (let at = 0; at < all.length; at += 7) table.delete(`${at}`);
        const query = vector();
        const expected = all
          .map((each, at) => ({
            id: `${at}`,
            score: dot(query, each) / Math.sqrt(dot(query, query) * dot(each, each)),
          }))
          .filter((_, at) => at % 7 !== 0 && at % 5 !== 0)
          .sort((a, b) => b.score - a.score || (a.id < b.id ? -1 : 1));
        expect(table.nearest(query, limit, (id) => Number(id) % 5 !== 0)).toEqual(
          expected.slice(0, limit),
        );
      }),
      { numRuns: 20 },
    );
  },
);
