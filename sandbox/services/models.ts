/** The interface through which the `llm` capability reaches language models. The `ai` feature implements it. */
import type { Json, LlmModel, Result, TenantId } from '../../contracts/index.ts';

/** One message in a conversation, as skills write it. */
interface Message {
  readonly role: string;
  readonly content: string;
  readonly calls?: readonly {
    readonly id: string;
    readonly tool: string;
    readonly input?: unknown;
  }[];
  readonly call?: string;
}

/** A provider-independent model request. */
export interface ModelRequest {
  readonly model: string;
  readonly messages: readonly Message[];
  readonly tools: readonly {
    readonly name: string;
    readonly description: string;
    readonly input: object;
  }[];
  /** If false, the model must answer without calling tools. */
  readonly mayCall: boolean;
  readonly maxTokens: number;
  readonly temperature: number | undefined;
  readonly stream: boolean;
}

/** A skill's completion request. */
export interface Completion {
  readonly model: string;
  readonly messages: ModelRequest['messages'];
  readonly tools?: ModelRequest['tools'];
  readonly mayCall?: boolean;
  readonly maxTokens: number;
  readonly temperature?: number;
  /** Streams the text to clients that follow the run. */
  readonly stream?: boolean;
  readonly timeoutMs: number;
  readonly tenant: TenantId;
  readonly skill: string;
}

/** A skill's request to embed texts as vectors. */
export interface Embedding {
  readonly model: string;
  readonly texts: readonly string[];
  /** The length of each vector. Defaults to the model's own. */
  readonly dimensions?: number;
  readonly timeoutMs: number;
  readonly tenant: TenantId;
  readonly skill: string;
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
