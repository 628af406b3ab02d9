/** The API of agent memory and document indexes. It validates requests, and turns a backend's failures into errors. */
import {
  failure,
  type MemoryBackend,
  type MemoryCollection,
  preview,
  type Result,
  reasonOf,
  resultOf,
  success,
  type TenantId,
  valueIn,
} from '../../../contracts/index.ts';
import { type MemoryVerb, memoryRequestProblem } from '../../../contracts/schemas.ts';
import type { MemoriesApi } from '../../../runtime/index.ts';
import type { MemoryOwner } from '../../../sandbox/index.ts';
import { EntryVectors, type VectorParts } from './entry-vectors.ts';
import { type FactParts, Facts } from './facts.ts';
import { Passages } from './passages.ts';
import { type Reranker, reranking } from './reranking.ts';

export type MemoryParts = VectorParts &
  Pick<FactParts, 'count' | 'withDates'> & { readonly reranker?: Reranker | undefined };
type Kind = MemoryCollection['kind'];

export function agentMemories(parts: MemoryParts): MemoriesApi {
  const { backend, embedder, count, clock, log, withDates } = parts;
  const vectors = new EntryVectors({ backend, embedder, clock, log });
  const rerank = reranking(parts.reranker, log);
  const facts = new Facts({ backend, vectors, rerank, count, clock, withDates });
  const passages = new Passages({ backend, vectors, rerank, clock });
  return {
    remember: (owner, fact) =>
      serve('remember', owner, fact, (memory) => facts.remember(memory, fact)),
    recall: (owner, wanted) =>
      serve('recall', owner, wanted, (memory) => facts.recall(memory, { ...wanted })),
    forget: (owner, wanted) =>
      serve('forget', owner, withoutAll(wanted), (memory) => facts.forget(memory, wanted.ids)),
    agents: (tenant) =>
      collectionsOf(backend, 'facts', tenant, (owner, facts) => ({ ...owner, facts })),
    index: (owner, wanted) =>
      serve('index', owner, wanted, (index) => passages.index(index, wanted.passages)),
    search: (owner, wanted) =>
      serve('search', owner, wanted, (index) => passages.search(index, wanted)),
    unindex: (owner, wanted) =>
      serve('unindex', owner, withoutAll(wanted), (index) => passages.unindex(index, wanted.ids)),
    // A list of documents has the limit of a search.
    documents: (owner, limit = 20) =>
      serve('search', owner, { query: 'all', limit }, (index) => passages.documents(index, limit)),
    indexes: (tenant) =>
      collectionsOf(backend, 'passages', tenant, (owner, passages) => ({ ...owner, passages })),
  };
}

const KINDS: Readonly<Record<MemoryVerb, Kind>> = {
  remember: 'facts',
  recall: 'facts',
  forget: 'facts',
  index: 'passages',
  search: 'passages',
  unindex: 'passages',
};

/** Programs may delete everything at once. The schema is that of skills, which may not. */
const withoutAll = (wanted: { readonly ids: unknown } | undefined): unknown =>
  wanted?.ids === 'all' ? { ids: [] } : wanted;

/** Validates the arguments, which may come from untyped code, and then does the work. */
async function serve<T>(
  verb: MemoryVerb,
  owner: MemoryOwner,
  asked: unknown,
  work: (collection: MemoryCollection) => Promise<Result<T>>,
): Promise<Result<T>> {
  const { tenant, agent } = Object(owner) as MemoryOwner;
  if (typeof tenant !== 'string') {
    const [found, expected] = [preview(owner), 'an owner of the form { tenant, agent }'];
    return failure('ARGUMENT_INVALID', { argument: verb, found: `the owner ${found}`, expected });
  }
  const request: unknown = { ...Object(asked), agent };
  const expected = memoryRequestProblem(verb, request);
  if (expected !== undefined)
    return failure('ARGUMENT_INVALID', { argument: verb, found: preview(request), expected });
  return guarded(verb, () => work({ tenant, agent, kind: KINDS[verb] }));
}

const guarded = <T>(operation: string, work: () => Promise<Result<T>>): Promise<Result<T>> =>
  resultOf(async () => valueIn(await work())).catch((thrown) =>
    failure('STATE_UNAVAILABLE', {
      operation,
      key: 'memory',
      reason: `the memory backend failed: ${reasonOf(thrown)}`,
      mayHaveHappened: !['recall', 'search', 'list'].includes(operation),
    }),
  );

const collectionsOf = <T>(
  backend: MemoryBackend,
  kind: Kind,
  tenant: TenantId | undefined,
  describe: (owner: MemoryOwner, entries: number) => T,
): Promise<Result<readonly T[]>> =>
  guarded('list', async () =>
    success(
      (await backend.collections())
        .filter((each) => each.kind === kind && each.tenant === (tenant ?? each.tenant))
        .sort((one, other) => (one.agent < other.agent ? -1 : 1))
        .map(({ tenant, agent, entries }) => describe({ tenant, agent }, entries)),
    ),
  );
