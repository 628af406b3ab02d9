/**
 * `skein/skill`: the types for writing skills. It has no runtime code; the sandbox provides the
 * values.
 *
 * A skill is one ES module whose default export is called as `(input, ctx)`. It may export an
 * `actor` as well or instead. Inside the sandbox `Date` is virtual and `Math.random` is seeded, so
 * that a call can be replayed with the same result.
 */
export type { GuardInput, GuardPoint, GuardVerdict } from '../../skills/guard-types.ts';

/**
 * A header whose value the node fills in from a secret, so the skill never sees it. It needs the
 * `secret` capability as well as `http`.
 */
export interface SecretHeader {
  readonly secret: string;
  /** Text to put before the secret, such as `Bearer `. */
  readonly prefix?: string;
}

/** The argument of `ctx.http.request`. */
export interface HttpRequest {
  readonly url: string;
  /** Default GET. */
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string | SecretHeader>>;
  readonly body?: string;
  /** Set it if `body` holds bytes in base64, which are then sent decoded. */
  readonly encoding?: 'base64';
  /** Default 10,000. The grant’s `timeoutMs` caps it. */
  readonly timeoutMs?: number;
  /** Rejects with the retryable code HTTP_STATUS if the status is 408, 429, at least 500, or 409 with `Retry-After`. */
  readonly failWhenUnwell?: boolean;
  /**
   * `manual`, the default, returns a redirect as it is. `follow` follows up to 3, checks each like
   * the first request, and never goes from https to http. A POST becomes a GET per RFC 9110, and
   * credentials are not sent to another origin.
   */
  readonly redirect?: 'manual' | 'follow';
  /** Stops reading server-sent events after a JSON-RPC response, even if the stream stays open. */
  readonly until?: 'json-rpc-response';
  /** Adds `cookies` to the response. */
  readonly listCookies?: boolean;
}

/** The result of `ctx.http.request`. */
export interface HttpResponse {
  readonly status: number;
  readonly statusText?: string;
  /** The header names are in lower case. */
  readonly headers: Record<string, string>;
  /** With `listCookies`, the value of each `Set-Cookie` header. `headers` joins them with commas. */
  readonly cookies?: string[];
  /** The text, decompressed and decoded by its charset. For other content, see `encoding`. */
  readonly body: string;
  /** Set if the content is binary or is not valid in its charset. `body` then holds it in base64. */
  readonly encoding?: 'base64';
  /**
   * The bytes of a text that had a byte order mark or another charset than UTF-8. It is null if they
   * contain a secret, or do not fit into the result beside the text.
   */
  readonly originalBase64?: string | null;
}

/** An address such as `ada@example.com` or `Ada <ada@example.com>`, or a list of them. */
export type MailAddresses = string | readonly string[];

/** A file that is attached to a mail. Set either `text` or `data`. */
export interface MailAttachment {
  /** The file name. */
  readonly name: string;
  /** The content of a text file, which is sent as UTF-8. */
  readonly text?: string;
  /** The content in base64. */
  readonly data?: string;
  /** Default: the media type of the name's extension. */
  readonly contentType?: string;
  /** The ID by which the HTML shows the file, as in `<img src="cid:logo">`. */
  readonly cid?: string;
}

/** The argument of `ctx.notify.send`. The optional fields are for mail channels. */
export interface NotifyRequest {
  readonly channel: string;
  /** At most 200 characters. */
  readonly subject: string;
  readonly text: string;
  /** Replaces the channel's recipients. The channel must allow each address, as for `cc` and `bcc`. */
  readonly to?: MailAddresses;
  readonly cc?: MailAddresses;
  readonly bcc?: MailAddresses;
  readonly replyTo?: MailAddresses;
  /** An alternative to `text` for mail clients that show HTML. */
  readonly html?: string;
  readonly attachments?: readonly MailAttachment[];
}

/** The options of `ctx.fs.read` and `ctx.fs.write`. */
export interface FileOptions {
  /** How the string encodes the file's bytes; default `utf8`. */
  readonly encoding?: 'utf8' | 'base64';
}

/** An entry in the result of `ctx.fs.list`. */
export interface ListedFile {
  readonly name: string;
  readonly kind: 'file' | 'folder' | 'other';
}

/** A tool call that a model requests. */
export interface ToolCall {
  readonly id: string;
  readonly tool: string;
  /**
   * The arguments. They are absent if the model did not produce valid JSON. A number that would be
   * rounded, such as a 64-bit ID, is a string with the same digits.
   */
  readonly input?: unknown;
  /**
   * Reasoning and signatures that the model needs to continue after this call. Send the call back
   * unchanged. Only the model that produced the data receives it.
   */
  readonly providerData?: {
    readonly model: string;
    readonly message?: object;
    readonly call?: object;
    /** The arguments as the model wrote them, if `input` cannot hold them exactly. */
    readonly arguments?: string;
  };
}

/** One message in a conversation with a model. */
export interface ModelMessage {
  readonly role: 'system' | 'user' | 'assistant' | 'tool';
  readonly content: string;
  /** Distinguishes participants that have the same role. */
  readonly name?: string;
  /** In an assistant message, the tool calls that the model requested. */
  readonly calls?: readonly ToolCall[];
  /** In a tool message, the `id` of the call that produced the content. */
  readonly call?: string;
}

/** The argument of `ctx.llm.complete`. An option that the model cannot honour fails with SERVICE_REFUSED. */
export interface CompletionRequest {
  /** The model's name in the node's configuration. */
  readonly model: string;
  readonly messages: readonly ModelMessage[];
  /**
   * The tools that the model may request. They are not executed automatically: the requests are
   * returned in `calls`.
   */
  readonly tools?: readonly {
    readonly name: string;
    readonly description: string;
    /** The JSON Schema of the tool's arguments, which must be an object. */
    readonly input: object;
    /** Asks the provider to enforce the schema. */
    readonly strict?: boolean;
  }[];
  /** If false, the model sees the tools but must answer without calling them. */
  readonly mayCall?: boolean;
  /** Requires a call of any tool (true), or of the named tool. */
  readonly mustCall?: boolean | string;
  /** If false, the model requests at most one call per answer. */
  readonly parallelCalls?: boolean;
  /**
   * The maximum number of output tokens. Default: 1,024 or the grant's limit, whichever is less.
   */
  readonly maxTokens?: number;
  /** From 0 to 2. Default: the provider's default. */
  readonly temperature?: number;
  /** Nucleus sampling, from 0 to 1. */
  readonly topP?: number;
  /** From -2 to 2. */
  readonly frequencyPenalty?: number;
  /** From -2 to 2. */
  readonly presencePenalty?: number;
  readonly seed?: number;
  /** Sequences that end the answer. */
  readonly stop?: readonly string[];
  /** How much a reasoning model thinks. Reasoning counts against `maxTokens`. */
  readonly reasoningEffort?: 'none' | 'minimal' | 'low' | 'medium' | 'high' | 'xhigh' | 'max';
  /** Turns on the provider's JSON mode: any JSON object, or JSON that matches `schema`. */
  readonly responseFormat?: {
    readonly type: 'json';
    readonly schema?: object;
    readonly name?: string;
    readonly description?: string;
    readonly strict?: boolean;
  };
  /** Identifies the end user to the provider. */
  readonly user?: string;
  /** Fields that only OpenAI's API or compatible servers have. They are sent unchanged. */
  readonly openai?: {
    readonly store?: boolean;
    readonly metadata?: Readonly<Record<string, string>>;
    readonly verbosity?: string;
    readonly prompt_cache_key?: string;
    readonly prompt_cache_retention?: string;
    readonly safety_identifier?: string;
    readonly top_k?: number;
    readonly min_p?: number;
    readonly repetition_penalty?: number;
  };
  /**
   * Returns a refusal, or an answer that reached the token limit before any text, instead of
   * failing. The `input` of a tool call that is truncated or is not JSON is then its text.
   */
  readonly acceptIncomplete?: boolean;
  /**
   * Streams the text to clients that follow the run. The skill still receives the complete
   * response.
   */
  readonly stream?: boolean;
  /** Default 60,000. */
  readonly timeoutMs?: number;
}

/** The result of `ctx.llm.complete`. */
export interface CompletionResponse {
  /** The provider's name for the model. */
  readonly model: string;
  /** The API that was used: `openai` or `anthropic`. */
  readonly provider?: string;
  readonly text: string;
  /** The tool calls that the model requests, in order. */
  readonly calls?: readonly ToolCall[];
  /** With `acceptIncomplete`, why the model refused to answer. */
  readonly refusal?: string;
  readonly finishReason: string | null;
  /**
   * The provider's token counts, or an estimate of four characters per token if it reports none.
   */
  readonly usage: { readonly inputTokens: number; readonly outputTokens: number };
}

/** The argument of `ctx.llm.embed`. */
export interface EmbeddingRequest {
  /** The model's name in the node's configuration. */
  readonly model: string;
  /** At most 100 texts. */
  readonly texts: readonly string[];
  /** The length of each vector. Default: the model's default. */
  readonly dimensions?: number;
  /** Identifies the end user to the provider. */
  readonly user?: string;
  /** Default 60,000. */
  readonly timeoutMs?: number;
}

/** The result of `ctx.llm.embed`. */
export interface EmbeddingResponse {
  /** The provider's name for the model. */
  readonly model: string;
  /** One vector per text, in the same order. */
  readonly vectors: number[][];
  readonly usage: { readonly inputTokens: number };
}

/** One entry in an agent's memory. */
export interface Fact {
  readonly id: string;
  readonly text: string;
  readonly about?: string;
  /** When the fact was stated, in milliseconds since the Unix epoch. */
  readonly atMs: number;
  /** The number of tokens that the fact takes in a prompt, without its date. */
  readonly tokens: number;
  /** Every recall returns a pinned fact. */
  readonly pinned?: boolean;
  /** From 0 to 1, if it was given. */
  readonly importance?: number;
}

/** A whole document, or one part of it, for an index. */
export interface Passage {
  /** The ID of the document, of at most 1,024 characters. */
  readonly id: string;
  /** At most 8,000 characters. */
  readonly text: string;
  /** The position in the document. Default 0. */
  readonly part?: number;
  /** The number of passages in the document; default 1. Any further stored ones are deleted. */
  readonly parts?: number;
  /** Fields by which a search can filter. */
  readonly metadata?: { readonly [name: string]: string | number | boolean };
  /** Your own embedding, for all passages of an index or for none. Default: the node computes it. */
  readonly vector?: readonly number[];
}

/** A search in an index. It needs `query`, `vector` or both. */
export interface PassageQuery {
  readonly query?: string;
  /** The embedding of the query, if the passages came with their own. */
  readonly vector?: readonly number[];
  /**
   * Default: `hybrid`, which combines `vector` and `keyword`, or `vector` if there is no `query`.
   * `conversation` suits the turns of a conversation.
   */
  readonly mode?: 'hybrid' | 'vector' | 'keyword' | 'conversation';
  /** Only passages whose metadata has these values are searched. */
  readonly where?: { readonly [name: string]: string | number | boolean };
  /** The maximum number of passages; default 10, at most 1,000. */
  readonly limit?: number;
}

/** A passage that a search has found. */
export type FoundPassage = {
  /** The ID of the document. */
  readonly id: string;
  readonly part: number;
  /** In the mode `vector`, the cosine similarity. Otherwise it is up to 1, and comparable only within one search. */
  readonly score: number;
  /** The text of the passage. */
  readonly excerpt: string;
  readonly metadata?: { readonly [name: string]: string | number | boolean };
};

/** The facts that were recalled for a goal: the pinned ones, and then the most relevant first. */
export interface Recalled {
  /** The facts as prompt text, one per line with its date. */
  readonly text: string;
  /** The tokens in `text` by OpenAI's tokenizer. Other models count slightly differently. */
  readonly tokens: number;
  readonly facts: readonly Fact[];
  /** The facts that did not fit. */
  readonly leftOut: readonly Fact[];
}

/** Writes structured lines to the node's log, with the run's correlation ID. */
export interface SkillLog {
  /** Logs at the `debug` level. */
  readonly debug: (message: string, fields?: object) => void;
  /** Logs at the `info` level. */
  readonly info: (message: string, fields?: object) => void;
  /** Logs at the `warn` level. */
  readonly warn: (message: string, fields?: object) => void;
  /** Logs at the `error` level. */
  readonly error: (message: string, fields?: object) => void;
}

/**
 * The `ctx` of a skill, and its only access to the outside world. Each field is a capability, which
 * the manifest must request and the plan must grant under the same name.
 *
 * A failed call rejects with an error that has `code` and `retryable`. The code is
 * CAPABILITY_DENIED if the capability was not granted. An error that the skill does not catch
 * becomes the step's error, and its `retryable` decides whether the step is retried.
 */
export interface SkillContext {
  readonly http: {
    /**
     * Sends an HTTP request to a granted host. It resolves for any status unless `failWhenUnwell`
     * is set.
     * @example
     * const { status, body } = await ctx.http.request({
     *   url: 'https://api.example.com/orders',
     *   headers: { authorization: { secret: 'shop', prefix: 'Bearer ' } },
     * });
     */
    readonly request: (request: HttpRequest) => Promise<HttpResponse>;
  };
  /** A durable key-value store that is private to the skill and tenant. */
  readonly kv: {
    /** Returns the value, or null if the key does not exist. */
    readonly get: (key: string) => Promise<unknown>;
    /**
     * Returns the value and its revision, which changes with every write. The revision is 0 if the
     * key does not exist.
     */
    readonly entry: (key: string) => Promise<{ value: unknown; revision: number }>;
    /**
     * Writes a JSON value. With `revision` it is a compare-and-set, which rejects with the
     * retryable code KEY_CHANGED if the key has changed. The key expires after `expiresInMs`, if
     * given.
     * @example
     * const { value, revision } = await ctx.kv.entry('visits');
     * await ctx.kv.set('visits', Number(value) + 1, { revision });
     */
    readonly set: (
      key: string,
      value: unknown,
      terms?: { readonly revision?: number; readonly expiresInMs?: number },
    ) => Promise<null>;
    /** Deletes a key and returns whether it existed. */
    readonly delete: (key: string) => Promise<boolean>;
  };
  /** The run's workspace, a folder that its steps on one node share. Paths are relative to it. */
  readonly fs: {
    /** Reads a file of at most 10 MiB. */
    readonly read: (path: string, options?: FileOptions) => Promise<string>;
    /** Writes a file atomically. */
    readonly write: (path: string, data: string, options?: FileOptions) => Promise<null>;
    /** Lists the entries of a folder. */
    readonly list: (path: string) => Promise<ListedFile[]>;
    /** Returns the type and size of a file or folder. */
    readonly stat: (path: string) => Promise<{ kind: 'file' | 'folder'; bytes: number }>;
    /** Deletes a file or an empty folder. */
    readonly remove: (path: string) => Promise<null>;
    /** Moves a file or folder, replacing an existing file. */
    readonly rename: (path: string, to: string) => Promise<null>;
    /** Creates a folder and its parents. It succeeds if the folder exists. */
    readonly mkdir: (path: string) => Promise<null>;
  };
  readonly secret: {
    /**
     * Returns a secret's value, if the grant has `reveal`. To send a secret in a header, use a
     * `SecretHeader` instead.
     */
    readonly get: (name: string) => Promise<string>;
  };
  /**
   * Sends messages to virtual actors, addressed by type and key. The type of a packaged actor is
   * its skill's name; the embedding program may register others.
   */
  readonly actor: {
    /** Sends a message without waiting. Delivery failures are not reported. */
    readonly tell: (kind: string, key: string, message: string, body?: unknown) => Promise<null>;
    /** Sends a message and returns the actor's reply. */
    readonly ask: (
      kind: string,
      key: string,
      message: string,
      body?: unknown,
      /** The timeout defaults to 10,000 ms. */
      options?: { readonly timeoutMs?: number },
    ) => Promise<unknown>;
  };
  readonly notify: {
    /**
     * Sends a notification to a channel.
     * @example
     * await ctx.notify.send({
     *   channel: 'mail',
     *   to: 'Ada <ada@example.com>',
     *   subject: 'Your orders',
     *   text: 'The list is attached.',
     *   attachments: [{ name: 'orders.csv', text: 'id,total\n7,19.90\n' }],
     * });
     */
    readonly send: (note: NotifyRequest) => Promise<null>;
  };
  readonly llm: {
    /**
     * Requests a chat completion from a granted model.
     * @example
     * const { text } = await ctx.llm.complete({
     *   model: 'small',
     *   messages: [{ role: 'user', content: 'Summarize this order.' }],
     * });
     */
    readonly complete: (request: CompletionRequest) => Promise<CompletionResponse>;
    /** Returns embedding vectors, which are close to each other for texts with similar meanings. */
    readonly embed: (request: EmbeddingRequest) => Promise<EmbeddingResponse>;
  };
  /** Agents' facts and document indexes, which persist across runs and are private to the tenant. */
  readonly memory: {
    /**
     * Stores a fact of at most 8,000 characters. It replaces facts with the same `about`, and those
     * whose IDs are in `replaces`.
     */
    readonly remember: (fact: {
      readonly agent: string;
      readonly text: string;
      readonly about?: string;
      readonly replaces?: readonly string[];
      /** Every recall returns a pinned fact. Default: as before if the fact exists, or false. */
      readonly pinned?: boolean;
      /** From 0 to 1. A more important fact ranks higher. Default: as before, or 0.5. */
      readonly importance?: number;
      /** When the fact was stated, in milliseconds since the Unix epoch. Default: now. */
      readonly atMs?: number;
    }) => Promise<{ readonly id: string; readonly replaced: readonly Fact[] }>;
    /**
     * Returns the pinned facts, and those that are most relevant to `goal`, or the newest if there
     * is no goal. Rejects with ARGUMENT_INVALID if the pinned facts exceed `maxTokens`.
     */
    readonly recall: (wanted: {
      readonly agent: string;
      readonly goal?: string;
      /** Default: `hybrid`. `vector` and `keyword` rank by one search alone, and `conversation` suits the turns of a conversation. */
      readonly mode?: 'hybrid' | 'vector' | 'keyword' | 'conversation';
      /** Keeps this agent's facts in the named memory backend from now on. Fails if it has facts in another one. */
      readonly backend?: string;
      /** The token limit of the result's `text`; default 1,000. */
      readonly maxTokens?: number;
      /** The maximum number of facts besides the pinned ones; default 20, at most 1,000. */
      readonly limit?: number;
    }) => Promise<Recalled>;
    /** Deletes facts permanently and returns how many existed. */
    readonly forget: (gone: {
      readonly agent: string;
      readonly ids: readonly string[];
    }) => Promise<number>;
    /**
     * Adds or replaces up to 100 passages in the index that `agent` names. A passage that is stored
     * already is not embedded again, so the call is safe to retry.
     */
    readonly index: (wanted: {
      readonly agent: string;
      readonly passages: readonly Passage[];
    }) => Promise<{ readonly stored: number; readonly unchanged: number }>;
    /** Returns the passages of an index that match best. An index that does not exist has none. */
    readonly search: (
      wanted: PassageQuery & { readonly agent: string },
    ) => Promise<readonly FoundPassage[]>;
    /** Deletes up to 1,000 documents from an index, and returns how many existed. */
    readonly unindex: (gone: {
      readonly agent: string;
      readonly ids: readonly string[];
    }) => Promise<number>;
  };
  readonly random: {
    /**
     * Returns 1 to 65,536 random bytes from the operating system, as base64. A replay returns the
     * same bytes.
     */
    readonly bytes: (count: number) => Promise<string>;
  };
  readonly clock: {
    /**
     * Returns the node's time in milliseconds since the Unix epoch. A replay returns the same time.
     */
    readonly now: () => Promise<number>;
  };
  readonly log: SkillLog;
  /**
   * `emit(value: unknown): void` adds a JSON value to the run's stream, and throws if it is not JSON or is over
   * 1 MiB. Skein sets it except in an actor's turn. It is untyped, so that a test's own context can leave it out.
   */
  // biome-ignore lint/suspicious/noExplicitAny: An optional function could not be called without a check.
  readonly emit?: any;
}

/** A `ctx` with only the given capabilities. `skill-types.d.ts` uses it. */
export type ContextOf<Capability extends keyof SkillContext> = Pick<
  SkillContext,
  Capability | 'emit'
>;

/**
 * The type of a skill's default export. Input and output are JSON, and are validated against the
 * manifest's schemas. `skein skills types` generates a specific `Handler` from each manifest.
 * @example
 * export default (async ({ name }, ctx) => {
 *   ctx.log.info('greeting', { name });
 *   return { greeting: `Hello, ${name}!` };
 * }) satisfies Handler<{ name: string }, { greeting: string }>;
 */
export type Handler<Input, Output, Context = SkillContext> = (
  input: Input,
  ctx: Context,
) => Output | Promise<Output>;

/**
 * The additional context of a skill that runs without the sandbox (`"sandbox": false` in its
 * manifest).
 */
export interface PlainContext {
  /**
   * Identifies this call and stays the same across retries, even on another node. Use it as an
   * idempotency key.
   */
  readonly callId: string;
}

/** The type of the default export of a skill that runs without the sandbox. */
export type PlainHandler = Handler<never, unknown, SkillContext & PlainContext>;

/** Selects entries of an actor's storage. Keys are ordered by their UTF-8 bytes. */
export interface StorageRange {
  /** Only keys that start with this. */
  readonly prefix?: string;
  /** The first key, inclusive. */
  readonly start?: string;
  /** The last key, exclusive. */
  readonly end?: string;
  /** The most entries to return, up to 10,000. Default 1,000. */
  readonly limit?: number;
  /** Returns the last entries of the range, in descending order. */
  readonly reverse?: boolean;
}

/**
 * The ordered key-value storage of one actor. A turn sees its own changes, which are committed with
 * its state or not at all. A key has 1 to 1,024 bytes, and a value is JSON.
 */
export interface ActorStorage {
  /** Returns the value, or undefined if the key does not exist. */
  readonly get: <T = unknown>(key: string) => Promise<T | undefined>;
  /** Stores a copy of the value. */
  readonly put: (key: string, value: unknown) => Promise<void>;
  /** Deletes a key. It does nothing if the key does not exist. */
  readonly delete: (key: string) => Promise<void>;
  /** Returns entries in the order of their keys. */
  readonly range: <T = unknown>(range?: StorageRange) => Promise<[key: string, value: T][]>;
}

/** A run ID, the `id` with which a run was started, or the latest run that a workflow has for a business key. */
export type RunAddress =
  string | { readonly workflow: string | { readonly name: string }; readonly key: string };

/** The options of `ctx.runs.start`. */
export interface StartOptions {
  /** A business key. No run starts while the workflow has an unfinished one with this key. */
  readonly key?: string;
  /** A signal for the run that has `key`. A new run is recorded together with it. */
  readonly signal?: { readonly name: string; readonly value?: unknown };
  /** The labels of a new run. */
  readonly labels?: Readonly<Record<string, string>>;
}

/**
 * The additional context of an actor's turn. Its operations take effect only if the turn succeeds.
 */
export interface TurnContext {
  /** The key that identifies this actor within its type. */
  readonly key: string;
  /**
   * Sets a durable timer that calls `reminders[name]`, even if the actor was passivated or its node
   * failed. It replaces a reminder of the same name. A name has at most 64 letters, digits, `.`,
   * `_` and `-`. The shortest period is 100 ms.
   * @example
   * ctx.remind('expire', { afterMs: 86_400_000 });
   */
  readonly remind: (
    name: string,
    time: { readonly afterMs: number } | { readonly everyMs: number },
    payload?: unknown,
  ) => void;
  /** Cancels a reminder. It does nothing if there is none of that name. */
  readonly cancelReminder: (name: string) => void;
  /** Unloads the actor from memory after this turn. The next message or reminder reactivates it. */
  readonly passivate: () => void;
  /**
   * Deletes the actor's state, storage and reminders when this turn ends. Its events stay until they
   * expire, so that no subscriber misses one, and their sequence continues.
   */
  readonly erase: () => void;
  /** The actor's ordered key-value storage, for data that does not fit into its state. */
  readonly storage: ActorStorage;
  /** Publishes an event to the actor's subscribers. */
  readonly publish: (type: string, payload?: unknown) => void;
  /**
   * Sends a durable message to an actor of the same tenant. It changes the receiver's state exactly
   * once, and is retried until its turn succeeds. A kind other than the actor's own needs the `actor`
   * capability.
   */
  readonly send: (kind: string, key: string, type: string, payload?: unknown) => void;
  /**
   * Starts registered workflows, and signals and cancels runs, of the same tenant. Each request takes effect
   * once, after the turn is committed. One that is refused is reported in the node's log.
   * @example
   * ctx.runs.signal({ workflow: 'order', key: 'ada' }, 'granted');
   */
  readonly runs: {
    /** Starts a run of a workflow, given its definition or its name. */
    readonly start: (
      workflow: string | { readonly name: string },
      input?: unknown,
      options?: StartOptions,
    ) => void;
    /** Sends a signal to a run. */
    readonly signal: (run: RunAddress, name: string, value?: unknown) => void;
    /** Asks a run to cancel, unless it has finished. */
    readonly cancel: (run: RunAddress) => void;
    /**
     * `publish(name, payload?, { id }?)` publishes an event of the tenant. Skein always sets it. It is untyped here, so
     * that a test's own context can leave it out.
     */
    // biome-ignore lint/suspicious/noExplicitAny: An optional member of any other type could not be called directly.
    readonly publish?: any;
  };
}

/** The argument of a reminder handler. */
export interface FiredReminder {
  readonly name: string;
  /** Counts the firings from 1. A firing that is repeated after a failure has the same number. */
  readonly sequence: number;
  /** When the reminder was due, in milliseconds since the Unix epoch. */
  readonly dueAtMs: number;
  readonly payload: unknown;
}

/** Maps each message type of an actor to the types of its payload and reply. */
export type ActorMessages = Readonly<
  Record<string, { readonly input: unknown; readonly output: unknown }>
>;

/**
 * A typed `ctx.actor` for known actor types. A message that the actor does not accept does not
 * compile.
 */
export interface ActorsOf<Kinds extends Readonly<Record<string, ActorMessages>>> {
  /** Sends a message without waiting. Delivery failures are not reported. */
  readonly tell: <Kind extends keyof Kinds & string, Type extends keyof Kinds[Kind] & string>(
    kind: Kind,
    key: string,
    message: Type,
    ...body: BodyOf<Kinds[Kind][Type]['input']>
  ) => Promise<null>;
  /** Sends a message and returns the actor's reply. */
  readonly ask: <Kind extends keyof Kinds & string, Type extends keyof Kinds[Kind] & string>(
    kind: Kind,
    key: string,
    message: Type,
    ...body: [
      ...BodyOf<Kinds[Kind][Type]['input']>,
      /** The timeout defaults to 10,000 ms. */
      options?: { readonly timeoutMs?: number },
    ]
  ) => Promise<Kinds[Kind][Type]['output']>;
}
type BodyOf<Input> = null extends Input ? [body?: Input] : [body: Input];

/**
 * The type of a skill's `actor` export: a durable virtual actor with one state per key. Messages
 * for the same key are handled one at a time. Handlers change `state` in place, and the node stores
 * it when the turn ends. A turn that throws changes nothing, and only the state and storage are sure to
 * survive a turn. The state is a JSON object of at most 64 KiB.
 * @example
 * export const actor: SkillActor<{ count: number }> = {
 *   initial: () => ({ count: 0 }),
 *   receive: { add: (state) => ++state.count },
 * };
 */
export interface SkillActor<
  State,
  Messages extends ActorMessages = ActorMessages,
  Context = SkillContext,
> {
  /** Creates the state for a new key; default `{}`. */
  readonly initial?: (key: string) => State | Promise<State>;
  /** The version of the state, an integer from 1. Raise it when the state changes shape. Default 1. */
  readonly version?: number;
  /**
   * For each state version from 2 to `version`, a function that converts the state of the version
   * before it. They run in order, in the first turn that finds an older state.
   */
  // biome-ignore lint/suspicious/noExplicitAny: An older state has no type in the current package.
  readonly migrations?: Readonly<Record<number, (old: any) => object | Promise<object>>>;
  /** The reverse of the migration with the same number, for a state that an earlier version must read again. */
  // biome-ignore lint/suspicious/noExplicitAny: Only the newest state has a type in the current package.
  readonly downMigrations?: Readonly<Record<number, (state: any) => object | Promise<object>>>;
  /**
   * Converts a state that another version of the package wrote. By default it is used unchanged.
   * If the actor declares a `version`, this runs only on a state that was stored without one.
   */
  readonly migrate?: (state: unknown, fromVersion: string) => State | Promise<State>;
  /** A handler for each message type in the manifest. Its return value is the reply. */
  readonly receive: {
    readonly [Type in keyof Messages]: (
      state: State,
      payload: Messages[Type]['input'],
      ctx: Context & TurnContext,
    ) => Messages[Type]['output'] | Promise<Messages[Type]['output']>;
  };
  /** A handler for each reminder name. */
  readonly reminders?: Readonly<
    Record<string, (state: State, fired: FiredReminder, ctx: Context & TurnContext) => unknown>
  >;
}
