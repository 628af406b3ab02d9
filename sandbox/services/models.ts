/** The interface through which the `llm` capability reaches language models. The `ai` feature implements it. */
import type { Json, LlmModel, Result, TenantId } from '../../contracts/index.ts';

/** One of a conversation, as skills have it. */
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

/** What a model is asked, whoever provides it. */
export interface ModelRequest {
  readonly model: string;
  readonly messages: readonly Message[];
  readonly tools: readonly {
    readonly name: string;
    readonly description: string;
    readonly input: object;
  }[];
  /** False: it is to answer without them. */
  readonly mayCall: boolean;
  readonly maxTokens: number;
  readonly temperature: number | undefined;
  readonly stream: boolean;
}

/** What a skill asks of a language model. */
export interface Completion {
  readonly model: string;
  readonly messages: ModelRequest['messages'];
  readonly tools?: ModelRequest['tools'];
  readonly mayCall?: boolean;
  readonly maxTokens: number;
  readonly temperature?: number;
  /** Whoever follows the run hears the text as it comes. */
  readonly stream?: boolean;
  readonly timeoutMs: number;
  readonly tenant: TenantId;
  readonly skill: string;
}

/** Texts that somebody wants to compare by what they mean. */
export interface Embedding {
  readonly model: string;
  readonly texts: readonly string[];
  /** Of each vector; default: the model's own. */
  readonly dimensions?: number;
  readonly timeoutMs: number;
  readonly tenant: TenantId;
  readonly skill: string;
}

/** What a million tokens cost. */
export type TokenPrice = NonNullable<LlmModel['price']>;

/** Language models by name. */
export interface Models {
  /** Undefined: they cost nothing that is counted. */
  readonly price: (model: string) => Promise<TokenPrice | undefined>;
  /** Failures: SERVICE_UNKNOWN, SERVICE_BUSY and those of `postJson`. Never rejects. */
  readonly complete: (
    asked: Completion,
    signal?: AbortSignal,
    /** With `stream`: each piece, and how many characters came before. */
    onText?: (text: string, at: number) => void,
  ) => Promise<Result<Json>>;
  /** Failures: as of `complete`. */
  readonly embed: (asked: Embedding, signal?: AbortSignal) => Promise<Result<Json>>;
}

/** Tokens as the provider counted them. */
export interface TokenUse {
  readonly model: string;
  readonly tenant: TenantId;
  readonly inputTokens: number;
  readonly outputTokens: number;
}
