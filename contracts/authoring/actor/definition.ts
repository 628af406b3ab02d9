/** The definition of a durable actor. */

import type { Guard } from '../../skills/guard-types.ts';
import type { NotInferred } from '../inference.ts';
import type { FiredReminder, SkillContext } from '../skill/index.ts';
import type { StandardSchema } from '../standard-schema.ts';
import type { Connection, EndedConnection } from './connections.ts';
import type { DurableContext, TypedActorContext } from './context.ts';

type NoSchemas = Record<never, never>;
type Method<State, Input, Context> = (state: State, input: Input, ctx: Context) => unknown;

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
  /**
   * The `transientEvents` that a client may send to the other connections itself. No turn runs for one, so nothing can
   * validate it, and its schema must be `typed()`.
   */
  readonly clientEvents?: readonly (keyof NotInferred<Transient> & string)[];
  /** Validates and types the identity of callers. An actor that declares it refuses a connection without one. */
  readonly identity?: StandardSchema<unknown, Identity>;
  /** Each method is called as `(state, input, ctx)`, changes `state` in place, and returns the reply. */
  readonly methods: Methods;
  /** Handles a new connection, before any of its calls. If it throws, the connection is refused. */
  readonly onConnect?: Method<
    NotInferred<State>,
    Connection<NotInferred<Identity>>,
    TypedActorContext<NotInferred<Events>, NotInferred<Transient>, NotInferred<Identity>>
  >;
  /** Handles the end of each accepted connection, once. If it throws, it is retried like a durable message. */
  readonly onDisconnect?: Method<
    NotInferred<State>,
    EndedConnection<NotInferred<Identity>>,
    TypedActorContext<NotInferred<Events>, NotInferred<Transient>, NotInferred<Identity>>
  >;
  /**
   * Derives up to 32 labels from the state, by which actors are listed and filtered. It is called at the end of each turn
   * that may change the state. A label is stored as text, and is left out if it is null or undefined.
   */
  readonly summary?: (
    state: NotInferred<State>,
    key: string,
  ) => Readonly<Record<string, string | number | boolean | null | undefined>>;
  /** The names of the methods that only read. They commit nothing, and a change fails with ACTOR_READ_ONLY. */
  readonly readOnly?: readonly string[];
  /** A handler for each name that is passed to `ctx.remind`. `close` also handles `close.1`, `close.2` and so on. */
  readonly reminders?: Readonly<
    Record<string, Method<NotInferred<State>, FiredReminder, DurableContext<NotInferred<Events>>>>
  >;
  /** The capabilities that the actor requests. `defineDurableActor` checks them against {@link Capabilities}. Default: only `log`. */
  readonly capabilities?: {
    readonly [Name in Exclude<keyof SkillContext, 'emit'>]?: boolean | string | object;
  };
  /** The skills or tools that inspect what reaches or leaves a model, in this order. */
  readonly guards?: readonly Guard[];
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
  ClientEvent extends keyof NotInferred<Transient> & string = keyof NotInferred<Transient> & string,
> extends DurableActor<Kind, State, Methods, Input, Events, Transient, Identity> {
  /** The `transientEvents` that a client may send. */
  readonly clientEvents?: readonly ClientEvent[];
  /** A unit test may call a handler with a `ctx` that has only what it uses. */
  readonly reminders?: Readonly<
    // biome-ignore lint/suspicious/noExplicitAny: The context gains members with new releases.
    Record<string, (state: State, reminder: FiredReminder, ctx: any) => unknown>
  >;
}

/** Any result of `defineDurableActor`. */
// biome-ignore lint/suspicious/noExplicitAny: The handlers of every definition must be assignable.
export type AnyDurableActor = DurableActor<string, any, object, any, any, any, any>;
