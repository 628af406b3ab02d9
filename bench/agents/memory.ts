/**
 * Measures the search latency of a full agent memory (20,000 facts). The baseline is SQLite's
 * full-text search without the vector search.
 *
 *     node bench/agents/memory.ts
 */
import { seededRandom } from '../../chaos/environment/index.ts';
import { LIMITS } from '../../contracts/index.ts';
import { MemoryIndex, packedVector } from '../../features/ai/memory/memory-index.ts';
import { contest } from '../harness/contest.ts';
import { percentiles } from '../harness/percentiles.ts';

const SEARCHES = 300;
const WORDS = 5_000;
/** The size of Skein's built-in embeddings. */
const DIMENSIONS = 512;

const random = seededRandom('facts');
/** Generates text with a skewed vocabulary: a few words are common and most are rare. */
const text = (words: number): string =>
  Array.from({ length: words }, () => `w${Math.floor(random.next() ** 3 * WORDS)}x`).join(' ');
const vector = (): Int8Array =>
  packedVector(Float32Array.from({ length: DIMENSIONS }, () => random.next() - 0.5));

function timesOf(isByMeaning: boolean): readonly number[] {
  const index = new MemoryIndex();
  for (let at = 0; at < LIMITS.memoryFacts; at++)
    index.put({ id: `f${at}`, text: text(12), atMs: at, tokens: 12 }, vector());
  return Array.from({ length: SEARCHES }, () => {
    const [query, wanted] = [text(6), vector()];
    const startedMs = performance.now();
    index.search(query, isByMeaning ? wanted : undefined);
    return performance.now() - startedMs;
  });
}

await contest(import.meta.filename, [
  percentiles({
    suite: 'agents',
    metric: 'search of 20,000 facts',
    unit: 'ms',
    ranks: [50, 95],
    limitMs: 60_000,
    contestants: { Skein: () => timesOf(true), 'full-text search only': () => timesOf(false) },
  }),
]);
