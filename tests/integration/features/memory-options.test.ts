/** Agent memory on a node with a reranker, an embedding model and a backend of its own. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { json } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { DEFAULT_TENANT, valueIn } from '../../../contracts/index.ts';
import { runGoal } from '../../../entry/goals.ts';
import { startNode } from '../../../entry/start.ts';
import type { SkeinNode } from '../../../runtime/index.ts';
import { mapBackend } from '../../support/map-backend.ts';

const mine = mapBackend();
const log = { level: 'silent', format: 'json' } as const;
let node: SkeinNode;
let ranks: (documents: string[]) => object;
let asked: unknown;

const server = createServer(async (request, response) => {
  const body = Object(await json(request));
  response.setHeader('content-type', 'application/json');
  if (request.url === '/rerank') asked = body;
  const data = body.input?.map((_: string, index: number) => ({ index, embedding: [1, 0] }));
  response.end(JSON.stringify(data ? { data } : ranks(body.documents)));
});

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const at = (path: string) => ({
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/${path}`,
    privateAddresses: true,
    perMinute: 1_000,
  });
  const llm = { near: at('embeddings'), judge: { ...at('rerank'), model: 'rerank-1' } };
  const effects = { llm, memory: { embeddings: 'near' }, memoryReranker: 'judge' };
  node = valueIn(
    await startNode({ dataDir: 'memory', threads: 1, log, effects, memoryBackends: { mine } }),
  );
});
afterAll(async () => {
  await node?.close();
  server.close();
});

it('orders passages and facts by the reranker, and keeps its own order if that fails', async () => {
  const owner = { tenant: DEFAULT_TENANT, agent: 'menu' };
  const texts = ['Tea is free.', 'Water is in the hall.', 'Soup costs two pounds.'];
  valueIn(
    await node.memories.index(owner, { passages: texts.map((text) => ({ id: text, text })) }),
  );
  for (const text of texts) valueIn(await node.memories.remember(owner, { text }));
  const search = async () => valueIn(await node.memories.search(owner, { query: 'tea', limit: 1 }));
  const scoresOf = (documents: string[], best: number, rest: number) =>
    documents
      .map((text, index) => ({ index, relevance_score: text === texts[2] ? best : rest }))
      .reverse();

  ranks = (documents) => ({ results: scoresOf(documents, 0.9, 0.1) });
  expect(await search()).toMatchObject([{ id: texts[2], score: 0.9 }]);
  expect(asked).toEqual({
    model: 'rerank-1',
    query: 'tea',
    documents: expect.arrayContaining(texts),
  });
  expect(valueIn(await node.memories.recall(owner, { goal: 'tea' })).facts[0]?.text).toBe(texts[2]);

  ranks = (documents) => ({ data: scoresOf(documents, 0, -4) });
  expect(await search()).toMatchObject([{ id: texts[2], score: 0.5 }]);

  ranks = (documents) => ({ results: scoresOf(documents, 0.9, 0.1).slice(1) });
  expect(await search()).toMatchObject([{ id: texts[0] }]);
});

it('refuses a reranker that is not a configured model', async () => {
  const effects = { memoryReranker: 'judge' };
  expect(await startNode({ dataDir: 'memory', log, effects })).toMatchObject({
    error: { code: 'ARGUMENT_INVALID', details: { argument: 'effects.memoryReranker' } },
  });
});

it("keeps an agent's facts in the backend that its profile chooses", async () => {
  const owner = { tenant: DEFAULT_TENANT, agent: 'clerk' };
  const step = { id: 'note', skill: 'remember', input: { agent: 'clerk', text: 'Tea is out.' } };
  const plan = async () =>
    ({ ok: true, value: { kind: 'plan', plan: { plan: 'note', steps: [step] } } }) as const;
  const runWith = (backend: string) =>
    runGoal(node, {
      goal: 'note the tea',
      planners: { fixed: { plan, ignoresHistory: true } },
      profile: { name: 'clerk', planner: 'fixed', memory: { agent: 'clerk', backend } },
    });
  expect(await runWith('mien')).toMatchObject({
    error: { message: expect.stringContaining('default, in-memory, mine') },
  });
  valueIn(await runWith('mine'));
  expect(await mine.collections()).toEqual([{ ...owner, kind: 'facts', entries: 1 }]);
  const query = { kind: 'relevant-memories', agent: 'clerk' } as const;
  expect(valueIn(await node.query(query)).facts).toMatchObject([{ text: 'Tea is out.' }]);
  expect(await node.query({ ...query, agent: 'new', backend: 'mine' } as never)).toMatchObject({
    error: { code: 'ARGUMENT_INVALID' },
  });
});
