/** Tests document indexes through their skills, without a sandbox. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { LIMITS, type TenantId, valueIn } from '../../../contracts/index.ts';
import type { Embedder } from '../../../features/ai/memory/embedder.ts';
import indexAdd from '../../../skills/built-in/index_add/index.ts';
import indexRemove from '../../../skills/built-in/index_remove/index.ts';
import vectorSearch from '../../../skills/built-in/vector_search/index.ts';
import { memoryState } from '../../../store/index.ts';
import { letterEmbedder, memoriesOver, stateBackend } from '../../support/memories.ts';
import { until } from '../../support/until.ts';

const owner = { tenant: 'default' as TenantId, agent: 'docs' };

function open({ state = memoryState(), by = letterEmbedder('one'), tenant = owner.tenant } = {}) {
  const [embedded, lines]: [string[], string[]] = [[], []];
  const embed: Embedder['embed'] = (texts, ...rest) => {
    embedded.push(...texts);
    return by.embed(texts, ...rest);
  };
  const backend = stateBackend(state);
  const memories = memoriesOver(backend, { name: by.name, embed });
  const call =
    (verb: 'index' | 'search' | 'unindex') =>
    async ({ agent, ...asked }: { agent: string }) =>
      valueIn<unknown>(await memories[verb]({ tenant, agent }, asked as never));
  const ctx = {
    memory: { index: call('index'), search: call('search'), unindex: call('unindex') },
    log: { info: (line: string) => lines.push(line) },
  } as never;
  const index = owner.agent;
  const add = (documents: object[], more = {}) => indexAdd({ index, documents, ...more }, ctx);
  const search = (wanted: object) => vectorSearch({ index, ...wanted }, ctx);
  const ids = async (wanted: object) => (await search(wanted)).map(({ id }) => id);
  const remove = (ids: string[]) => indexRemove({ index, ids }, ctx);
  return { backend, memories, embedded, lines, add, search, ids, remove };
}

const SHOP = [
  { id: 'pie', text: 'apple pie', metadata: { shelf: 1 } },
  { name: 'soup.txt', text: 'tomato soup', metadata: { shelf: 2 } },
];

it('embeds a passage once, and any node then finds it by keyword, vector or both', async () => {
  const state = memoryState();
  const [one, other] = [open({ state }), open({ state })];
  expect(await one.add([...SHOP, { id: 'unread' }])).toEqual({
    documents: 2,
    passages: 2,
    unchanged: 0,
    skipped: ['unread'],
  });
  expect(await other.add(SHOP)).toMatchObject({ unchanged: 2 });
  expect(await other.search({ query: 'avocado' })).toEqual([
    { id: 'pie', part: 0, score: 0.5, excerpt: 'apple pie', metadata: { shelf: 1 } },
  ]);
  expect(other.embedded).toEqual(['avocado']);
  const query = 'avocado soup';
  expect((await other.ids({ query })).toSorted()).toEqual(['pie', 'soup.txt']);
  expect(await other.ids({ query, mode: 'keyword' })).toEqual(['soup.txt']);
  expect(await other.ids({ query, mode: 'vector', limit: 1 })).toEqual(['pie']);
  expect(await other.ids({ query, where: { shelf: 2 } })).toEqual(['soup.txt']);
});

it('keeps an index apart from other tenants and from the facts of the same name', async () => {
  const state = memoryState();
  const [mine, theirs] = [open({ state }), open({ state, tenant: 'other' as TenantId })];
  await mine.add(SHOP);
  await theirs.add([{ id: 'pie', text: 'apricot pie' }]);
  valueIn(await mine.memories.remember(owner, { text: 'a pie fact' }));
  expect(await theirs.search({ query: 'apple pie soup' })).toMatchObject([
    { excerpt: 'apricot pie' },
  ]);
  expect(await theirs.remove(['pie', 'soup.txt'])).toBe(1);
  expect(valueIn(await mine.memories.recall(owner, { goal: 'apple pie' })).facts).toHaveLength(1);
  expect(valueIn(await mine.memories.forget(owner, { ids: 'all' }))).toBe(1);
  expect(valueIn(await mine.memories.indexes())).toEqual([{ ...owner, passages: 2 }]);
  expect(valueIn(await mine.memories.agents())).toEqual([]);
  expect(valueIn(await mine.memories.unindex(owner, { ids: 'all' }))).toBe(2);
  expect(valueIn(await state.keys(''))).toEqual([]);
});

it('replaces a document, drops its surplus passages, and reports progress', async () => {
  const { add, ids, memories, lines, embedded } = open();
  const paragraphs = ['one', 'two', 'three'].map((word) =>
    `${word} `.repeat(30).slice(0, 80).trim(),
  );
  const small = { passageCharacters: 100, batchSize: 1 };
  await add([{ id: 'long', text: paragraphs.join('\n\n') }], small);
  expect(lines).toEqual(['indexed 1 of 3 passages', 'indexed 2 of 3 passages']);
  await add([{ id: 'long', text: `${paragraphs[0]}\n\n${'four '.repeat(10)}` }], small);
  expect(embedded).toEqual([...paragraphs, 'four '.repeat(10).trim()]);
  expect(await ids({ query: 'two three', mode: 'keyword' })).toEqual([]);
  expect(valueIn(await memories.documents(owner))).toMatchObject([{ id: 'long', passages: 2 }]);
  await add([{ id: 'long', text: paragraphs[0], metadata: { isDraft: false } }]);
  expect(await ids({ query: 'one four', where: { isDraft: false } })).toEqual(['long']);
});

it('splits any text into well-formed passages without losing a character', () => {
  const unit = fc.constantFrom('a', 'word', ' ', '. ', '\n\n', '😀', '港口。', 'x'.repeat(150));
  return fc.assert(
    fc.property(fc.string({ unit, size: 'large' }), async (text) => {
      const texts: string[] = [];
      const index = async ({ passages }: { passages: { text: string }[] }) => {
        texts.push(...passages.map((each) => each.text));
        return { unchanged: 0 };
      };
      const input = { index: 'docs', documents: [{ id: 'a', text }], passageCharacters: 101 };
      await indexAdd(input, { memory: { index }, log: { info: () => 0 } } as never);
      expect(texts.join('').replace(/\s/g, '')).toBe(text.replace(/\s/g, ''));
      expect(texts.filter((each) => each.length > 101 || !each.isWellFormed())).toEqual([]);
    }),
    { numRuns: 50 },
  );
});

it('searches supplied vectors by their exact cosine, and rejects those that do not fit the index', async () => {
  const state = memoryState();
  const documents = [1, 3, 2].map((y) => ({ id: `y${y}`, text: 'tea', vector: [1_000, y, 0] }));
  await open({ state }).add(documents);
  const { add, search, ids, embedded } = open({ state });
  expect(await search({ vector: [0, -1, 0] })).toMatchObject(
    [1, 2, 3].map((y) => ({ id: `y${y}`, score: expect.closeTo(-y / Math.hypot(1_000, y), 12) })),
  );
  expect(await ids({ query: 'tea' })).toHaveLength(3);
  expect(embedded).toEqual([]);
  for (const wrong of [
    () => search({ vector: [1, 0] }),
    () => search({ query: 'tea', mode: 'vector' }),
    () => add([{ id: 'a', text: 'tea', vector: [1, 0, 0, 0] }]),
    () => add(SHOP),
  ])
    await expect(wrong()).rejects.toThrow(/3 dimensions, like the other/);
});

it('fails to add during an embedder outage, searches by keyword, and follows a change of model', async () => {
  const state = memoryState();
  await open({ state }).add(SHOP);
  const away = open({ state, by: letterEmbedder('one', () => true) });
  const failed = { code: 'SERVICE_FAILED' };
  await expect(away.add([{ id: 'new', text: 'new' }])).rejects.toMatchObject(failed);
  await expect(away.search({ query: 'soup', mode: 'vector' })).rejects.toMatchObject(failed);
  expect(await away.ids({ query: 'soup new' })).toEqual(['soup.txt']);
  const { ids } = open({ state, by: letterEmbedder('two') });
  await until(
    'the passage has a new vector',
    async () => (await ids({ query: 'avocado' }))[0] === 'pie',
  );
});

it('rejects invalid requests, and new passages for a full index', async () => {
  const { memories, backend, add, search } = open();
  const passage = { id: 'a', text: 'tea' };
  for (const passages of [
    [passage, passage],
    [{ ...passage, part: 1 }],
    [passage, { ...passage, part: 1, parts: 2 }],
    [{ ...passage, text: 'x'.repeat(LIMITS.memoryTextLength + 1) }],
    [{ ...passage, metadata: { tags: ['a'] } }],
    [{ ...passage, metadata: { 'two\nlines': {} } }],
    [{ ...passage, metadata: { note: 'x'.repeat(LIMITS.documentMetadataBytes) } }],
    [{ ...passage, vector: [1e39] }],
  ])
    expect(
      await memories.index(owner, { passages } as never),
      JSON.stringify(passages),
    ).toMatchObject({
      error: { code: 'ARGUMENT_INVALID' },
    });
  await expect(search({})).rejects.toMatchObject({ code: 'ARGUMENT_INVALID' });
  await expect(search({ query: 'tea', texts: [] })).rejects.toThrow(/the input must be/);
  await expect(add([passage, passage])).rejects.toThrow('two documents have the ID a');
  await expect(add([{ text: 'tea' }])).rejects.toThrow(/needs an id/);
  await add([passage]);
  Object.assign(backend, { count: async () => LIMITS.indexPassages });
  await expect(add(SHOP)).rejects.toThrow(/remove some documents/);
  expect(await add([{ ...passage, text: 'coffee' }])).toMatchObject({ passages: 1, unchanged: 0 });
});

it('keeps one version of a document that two calls write at once', async () => {
  const { add, search } = open();
  const version = (word: string, parts: number) =>
    add([{ id: 'a', text: `${word} `.repeat(parts * 20) }], { passageCharacters: 100 });
  await Promise.all([version('older', 4), version('newer', 2)]);
  expect(await search({ query: 'older', mode: 'keyword' })).toEqual([]);
});

it('accepts the dimensions of only one of two first writers, and no query without a direction', async () => {
  const { add, search } = open();
  const added = await Promise.allSettled(
    [
      [1, 0, 0, 0],
      [1, 0, 0],
    ].map((vector, at) => add([{ id: `${at}`, text: 'a', vector }])),
  );
  expect(added.map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
  await expect(search({ vector: [0, 0, 0, 0] })).rejects.toThrow('only zeros');
});

it('does not search a copy whose loading was interrupted', async () => {
  const state = memoryState();
  await open({ state }).add(SHOP);
  let resume: () => void;
  const watch = (prefix, onChange) => {
    for (const kind of ['begin', 'lost']) void Promise.resolve().then(() => onChange({ kind }));
    resume = () => state.watch(prefix, onChange);
    return { ok: true, value: () => undefined };
  };
  const found = open({ state: { ...state, watch } }).ids({ query: 'pie', mode: 'keyword' });
  await until('the watch has started', () => resume);
  resume();
  expect(await found).toEqual(['pie']);
});

it("does not skip a change or a deletion that follows another node's", async () => {
  const state = memoryState();
  // This node's watch reports nothing new until the node itself writes.
  let held: (() => void)[] | undefined;
  const watch = (prefix, onChange) =>
    state.watch(prefix, (change) => (held ? held.push(() => onChange(change)) : onChange(change)));
  const remove = (key, revision) => {
    for (const report of held?.splice(0) ?? []) report();
    held = undefined;
    return state.delete(key, revision);
  };
  const [one, late] = [open({ state }), open({ state: { ...state, watch, delete: remove } })];
  await late.add([{ id: 'pie', text: 'apple pie' }]);

  held = [];
  await one.add([{ id: 'pie', text: 'cherry pie' }]);
  expect(await late.add([{ id: 'pie', text: 'apple pie' }])).toMatchObject({ unchanged: 0 });

  held = [];
  await one.add([{ id: 'soup', text: 'tomato soup' }]);
  await late.remove(['soup']);
  expect(await open({ state }).search({ query: 'pie soup', mode: 'keyword' })).toMatchObject([
    { excerpt: 'apple pie' },
  ]);
});
