/** The interface through which the `llm` capability reaches language models. The `ai` feature implements it. */

import type { CompletionRequest } from '../../contracts/authoring/skill/index.ts';
import type { Json, LlmModel, Result, TenantId, TraceHeaders } from '../../contracts/index.ts';

/** The origin of a request to a model. */
interface ModelCaller {
  readonly tenant: TenantId;
  readonly skill: string;
  /** The W3C Trace Context headers to send with the request. */
  readonly traceHeaders?: TraceHeaders;
}

/** A skill's completion request, with its defaults applied. */
export interface Completion extends CompletionRequest, ModelCaller {
  readonly maxTokens: number;
  readonly timeoutMs: number;
}

/** A skill's request to embed texts as vectors. */
export interface Embedding extends ModelCaller {
  readonly model: string;
  readonly texts: readonly string[];
  /** The length of each vector. Defaults to the model's own. */
  readonly dimensions?: number;
  readonly user?: string;
  readonly timeoutMs: number;
}

/** The price per million tokens. */
export type TokenPrice = NonNullable<LlmModel['price']>;

/** Calls language models by their configured names. */
export interface Models {
  /** Resolves with undefined if the model has no configured price. */
  readonly price: (model: string) => Promise<TokenPrice | undefined>;
  /** Fails with SERVICE_UNKNOWN, SERVICE_BUSY or an error of `postJson`. Never rejects. */
  readonly complete: (
    asked: Completion,
    signal?: AbortSignal,
    /** With `stream`, receives each chunk and its character offset. */
    onText?: (text: string, at: number) => void,
  ) => Promise<Result<Json>>;
  /** Fails like `complete`. */
  readonly embed: (asked: Embedding, signal?: AbortSignal) => Promise<Result<Json>>;
}

/** Token usage as reported by the provider. */
export interface TokenUse {
  readonly model: string;
  readonly tenant: TenantId;
  readonly inputTokens: number;
  readonly outputTokens: number;
}
