/** The `ctx` of a durable actor's turn. */

import type { WithStartSignal } from '../declarations.ts';
import type { ComputedName, Plausible } from '../plausible.ts';
import type {
  AddressOf,
  NameOrDefinition,
  NeedsInput,
  SignalNameFor,
  SignalValueFor,
} from '../senders.ts';
import type { SkillContext, StartOptions, TurnContext } from '../skill/index.ts';
import type { Untyped } from '../workflow/calls.ts';
import type { Connections } from './connections.ts';
import type { InputOf } from './messages.ts';
import type { Argument, TypeIn } from './schemas.ts';

type NoSchemas = Record<never, never>;
type MethodOf<Actor> = Actor extends { readonly methods: infer Methods }
  ? keyof Methods & string
  : string;

/**
 * The `ctx` of a method or reminder. Changes, events and messages take effect together when the turn
 * is committed, and not at all if it fails.
 */
export interface DurableContext<Events = NoSchemas>
  extends Omit<SkillContext, 'emit'>,
    Omit<TurnContext, 'publish' | 'send'> {
  /** Skein always sets this and the next two members. They are untyped here, so that a test's own context can leave them out. */
  readonly identity?: Untyped;
  /** It is typed in {@link TypedActorContext}. */
  readonly connectionId?: Untyped;
  /** It is typed in {@link TypedActorContext}. */
  readonly connections?: Untyped;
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
  readonly send: <
    To extends { readonly kind: string; readonly methods: object } | string,
    Method extends MethodOf<To>,
  >(
    to: To,
    key: string,
    method: Method,
    ...input: To extends string ? [input?: unknown] : Argument<InputOf<To, Method>>
  ) => void;
}

/** The handler `close` also handles `close.1`, `close.2` and so on. */
type Handled<Reminder extends string> = [Reminder] extends [never]
  ? 'a name that has a handler in reminders'
  : Reminder | `${Reminder}.${string}`;

type InputFor<Declared, Given> = Declared extends { readonly accepts: infer Accepted }
  ? Plausible<Given, Accepted>
  : unknown;

/**
 * An actor's `ctx.runs`, which checks the input and the signals of a workflow that is given by its definition.
 * @ownMembers
 */
export interface TypedActorRuns extends Omit<TurnContext['runs'], 'start' | 'signal' | 'publish'> {
  /**
   * Publishes an event of the tenant, which starts its subscribers and wakes the runs that wait for it. An event
   * with the name and `id` of an earlier one is dropped. Default: each call has an ID of its own.
   */
  readonly publish: (name: string, payload?: unknown, options?: { readonly id?: string }) => void;
  /**
   * Starts a run after the turn is committed.
   * @signature (workflow: Workflow | string, input: Input, options?: StartOptions): void
   */
  readonly start: <Declared = unknown, const Given = unknown>(
    workflow: NameOrDefinition<Declared>,
    ...start: NeedsInput<Declared> extends true
      ? [
          input: InputFor<Declared, Given> | null | undefined,
          options?: WithStartSignal<StartOptions, Declared>,
        ]
      : [
          input?: InputFor<Declared, Given> | null,
          options?: WithStartSignal<StartOptions, Declared>,
        ]
  ) => void;
  /**
   * Sends a signal after the turn is committed.
   * @signature (run: RunAddress, name: SignalName, value: Value): void
   */
  readonly signal: <Name extends string, Declared = unknown>(
    run: AddressOf<Declared>,
    name: SignalNameFor<Declared, Name>,
    ...value: SignalValueFor<Declared, Name>
  ) => void;
}

/**
 * The `ctx` that `defineDurableActor` gives its handlers. It is a {@link DurableContext} that also knows the
 * actor's `transientEvents`, its `identity` and the names in `reminders`.
 * @ownMembers
 */
export interface TypedActorContext<
  Events = NoSchemas,
  Transient = NoSchemas,
  Identity = unknown,
  Reminder extends string = string,
> extends Omit<
    DurableContext<Events>,
    'identity' | 'connectionId' | 'connections' | 'runs' | 'remind' | 'cancelReminder'
  > {
  /**
   * Who makes this call or holds this connection, as the application's server has stated it in a token or a call. It is
   * undefined if that has stated none, and in a reminder or a durable message.
   */
  readonly identity: Identity | undefined;
  /** The ID of the connection that has caused this turn, if one has. */
  readonly connectionId: string | undefined;
  /** Lists the clients that are connected to this actor, and sends them transient events. */
  readonly connections: Connections<Transient, Identity>;
  /** Starts, signals and cancels runs, and publishes events, of the same tenant. Each request takes effect once, after the turn is committed. */
  readonly runs: TypedActorRuns;
  /**
   * Sets a durable timer that calls `reminders[name]`, and replaces one of the same name. The name must have a handler.
   * @signature (name: ReminderName, time: { afterMs: number } | { everyMs: number }, payload?: unknown): void
   */
  readonly remind: <Name extends string>(
    name: Handled<Reminder> | ComputedName<Name, Handled<Reminder>>,
    time: Parameters<TurnContext['remind']>[1],
    payload?: unknown,
  ) => void;
  /**
   * Cancels a reminder, if there is one. It accepts any name, because an earlier version may have set a reminder that
   * has no handler any more.
   * @signature (name: string): void
   */
  readonly cancelReminder: (name: Reminder | (string & {})) => void;
}
