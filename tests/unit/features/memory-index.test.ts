/** Tests how agent memory is searched and packed into a token budget. */
import fc from 'fast-check';
import { countTokens } from 'gpt-tokenizer/encoding/o200k_base';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { MemoryIndex, packedVector } from '../../../features/ai/memory/memory-index.ts';
import { lineOf, packFacts } from '../../../features/ai/memory/packing.ts';

let index: MemoryIndex;
beforeEach(() => {
  index = new MemoryIndex();
});
afterEach(() => index.close());

const fact = (id: string, text = id, tokens = 1) => ({ id, text, tokens, atMs: 0 });
const idsOf = (...asked: Parameters<MemoryIndex['search']>) =>
  index.search(...asked).map(({ id }) => id);

it('finds facts by stemmed, case-insensitive words, including in scripts without spaces', () => {
  for (const text of ["The cow's milk is late.", '港口在星期一关闭。', 'Das Café ist zu.'])
    index.put(fact(text));
  expect(idsOf('Where are the COWS?')).toEqual(["The cow's milk is late."]);
  expect(idsOf('港口')).toEqual(['港口在星期一关闭。']);
  expect(idsOf('cafe')).toEqual(['Das Café ist zu.']);
  expect(idsOf('what is it for? "NEAR(" OR * -')).toEqual([]);
});

it('finds facts by vector similarity, and ranks matches of both searches first', () => {
  index.put(fact('east', 'a harbour'), packedVector([1, 0, 0]));
  index.put(fact('north', 'a mountain'), packedVector([0, 1, 0]));
  index.put(fact('north-east', 'a river'), packedVector([1, 1, 0]));
  index.put(fact('far', 'a river'), packedVector([-1, -1, 0]));
  index.put(fact('without', 'a lake'));
  expect(idsOf('', packedVector([0.9, 0.1, 0]))).toEqual(['east', 'north-east', 'north']);
  expect(idsOf('river', packedVector([0.9, 0.1, 0]))[0]).toBe('north-east');
  // A vector from another model has a different dimension.
  expect(idsOf('', packedVector([1, 0, 0, 0, 0]))).toEqual([]);
});

it('indexes each fact once and drops deleted ones', () => {
  for (let round = 0; round < 3; round++) {
    for (let at = 0; at < 300; at++) index.put(fact(`f${at}`, `tea number ${at} of ${round}`));
    for (let at = 0; at < 300; at += 2) index.delete(`f${at}`);
  }
  expect(index.size).toBe(150);
  expect(idsOf('number 7')).toContain('f7');
  expect(idsOf('number 8')).not.toContain('f8');
  index.put(fact('f7', 'coffee'));
  expect(idsOf('coffee')).toEqual(['f7']);
});

it('handles pathological text: long runs of combining marks, and characters that expand on normalisation', () => {
  const marks = `${'\u0301'.repeat(50_000)}${'\u0f73'.repeat(50_000)}`;
  for (let at = 0; at < 100; at++)
    index.put(fact(`f${at}`, `tea ${at} ${marks.slice(46_000, 54_000)}`));
  for (const goal of [marks, '\ufdfa'.repeat(100_000), 'tea '.repeat(25_000)]) idsOf(goal);
  expect(idsOf('tea')).toHaveLength(50);
  expect(lineOf({ text: 'one\u0085two\u001ethree\n- four' })).toBe('- one two three - four\n');
});

it('never exceeds the token budget, as a model counts the whole text', () => {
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
  fc.assert(
    fc.property(fc.array(text, { maxLength: 12 }), fc.nat(120), (texts, maxTokens) => {
      const facts = texts.map((each, at) =>
        fact(`${at}`, each, countTokens(lineOf({ text: each }), plain)),
      );
      const packed = packFacts(facts, maxTokens);
      expect(countTokens(packed.text, plain)).toBeLessThanOrEqual(packed.tokens);
      expect(packed.tokens).toBeLessThanOrEqual(maxTokens);
      expect(packed.text.split('\n').length - 1).toBe(packed.facts.length);
      expect(packed.facts.length + packed.leftOut.length).toBe(texts.length);
      for (const { tokens } of packed.leftOut) expect(tokens).toBeGreaterThan(0);
    }),
    { numRuns: 2_000 },
  );
});
