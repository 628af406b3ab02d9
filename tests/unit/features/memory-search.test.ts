/** Tests the ranking of facts and passages: fusion, conversations, dates and conflicting facts. */
import { describe, expect, it } from 'vitest';
import { DEFAULT_TENANT, type MemoryBackend, success, valueIn } from '../../../contracts/index.ts';
import type { Passage, PassageQuery } from '../../../entry/skill.ts';
import { periodIn } from '../../../features/ai/memory/dates.ts';
import type { Embedder } from '../../../features/ai/memory/embedder.ts';
import { fuse } from '../../../features/ai/memory/fusion.ts';
import { KeywordTable } from '../../../features/ai/memory/keyword-table.ts';
import { programBackend } from '../../../features/ai/memory/program-backend.ts';
import { turnOf } from '../../../features/ai/memory/turns.ts';
import type { NewFact, RecallQuery } from '../../../runtime/index.ts';
import { mapBackend } from '../../support/map-backend.ts';
import { memoriesOver, stateBackend } from '../../support/memories.ts';

const owner = { tenant: DEFAULT_TENANT, agent: 'clerk' };
const noEmbedder: Embedder = { name: 'none', embed: async (texts) => success(texts.map(() => [])) };

/** Stores the facts a second apart, unless they have a time, and returns the recalled texts. */
async function recalled(
  facts: readonly (string | NewFact)[],
  query: RecallQuery,
  memories = memoriesOver(stateBackend(), noEmbedder),
): Promise<readonly string[]> {
  for (const [at, fact] of facts.entries()) {
    const given = typeof fact === 'string' ? { text: fact } : fact;
    valueIn(await memories.remember(owner, { atMs: at * 1_000, ...given }));
  }
  return valueIn(await memories.recall(owner, query)).facts.map(({ text }) => text);
}

async function searched(passages: readonly Passage[], query: PassageQuery) {
  const memories = memoriesOver(stateBackend(), noEmbedder);
  valueIn(await memories.index(owner, { passages }));
  return valueIn(await memories.search(owner, query)).map(({ excerpt }) => excerpt);
}

describe('fusion', () => {
  const scored = (scores: Record<string, number>) =>
    Object.entries(scores).map(([id, score]) => ({ entry: { id, text: id, atMs: 0 }, score }));
  const firstWith = (byWords: Record<string, number>) =>
    fuse(scored(byWords), { near: scored({ similar: 0.9 }), baseline: 0, weight: 1 })[0]?.entry.id;

  it('keeps a clear keyword match before an entry that both searches found', () => {
    expect(firstWith({ exact: 1, similar: 0.6 })).toBe('exact');
  });

  it('lets the vectors decide among close or weak keyword matches', () => {
    expect(firstWith({ exact: 1, similar: 0.8 })).toBe('similar');
    expect(firstWith({ exact: 0.3 })).toBe('similar');
  });

  it('ranks the second most similar entry above weak keyword matches, however far ahead the first is', () => {
    const near = scored({ twin: 1, similar: 0.3 });
    const fused = fuse(scored({ incidental: 0.6 }), { near, baseline: 0.2, weight: 1 });
    expect(fused.map(({ entry }) => entry.id)).toEqual(['twin', 'similar', 'incidental']);
  });

  const backends: [string, () => MemoryBackend][] = [
    ['the built-in backend', stateBackend],
    ['a backend without the optional methods', () => programBackend(mapBackend())],
  ];
  it.each(backends)('recalls in each mode from %s', async (_, open) => {
    const inMode = (query: RecallQuery) =>
      recalled(
        ['apple pie', 'tomato soup'],
        { goal: 'avocado soup', ...query },
        memoriesOver(open()),
      );
    expect(await inMode({ mode: 'keyword' })).toEqual(['tomato soup']);
    expect(await inMode({ mode: 'vector', limit: 1 })).toEqual(['apple pie']);
    expect(await inMode({})).toEqual(['tomato soup', 'apple pie']);
  });

  it('finds the irregular forms of a word', async () => {
    const facts = ['Ada bought a van.', 'Ada sings.', 'Tea is out.'];
    expect((await recalled(facts, { goal: 'What did Ada buy?' }))[0]).toBe(facts[0]);
  });

  it('rejects an unknown mode and a time that has no date', async () => {
    const memories = memoriesOver(stateBackend());
    const invalid = { error: { code: 'ARGUMENT_INVALID' } };
    expect(await memories.recall(owner, { mode: 'exact' as never })).toMatchObject(invalid);
    expect(await memories.remember(owner, { text: 'tea', atMs: 9e15 })).toMatchObject(invalid);
  });
});

describe('a conversation', () => {
  const SMALL_TALK = ['Bob: I am fine.', 'Ada: I am glad.', 'Bob: See you.', 'Ada: You bet.'];
  const QUESTION = 'Bob: What do you call your greyhound?';
  const ANSWER = 'Ada: Biscuit, because she stole one from my plate on the first day.';
  const TURNS = [...SMALL_TALK, QUESTION, ANSWER];
  const goal = "What is Ada's greyhound called?";

  it('ranks the reply above the question that has the words, in facts and in passages', async () => {
    expect((await recalled(TURNS, { goal }))[0]).toBe(ANSWER);
    const ownBackend = memoriesOver(programBackend(stateBackend()), noEmbedder);
    expect((await recalled(TURNS, { goal }, ownBackend))[0]).toBe(ANSWER);
    const documents = TURNS.map((text) => ({ id: text, text }));
    const parts = TURNS.map((text, part) => ({ id: 'chat', text, part, parts: TURNS.length }));
    for (const passages of [documents, parts])
      expect((await searched(passages, { query: goal }))[0]).toBe(ANSWER);
    expect((await recalled(TURNS, { goal, mode: 'keyword' }))[0]).toBe(QUESTION);
  });

  it('ends at a long pause', async () => {
    const nextDay = { text: ANSWER, atMs: 86_400_000 };
    expect(await recalled([QUESTION, nextDay], { goal: 'greyhound' })).toEqual([QUESTION]);
  });

  it('returns no neighbour that the filter excludes', async () => {
    const passages = [QUESTION, ANSWER].map((text, at) => ({ id: text, text, metadata: { at } }));
    expect(await searched(passages, { query: 'greyhound' })).toContain(ANSWER);
    expect(await searched(passages, { query: 'greyhound', where: { at: 0 } })).toEqual([QUESTION]);
  });

  it('is not made of labelled facts or of separate documents', async () => {
    const facts = ['Refunds: none after a month.', 'Parking: behind the hall.'];
    expect(await recalled(facts, { goal: 'refunds' })).toEqual([facts[0]]);
    const passages = [
      { id: 'a', text: 'apples', part: 0, parts: 2 },
      { id: 'a', text: 'pears', part: 1, parts: 2 },
      { id: 'b', text: 'nails' },
    ];
    expect(await searched(passages, { query: 'pears' })).toEqual(['pears', 'apples']);
  });

  /** Each turn has a day of its own, so none is a neighbour. Later ones win a tie. */
  const firstOf = async (turns: readonly string[], asked: string) => {
    const facts = [...turns, ...SMALL_TALK].map((text, at) => ({ text, atMs: at * 86_400_000 }));
    return (await recalled(facts, { goal: asked }))[0];
  };
  it.each([
    ['the named speaker', 'Does Ada paint?', 'Ada: I paint, Bob.', 'Bob: I paint, Ada.'],
    ['a time', 'When did they paint?', 'Ada: I painted yesterday.', 'Ada: I painted furniture.'],
    [
      'a statement',
      'painting',
      'Ada: I am painting the whole kitchen.',
      'Ada: Are you painting the whole kitchen?',
    ],
  ])('favours the turn with %s', async (_, asked, expected, other) => {
    expect(await firstOf([expected, other], asked)).toBe(expected);
  });

  it.each([
    'Ada: Hello.',
    '[1:56 pm on 8 May, 2023] Ada: Hello.',
    '2023-05-08 - Ada: Hello.',
    'Ada (8 May 2023): Hello.',
    'On 8 May 2023, Ada said: Hello.',
  ])('has a speaker in "%s"', (text) => {
    expect(turnOf({ id: 'a', text, atMs: 0 })).toEqual({ speaker: 'Ada', said: 'Hello.' });
  });
});

describe('the mode conversation', () => {
  const SMALL_TALK = ['Bob: I am fine.', 'Ada: I am glad.', 'Bob: See you.', 'Ada: You bet.'];
  const mode = 'conversation';
  const passagesOf = (turns: readonly string[]) => turns.map((text) => ({ id: text, text }));

  it('favours a word that completes the turns before over one that repeats them', async () => {
    const canoe = 'Ada: I have a canoe now, which is light and was made in Sweden.';
    const answer = 'Ada: Its colour is a deep green, like the door of my shed.';
    const printer = 'Ada: I print in colour, and the printer is very fast.';
    const turns = [
      canoe,
      'Bob: What is it like?',
      answer,
      ...SMALL_TALK,
      'Bob: Do you print in colour?',
      printer,
    ];
    const wanted = { query: "What is the colour of Ada's canoe?", limit: 2 };
    expect(await searched(passagesOf(turns), { ...wanted, mode })).toEqual([canoe, answer]);
    expect(await searched(passagesOf(turns), wanted)).toEqual([canoe, printer]);
  });

  it.each([
    ['the members of a category', 'Which instruments does Ada know?', 'Ada: I play the cello.'],
    ['a synonym', "How is Ada's mother?", 'Ada: My mom has a cold.'],
  ])('finds %s, unlike the default mode', async (_, query, answer) => {
    const turns = [answer, ...SMALL_TALK, 'Ada: I have been very busy with the accounts all week.'];
    expect((await searched(passagesOf(turns), { query, mode }))[0]).toBe(answer);
    expect((await searched(passagesOf(turns), { query }))[0]).not.toBe(answer);
  });

  it("embeds the question in the words of the speaker whom it names, and no one else's", async () => {
    const embedded: string[] = [];
    const embed: Embedder['embed'] = (texts, by) => {
      embedded.push(...texts);
      return noEmbedder.embed(texts, by);
    };
    const goal = "Did Ada meet Eve at Ada's shop?";
    await recalled(SMALL_TALK, { goal, mode }, memoriesOver(stateBackend(), { name: 'a', embed }));
    expect(embedded.at(-1)).toBe('Did I meet Eve at my shop?');
  });

  it('returns no neighbour that the filter excludes, and works with any backend', async () => {
    const turns = ['Bob: Which greyhound?', 'Ada: Biscuit.'];
    const passages = turns.map((text, at) => ({ id: text, text, metadata: { at } }));
    expect(await searched(passages, { query: 'greyhound', mode })).toContain(turns[1]);
    expect(await searched(passages, { query: 'greyhound', mode, where: { at: 0 } })).toEqual([
      turns[0],
    ]);
    const plain = memoriesOver(programBackend(mapBackend()), noEmbedder);
    expect(await recalled(turns, { goal: 'greyhound', mode }, plain)).toEqual([turns[0]]);
  });
});

describe('dates', () => {
  it.each([
    ['on 8 May, 2023', { year: 2023, month: 4, day: 8 }],
    ['October 13th 2022', { year: 2022, month: 9, day: 13 }],
    ['2023-05-08T10:00:00Z', { year: 2023, month: 4, day: 8 }],
    ['as of August 2023', { year: 2023, month: 7 }],
    ['in June', { month: 5 }],
    ['during 2021', { year: 2021 }],
    ['May I see invoice 2021?', undefined],
  ])('reads "%s"', (text, period) => {
    expect(periodIn(text)).toEqual(period);
  });

  const TRIPS = [
    { text: 'A trip to Oslo.', date: '2026-03-10' },
    { text: 'A trip to Rome.', date: '2026-06-10' },
    { text: 'A trip to Bern.', date: '2026-09-10' },
  ];
  it.each([
    ['the trip in March 2026', 'A trip to Oslo.'],
    ['the trip on 7 June', 'A trip to Rome.'],
  ])('favours the entry from the time of "%s"', async (query, expected) => {
    const facts = TRIPS.map(({ text, date }) => ({ text, atMs: Date.parse(date) }));
    expect((await recalled(facts, { goal: query }))[0]).toBe(expected);
    const passages = TRIPS.map(({ text, date }) => ({ id: text, text, metadata: { date } }));
    expect((await searched(passages, { query }))[0]).toBe(expected);
  });

  it('favours a fact that mentions the period as much as one that was stored in it', async () => {
    const facts = [
      { text: 'The village fair opens in May.', atMs: Date.UTC(2026, 4, 1) - 1 },
      { text: 'The fair needs two more large stalls.', atMs: Date.UTC(2026, 4, 1) },
    ];
    expect((await recalled(facts, { goal: 'the fair in May' }))[0]).toBe(facts[0]?.text);
  });
});

describe('conflicting facts', () => {
  const OLD = 'Acme takes deliveries at 12 Mill Road.';
  const NEW = 'Acme has moved to 4 Harbour Street.';
  const goal = 'Where does Acme take deliveries?';

  it('puts the newest address first, though the oldest has the words of the goal', async () => {
    const newest = 'Acme is now at 9 Quay Lane, behind the station.';
    expect(await recalled([OLD, NEW, newest], { goal })).toEqual([newest, NEW, OLD]);
  });

  it.each([
    [
      'The shop releases on Fridays.',
      'After the outage we moved releases of the store.',
      'shop releases',
      false,
    ],
    [
      'The web shop is released on Fridays.',
      'After an outage, releases of the shop moved.',
      'web shop',
      true,
    ],
    [
      'Class 8b writes maths tests on Thursdays.',
      '8b sits its maths papers on Tuesdays.',
      'maths tests',
      true,
    ],
    [OLD, 'Bolt has moved to 4 Mill Road.', 'Acme or Bolt deliveries', false],
    [OLD, NEW, 'Where did Acme take deliveries previously?', false],
    [
      'Acme Marine pays by card.',
      'Acme Marine has moved to 4 Harbour Street.',
      'How does Acme pay?',
      false,
    ],
    ['Acme pays on Fridays.', 'Acme now delivers on Mondays.', 'When does Acme pay?', false],
    [
      'Acme is based in Leeds.',
      'Acme has a new supplier, which is based in Hull.',
      'Where is Acme based?',
      false,
    ],
    [
      'Acme is based in Leeds.',
      'The new Acme intern lives in Bath.',
      'Where is Acme based?',
      false,
    ],
    [
      'Acme is based in Leeds.',
      'Acme hired a new accountant who lives in York.',
      'Where is Acme based?',
      false,
    ],
    [
      'The support email is help@acme.test.',
      'The new sales email is sales@acme.test.',
      'support email',
      false,
    ],
    [
      'The support email is help@acme.test.',
      'The new support email is care@acme.test.',
      'support email',
      true,
    ],
    [
      'Ada: My phone number is 555-1234.',
      'Ada: My new bike cost me 300-400 pounds.',
      "Ada's phone number",
      false,
    ],
    [
      'Ada: My phone number is 555-1234.',
      'Ada: My new mobile is 555-9876.',
      "Ada's phone number",
      true,
    ],
    [
      'Ada: I live in Leeds with my cat.',
      'Ada: My sister moved to Rome.',
      'Where does Ada live?',
      false,
    ],
    [
      'Ada: I live in Leeds with my cat.',
      'Ada: Big news! I finally moved to Rome.',
      'Where does Ada live?',
      true,
    ],
  ])('compares "%s" with the later "%s"', async (older, newer, asked, isUpdate) => {
    const expected = isUpdate ? [newer, older] : [older, newer];
    expect(await recalled([older, newer], { goal: asked })).toEqual(expected);
  });
});

describe('an update in other words', () => {
  const [OLD, NEW] = ['Ada works at Initech.', 'Ada started a job at Globex.'];
  const goal = 'Where does Ada work?';

  it.each([
    [OLD, NEW, goal],
    ['The user works at Initech.', 'The user joined Globex.', 'Where does the user work?'],
    ['Ada drives a Honda.', 'Ada bought a Tesla.', 'What does Ada drive?'],
    ['Ada is married to Bob.', 'Ada got divorced.', 'Is Ada married?'],
  ])('puts "%s" behind "%s"', async (older, newer, asked) => {
    expect(await recalled([older, newer], { goal: asked })).toEqual([newer, older]);
  });

  it.each([
    [
      'The bakery opens at seven.',
      'The bakery started selling rye bread.',
      'When does the bakery open?',
    ],
    [
      'Claims are limited to 200 dollars.',
      'Claims are now sent by post.',
      'What is the limit for claims?',
    ],
  ])('keeps "%s" before "%s", which has no answer of its kind', async (older, newer, asked) => {
    expect(await recalled([older, newer], { goal: asked })).toEqual([older, newer]);
  });

  it.each([
    'Ada started a pottery course.',
    'Ada moved to Rome.',
    "Ada's sister started a job at Globex.",
    'Bob started a job at Globex.',
  ])('is not seen in "%s"', async (newer) => {
    expect((await recalled([OLD, newer], { goal }))[0]).toBe(OLD);
  });

  it('stays behind if it is the older fact, or if the question is about the past', async () => {
    expect((await recalled([NEW, OLD], { goal }))[0]).toBe(OLD);
    expect((await recalled([OLD, NEW], { goal: 'Where did Ada work previously?' }))[0]).toBe(OLD);
  });

  it('puts the last of a series first, and keeps the order of the other facts', async () => {
    const others = ['Ada likes tea.', 'Ada sings in a choir on Mondays.', 'Ada has a red bike.'];
    const last = 'Ada joined Hooli.';
    const without = await recalled([OLD, ...others], { goal });
    expect(await recalled([OLD, ...others, NEW, last], { goal })).toEqual([last, NEW, ...without]);
  });

  it('is found among many facts about its subject, though it has no other word of the goal', async () => {
    const others = Array.from({ length: 120 }, (_, at) => `Ada likes x${at}.`);
    expect((await recalled([OLD, NEW, ...others], { goal })).slice(0, 2)).toEqual([NEW, OLD]);
  });
});

describe('an import of history', () => {
  const about = 'address of Acme';
  const current = { about, text: 'Acme is at 9 Mill Lane.', atMs: 2_000 };

  it('keeps the current fact on its subject, and adds the older one behind it', async () => {
    const older = { about, text: 'Acme is at 1 Old Road.', atMs: 1_000 };
    expect(await recalled([current, older, older], { goal: 'Acme address' })).toEqual([
      current.text,
      older.text,
    ]);
  });

  it('does not backdate a fact that is repeated', async () => {
    const other = { text: 'Acme pays by card.', atMs: 1_500 };
    expect(await recalled([current, other, { ...current, atMs: 1_000 }], {})).toEqual([
      current.text,
      other.text,
    ]);
  });
});

it('scores keywords alike, however many entries were replaced and deleted before', () => {
  const scoresAfter = (changes: number) => {
    const table = new KeywordTable();
    for (let at = 0; at < 10; at++) table.add(`${at}`, ['invoices', 'refunds'][at >> 2] ?? 'other');
    for (let at = 0; at < changes; at++) {
      table.add('gone', `version ${at} of the invoices`);
      table.delete('gone', `version ${at} of the invoices`);
    }
    return table.match('invoices refunds', 10);
  };
  expect(scoresAfter(200)).toEqual(scoresAfter(0));
});

it.each([
  ['on Mar. 14, 2026', { year: 2026, month: 2, day: 14 }],
  ['the invoice of 2026-03', { year: 2026, month: 2, day: undefined }],
])('reads the period of "%s"', (query, period) => {
  expect(periodIn(query)).toEqual(period);
});
