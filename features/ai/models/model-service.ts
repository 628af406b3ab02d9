/** Calls the hosted and local model endpoints behind the `llm` capability. */
import {
  type Failure,
  failure,
  type Json,
  LIMITS,
  type LlmModel,
  type Result,
  success,
} from '../../../contracts/index.ts';
import type {
  Completion,
  Embedding,
  Models,
  TokenPrice,
  TokenUse,
} from '../../../sandbox/index.ts';
import { RateLimiter, redactor, type ServiceParts } from '../../../sandbox/index.ts';
import { resultOf, tokensOf, usageOf } from './completion-result.ts';
import { ANSWER_BYTES, ModelConnection, STREAM_BYTES } from './connection.ts';
import { PROVIDERS } from './provider.ts';
import { WordStream } from './word-stream.ts';

export interface ModelsParts extends ServiceParts {
  readonly models: Readonly<Record<string, LlmModel>>;
  readonly onUse: (use: TokenUse) => void;
}

const RESULT_BYTES = LIMITS.hostCallResultBytes - 1_024;
/** A number of seven significant digits takes at least this many bytes in a JSON list. */
const NUMBER_BYTES = 10;
/** The vectors of this many texts fit into a result even at 4,096 dimensions. */
const TEXTS_THAT_FIT = 16;

/** Embeddings have at most seven significant digits. */
const shortened = (vector: readonly number[]): number[] =>
  vector.map((x) => Number(x.toPrecision(7)));

const serviceOf = (model: string): string => `model ${model}`;

/** Calls the models that the operator has configured. */
export class ModelService implements Models {
  readonly #parts: ModelsParts;
  readonly #rateLimiters: ReadonlyMap<string, RateLimiter>;
  /** The size of one vector of each model's default length, as last seen. */
  readonly #vectorBytes = new Map<string, number>();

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
    const { model, texts, dimensions, tenant } = asked;
    const tooMany = (vectorBytes: number, inputTokens: number): Failure =>
      failure('SERVICE_REFUSED', {
        service: serviceOf(model),
        reason: `the vectors of ${texts.length} texts exceed ${RESULT_BYTES} bytes; send at most ${Math.floor((0.75 * RESULT_BYTES) / vectorBytes)} texts per call, or use the skill text_embed`,
        status: 400,
        usage: { inputTokens, outputTokens: 0 },
      });
    return this.#call(asked, { maxBytes: STREAM_BYTES, signal }, async (settings, connection) => {
      if ((settings.api ?? 'openai') !== 'openai')
        return connection.unsupported("the provider's API supports completions but not embeddings");
      let vectorBytes = dimensions ? dimensions * NUMBER_BYTES : this.#vectorBytes.get(model);
      // One text shows the size of a vector, so that the others are not paid for and then refused.
      const mayNotFit = vectorBytes === undefined && texts.length > TEXTS_THAT_FIT;
      const parts = mayNotFit ? [texts.slice(0, 1), texts.slice(1)] : [texts];
      const result = { model, vectors: [] as number[][], usage: { inputTokens: 0 } };
      const { vectors, usage } = result;
      const client = await import('./openai.ts');
      for (const part of parts) {
        if (vectorBytes && vectorBytes * texts.length >= RESULT_BYTES)
          return tooMany(vectorBytes, usage.inputTokens);
        const answer = await client.embed(
          { ...asked, texts: part },
          settings.model ?? model,
          connection,
        );
        if (answer.vectors.length !== part.length) return unexpectedResponse(model);
        const inputTokens = tokensOf(answer.inputTokens, part);
        this.#parts.onUse({ model, tenant, inputTokens, outputTokens: 0 });
        usage.inputTokens += inputTokens;
        result.model = answer.model ?? model;
        vectors.push(...answer.vectors.map(shortened));
        vectorBytes = JSON.stringify(vectors).length / vectors.length;
        if (!dimensions) this.#vectorBytes.set(model, vectorBytes);
      }
      const bytes = JSON.stringify(vectors).length;
      return bytes < RESULT_BYTES
        ? success(result)
        : tooMany(bytes / texts.length, usage.inputTokens);
    });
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
