/** Calls the hosted and local model endpoints behind the `llm` capability. */
import {
  type Failure,
  failure,
  type Json,
  type LlmModel,
  type Result,
  success,
} from '../../../contracts/index.ts';
import type { Completion, Embedding, TokenPrice, TokenUse } from '../../../sandbox/index.ts';
import { RateLimiter, redactor, type ServiceParts } from '../../../sandbox/index.ts';
import { resultOf, tokensOf, usageOf } from './completion-result.ts';
import { ANSWER_BYTES, ModelConnection, STREAM_BYTES } from './connection.ts';
import { embeddingResult } from './embedding-result.ts';
import { PROVIDERS } from './providers.ts';
import { type NodeModels, pairsOf, type Reranking, rerank } from './rerank.ts';
import { WordStream } from './word-stream.ts';

export interface ModelsParts extends ServiceParts {
  readonly models: Readonly<Record<string, LlmModel>>;
  readonly onUse: (use: TokenUse) => void;
}

/** Holds 100 vectors of 10,000 dimensions, even with indentation. */
const EMBEDDING_BYTES = 32 * 1024 * 1024;

/** Embeddings have at most seven significant digits. */
const shortened = (vector: readonly number[]): number[] =>
  vector.map((x) => Number(x.toPrecision(7)));

const serviceOf = (model: string): string => `model ${model}`;

/** Calls the models that the operator has configured. */
export class ModelService implements NodeModels {
  readonly #parts: ModelsParts;
  readonly #rateLimiters: ReadonlyMap<string, RateLimiter>;

  constructor(parts: ModelsParts) {
    this.#parts = parts;
    this.#rateLimiters = new Map(
      Object.entries(parts.models).map(([name, { perMinute }]) => [
        name,
        new RateLimiter(perMinute),
      ]),
    );
  }

  async price(model: string): Promise<TokenPrice | undefined> {
    return this.#parts.models[model]?.price;
  }

  complete(
    asked: Completion,
    signal?: AbortSignal,
    onText: (text: string, at: number) => void = () => undefined,
  ): Promise<Result<Json>> {
    const { model, tenant, stream, mustCall, tools = [] } = asked;
    const maxBytes = stream ? STREAM_BYTES : ANSWER_BYTES;
    return this.#call(asked, { maxBytes, signal }, async (settings, connection) => {
      if (mustCall && !tools.some(({ name }) => mustCall === true || name === mustCall))
        return connection.unsupported('the tool that the model must call is not among its tools');
      const provider = settings.api ?? 'openai';
      const secrets = this.#parts.secrets.values();
      const words = new WordStream(secrets, onText);
      const maxTokens = Math.min(asked.maxTokens, settings.maxTokens ?? asked.maxTokens);
      const answer = await (await PROVIDERS[provider]()).complete({
        request: { ...asked, maxTokens },
        settings,
        modelId: settings.model ?? model,
        connection,
        onText: (text) => words.take(text),
      });
      if (!answer.ok) return answer;
      words.end();
      const usage = usageOf(answer.value, asked);
      this.#parts.onUse({ model, tenant, ...usage });
      const facts = { service: serviceOf(model), provider, usage, redact: redactor(secrets) };
      const result = resultOf(answer.value, asked, facts);
      return JSON.stringify(result).length > ANSWER_BYTES ? connection.overflow() : result;
    });
  }

  embed(asked: Embedding, signal?: AbortSignal): Promise<Result<Json>> {
    const { model, texts, tenant } = asked;
    return this.#call(
      asked,
      { maxBytes: EMBEDDING_BYTES, signal },
      async (settings, connection) => {
        if ((settings.api ?? 'openai') !== 'openai')
          return connection.unsupported(
            "the provider's API supports completions but not embeddings",
          );
        const client = await import('./openai.ts');
        const answer = await client.embed(asked, settings.model ?? model, connection);
        if (answer.vectors.length !== texts.length) return unexpectedResponse(model);
        const inputTokens = tokensOf(answer.inputTokens, texts);
        this.#parts.onUse({ model, tenant, inputTokens, outputTokens: 0 });
        const vectors = answer.vectors.map(shortened);
        return embeddingResult(asked, {
          model: answer.model ?? model,
          vectors,
          usage: { inputTokens },
        });
      },
    );
  }

  rerank(asked: Reranking, signal?: AbortSignal): Promise<Result<Json>> {
    const { model, tenant } = asked;
    return this.#call(
      asked,
      { maxBytes: EMBEDDING_BYTES, signal },
      async (settings, connection) => {
        if ((settings.api ?? 'openai') !== 'openai')
          return connection.unsupported(
            "the provider's API supports completions but not reranking",
          );
        const answer = await rerank(asked, settings.model ?? model, connection);
        const inputTokens = tokensOf(answer.inputTokens, pairsOf(asked));
        this.#parts.onUse({ model, tenant, inputTokens, outputTokens: 0 });
        return success({ scores: answer.scores, usage: { inputTokens } });
      },
    );
  }

  /** Admits a call and gives it a connection, which is closed afterwards. Never rejects. */
  async #call(
    { model, timeoutMs, traceHeaders }: Completion | Embedding,
    bounds: { readonly maxBytes: number; readonly signal: AbortSignal | undefined },
    work: (settings: LlmModel, connection: ModelConnection) => Promise<Result<Json>>,
  ): Promise<Result<Json>> {
    const service = serviceOf(model);
    const limiter = this.#rateLimiters.get(model);
    const settings = limiter && this.#parts.models[model];
    if (!limiter || !settings) return failure('SERVICE_UNKNOWN', { service, section: 'llm' });
    const admitted = limiter.admit(service, this.#parts.clock.monotonicMs());
    if (!admitted.ok) return admitted;
    const connection = new ModelConnection(
      { service, settings, timeoutMs, traceHeaders, ...bounds },
      this.#parts,
    );
    try {
      return await work(settings, connection);
    } catch {
      const failed = connection.failure ?? unexpectedResponse(model);
      const { mayCost } = failed.error.details as { readonly mayCost?: true };
      // A request that the provider did not process does not count against the rate limit.
      if (failed.error.code === 'SERVICE_FAILED' && !mayCost) limiter.refund();
      return failed;
    } finally {
      connection.close();
    }
  }
}

const unexpectedResponse = (model: string): Failure =>
  failure('SERVICE_FAILED', {
    service: serviceOf(model),
    reason: 'the response has an unexpected format',
    mayCost: true,
  });
