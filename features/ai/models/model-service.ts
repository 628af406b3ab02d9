/** Calls the hosted and local model endpoints behind the `llm` capability. */

import Type, { type Static } from 'typebox';
import {
  type Failure,
  failure,
  fits,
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
import { postJson, RateLimiter, redactor, type ServiceParts } from '../../../sandbox/index.ts';
import { ADAPTERS, type ProviderAdapter } from './providers.ts';
import { AnswerStream } from './response-stream.ts';

export interface ModelsParts extends ServiceParts {
  readonly models: Readonly<Record<string, LlmModel>>;
  readonly onUse: (use: TokenUse) => void;
}

const count = Type.Integer({ minimum: 0, maximum: 1_000_000_000 });
const CallSchema = Type.Object({
  id: Type.Optional(Type.String()),
  function: Type.Object({ name: Type.String(), arguments: Type.Optional(Type.String()) }),
});
/** The fields of a response that are read. Providers send more. */
const AnswerSchema = Type.Object({
  model: Type.Optional(Type.String()),
  choices: Type.Array(
    Type.Object({
      message: Type.Object({
        content: Type.Optional(Type.Union([Type.String(), Type.Null()])),
        tool_calls: Type.Optional(Type.Union([Type.Null(), Type.Array(CallSchema)])),
      }),
      finish_reason: Type.Optional(Type.Union([Type.String(), Type.Null()])),
    }),
    { minItems: 1 },
  ),
  usage: Type.Optional(
    Type.Union([
      Type.Null(),
      Type.Object({
        prompt_tokens: Type.Optional(count),
        completion_tokens: Type.Optional(count),
      }),
    ]),
  ),
});
const isAnswer = fits(AnswerSchema);
const VectorsSchema = Type.Object({
  model: Type.Optional(Type.String()),
  data: Type.Array(Type.Object({ index: Type.Integer(), embedding: Type.Array(Type.Number()) })),
  usage: Type.Optional(Type.Object({ prompt_tokens: count })),
});
const isVectors = fits(VectorsSchema);
const VECTORS_BYTES = LIMITS.hostCallResultBytes - 1_024;
const ANSWER_BYTES = LIMITS.hostCallResultBytes / 2;
/** Each streamed chunk wraps about one word in several hundred bytes. */
const STREAM_BYTES = 32 * ANSWER_BYTES;

/** Calls the models that the operator has configured. */
export class ModelService implements Models {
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

  async complete(
    asked: Completion,
    signal?: AbortSignal,
    onText: (text: string, at: number) => void = () => undefined,
  ): Promise<Result<Json>> {
    const service = `model ${asked.model}`;
    const found = this.#admit(asked.model, service);
    if (!found.ok) return found;
    const model = found.value;
    const { messages, tools = [], mayCall = true } = asked;
    const { temperature, timeoutMs, maxTokens, stream = false } = asked;
    const wire: ProviderAdapter = ADAPTERS[model.api ?? 'openai'];
    if (wire.hasNoTools && tools.length > 0)
      return failure('SERVICE_REFUSED', {
        service,
        reason: "the provider's API does not support tools",
      });
    const question = {
      model: model.model ?? asked.model,
      messages,
      tools,
      mayCall,
      temperature,
      stream,
      maxTokens: Math.min(maxTokens, model.maxTokens ?? maxTokens),
    };
    const body = JSON.stringify(wire.ask(question));
    const { secrets } = this.#parts;
    const overflow = new AbortController();
    const pieces = stream
      ? new AnswerStream(secrets.values(), onText, {
          pieceOf: wire.piece,
          maxCharacters: ANSWER_BYTES,
          onTooLong: () => overflow.abort(),
        })
      : undefined;
    const given = AbortSignal.any([overflow.signal, ...(signal ? [signal] : [])]);
    const maxBytes = stream ? STREAM_BYTES : ANSWER_BYTES;
    const onBody = pieces && ((chunk: Uint8Array) => pieces.take(chunk));
    const posted = await postJson(
      service,
      model,
      { ...wire, body, timeoutMs, maxBytes, signal: given, onBody },
      this.#parts,
    );
    if (pieces?.isTooLong) return tooLong(service);
    if (!posted.ok) return this.#failed(asked.model, posted);
    // Some providers ignore `stream` and send one complete response.
    const text = pieces?.isBegun ? pieces.end() : posted.value;
    if (text === undefined)
      return failure('SERVICE_FAILED', {
        service,
        reason: 'the response stream ended early',
        mayCost: true,
      });
    if (text.length > ANSWER_BYTES) return tooLong(service);
    // Streamed chunks are already assembled in OpenAI's format.
    const answer = parsed(
      text,
      isAnswer,
      pieces?.isBegun ? undefined : (value) => wire.whole(value, question),
    );
    return this.#read(answer, asked, { service, provider: model.api ?? 'openai' });
  }

  async embed(asked: Embedding, signal?: AbortSignal): Promise<Result<Json>> {
    const { texts, dimensions, timeoutMs, tenant } = asked;
    const service = `model ${asked.model}`;
    const found = this.#admit(asked.model, service);
    if (!found.ok) return found;
    const model = found.value;
    if (model.api !== undefined && model.api !== 'openai')
      return failure('SERVICE_REFUSED', {
        service,
        reason: "the provider's API supports completions but not embeddings",
      });
    const body = JSON.stringify({
      model: model.model ?? asked.model,
      input: texts,
      dimensions,
      encoding_format: 'float',
    });
    const posted = await postJson(
      service,
      model,
      { body, timeoutMs, maxBytes: STREAM_BYTES, signal },
      this.#parts,
    );
    if (!posted.ok) return this.#failed(asked.model, posted);
    const answer = parsed(posted.value, isVectors);
    if (answer?.data.length !== texts.length) return unexpectedResponse(service);
    const inputTokens = answer.usage?.prompt_tokens ?? estimateTokens(texts);
    this.#parts.onUse({ model: asked.model, tenant, inputTokens, outputTokens: 0 });
    const inOrder = answer.data.toSorted((one, other) => one.index - other.index);
    // Embeddings have at most seven significant digits.
    const vectors = inOrder.map(({ embedding }) => embedding.map((x) => Number(x.toPrecision(7))));
    const result = { model: answer.model ?? asked.model, vectors, usage: { inputTokens } };
    if (JSON.stringify(result).length < VECTORS_BYTES) return success(result);
    const reason = `the vectors of ${texts.length} texts exceed ${VECTORS_BYTES} bytes; send fewer texts per call`;
    return failure('SERVICE_REFUSED', { service, reason, mayCost: true });
  }

  /** A request that never reached the provider does not count against the rate limit. */
  #failed(model: string, failed: Failure): Failure {
    const { mayCost } = failed.error.details as { readonly mayCost?: true };
    if (failed.error.code === 'SERVICE_FAILED' && !mayCost) this.#rateLimiters.get(model)?.refund();
    return failed;
  }

  #admit(name: string, service: string): Result<LlmModel> {
    const limiter = this.#rateLimiters.get(name);
    const model = limiter && this.#parts.models[name];
    if (!model) return failure('SERVICE_UNKNOWN', { service, section: 'llm' });
    const admitted = limiter.admit(service, this.#parts.clock.monotonicMs());
    return admitted.ok ? success(model) : admitted;
  }

  #read(
    answer: Static<typeof AnswerSchema> | undefined,
    { model, tenant, messages, tools = [] }: Completion,
    { service, provider }: { readonly service: string; readonly provider: string },
  ): Result<Json> {
    if (!answer) return unexpectedResponse(service);
    const [choice] = answer.choices;
    // Redacts again after parsing, because the provider may have escaped a secret.
    const redact = redactor(this.#parts.secrets.values());
    const reply = redact(choice?.message.content ?? '');
    const calls = (choice?.message.tool_calls ?? [])
      .map(callOf)
      .map((call) => redactJson(call, redact));
    const { prompt_tokens, completion_tokens } = answer.usage ?? {};
    const asked = messages.flatMap(({ content, calls: made = [] }) => [content, textOf(made)]);
    const inputTokens = prompt_tokens ?? estimateTokens([...asked, textOf(tools)]);
    const outputTokens = completion_tokens ?? estimateTokens([reply, textOf(calls)]);
    this.#parts.onUse({ model, tenant, inputTokens, outputTokens });
    return success({
      provider,
      model: answer.model ?? model,
      text: reply,
      ...(calls.length > 0 ? { calls } : {}),
      finishReason: choice?.finish_reason ?? null,
      usage: { inputTokens, outputTokens },
    });
  }
}

const textOf = (parts: readonly unknown[]): string =>
  parts.length === 0 ? '' : JSON.stringify(parts);

/** Redacts secrets in a value, including its keys. */
function redactJson(value: Json, redact: (text: string) => string): Json {
  if (typeof value === 'string') return redact(value);
  if (Array.isArray(value)) return value.map((part) => redactJson(part, redact));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value).map(([name, part]) => [redact(name), redactJson(part, redact)]),
  );
}

/** Estimates tokens for providers that report no usage, because their calls still cost money. */
const estimateTokens = (texts: readonly string[]): number =>
  texts.reduce((sum, text) => sum + Math.ceil(text.length / 4), 0);

const tooLong = (service: string) => {
  const reason = `the response exceeds ${ANSWER_BYTES} bytes`;
  return failure('SERVICE_REFUSED', { service, reason, mayCost: true });
};

/** Some providers omit the call ID, and omit the arguments of a tool without parameters. */
function callOf({ id, function: made }: Static<typeof CallSchema>, at: number): Json {
  const input = parsed(made.arguments?.trim() || '{}', isStorable);
  return { id: id || `call-${at}`, tool: made.name, ...(input === undefined ? {} : { input }) };
}
/**
 * JSON text can hold deeper nesting and larger numbers than an event history or a skill accepts.
 */
const isStorable = (value: unknown, levels = DEPTH_MAX): value is Json =>
  typeof value === 'object' && value !== null
    ? levels > 0 && Object.values(value).every((part) => isStorable(part, levels - 1))
    : typeof value !== 'number' || Number.isFinite(value);
const DEPTH_MAX = 40;

function parsed<T>(
  text: string,
  isOne: (value: unknown) => value is T,
  whole: (value: unknown) => unknown = (value) => value,
): T | undefined {
  try {
    const value = whole(JSON.parse(text));
    return isOne(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

const unexpectedResponse = (service: string) =>
  failure('SERVICE_FAILED', {
    service,
    reason: 'the response has an unexpected format',
    mayCost: true,
  });
