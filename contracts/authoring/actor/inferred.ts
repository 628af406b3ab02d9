/** The types that `defineDurableActor` infers from a definition, and the checks between its options. */

import type { CheckedCapabilities } from '../capabilities.ts';
import type { NotInferred } from '../inference.ts';
import type { CanBe, ComputedName, RefusedAs } from '../plausible.ts';
import type { FiredReminder } from '../skill/index.ts';
import type { Untyped } from '../workflow/calls.ts';
import type { Connection, EndedConnection } from './connections.ts';
import type { DurableContext, TypedActorContext } from './context.ts';
import type { AnyDurableActor, DurableActor } from './definition.ts';
import type { TypeIn } from './schemas.ts';

type Method<State, Input, Context> = (state: State, input: Input, ctx: Context) => unknown;

type MethodsFor<State, Input, Context> = {
  readonly [Name in keyof Input]: Method<
    State,
    Name extends keyof Input ? TypeIn<Input[Name], 'output'> : never,
    Context
  >;
} & Readonly<Record<string, Method<State, never, Context>>>;

/** The migration with the number of `version` produces the current state. Earlier ones produce states that have no type. */
export type LastMigration<Migrations, Version extends number, State> = [Version] extends [
  keyof Migrations,
]
  ? RefusedAs<
      Migrations,
      CanBe<Migrations[Version], () => State>,
      { readonly [Number in Version]: (old: Untyped) => State | Promise<State> }
    >
  : unknown;

type HandlerContext<Events, Transient, Identity, Reminder extends string> = TypedActorContext<
  NotInferred<Events>,
  NotInferred<Transient>,
  NotInferred<Identity>,
  NotInferred<Reminder>
>;

/** With explicit type arguments, nothing is known that the context could check. */
type ReminderContext<Length, Events, Context> = [Length] extends [number]
  ? Context
  : DurableContext<NotInferred<Events>>;

type Checked =
  | 'version'
  | 'migrations'
  | 'readOnly'
  | 'reminders'
  | 'capabilities'
  | 'clientEvents'
  | 'onConnect'
  | 'onDisconnect';

/** {@link DurableActor}, with a type parameter for each option that is checked against another. */
export interface InferredActor<
  Kind extends string,
  State,
  Methods,
  Input,
  Events,
  Transient,
  Identity,
  Length,
  Reminder extends string,
  ReadOnly extends string,
  Version extends number,
  Migrations,
  Requested,
  ClientEvent,
> extends Omit<
    DurableActor<
      Kind,
      State,
      Methods &
        MethodsFor<
          State,
          NotInferred<Input>,
          TypedActorContext<Events, Transient, Identity, NotInferred<Reminder>>
        >,
      Input,
      Events,
      Transient,
      Identity
    >,
    Checked
  > {
  /** The version of the state, an integer from 1. Raise it when the state changes shape. Default 1. */
  readonly version?: Version;
  /** For each version from 2 to `version`, a function that converts the state of the version before it. */
  readonly migrations?: NonNullable<AnyDurableActor['migrations']> &
    LastMigration<Migrations, Version, NotInferred<State>>;
  /** The names of the methods that only read. They commit nothing, and a change fails with ACTOR_READ_ONLY. */
  readonly readOnly?: readonly (NamesOf<Methods> | ComputedName<ReadOnly, NamesOf<Methods>>)[];
  /** A handler for each name that is passed to `ctx.remind`. `close` also handles `close.1`, `close.2` and so on. */
  readonly reminders?: {
    readonly [Name in Reminder | (string & {})]: Method<
      NotInferred<State>,
      FiredReminder,
      ReminderContext<Length, Events, HandlerContext<Events, Transient, Identity, Reminder>>
    >;
  };
  /** The capabilities that the actor requests. Default: only `log`. */
  readonly capabilities?: CheckedCapabilities<Requested>;
  /**
   * The `transientEvents` that a client may send to the other connections itself. No turn runs for one, so nothing can
   * validate it, and its schema must be `typed()`.
   */
  readonly clientEvents?: readonly ClientEvent[];
  /** Handles a new connection, before any of its calls. If it throws, the connection is refused. */
  readonly onConnect?: Method<
    NotInferred<State>,
    Connection<NotInferred<Identity>>,
    HandlerContext<Events, Transient, Identity, Reminder>
  >;
  /** Handles the end of each accepted connection, once. If it throws, it is retried like a durable message. */
  readonly onDisconnect?: Method<
    NotInferred<State>,
    EndedConnection<NotInferred<Identity>>,
    HandlerContext<Events, Transient, Identity, Reminder>
  >;
}

/**
 * The compiler first checks a definition without its methods, and must then accept any name. The `infer` keeps
 * it from deriving the methods from `readOnly`.
 */
type NamesOf<Methods> = [Methods] extends [infer Known]
  ? [keyof Known] extends [never]
    ? string
    : keyof Known & string
  : never;

/** A unit test may call a method with a `DurableContext` of its own, which lacks what later releases have added. */
export type TestableMethods<Methods, Events> = Methods extends object
  ? {
      [Name in keyof Methods]: Methods[Name] extends (
        state: infer State,
        input: infer Input,
        ctx: infer Context,
      ) => infer Reply
        ? unknown extends Context
          ? Methods[Name]
          : Context extends { readonly connections: object; readonly runs: object }
            ? (state: State, input: Input, ctx: DurableContext<Events>) => Reply
            : Methods[Name]
        : Methods[Name];
    }
  : Methods;
