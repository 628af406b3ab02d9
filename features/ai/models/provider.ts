/** The interface between the model service and the client of one provider's API. */
import type { LlmModel, Result } from '../../../contracts/index.ts';
import type { Completion } from '../../../sandbox/index.ts';
import type { ModelConnection } from './connection.ts';

export type Fields = Readonly<Record<string, unknown>>;

/** One completion to request from a provider. */
export interface ProviderCall {
  readonly request: Completion;
  readonly settings: LlmModel;
  /** The provider's name for the model. */
  readonly modelId: string;
  readonly connection: ModelConnection;
  /** Receives streamed text, which is not yet redacted. */
  readonly onText: (text: string) => void;
}

export interface ProviderToolCall {
  readonly id: string;
  readonly tool: string;
  /** The arguments as the model wrote them, which may not be valid JSON. */
  readonly input: string;
  /** Fields of the call that the provider wants back in the next request. */
  readonly extra?: Fields | undefined;
}

/** A provider's answer, which is not yet redacted. */
export interface ProviderAnswer {
  readonly model: string | undefined;
  readonly text: string;
  readonly refusal?: string | undefined;
  readonly calls: readonly ProviderToolCall[];
  /** Fields of the message that the provider wants back with its calls. */
  readonly extra?: Fields | undefined;
  /** In OpenAI's terms. */
  readonly finishReason: string | null;
  readonly inputTokens?: number | undefined;
  readonly outputTokens?: number | undefined;
}

export interface Provider {
  /** Rejects if the connection fails or the response is malformed. */
  readonly complete: (call: ProviderCall) => Promise<Result<ProviderAnswer>>;
}
