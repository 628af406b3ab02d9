/** The client for the `rerank` API of Cohere, which Jina, Voyage, vLLM and llama.cpp also serve. */
import Type from 'typebox';
import { fits, type Json, type Result } from '../../../contracts/index.ts';
import type { Embedding, Models } from '../../../sandbox/index.ts';
import type { ModelConnection } from './connection.ts';

/** A request to score the relevance of texts to a query. */
export interface Reranking extends Omit<Embedding, 'dimensions' | 'user'> {
  readonly query: string;
}

/** The models as the node itself uses them. Skills reach a reranker only through a search. */
export interface NodeModels extends Models {
  /** Resolves with `{ scores, usage }`, with one score per text. Fails like `complete`. */
  readonly rerank: (asked: Reranking, signal?: AbortSignal) => Promise<Result<Json>>;
}

/** Returns what the model reads, which is the query with each text. */
export const pairsOf = ({ query, texts }: Reranking): readonly string[] =>
  texts.map((text) => `${query} ${text}`);

const Scores = Type.Array(Type.Object({ index: Type.Integer(), relevance_score: Type.Number() }));
const isRanked = fits(
  Type.Object({
    results: Type.Optional(Scores),
    data: Type.Optional(Scores),
    usage: Type.Optional(
      Type.Union([Type.Object({ total_tokens: Type.Optional(Type.Integer()) }), Type.Null()]),
    ),
  }),
);

/** Rejects if the connection fails, or if the response lacks the score of a text. */
export async function rerank(
  { query, texts }: Reranking,
  modelId: string,
  connection: ModelConnection,
): Promise<{ readonly scores: readonly number[]; readonly inputTokens: number | undefined }> {
  const body = JSON.stringify({ model: modelId, query, documents: texts });
  const answer: unknown = JSON.parse(await connection.post(body));
  if (!isRanked(answer)) throw new TypeError('the response has no scores');
  const results = answer.results ?? answer.data ?? [];
  const byIndex = new Map(results.map((each) => [each.index, each.relevance_score]));
  const scores = texts.flatMap((_, at) => byIndex.get(at) ?? []);
  if (scores.length < texts.length) throw new TypeError('the response lacks a score');
  return { scores, inputTokens: answer.usage?.total_tokens };
}
