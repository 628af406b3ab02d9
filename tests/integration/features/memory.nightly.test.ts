/** The quality of memory search on the whole fixtures: 60 dialogues, and 100 questions about 500 facts. */
import { expect, it, onTestFinished } from 'vitest';
import { seededRandom } from '../../../chaos/environment/index.ts';
import { DEFAULT_TENANT, success, valueIn } from '../../../contracts/index.ts';
import type { Embedder } from '../../../features/ai/memory/embedder.ts';
import work from '../../../features/ai/memory/text-thread.ts';
import { realPorts } from '../../../host/index.ts';
import type { MemoriesApi, RecallQuery } from '../../../runtime/index.ts';
import talks from '../../fixtures/memory/conversations.json' with { type: 'json' };
import dialogues from '../../fixtures/memory/dialogues.json' with { type: 'json' };
import friends from '../../fixtures/memory/friends.json' with { type: 'json' };
import later from '../../fixtures/memory/held-out-questions.json' with { type: 'json' };
import memory from '../../fixtures/memory/questions.json' with { type: 'json' };
import updates from '../../fixtures/memory/updates.json' with { type: 'json' };
import { expectDialoguesToReplace, memoryHarness } from '../../support/agent-memory-harness.ts';
import { memoriesOver, stateBackend } from '../../support/memories.ts';

const owner = { tenant: DEFAULT_TENANT, agent: 'clerk' };
const YEAR_MS = 365 * 86_400_000;

/** The built-in model, with all texts embedded once and in batches. */
async function embedderOf(texts: readonly string[]): Promise<Embedder> {
  const vectors = (await work({ kind: 'embed', texts })) as number[][];
  const known = new Map(texts.map((text, at) => [text, vectors[at] ?? []]));
  return {
    name: 'test',
    embed: async (some) => success(some.map((text) => known.get(text) ?? [])),
  };
}
const percent = (share: number): string => `${(100 * share).toFixed(0)} %`;

it('shows the model every outdated fact when 60 users update one agent', {
  timeout: 480_000,
}, async () => {
  const world = memoryHarness();
  onTestFinished(world.end);
  await world.start();
  const outdated = await expectDialoguesToReplace(world, dialogues);
  process.stdout.write(`${outdated} outdated facts, each among the 20 shown to the model\n`);
});

it(
  'finds most relevant facts in the top ten for paraphrased questions, and hybrid search beats either part',
  { timeout: 480_000 },
  async () => {
    const { facts, questions } = memory;
    // The other half of the questions was used to tune the search parameters.
    const sets = [questions.filter((_, at) => at % 2 === 1), later.questions];
    const embedder = await embedderOf([
      ...facts.map(({ text }) => text),
      ...sets.flat().map(({ question }) => question),
    ]);
    const texts = new Map(facts.map(({ id, text }) => [id, text]));
    const random = seededRandom('ablation');
    const recallOf = async (memories: MemoriesApi, set: typeof questions, query: RecallQuery) => {
      let sum = 0;
      for (const { question: goal, facts: needed } of set) {
        const given = valueIn(await memories.recall(owner, { goal, ...query })).facts;
        const found = needed.filter((id) => given.some(({ text }) => text === texts.get(id)));
        sum += found.length / needed.length;
      }
      return sum / set.length;
    };
    const measure = async (
      name: string,
      { mode = 'hybrid', wallMs = () => 0, importance = () => 0.5 }: Ablation = {},
    ) => {
      const backend = stateBackend();
      const memories = memoriesOver(backend, embedder, { ...realPorts.clock, wallMs });
      for (const { text } of facts)
        valueIn(await memories.remember(owner, { text, importance: importance() }));
      const shares: number[] = [];
      for (const set of sets)
        for (const limit of [10, 1]) shares.push(await recallOf(memories, set, { mode, limit }));
      await backend.close();
      printRow(name, shares.map(percent));
      return shares;
    };
    printRow('recall', ['100: top 10', '100: first', '50: top 10', '50: first']);
    const hybrid = await measure('hybrid');
    const keyword = await measure('keyword only', { mode: 'keyword' });
    const [meaning = 1] = await measure('vector only', { mode: 'vector' });
    // The labels do not depend on age or importance, so these rows show what misleading ones cost.
    const [aged = 0] = await measure('random ages', { wallMs: () => random.next() * YEAR_MS });
    const [weighted = 0] = await measure('random importance', { importance: () => random.next() });
    const [both = 0] = hybrid;
    const [words = 1] = keyword;
    for (const [at, share] of keyword.entries()) expect(hybrid[at]).toBeGreaterThan(share);
    expect(Math.min(both, aged, weighted)).toBeGreaterThan(0.65);
    expect(both).toBeGreaterThan(Math.max(words, meaning) + 0.1);
  },
  480_000,
);

interface Ablation {
  readonly mode?: RecallQuery['mode'];
  readonly wallMs?: () => number;
  readonly importance?: () => number;
}

const printRow = (name: string, cells: readonly string[]) =>
  process.stdout.write(`${name.padEnd(18)}${cells.map((cell) => cell.padStart(13)).join('')}\n`);

it('finds the evidence in a conversation more often than keywords alone, however it is stored', async () => {
  const { sessions = [], questions = [] } =
    talks.conversations.find(({ use }) => use === 'held out') ?? {};
  const turns = sessions.flatMap((session) => session.turns);
  const transcripts = sessions.flatMap(({ date, turns: all }) =>
    Array.from({ length: all.length / 2 }, (_, part) => ({
      id: date,
      text: all.slice(2 * part, 2 * part + 2).join('\n'),
      part,
      parts: all.length / 2,
      metadata: { date },
    })),
  );
  const embedder = await embedderOf([
    ...turns,
    ...transcripts.map(({ text }) => text),
    ...questions.map(({ question }) => question),
  ]);
  const backend = stateBackend();
  onTestFinished(() => backend.close());
  const memories = memoriesOver(backend, embedder);
  for (const { date, turns: all } of sessions) {
    for (const text of all)
      valueIn(await memories.remember(owner, { text, atMs: Date.parse(date) }));
    const passages = all.map((text) => ({ id: text, text, metadata: { date } }));
    valueIn(await memories.index({ ...owner, agent: 'turns' }, { passages }));
  }
  valueIn(await memories.index({ ...owner, agent: 'transcripts' }, { passages: transcripts }));

  const find = async (form: string, query: string, mode: 'hybrid' | 'keyword') => {
    if (form === 'facts') {
      const { facts } = valueIn(await memories.recall(owner, { goal: query, mode }));
      return facts.map(({ text }) => text);
    }
    const passages = valueIn(await memories.search({ ...owner, agent: form }, { query, mode }));
    return passages.map(({ excerpt }) => excerpt);
  };
  const recallOf = async (form: string, mode: 'hybrid' | 'keyword', limit: number) => {
    let sum = 0;
    for (const { question, turns: needed } of questions) {
      const lines = (await find(form, question, mode)).slice(0, limit).join('\n').split('\n');
      sum += needed.filter((at) => lines.includes(turns[at] ?? '')).length / needed.length;
    }
    return sum / questions.length;
  };
  printRow('recall', ['hybrid', 'keyword']);
  for (const form of ['facts', 'turns', 'transcripts'])
    for (const [limit, goal] of [
      [1, 0.35],
      [10, 0.75],
    ] as const) {
      const hybrid = await recallOf(form, 'hybrid', limit);
      const keyword = await recallOf(form, 'keyword', limit);
      printRow(`${form} at ${limit}`, [hybrid, keyword].map(percent));
      expect.soft(hybrid, `${form} at ${limit}`).toBeGreaterThan(Math.max(keyword, goal));
    }
});

it('ranks a new fact above an outdated one that nothing has replaced more often with recency', {
  timeout: 480_000,
}, async () => {
  // The other half of the dialogues was used to tune the rules for conflicts.
  const heldOut = dialogues.filter((_, at) => at % 2 === 1);
  const embedder = await embedderOf(
    heldOut.flatMap(({ said, questions }) => [...said.map(({ text }) => text), ...questions]),
  );
  const shareWith = async (gapMs: number) => {
    let nowMs = 0;
    const memories = memoriesOver(stateBackend(), embedder, {
      ...realPorts.clock,
      wallMs: () => nowMs,
    });
    const results: boolean[] = [];
    for (const { name: agent, said, questions, old, now } of heldOut) {
      const ids: string[] = [];
      for (const { text } of said) {
        nowMs += gapMs;
        ids.push(valueIn(await memories.remember({ ...owner, agent }, { text })).id);
      }
      for (const goal of old.length > 0 ? questions : []) {
        const { facts } = valueIn(await memories.recall({ ...owner, agent }, { goal }));
        const order = facts.map(({ id }) => ids.indexOf(id));
        results.push(now.includes(order.find((at) => [...old, ...now].includes(at)) ?? -1));
      }
    }
    const share = results.filter(Boolean).length / results.length;
    process.stdout.write(
      `${gapMs} ms between facts: new before old for ${percent(share)} of ${results.length} questions\n`,
    );
    return share;
  };
  const without = await shareWith(0);
  expect(await shareWith(1_000)).toBeGreaterThanOrEqual(without);
  expect(await shareWith(7 * 86_400_000)).toBeGreaterThan(Math.max(without, 0.75));
});

it('finds more evidence with the mode conversation, above all if it is in several turns', {
  timeout: 480_000,
}, async () => {
  const heldOut = [...friends.conversations, ...talks.conversations].filter(
    ({ use }) => use === 'held out',
  );
  // The mode rewords a question before it embeds it.
  const known = new Map<string, number[]>();
  const embed: Embedder['embed'] = async (texts) => {
    const missing = texts.filter((text) => !known.has(text));
    const vectors = (await work({ kind: 'embed', texts: missing })) as number[][];
    for (const [at, text] of missing.entries()) known.set(text, vectors[at] ?? []);
    return success(texts.map((text) => known.get(text) ?? []));
  };
  const memories = memoriesOver(stateBackend(), { name: 'test', embed });
  const cases = [];
  for (const [at, { sessions, questions }] of heldOut.entries()) {
    const index = { ...owner, agent: `talk ${at}` };
    const turns = sessions.flatMap(({ date, turns: all }) =>
      all.map((text) => ({ text, metadata: { date } })),
    );
    const passages = turns.map((turn, id) => ({ id: `${id}`, ...turn }));
    valueIn(await memories.index(index, { passages }));
    cases.push(...questions.map((question) => ({ index, ...question })));
  }
  const several = cases.filter(({ turns }) => turns.length > 1);
  const measure = async (mode: 'hybrid' | 'conversation') => {
    const shares: number[] = [];
    for (const [set, limit] of [
      [cases, 1],
      [cases, 10],
      [several, 10],
    ] as const) {
      let sum = 0;
      for (const { index, question: query, turns } of set) {
        const found = valueIn(await memories.search(index, { query, mode, limit }));
        sum += found.filter(({ id }) => turns.includes(Number(id))).length / turns.length;
      }
      shares.push(sum / set.length);
    }
    printRow(mode, shares.map(percent));
    return shares;
  };
  printRow('recall', [
    `${cases.length}: first`,
    `${cases.length}: top 10`,
    `${several.length}: top 10`,
  ]);
  const hybrid = await measure('hybrid');
  for (const [at, share] of (await measure('conversation')).entries())
    expect(share).toBeGreaterThan(hybrid[at] ?? 1);
});

it('ranks an update in other words above the outdated fact, and most unrelated facts below it', {
  timeout: 480_000,
}, async () => {
  const heldOut = updates.cases.filter(({ use }) => use === 'held out');
  const embedder = await embedderOf(
    heldOut.flatMap(({ use: _, ...texts }) => Object.values(texts)),
  );
  const memories = memoriesOver(stateBackend(), embedder);
  const shareLeading = async (kind: 'current' | 'unrelated') => {
    let leading = 0;
    for (const [at, { question: goal, outdated, [kind]: newer }] of heldOut.entries()) {
      const memory = { ...owner, agent: `${kind} ${at}` };
      valueIn(await memories.remember(memory, { text: outdated, atMs: 0 }));
      valueIn(await memories.remember(memory, { text: newer, atMs: 1_000 }));
      leading += Number(valueIn(await memories.recall(memory, { goal })).facts[0]?.text === newer);
    }
    printRow(`${kind} leads`, [percent(leading / heldOut.length)]);
    return leading / heldOut.length;
  };
  expect(await shareLeading('current')).toBeGreaterThanOrEqual(0.85);
  expect(await shareLeading('unrelated')).toBeLessThan(0.2);
});
