/**
 * How long does a node take to search the 20,000 facts that an agent may remember? Beside the same without their meaning, by the full text of SQLite
 * alone.
 *
 *     node bench/agents/memory.ts
 */
import { seededRandom } from '../../chaos/environment/index.ts';
import { LIMITS } from '../../contracts/index.ts';
import { MemoryIndex, packedVector } from '../../features/ai/memory/memory-index.ts';
import { contest, type Question } from '../harness/contest.ts';
import { percentile } from '../harness/statistics.ts';

const SEARCHES = 300;
const WORDS = 5_000;
/** Of the vectors that Skein makes itself. */
const DIMENSIONS = 512;

const random = seededRandom('facts');
/** Some words are in most texts, most in few. */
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

const question = (what: string, share: number): Question => ({
  suite: 'agents',
  metric: `20,000 facts searched, ${what}`,
  unit: 'ms',
  limitMs: 60_000,
  contestants: {
    Skein: async () => percentile(timesOf(true), share),
    'full text alone': async () => percentile(timesOf(false), share),
  },
});

await contest(import.meta.filename, [question('median', 0.5), question('1 of 20', 0.95)]);
