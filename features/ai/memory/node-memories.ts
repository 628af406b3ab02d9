/**
 * Sets up agent memory on a node. By default it is stored in the cluster's shared state or in the
 * data directory. It is searched with the operator's embedding model or the built-in one.
 */

import fs from 'node:fs';
import { join } from 'node:path';
import {
  type Json,
  type KeyValue,
  LIMITS,
  type Log,
  type MemoryBackend,
  type Ports,
  type Result,
  type SharedState,
  success,
} from '../../../contracts/index.ts';
import { refuseBeforeUpgrade } from '../../../runs/index.ts';
import type { Cluster, MemoriesApi, NodeHooks, NodeOptions } from '../../../runtime/index.ts';
import type { Models } from '../../../sandbox/index.ts';
import { memoryState, openSqliteState } from '../../../store/index.ts';
import { embeddingResult } from '../models/embedding-result.ts';
import type { NodeModels } from '../models/rerank.ts';
import { agentMemories } from './agent-memories.ts';
import { BackendChoice, type MemoryStore } from './backend-choice.ts';
import type { Embedder } from './embedder.ts';
import { programBackend } from './program-backend.ts';
import type { Reranker } from './reranking.ts';
import { StateBackend } from './state-backend.ts';
import { tenantMemories } from './tenant-memories.ts';
import type { TextWork } from './text-work.ts';

export interface NodeMemoriesParts {
  readonly cluster: Pick<Cluster, 'openState'> | undefined;
  readonly options: Pick<
    NodeOptions,
    'dataDir' | 'recoverJournal' | 'effects' | 'memoryBackends' | 'legacy'
  >;
  readonly ports: Ports;
  readonly log: Log;
  readonly models: Pick<NodeModels, 'embed' | 'rerank'>;
  readonly values: KeyValue;
  readonly activeFormat: () => number | undefined;
  readonly texts: TextWork;
}

/** Opens no storage until an agent uses its memory. */
export function openNodeMemories(parts: NodeMemoriesParts): {
  readonly memories: MemoriesApi;
  readonly ofTenants: NodeHooks['tenantMemories'];
  /** Imports this node's standalone memories at once, because other nodes may need them. */
  readonly begin: () => void;
  readonly close: () => Promise<void>;
} {
  const { options, ports, cluster, log, models, texts, values } = parts;
  const { memoryBackend: name = 'default', memoryReranker: reranker } = options.effects ?? {};
  const embeddings = options.effects?.memory?.embeddings;
  const builtIn = new StateBackend(async () => {
    if (!cluster) return openStandalone(parts);
    const state = await cluster.openState('memories', log);
    const imported = state.ok ? await importLocalMemories(parts, state.value) : state;
    return imported.ok ? state : imported;
  }, ports.timers);
  const inMemory = new StateBackend(
    async () => success(memoryState(LIMITS.largeStateBytes)),
    ports.timers,
  );
  const storeOf = (backend: MemoryBackend): MemoryStore => ({
    backend,
    memories: agentMemories({
      backend,
      clock: ports.clock,
      log,
      count: texts.count,
      withDates: !options.legacy?.includes('undated-recall'),
      embedder: embeddings === undefined ? texts.embedder : embedderOf(embeddings, models),
      reranker: reranker === undefined ? undefined : rerankerOf(reranker, models),
    }),
  });
  const stores = new Map<string, MemoryStore>();
  // In a cluster, each node would have its own facts in memory, and the default reserves storage.
  if (!cluster || name === 'default') stores.set('default', storeOf(builtIn));
  if (!cluster || name === 'in-memory') stores.set('in-memory', storeOf(inMemory));
  for (const [given, backend] of Object.entries(options.memoryBackends ?? {}))
    stores.set(given, storeOf(programBackend(backend)));
  const store = stores.get(name) ?? storeOf(builtIn);
  const choice = new BackendChoice({
    stores,
    own: { name, store },
    values,
    refuseEarly: () => refuseBeforeUpgrade('backend', parts.activeFormat()),
  });
  const begin = (): void => {
    const hasLocalFile = fs.existsSync(join(options.dataDir, MEMORIES_FILE));
    if (cluster && hasLocalFile && store.backend === builtIn) void builtIn.open();
  };
  const close = async (): Promise<void> => {
    await builtIn.close();
    await inMemory.close();
    await texts.close();
  };
  const backends = async () => (await choice.storesInUse()).map(({ backend }) => backend);
  return {
    memories: choice.memories(),
    ofTenants: tenantMemories(backends, ports.timers),
    begin,
    close,
  };
}

/** A search waits this long for its reranker, and then keeps its own order. */
const RERANK_MS = 5_000;

const rerankerOf =
  (model: string, models: Pick<NodeModels, 'rerank'>): Reranker =>
  async (query, texts, { tenant }) => {
    const asked = { model, query, texts, timeoutMs: RERANK_MS, tenant, skill: 'memory' };
    const answer = await models.rerank(asked);
    return answer.ok ? success((answer.value as { readonly scores: number[] }).scores) : answer;
  };

const EMBED_MS = 20_000;

const embedderOf = (model: string, models: Pick<Models, 'embed'>): Embedder => ({
  name: `model ${model}`,
  mayChange: true,
  embed: async (texts, { tenant }) => {
    const asked = { model, texts, timeoutMs: EMBED_MS, tenant, skill: 'memory' };
    const answer = await models.embed(asked);
    return answer.ok
      ? success((answer.value as { readonly vectors: readonly number[][] }).vectors)
      : answer;
  },
});

/**
 * Adds the embedding model `offline`, which needs no API key or network, unless the operator has
 * configured a model of that name.
 */
export function withOffline(
  models: Models,
  { embedder }: Pick<TextWork, 'embedder'>,
  named: object,
): Models {
  return {
    price: (model) => models.price(model),
    complete: (...asked) => models.complete(...asked),
    embed: async (asked, signal) => {
      if (asked.model !== OFFLINE || OFFLINE in named) return models.embed(asked, signal);
      const { texts, tenant } = asked;
      const made = await embedder.embed(texts, { tenant, agent: '' });
      if (!made.ok) return made;
      const vectors = made.value.map((vector) =>
        Array.from(vector, (value) => Number(value.toPrecision(5))),
      );
      return embeddingResult(asked, { model: embedder.name, vectors, usage: { inputTokens: 0 } });
    },
  };
}
const OFFLINE = 'offline';

/** The file used by a node without a cluster. */
const MEMORIES_FILE = 'memories.db';

async function openStandalone({ options, ports }: NodeMemoriesParts): Promise<Result<SharedState>> {
  const { dataDir, recoverJournal } = options;
  if (dataDir === 'memory') return success(memoryState(LIMITS.largeStateBytes));
  return openSqliteState({
    file: join(dataDir, MEMORIES_FILE),
    timers: ports.timers,
    maxBytes: LIMITS.largeStateBytes,
    secureDelete: true,
    onDamage: recoverJournal ? 'keep-readable' : 'fail',
  });
}

/**
 * Moves the memories from this node's time without a cluster into the cluster. The cluster's facts
 * are newer and win.
 */
async function importLocalMemories(
  parts: NodeMemoriesParts,
  cluster: SharedState,
): Promise<Result<void>> {
  const { dataDir } = parts.options;
  const file = join(dataDir, MEMORIES_FILE);
  if (dataDir === 'memory' || !fs.existsSync(file)) return success(undefined);
  const own = await openStandalone(parts);
  if (!own.ok) return own;
  const copied = await copyAll(own.value, cluster);
  await own.value.close();
  if (!copied.ok) return copied;
  // A leftover copy would retain facts that are forgotten later.
  fs.rmSync(file);
  parts.log.info('local agent memories imported into the cluster');
  return success(undefined);
}

const COPIES_AT_ONCE = 100;

async function copyAll(from: SharedState, to: SharedState): Promise<Result<void>> {
  const keys = await from.keys('');
  if (!keys.ok) return keys;
  const copy = async (key: string): Promise<Result<unknown>> => {
    const found = await from.get(key);
    return found.ok ? to.create(key, (found.value?.value ?? null) as Json) : found;
  };
  for (let at = 0; at < keys.value.length; at += COPIES_AT_ONCE)
    for (const written of await Promise.all(keys.value.slice(at, at + COPIES_AT_ONCE).map(copy)))
      if (!written.ok && written.error.code !== 'JOURNAL_CONFLICT') return written;
  return success(undefined);
}
