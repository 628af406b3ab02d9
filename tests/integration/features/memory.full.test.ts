/** The quality of memory search on the whole fixtures: 60 dialogues, and 100 questions about 500 facts. */
import { expect, it, onTestFinished } from 'vitest';
import { MemoryIndex, packedVector } from '../../../features/ai/memory/memory-index.ts';
import work from '../../../features/ai/memory/text-thread.ts';
import dialogues from '../../fixtures/memory/dialogues.json' with { type: 'json' };
import memory from '../../fixtures/memory/questions.json' with { type: 'json' };
import { expectDialoguesToReplace, memoryHarness } from '../../support/agent-memory-harness.ts';
import { NIGHTLY } from '../../support/tiers.ts';

const NO_FACT = { id: '', text: '' };

it('shows the model every outdated fact when 60 users update one agent', {
  ...NIGHTLY,
  timeout: 480_000,
}, async () => {
  const world = memoryHarness();
  onTestFinished(world.end);
  await world.start();
  const outdated = await expectDialoguesToReplace(world, dialogues);
  process.stdout.write(`${outdated} outdated facts, each among the 20 shown to the model\n`);
});

it('finds most relevant facts in the top ten for paraphrased questions, and hybrid search beats either part', async () => {
  const vectorsOf = async (texts: readonly string[]) =>
    ((await work({ kind: 'embed', texts })) as number[][]).map(packedVector);
  const { facts, questions } = memory;
  const index = new MemoryIndex();
  for (const [at, vector] of (await vectorsOf(facts.map(({ text }) => text))).entries())
    index.put({ ...(facts[at] ?? NO_FACT), atMs: 0, tokens: 0 }, vector);
  // The other half of the questions was used to tune the search parameters.
  const heldOut = questions.filter((_, at) => at % 2 === 1);
  const wanted = await vectorsOf(heldOut.map(({ question }) => question));
  const found = (parts: { readonly words: boolean; readonly meaning: boolean }, first: number) => {
    const shares = heldOut.map(({ question, facts }, at) => {
      const given = index.search(
        parts.words ? question : '',
        parts.meaning ? wanted[at] : undefined,
      );
      const ids = given.slice(0, first).map(({ id }) => id);
      return facts.filter((id) => ids.includes(id)).length / facts.length;
    });
    return shares.reduce((sum, share) => sum + share, 0) / shares.length;
  };
  const rows = Object.entries({
    both: { words: true, meaning: true },
    'keyword only': { words: true, meaning: false },
    'semantic only': { words: false, meaning: true },
  }).map(([name, parts]) => [name, found(parts, 10), found(parts, 20)] as const);
  index.close();
  const line = (name: string, ...shares: readonly (string | number)[]) =>
    `${name.padEnd(14)}${shares.map((share) => (typeof share === 'number' ? `${(100 * share).toFixed(0)} %` : share).padStart(13)).join('')}\n`;
  process.stdout.write(
    [line('found', 'in first 10', 'in first 20'), ...rows.map((row) => line(...row))].join(''),
  );
  const [[, both = 0] = [], [, words = 0] = [], [, meaning = 0] = []] = rows;
  expect(both).toBeGreaterThan(0.65);
  expect(both).toBeGreaterThan(Math.max(words, meaning) + 0.1);
}, 480_000);
