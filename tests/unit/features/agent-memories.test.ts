/** Tests agent memory across several nodes, embedder outages and shutdown. */

import { hash } from 'node:crypto';
import { expect, it } from 'vitest';
import { LIMITS, type Result, type SharedState, type TenantId } from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import type { MemoriesApi } from '../../../runtime/index.ts';
import { memoryState } from '../../../store/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import dialogues from '../../fixtures/memory/dialogues.json' with { type: 'json' };
import { letterEmbedder, memoriesOver, stateBackend } from '../../support/memories.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';

const owner = { tenant: 'default' as TenantId, agent: 'clerk' };
const embedder = letterEmbedder;
const open = (state: SharedState, by = embedder('one')) => memoriesOver(stateBackend(state), by);
const recall = async (memories: MemoriesApi, goal: string) =>
  valueIn(await memories.recall(owner, { goal })).facts.map(({ text }) => text);

it('a node sees its own facts immediately and those of other nodes eventually', async () => {
  const state = memoryState();
  const [one, other] = [open(state), open(state)];
  for (let at = 0; at < 300; at++) valueIn(await one.remember(owner, { text: `tea ${at}` }));
  expect(await recall(one, 'tea 299')).toContain('tea 299');
  expect(await recall(other, 'tea 299')).toContain('tea 299');
  const { id } = valueIn(await one.remember(owner, { text: 'coffee' }));
  await until('the other node has the fact', async () =>
    (await recall(other, 'coffee')).includes('coffee'),
  );
  expect(valueIn(await other.forget(owner, { ids: [id] }))).toBe(1);
  await until(
    'the first node has dropped the fact',
    async () => !(await recall(one, 'coffee')).includes('coffee'),
  );
});

it('facts stored during an embedder outage, or with another embedder, are embedded later', async () => {
  const state = memoryState();
  let isUnavailable = true;
  const before = open(
    state,
    embedder('one', () => isUnavailable),
  );
  valueIn(await before.remember(owner, { text: 'apple pie' }));
  expect(await recall(before, 'avocado')).toEqual([]);
  expect(await recall(before, 'pie')).toEqual(['apple pie']);
  isUnavailable = false;
  const after = open(state, embedder('one'));
  await until('the fact has a vector', async () => (await recall(after, 'avocado')).length === 1);
  const reconfigured = open(state, embedder('two'));
  await until(
    'the fact has a vector from the new embedder',
    async () => (await recall(reconfigured, 'avocado')).length === 1,
  );
});

it('agents keep their facts when there are more agents than open search indexes', async () => {
  const memories = open(memoryState());
  const agents = Array.from({ length: 120 }, (_, at) => `agent ${at}`);
  const rememberFor = (agent: string) => memories.remember({ ...owner, agent }, { text: agent });
  for (const stored of await Promise.all(agents.map(rememberFor))) valueIn(stored);
  const known = await Promise.all(
    agents.map((agent) => memories.recall({ ...owner, agent }, { goal: 'agent' })),
  );
  expect(known.map((each) => valueIn(each).facts.map(({ text }) => text))).toEqual(
    agents.map((agent) => [agent]),
  );
});

it('exactly one of two concurrent facts that replace each other survives', async () => {
  const state = memoryState();
  const [one, other] = [open(state), open(state)];
  const texts = ['the office is in Mill Lane', 'the office is in Harbour Street'];
  const ids: string[] = [];
  for (const text of texts) ids.push(valueIn(await one.remember(owner, { text })).id);
  expect(await recall(other, 'the office')).toHaveLength(2);
  for (let round = 0; round < 20; round++) {
    // Both writers have seen both facts.
    const said = texts.map((text, at) =>
      (at === round % 2 ? one : other).remember(owner, { text, replaces: ids }),
    );
    await Promise.all(said);
    await until('both nodes have the same single fact', async () => {
      const [here, there] = [await recall(one, 'the office'), await recall(other, 'the office')];
      return here.length === 1 && there.length === 1 && here[0] === there[0];
    });
  }
});

it('a full memory rejects a new fact but accepts a replacement', {
  ...FULL,
  timeout: 60_000,
}, async () => {
  const state = memoryState();
  const memories = open(state);
  const { id } = valueIn(await memories.remember(owner, { text: 'a', about: 'the first' }));
  const [key = ''] = valueIn(await state.keys(''));
  const record = valueIn(await state.get(key))?.value as object;
  const prefix = key.slice(0, -id.length);
  await Promise.all(
    Array.from({ length: LIMITS.memoryFacts - 1 }, (_, at) =>
      state.put(`${prefix}f${at}`, { ...record, id: `f${at}`, text: `b ${at}` }),
    ),
  );
  const full = open(state);
  expect(await full.remember(owner, { text: 'one more' })).toMatchObject({
    error: { code: 'ARGUMENT_INVALID', message: expect.stringContaining('forget some') },
  });
  expect(await full.remember(owner, { text: 'b', about: 'the first' })).toMatchObject({
    ok: true,
  });
});

it('rejects invalid arguments, and returns a failure after close', async () => {
  const backend = stateBackend();
  const memories = memoriesOver(backend);
  const said = memories as unknown as Readonly<
    Record<string, (...given: unknown[]) => Promise<Result<unknown>>>
  >;
  for (const [verb, ...given] of [
    ['remember'],
    ['remember', owner],
    ['remember', owner, { text: ' ' }],
    ['remember', 'clerk', { text: 'tea' }],
    ['remember', { ...owner, agent: '' }, { text: 'tea' }],
    ['remember', owner, { text: 'tea', importance: 2 }],
    ['recall', owner, { goal: 5 }],
    ['forget', owner, {}],
  ] as const)
    expect(await said[verb]?.(...given), JSON.stringify(given)).toMatchObject({
      error: { code: 'ARGUMENT_INVALID' },
    });
  const pending = Array.from({ length: 20 }, (_, at) =>
    memories.remember(owner, { text: `tea ${at}` }),
  );
  await backend.close();
  for (const result of await Promise.all(pending))
    if (!result.ok) expect(result.error.code).toBe('STATE_UNAVAILABLE');
  expect(await memories.recall(owner, {})).toMatchObject({ error: { code: 'STATE_UNAVAILABLE' } });
});

it('tenant names, agent names, subjects and fact texts never collide', async () => {
  const memories = open(memoryState());
  valueIn(await memories.remember(owner, { text: 'by card', about: 'how Acme pays' }));
  valueIn(await memories.remember(owner, { text: 'about how acme pays' }));
  expect(valueIn(await memories.recall(owner, {})).facts).toHaveLength(2);
  const other = { tenant: 'default x' as TenantId, agent: 'y' };
  valueIn(await memories.remember(other, { text: 'a secret' }));
  const like = { tenant: 'default' as TenantId, agent: 'x y' };
  expect(valueIn(await memories.recall(like, {})).facts).toEqual([]);
});

it('reads a fact as earlier releases stored it, and stores a plain fact in the same form', async () => {
  const state = memoryState();
  const prefix = `${hash('sha256', '["default","clerk"]')}.`;
  const vector = Buffer.from([127, ...new Array(27).fill(0)]).toString('base64');
  const fact = { id: 'old', text: 'apple pie', tokens: 1, atMs: 5 };
  valueIn(await state.put(`${prefix}old`, { ...owner, ...fact, vector, by: 'one' }));
  const memories = open(state);
  expect(valueIn(await memories.recall(owner, { goal: 'avocado' })).facts).toEqual([fact]);
  const { id } = valueIn(await memories.remember(owner, { text: 'almonds' }));
  expect(valueIn(await state.get(prefix + id))?.value).toEqual({
    ...owner,
    ...fact,
    id,
    text: 'almonds',
    atMs: expect.any(Number),
    vector,
    by: 'one',
  });
});

it('returns a pinned fact for any goal until it is unpinned, and does not count it towards the limit', async () => {
  const memories = open(memoryState());
  const rule = { text: 'Never promise refunds.' };
  const texts = async () =>
    valueIn(await memories.recall(owner, { goal: 'tea', limit: 1 })).facts.map(({ text }) => text);
  valueIn(await memories.remember(owner, { text: 'tea is out' }));
  valueIn(await memories.remember(owner, { ...rule, pinned: true }));
  valueIn(await memories.remember(owner, rule));
  expect(await texts()).toEqual([rule.text, 'tea is out']);
  valueIn(await memories.remember(owner, { ...rule, pinned: false }));
  expect(await texts()).toEqual(['tea is out']);
});

it.each([
  [
    'the more important',
    [{ text: 'tea red hot, sweet', importance: 1 }, { text: 'tea green' }],
    'tea',
    0,
  ],
  [
    'the new address',
    [{ text: 'Acme is at Mill Road.' }, { text: 'Since May, Acme is at 1 Harbour Road.' }],
    'Acme',
    1,
  ],
  [
    'the one that is asked for',
    [{ text: 'Acme paid invoice 17.' }, { text: 'Acme paid invoice 18.' }],
    'invoice 17',
    0,
  ],
])('ranks %s of two similar facts first', async (name, facts, goal, expected) => {
  let nowMs = 0;
  const clock = { ...realPorts.clock, wallMs: () => nowMs };
  const memories = memoriesOver(
    stateBackend(),
    embedder('away', () => true),
    clock,
  );
  for (const fact of facts) {
    valueIn(await memories.remember(owner, fact));
    // A second is too short to give the new address its place by age alone.
    nowMs += name === 'the new address' ? 1_000 : 365 * 86_400_000;
  }
  expect((await recall(memories, goal))[0]).toBe(facts[expected]?.text);
});

it('does not let many newer facts of the same form bury the best match', async () => {
  let nowMs = 0;
  const clock = { ...realPorts.clock, wallMs: () => (nowMs += 1_000) };
  const memories = memoriesOver(
    stateBackend(),
    embedder('away', () => true),
    clock,
  );
  const first = 'The customer Anna is allergic to peanuts';
  const others = Array.from({ length: 22 }, (_, at) => `The customer C${at} is allergic to F${at}`);
  for (const text of [first, ...others]) valueIn(await memories.remember(owner, { text }));
  expect((await recall(memories, 'Which customer has a peanut allergy?')).slice(0, 2)).toContain(
    first,
  );
});

it('never returns a fact that was replaced in one of the 60 dialogues', FULL, async () => {
  const memories = open(memoryState());
  for (const { name: agent, said, questions, old, now } of dialogues) {
    const ids: string[] = [];
    for (const { text, replaces = [] } of said) {
      const fact = { text, replaces: replaces.map((at) => ids[at] ?? '') };
      ids.push(valueIn(await memories.remember({ ...owner, agent }, fact)).id);
    }
    for (const goal of [...questions, ...[...old, ...now].map((at) => said[at]?.text)]) {
      const { facts } = valueIn(await memories.recall({ ...owner, agent }, { goal }));
      const found = facts.map(({ id }) => ids.indexOf(id));
      expect(found.filter((at) => old.includes(at))).toEqual([]);
      for (const at of now) if (goal === said[at]?.text) expect(found).toContain(at);
    }
  }
});

it('reports a backend that throws as STATE_UNAVAILABLE', async () => {
  const list = () => Promise.reject(new Error('connection refused'));
  const memories = memoriesOver(Object.assign(stateBackend(), { list }));
  expect(await memories.recall(owner, {})).toMatchObject({
    error: { code: 'STATE_UNAVAILABLE', message: expect.stringContaining('connection refused') },
  });
});
