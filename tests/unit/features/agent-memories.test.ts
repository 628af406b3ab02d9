/** Tests agent memory across several nodes, embedder outages and shutdown. */

import { expect, it } from 'vitest';
import {
  failure,
  LIMITS,
  type Result,
  type SharedState,
  success,
  type TenantId,
} from '../../../contracts/index.ts';
import { AgentMemories, type Embedder } from '../../../features/ai/memory/agent-memories.ts';
import { realPorts } from '../../../host/index.ts';
import { memoryState } from '../../../store/index.ts';
import { valueIn } from '../../conformance/journal-suite.ts';
import { FULL } from '../../support/tiers.ts';
import { until } from '../../support/until.ts';

const owner = { tenant: 'default' as TenantId, agent: 'clerk' };
const noop = () => undefined;

/** A fake embedder that treats texts with the same first letter as synonyms. */
const embedder = (name: string, isUnavailable = () => false): Embedder => ({
  name,
  embed: async (texts) =>
    isUnavailable()
      ? failure('SERVICE_FAILED', { service: 'embeddings', reason: 'it is away' })
      : success(
          texts.map((text) =>
            Array.from({ length: 26 }, (_, at) =>
              at + 97 === text.toLowerCase().charCodeAt(0) ? 1 : 0,
            ),
          ),
        ),
});

const open = (state: SharedState, by = embedder('one')) =>
  new AgentMemories({
    ...realPorts,
    log: { debug: noop, info: noop, warn: noop, error: noop },
    embedder: by,
    count: async (texts) => success(texts.map(() => 1)),
    openState: async (): Promise<Result<SharedState>> => success(state),
  });
const recall = async (memories: AgentMemories, goal: string) =>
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
  const memories = open(memoryState());
  const said = memories as unknown as Readonly<
    Record<string, (...given: unknown[]) => Promise<Result<unknown>>>
  >;
  for (const [verb, ...given] of [
    ['remember'],
    ['remember', owner],
    ['remember', owner, { text: ' ' }],
    ['remember', 'clerk', { text: 'tea' }],
    ['remember', { ...owner, agent: '' }, { text: 'tea' }],
    ['recall', owner, { goal: 5 }],
    ['forget', owner, {}],
  ] as const)
    expect(await said[verb]?.(...given), JSON.stringify(given)).toMatchObject({
      error: { code: 'ARGUMENT_INVALID' },
    });
  const pending = Array.from({ length: 20 }, (_, at) =>
    memories.remember(owner, { text: `tea ${at}` }),
  );
  await memories.close();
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
