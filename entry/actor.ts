/**
 * `skein/actor`: defines a durable actor in one file, and types its clients. This module is bundled
 * into the sandbox and into browsers, so it imports only types.
 */
import type { Connection, Connections, EndedConnection } from './actor-connections.ts';
import type { Argument, TypeIn } from './actor-schemas.ts';
import type {
  ActorStorage,
  FiredReminder,
  SkillContext,
  StorageRange,
  TurnContext,
} from './skill.ts';

export type { ActorStorage, Connection, Connections, EndedConnection, FiredReminder, StorageRange };

/** A [Standard Schema](https://standardschema.dev), such as a schema of zod, valibot or ArkType. */
export interface StandardSchema<Input = unknown, Output = Input> {
  /** The standard's interface, which the schema library implements. */
  readonly '~standard': {
    readonly version: 1;
    readonly validate: (value: unknown) => unknown;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

type Schemas = Readonly<Record<string, StandardSchema>>;
type NoSchemas = Record<never, never>;

/**
 * The `ctx` of a method or reminder. Changes, events and messages take effect together when the turn
 * is committed, and not at all if it fails.
 */
export interface DurableContext<Events = NoSchemas, Transient = NoSchemas, Identity = unknown>
  extends Omit<SkillContext, 'emit'>,
    Omit<TurnContext, 'publish' | 'send'> {
  /**
   * Who makes this call or holds this connection, as the application's server has stated it in a token or a call. It is
   * undefined if that has stated none, and in a reminder or a durable message.
   */
  readonly identity: Identity | undefined;
  /** The ID of the connection that has caused this turn, if one has. */
  readonly connectionId: string | undefined;
  /** Lists the clients that are connected to this actor, and sends them transient events. */
  readonly connections: Connections<Transient, Identity>;
  /** Publishes one of the declared `events` to the actor's subscribers. */
  readonly publish: <Type extends keyof Events & string>(
    type: Type,
    ...payload: Argument<TypeIn<Events[Type], 'input'>>
  ) => void;
  /**
   * Returns the sequence of the latest event, including those of this turn so far, or 0. A client that
   * gets it with a snapshot of the state misses nothing if it subscribes `after` it.
   */
  readonly lastEvent: () => Promise<number>;
  /**
   * Sends a durable message to an actor of the same tenant, given its definition or its kind. In the
   * sandbox, a kind other than the actor's own needs the `actor` capability.
   * @example
   * ctx.send(account, 'ada', 'deposit', { amount: 5 });
   */
  readonly send: <To extends AnyDurableActor | string, Method extends MethodOf<To>>(
    to: To,
    key: string,
    method: Method,
    ...input: To extends string ? [input?: unknown] : Argument<InputOf<To, Method>>
  ) => void;
}

type Method<State, Input, Context> = (state: State, input: Input, ctx: Context) => unknown;

type MethodsFor<State, Input, Context> = {
  readonly [Name in keyof Input]: Method<
    State,
    Name extends keyof Input ? TypeIn<Input[Name], 'output'> : never,
    Context
  >;
} & Readonly<Record<string, Method<State, never, Context>>>;

type LimitName =
  | 'cpuMs'
  | 'wallMs'
  | 'memoryMiB'
  | 'inputBytes'
  | 'outputBytes'
  | 'logBytes'
  | 'hostCalls'
  | 'hostCallsPerSecond';

/** The definition of a durable actor. Each key identifies one actor of this kind. */
export interface DurableActor<
  Kind extends string,
  State,
  Methods,
  Input,
  Events,
  Transient = NoSchemas,
  Identity = unknown,
> {
  /** The name of the actor type: up to 64 letters, digits, `-` and `_`, starting with a lowercase letter. */
  readonly kind: Kind;
  /** Shown by `skein skills ls`. */
  readonly description?: string;
  /**
   * Creates the state of a new key: a plain object of at most 64 KiB. Default `{}`. An existing actor gets the fields that a
   * later version adds here.
   */
  readonly state?: (key: string) => State;
  /** The version of the state, an integer from 1. Raise it when the state changes shape. Default 1. */
  readonly version?: number;
  /** For each version from 2 to `version`, a function that converts the state of the version before it. */
  // biome-ignore lint/suspicious/noExplicitAny: An older state has no type in the current file.
  readonly migrations?: Readonly<Record<number, (old: any) => object | Promise<object>>>;
  /** The reverse of the migration with the same number. After a rollback, it lets the earlier code read a migrated state. */
  // biome-ignore lint/suspicious/noExplicitAny: Only the newest state has a type in the current file.
  readonly downMigrations?: Readonly<Record<number, (state: any) => object | Promise<object>>>;
  /** Schemas that validate and type the input of methods, by method name. */
  readonly input?: Input;
  /** The schema of each event that the actor publishes. `typed<T>()` gives a type without validation. */
  readonly events?: Events;
  /** The schema of each event that the actor sends through `ctx.connections`. Such events are not stored. */
  readonly transientEvents?: Transient;
  /** Validates and types the identity of callers. An actor that declares it refuses a connection without one. */
  readonly identity?: StandardSchema<unknown, Identity>;
  /** Each method is called as `(state, input, ctx)`, changes `state` in place, and returns the reply. */
  readonly methods: Methods;
  /** Handles a new connection, before any of its calls. If it throws, the connection is refused. */
  readonly onConnect?: Method<
    NoInfer<State>,
    Connection<NoInfer<Identity>>,
    DurableContext<NoInfer<Events>, NoInfer<Transient>, NoInfer<Identity>>
  >;
  /** Handles the end of each accepted connection, once. If it throws, it is retried like a durable message. */
  readonly onDisconnect?: Method<
    NoInfer<State>,
    EndedConnection<NoInfer<Identity>>,
    DurableContext<NoInfer<Events>, NoInfer<Transient>, NoInfer<Identity>>
  >;
  /**
   * Derives up to 32 labels from the state, by which actors are listed and filtered. It is called at the end of each turn
   * that may change the state. A label is stored as text, and is left out if it is null or undefined.
   */
  readonly summary?: (
    state: NoInfer<State>,
    key: string,
  ) => Readonly<Record<string, string | number | boolean | null | undefined>>;
  /** The names of the methods that only read. They commit nothing, and a change fails with ACTOR_READ_ONLY. */
  readonly readOnly?: readonly string[];
  /** A handler for each name that is passed to `ctx.remind`. `close` also handles `close.1`, `close.2` and so on. */
  readonly reminders?: Readonly<
    Record<
      string,
      Method<
        NoInfer<State>,
        FiredReminder,
        DurableContext<NoInfer<Events>, NoInfer<Transient>, NoInfer<Identity>>
      >
    >
  >;
  /** The capabilities that the actor requests, as in `skill.json`. Default: only `log`. */
  readonly capabilities?: {
    readonly [Name in Exclude<keyof SkillContext, 'emit'>]?: boolean | string | object;
  };
  /** The limits of one sandboxed turn, as in `skill.json`. */
  readonly limits?: { readonly [Name in LimitName]?: number };
  /** Whether sandboxed turns may reuse a context. Default true. */
  readonly resident?: boolean;
  /** The actor is unloaded from memory after this long without a message. Default 60,000. */
  readonly passivateAfterIdleMs?: number;
  /** The semantic version of the file as a package. Default `<version>.0.0`. */
  readonly packageVersion?: string;
}

/** What `defineDurableActor` returns. */
export interface DefinedActor<
  Kind extends string,
  State,
  Methods,
  Input,
  Events,
  Transient = NoSchemas,
  Identity = unknown,
> extends DurableActor<Kind, State, Methods, Input, Events, Transient, Identity> {
  /** A unit test may call a handler with a `ctx` that has only what it uses. */
  readonly reminders?: Readonly<
    // biome-ignore lint/suspicious/noExplicitAny: The context gains members with new releases.
    Record<string, (state: State, reminder: FiredReminder, ctx: any) => unknown>
  >;
}

/** Any result of `defineDurableActor`. */
// biome-ignore lint/suspicious/noExplicitAny: The handlers of every definition must be assignable.
export type AnyDurableActor = DurableActor<string, any, object, any, any, any, any>;

type MethodOf<Actor> = Actor extends { readonly methods: infer Methods }
  ? keyof Methods & string
  : string;
type SchemasOf<
  Actor,
  Field extends 'input' | 'events' | 'transientEvents',
> = Actor extends AnyDurableActor ? NonNullable<Actor[Field]> : never;
type HandlerOf<Actor, Name> = Actor extends { readonly methods: infer Methods }
  ? Methods[Name & keyof Methods]
  : never;

/** The input that a caller passes to a method. It is `never` if the method takes none. */
export type InputOf<Actor, Name> = Name extends keyof SchemasOf<Actor, 'input'>
  ? TypeIn<SchemasOf<Actor, 'input'>[Name], 'input'>
  : HandlerOf<Actor, Name> extends (state: never, ...rest: infer Rest) => unknown
    ? Rest extends []
      ? never
      : Rest[0]
    : never;

/** The reply of a method. A method that returns nothing replies with null. */
export type ReplyOf<Actor, Name> =
  HandlerOf<Actor, Name> extends (...all: never[]) => infer Reply ? OrNull<Awaited<Reply>> : never;
type OrNull<T> = T extends void ? null : T;

/** An event of an actor. Checking `type` narrows `payload`. */
export type EventOf<Actor> = {
  [Type in keyof SchemasOf<Actor, 'events'> & string]: {
    /** Counts the actor's events from 1, without gaps. */
    readonly sequence: number;
    readonly type: Type;
    readonly payload: OrNull<TypeIn<SchemasOf<Actor, 'events'>[Type], 'output'>>;
    /** When it was published, in milliseconds since the Unix epoch. */
    readonly atMs: number;
  };
}[keyof SchemasOf<Actor, 'events'> & string];

/** An event that reaches only the connections of an actor. It is not stored, and so has no sequence. */
export type TransientEventOf<Actor> = {
  [Type in keyof SchemasOf<Actor, 'transientEvents'> & string]: {
    readonly sequence?: undefined;
    readonly type: Type;
    readonly payload: OrNull<TypeIn<SchemasOf<Actor, 'transientEvents'>[Type], 'output'>>;
    /** When it was sent, in milliseconds since the Unix epoch. */
    readonly atMs: number;
  };
}[keyof SchemasOf<Actor, 'transientEvents'> & string];

/** The identity of an actor's callers. It is `unknown` if the actor declares none. */
export type IdentityOf<Actor> = Actor extends {
  readonly identity?: StandardSchema<unknown, infer Identity>;
}
  ? Identity
  : unknown;

/** The options of one method call. */
export interface ActorCallOptions {
  /** Makes the call safe to retry: it is processed once, and a repeat gets the first reply. */
  readonly idempotencyKey?: string;
  /** Runs from the call. The default of 10,000 does not count the time for which the call waits in a client. */
  readonly timeoutMs?: number;
  /** Texts about the caller, for the tools of the runs that the call leads to. It needs an API key, and not a token. */
  readonly context?: Readonly<Record<string, string>>;
  /** Becomes the method's `ctx.identity`, for a server that calls on behalf of a user. It needs an API key, and not a token. */
  readonly identity?: unknown;
}

/** The options of a subscription. */
export interface ActorEventOptions {
  /** The sequence of the last event that is already known. Default: only new events are delivered. */
  readonly after?: number;
  /** Ends the subscription. */
  readonly signal?: AbortSignal;
  /** Called when the subscription has connected, and after each failure from which it will recover. */
  readonly onStatus?: (status: SubscriptionStatus) => void;
}

/** The state of a subscription's connection, for example to show that a page is offline. */
export type SubscriptionStatus =
  { readonly isConnected: true } | { readonly isConnected: false; readonly error: Error };

/**
 * The typed client of one actor. It is the same in process, over HTTP and in a browser.
 * @example
 * const lobby = node.actors.actor<typeof room>('room', 'lobby');
 * await lobby.call.say({ text: 'hi' });
 */
export interface ActorClient<Actor extends AnyDurableActor, Options = ActorCallOptions> {
  readonly kind: Actor['kind'];
  readonly key: string;
  /** The actor's methods. A failed call rejects with an error that has a `code`. */
  readonly call: {
    readonly [Name in keyof Actor['methods']]: (
      ...rest: [...Argument<InputOf<Actor, Name>>, options?: Options]
    ) => Promise<ReplyOf<Actor, Name>>;
  };
  /** Yields each event once and in order, through passivation and failover. */
  readonly events: (options?: ActorEventOptions) => AsyncGenerator<EventOf<Actor>, void, undefined>;
}

/** The options of an actor token. */
export interface ActorTokenOptions<Actor extends AnyDurableActor = AnyDurableActor> {
  /** The methods that the token may call. Default: all. An empty list allows only subscribing. */
  readonly methods?: readonly (object extends Actor['methods'] ? string : keyof Actor['methods'])[];
  /** Whether the token may subscribe and connect. Default true. */
  readonly events?: boolean;
  /** Default 15 minutes, at most one hour. */
  readonly expiresInMs?: number;
  /** Who holds the token, in up to 4 KiB. The actor reads it as `ctx.identity`. The holder can read it too, but cannot change it. */
  readonly identity?: IdentityOf<Actor>;
}

/** The options of a connection. */
export interface ActorConnectOptions<Actor extends AnyDurableActor = AnyDurableActor> {
  /** Who connects. It needs an API key, because a token has its own identity. */
  readonly identity?: IdentityOf<Actor>;
  /** Closes the connection. */
  readonly signal?: AbortSignal;
  /** Called when the connection has opened, and after each failure from which it will recover. */
  readonly onStatus?: (status: SubscriptionStatus) => void;
}

/** One WebSocket to an actor, which reconnects by itself. */
export interface ActorConnection<Actor extends AnyDurableActor> {
  /** The ID by which the actor knows this connection, once it is open. It changes if the connection was lost for long. */
  readonly id: string | undefined;
  /** The actor's methods. The calls of one connection are processed once each, in the order in which they were made. */
  readonly call: ActorClient<Actor, Pick<ActorCallOptions, 'idempotencyKey' | 'timeoutMs'>>['call'];
  /**
   * Yields the events and the transient events since the connection was opened, or the events `after` a sequence. It
   * ends after `close`, and throws if the actor refuses or closes the connection. A connection has one reader at a time.
   */
  readonly events: (
    options?: Omit<ActorEventOptions, 'onStatus'>,
  ) => AsyncGenerator<EventOf<Actor> | TransientEventOf<Actor>, void, undefined>;
  /** Closes the connection once its open calls have ended. It never rejects. */
  readonly close: () => Promise<void>;
}

/** The client of an actor in another process. */
export interface RemoteActorClient<Actor extends AnyDurableActor> extends ActorClient<Actor> {
  /**
   * Opens a connection, which the actor learns of.
   * @example
   * const lobby = skein.actor<typeof room>('room', 'lobby').connect();
   * await lobby.call.say('hi');
   * for await (const event of lobby.events()) console.log(event.type, event.payload);
   */
  readonly connect: (options?: ActorConnectOptions<Actor>) => ActorConnection<Actor>;
  /** Creates a token with which a browser can use this actor and nothing else. It needs an API key. */
  readonly createToken: (
    options?: ActorTokenOptions<Actor>,
  ) => Promise<{ readonly token: string; readonly expiresAt: string }>;
}

/**
 * Returns the typed client of an actor inside a skill or another actor. Its calls need the `actor`
 * capability, and wait for the reply, unlike `ctx.send`.
 * @example
 * const count = await getActor<typeof room>(ctx, 'room', 'lobby').call.say({ text: 'hi' });
 */
export function getActor<Actor extends AnyDurableActor>(
  ctx: { readonly actor: object },
  kind: Actor['kind'],
  key: string,
): Pick<ActorClient<Actor, Pick<ActorCallOptions, 'timeoutMs'>>, 'kind' | 'key' | 'call'> {
  const { ask } = ctx.actor as SkillContext['actor'];
  const get = (_: object, method: string | symbol) =>
    typeof method === 'symbol' || method === 'then' || method === 'toJSON'
      ? undefined
      : (input?: unknown, options?: object) =>
          ask(kind, key, method, input, {
            ...options,
            isBodyOmitted: input === undefined,
          } as object);
  return { kind, key, call: new Proxy({}, { get }) as never };
}

/**
 * Returns a schema that gives an event or an input a type, and accepts every value.
 * @example
 * const events = { said: typed<{ text: string }>() };
 */
export function typed<T = undefined>(): StandardSchema<T> {
  return { '~standard': { version: 1, validate: (value) => ({ value }) } };
}

/**
 * Defines a durable actor. As the default export of a file, `skein actors add` runs it in the
 * sandbox. `node.actors.register` runs it in the node's process.
 * @throws TypeError with the `code` ARGUMENT_INVALID for an unknown or invalid option.
 * @example
 * export default defineDurableActor({
 *   kind: 'counter',
 *   state: () => ({ count: 0 }),
 *   methods: { add: (state, amount: number) => (state.count += amount) },
 * });
 */
export function defineDurableActor<
  const Kind extends string,
  Methods extends object,
  State extends object = NoSchemas,
  Input extends Schemas = NoSchemas,
  Events extends Schemas = NoSchemas,
  Transient extends Schemas = NoSchemas,
  Identity = unknown,
>(
  definition: DurableActor<
    Kind,
    State,
    Methods & MethodsFor<State, NoInfer<Input>, DurableContext<Events, Transient, Identity>>,
    Input,
    Events,
    Transient,
    Identity
  >,
): DefinedActor<Kind, State, Methods, Input, Events, Transient, Identity> {
  const problem = problemOf(definition);
  if (problem === undefined) return definition;
  throw Object.assign(new TypeError(`defineDurableActor: ${problem}`), {
    code: 'ARGUMENT_INVALID',
  });
}

type Fields = Readonly<Record<string, unknown>>;
type Rule = readonly [expected: string, isValid: (value: unknown) => boolean];

const isObject = (value: unknown): value is Fields =>
  typeof value === 'object' && value !== null && !Array.isArray(value);
const ofType = (type: string): Rule => [`a ${type}`, (value) => typeof value === type];
const integer = (min: number, max: number): Rule => [
  `an integer from ${min} to ${max}`,
  (value) => Number.isInteger(value) && Number(value) >= min && Number(value) <= max,
];
const OBJECT: Rule = ['an object', isObject];
const FUNCTION = ofType('function');
const SCHEMA: Rule = [
  'a Standard Schema or typed()',
  (value) => typeof Object(value)['~standard']?.validate === 'function',
];

const OPTIONS: Readonly<Record<keyof AnyDurableActor, Rule>> = {
  kind: [
    'up to 64 letters, digits, - and _, starting with a lowercase letter',
    (value) => typeof value === 'string' && /^[a-z][A-Za-z0-9_-]{0,63}$/.test(value),
  ],
  description: ofType('string'),
  state: FUNCTION,
  version: integer(1, 1_000_000),
  migrations: OBJECT,
  downMigrations: OBJECT,
  input: OBJECT,
  events: OBJECT,
  transientEvents: OBJECT,
  identity: SCHEMA,
  methods: [
    'an object with 1 to 100 methods',
    (value) => isObject(value) && integer(1, 100)[1](Object.keys(value).length),
  ],
  onConnect: FUNCTION,
  onDisconnect: FUNCTION,
  summary: FUNCTION,
  readOnly: [
    'a list of method names',
    (value) => Array.isArray(value) && value.every((name) => typeof name === 'string'),
  ],
  reminders: OBJECT,
  capabilities: OBJECT,
  limits: OBJECT,
  resident: ofType('boolean'),
  passivateAfterIdleMs: integer(1_000, 86_400_000),
  packageVersion: ofType('string'),
};

/** `await` and `JSON.stringify` would call a client's methods `then` and `toJSON`. */
const METHOD_NAME = /^(?!then$|toJSON$)[a-z][A-Za-z0-9_-]{0,63}$/;
const NAME = /^[A-Za-z0-9._-]{1,64}$/;
const MEMBERS: Readonly<Record<string, readonly [name: RegExp, value: Rule]>> = {
  methods: [METHOD_NAME, FUNCTION],
  input: [METHOD_NAME, SCHEMA],
  events: [NAME, SCHEMA],
  transientEvents: [NAME, SCHEMA],
  reminders: [NAME, FUNCTION],
  migrations: [/^[1-9]\d*$/, FUNCTION],
  downMigrations: [/^[1-9]\d*$/, FUNCTION],
};

function problemOf(definition: unknown): string | undefined {
  if (!isObject(definition)) return 'the definition must be an object';
  const unknown = Object.keys(definition).find((name) => !Object.hasOwn(OPTIONS, name));
  if (unknown !== undefined)
    return `unknown option ${unknown}; the options are ${Object.keys(OPTIONS).join(', ')}`;
  for (const [name, [expected, isValid]] of Object.entries(OPTIONS)) {
    const value = definition[name];
    const isOmitted = value === undefined && name !== 'kind' && name !== 'methods';
    if (!isOmitted && !isValid(value)) return `${name} must be ${expected}`;
  }
  if (['schedule', 'workflow-gate', 'skein-call-permits'].includes(String(definition.kind)))
    return `the kind ${definition.kind} is reserved for Skein's own actors; choose another`;
  for (const [option, [pattern, [expected, isValid]]] of Object.entries(MEMBERS))
    for (const [name, value] of Object.entries(definition[option] ?? {})) {
      if (!pattern.test(name)) return `the name of ${option}.${name} must match ${pattern}`;
      if (!isValid(value)) return `${option}.${name} must be ${expected}`;
    }
  const {
    input = {},
    events = {},
    transientEvents = {},
    methods,
    readOnly = [],
    migrations = {},
    downMigrations = {},
    version = 1,
  } = definition as Fields & AnyDurableActor;
  const stray = Object.keys(input).find((name) => !Object.hasOwn(methods, name));
  if (stray !== undefined) return `input.${stray} is the schema of no method`;
  const twice = Object.keys(transientEvents).find((name) => Object.hasOwn(events, name));
  if (twice !== undefined)
    return `${twice} is in both events and transientEvents, so a client could not tell them apart`;
  const missing = readOnly.find((name) => !Object.hasOwn(methods, name));
  if (missing !== undefined) return `readOnly names ${missing}, which is no method`;
  const unused = Object.keys(migrations).find((to) => Number(to) < 2 || Number(to) > version);
  if (unused !== undefined)
    return `migrations.${unused} would never run: each is named after the version that it produces, from 2 to version (${version})`;
  const unpaired = Object.keys(downMigrations).find((from) => !Object.hasOwn(migrations, from));
  if (unpaired !== undefined)
    return `downMigrations.${unpaired} reverses no migration: each has the number of the migration that it reverses`;
  if (version > 1 && !Object.hasOwn(migrations, version))
    return `version is ${version}, so migrations.${version} must convert the previous state; to release changed code with the same state, raise packageVersion instead`;
  return undefined;
}
