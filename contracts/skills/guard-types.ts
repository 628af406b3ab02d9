/** What an author of a guard sees. It imports nothing, so that the entry points for sandboxed code can export it. */

/**
 * What a guard inspects: a message that goes to a model, a tool's result that goes to it, a tool call that it
 * requests, or its answer.
 */
export type GuardPoint = 'prompt' | 'result' | 'call' | 'answer';

/** A guard with its settings. */
export interface GuardSettings {
  /** The skill or tool that decides. */
  readonly name: string;
  /** What it inspects. Default: everything. */
  readonly on?: readonly GuardPoint[];
  /** Is passed to it as `options`. */
  readonly options?: unknown;
  /** It sees a streamed answer whole instead of sentence by sentence, so readers get nothing until the model has finished. */
  readonly wholeAnswer?: boolean;
}

/** A skill or tool that inspects what reaches or leaves a model: its name, or its name with settings. */
export type Guard = string | GuardSettings;

/** The input of a guard. */
export interface GuardInput<Options = unknown> {
  readonly on: GuardPoint;
  /** The content. For a tool call, its arguments as JSON. */
  readonly text: string;
  /** The model, as the request names it. */
  readonly model: string;
  /** For a prompt, who speaks. `tool` stands for the description or the schema of a tool. */
  readonly role?: 'system' | 'user' | 'assistant' | 'tool';
  /** The tool of a result, a call or a description. */
  readonly tool?: string;
  /** For a call, its parsed arguments. */
  readonly input?: unknown;
  /** For a piece of a streamed answer, up to 2,000 characters that precede it. They cannot be changed any more. */
  readonly before?: string;
  /** The `options` of the guard's declaration. */
  readonly options?: Options;
}

/** The output of a guard. Any other output, and any failure, blocks. */
export type GuardVerdict =
  | { readonly verdict: 'pass' | 'block'; readonly reason?: string }
  /** With `text`, that is what people approve and what goes on. */
  | { readonly verdict: 'hold'; readonly text?: string; readonly reason?: string }
  | { readonly verdict: 'rewrite'; readonly text: string; readonly reason?: string };
