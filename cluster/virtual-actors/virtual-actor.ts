/**
 * The definition of a virtual actor: a type name, state per key, and a handler per message type. An
 * actor is addressed whether or not it is active, and has no fixed location. The cluster activates
 * it on demand with its stored state.
 */
import {
  assertKnownOptions,
  type Clock,
  type Json,
  knownOptions,
  type Log,
  type Metered,
  type Random,
  type Result,
  type SkeinError,
  skeinError,
  type TraceContext,
  type TraceHeaders,
  type VirtualStorage,
} from '../../contracts/index.ts';
import type { AskResult, ProtocolOf } from '../../kernel/index.ts';
import type { VirtualConnections } from './connections/turn-connections.ts';
import type { FencingToken } from './fencing-token.ts';
import type { NewReceipt } from './stored-receipts.ts';
import type { TurnFacts } from './turn-report.ts';

/**
 * When a reminder fires: once after `afterMs`, or every `everyMs`, starting one period from now. A
 * period is at least 100 ms, and both values are at most ten years.
 */
export type ReminderTime = { readonly afterMs: number } | { readonly everyMs: number };

/** The reminder that is passed to a reminder handler. */
export interface FiredReminder {
  /** @internal See `Reminder.isOptional`. */
  readonly isOptional?: true;
  readonly name: string;
  /**
   * Identifies this firing among all that the actor ever has, and is the same in a retry. With the
   * actor's address, it makes an idempotency key. Skein always sets it.
   */
  readonly id?: string;
  /**
   * The number of this firing, counted from 1. It continues if the reminder is periodic or its
   * handler sets it again, and otherwise starts over.
   */
  readonly sequence: number;
  /** The scheduled time, in milliseconds since the Unix epoch. */
  readonly dueAtMs: number;
  readonly payload: unknown;
}

/**
 * The context of a virtual actor's handler. It is valid for one turn: afterwards the
 * functions that change or read the actor's data throw LEASE_LOST.
 */
export interface VirtualContext {
  readonly key: string;
  /** The actor's address, `skein://<kind>/<key>`. */
  readonly address: string;
  /**
   * This activation's fencing token, which is higher than those of earlier activations. Send it
   * with writes to external systems, and have them reject lower tokens.
   */
  readonly token: FencingToken;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Log;
  readonly trace: TraceContext | undefined;
  /** Returns whether this activation may still act, because its node holds the lease. */
  readonly isHeld: () => boolean;
  /**
   * Resolves when the changes of earlier turns are durable, and rejects if they were rolled back.
   * The handler of a `pipelined` actor must await it before any external call. Skein always sets it.
   */
  readonly committed?: () => Promise<void>;
  /**
   * Sets a durable reminder, replacing any with the same name. It is stored in the same write as
   * the state, and calls `reminders[name]` on whichever node owns the actor when it is due.
   * @throws SkeinException with ARGUMENT_INVALID for an invalid name, time or payload, or with
   * ACTOR_STORAGE_FULL.
   */
  readonly remind: (
    name: string,
    time: ReminderTime,
    payload?: unknown,
    /** @internal See `Reminder.isOptional`. */
    isOptional?: boolean,
  ) => void;
  /** Cancels a reminder, and returns whether it existed. */
  readonly cancelReminder: (name: string) => boolean;
  /**
   * Returns up to `max` of the messages that wait for the actor, oldest first, so that a turn can
   * prepare for them. They may still expire. Do not change their payloads.
   */
  readonly queued?: (
    max: number,
  ) => readonly { readonly type: string; readonly payload: unknown }[];
  /** Returns a copy of the pending reminders, including the changes of this turn. */
  readonly listReminders?: () => readonly {
    readonly name: string;
    readonly dueAtMs: number;
    readonly payload?: unknown;
  }[];
  /**
   * Sends a message to a virtual actor once this turn's changes are durable. Nothing is sent if the
   * turn fails.
   */
  readonly tell: <P extends VirtualProtocol, T extends keyof P & string>(
    handle: VirtualHandle<P>,
    type: T,
    payload?: P[T]['payload'],
  ) => void;
  /**
   * Sends a durable message. It is stored with this turn's changes, and changes the receiver's state
   * exactly once, even if either node fails. Skein always sets it.
   * @throws SkeinException with ARGUMENT_INVALID.
   */
  readonly send?: (
    to: { readonly kind: string; readonly key: string },
    type: string,
    payload?: unknown,
  ) => void;
  /**
   * Identifies the durable message that this turn handles, and is the same in a retry. It is
   * undefined in other turns. If the handler of such a message throws, it is retried.
   */
  readonly messageId?: string | undefined;
  /**
   * Whether an earlier attempt of this turn's reminder or durable message has failed.
   * @internal
   */
  readonly isRetry?: boolean | undefined;
  /**
   * Publishes an event to the actor's subscribers once this turn is durable, and returns its
   * sequence. Skein always sets it.
   * @throws SkeinException with ARGUMENT_INVALID.
   */
  readonly publish?: (type: string, payload?: unknown) => number;
  /** The actor's ordered key-value storage. Skein always sets it. */
  readonly storage?: VirtualStorage;
  /**
   * The receipts of earlier turns, and those that this turn adds under new IDs. They outlive `erase`.
   * @internal
   */
  readonly receipts?: {
    readonly get: (id: string) => Json | undefined;
    readonly add: (receipt: NewReceipt) => void;
  };
  /**
   * Returns the sequence of the latest event of earlier turns.
   * @internal
   */
  readonly lastEvent?: () => number;
  /**
   * The connections of clients to this actor.
   * @internal
   */
  readonly connections?: VirtualConnections;
  /**
   * Counts this turn as failed, for a handler that reports a failure in its reply.
   * @internal
   */
  readonly countAsFailed?: () => void;
  /**
   * The span that has caused this turn, if one has.
   * @internal
   */
  readonly callerTrace?: TraceHeaders | undefined;
  /**
   * Adds to the report of this turn. With an `error`, the turn counts as failed.
   * @internal
   */
  readonly describe?: (facts: Partial<TurnFacts>) => void;
  /**
   * Adds to the usage of a tenant, also if the turn fails.
   * @internal
   */
  readonly meter?: (tenant: string, amounts: Metered) => void;
  /**
   * When the sender of the message stops waiting, on the monotonic clock.
   * @internal
   */
  readonly deadlineMs?: number;
  /** Deactivates the actor once its mailbox is empty. Its state is kept. */
  readonly passivate: () => void;
  /**
   * Deletes the state, storage and reminders at the end of this turn, and deactivates the actor. The next
   * message sees the initial state.
   */
  readonly erase: () => void;
}

// biome-ignore lint/suspicious/noExplicitAny: a handle with an unknown protocol accepts any message
export type VirtualProtocol = Record<string, { payload: any; reply: any }>;

/**
 * Handles one message in one turn, which lasts until a returned promise settles. Changes to `state`
 * are persisted before the ask is answered. If the handler throws, the state is rolled back and the
 * ask ends as `unknown`.
 */
// biome-ignore lint/suspicious/noExplicitAny: each handler declares its own payload
export type VirtualHandler<S> = (state: S, payload: any, ctx: VirtualContext) => unknown;
/** The handlers of an actor type, by message type. */
export type VirtualHandlers<S> = { readonly [type: string]: VirtualHandler<S> };

/**
 * Defines a type of virtual actor: its initial state, message handlers and reminders. Each key
 * identifies one actor.
 */
export interface VirtualActorDefinition<S, H extends VirtualHandlers<S>> {
  /** The name of the actor type: up to 64 letters, digits, `-` and `_`, starting with a letter. */
  readonly kind: string;
  /**
   * Returns the state of a key that has none stored. It must be a plain JSON object, which handlers
   * change in place.
   */
  readonly initial: (key: string) => S;
  /** The version of the state's shape, an integer. Raise it when the shape changes. Defaults to 1. */
  readonly version?: number;
  /**
   * Functions that convert a stored state, by the version that each produces. They run in order
   * when an actor with an older state is activated, and must not be asynchronous.
   */
  // biome-ignore lint/suspicious/noExplicitAny: each migration declares the shape that it reads
  readonly migrations?: Readonly<Record<number, (state: any) => object>>;
  /**
   * Starts each turn while earlier ones are still being written, so that many share a write.
   * Replies and `ctx.tell` still wait until the state is durable. Defaults to false.
   */
  readonly pipelined?: boolean;
  /** @internal Returns the time limit of a turn, which for a package depends on its current version. */
  readonly turnMs?: () => number | undefined;
  /** @internal Returns what to store when an operator replaces a state. Default: the given state. */
  readonly adoptState?: (
    key: string,
    given: Json,
    before: Json | undefined,
  ) => Promise<Result<object>>;
  /** @internal Decides when a due reminder enters the mailbox of its actor, which handles other messages until then. */
  readonly paceDue?: <T>(fire: () => T | Promise<T>) => Promise<T>;
  /**
   * The message handlers, by message type. Their return values are the replies. A type cannot start
   * with `$`.
   */
  readonly receive: H;
  /**
   * The reminder handlers, by the name passed to `ctx.remind`. A handler runs at least once per
   * firing, and its state change is applied exactly once.
   */
  readonly reminders?: Readonly<
    Record<string, (state: S, reminder: FiredReminder, ctx: VirtualContext) => unknown>
  >;
  /** Handles the reminders that have no entry in `reminders`. */
  readonly otherReminder?: (state: S, reminder: FiredReminder, ctx: VirtualContext) => unknown;
  /**
   * How long the actor stays active without messages before it is passivated. Defaults to
   * 60,000.
   */
  readonly passivateAfterIdleMs?: number;
  /** Restricts the actor to nodes that have all of these labels. */
  readonly requiredLabels?: Readonly<Record<string, string>>;
  /** The most messages that can be queued for one actor. Defaults to `LIMITS.mailboxCapacity`. */
  readonly mailboxCapacity?: number;
}

// biome-ignore lint/suspicious/noExplicitAny: hosts run definitions of every type
export type AnyVirtualDefinition = VirtualActorDefinition<any, any>;

const DEFINITION_OPTIONS = knownOptions<VirtualActorDefinition<object, VirtualHandlers<object>>>({
  kind: true,
  initial: true,
  version: true,
  migrations: true,
  pipelined: true,
  turnMs: true,
  paceDue: true,
  adoptState: true,
  receive: true,
  reminders: true,
  otherReminder: true,
  passivateAfterIdleMs: true,
  requiredLabels: true,
  mailboxCapacity: true,
});

/**
 * Defines a virtual actor type and infers its message types. An actor exists for every key. The
 * cluster activates it on demand on one node at a time, runs its messages one by one, and persists
 * state changes before replying. Register the definition with `node.virtual.register`.
 *
 * @throws SkeinException with ARGUMENT_INVALID for an unknown option.
 * @example
 * const cart = defineVirtualActor({
 *   kind: 'cart',
 *   initial: () => ({ items: [] as string[] }),
 *   receive: {
 *     add: (state, item: string) => state.items.push(item),
 *   },
 * });
 */
export function defineVirtualActor<S extends object, H extends VirtualHandlers<S>>(
  definition: VirtualActorDefinition<S, H>,
): VirtualActorDefinition<S, H> {
  assertKnownOptions('defineVirtualActor', DEFINITION_OPTIONS, definition);
  return definition;
}

export interface VirtualAskOptions {
  /**
   * The total time allowed, including routing retries and activation. Defaults to
   * `LIMITS.askTimeoutMs`.
   */
  readonly timeoutMs?: number;
  readonly trace?: TraceContext;
}

/**
 * A reference to one virtual actor, valid whether or not the actor is active. Payloads and replies
 * must be JSON data.
 */
export interface VirtualHandle<P extends VirtualProtocol> {
  /** Carries the message types for the type checker. It has no value at run time. */
  readonly protocol?: P;
  readonly kind: string;
  readonly key: string;
  readonly address: string;
  /**
   * Sends a message and waits for the reply. It never rejects. The result is `answered`,
   * `not-delivered` if the message definitely did not run (for example VIRTUAL_UNREACHABLE), or
   * `unknown` if it may have run. Retry after `unknown` only if the message is idempotent.
   */
  readonly ask: <T extends keyof P & string>(
    type: T,
    ...rest: AskArguments<P[T]['payload']>
  ) => Promise<AskResult<P[T]['reply']>>;
  /**
   * Sends a message at most once, without waiting. It is routed like `ask`, and a failure is
   * logged.
   */
  readonly tell: <T extends keyof P & string>(
    type: T,
    ...rest: AskArguments<P[T]['payload']>
  ) => void;
}

/**
 * The arguments of `ask` and `tell` after the type. The payload is optional if the handler takes
 * none.
 */
export type AskArguments<T> = 0 extends 1 & T
  ? [payload?: T, options?: VirtualAskOptions]
  : [T] extends [void]
    ? [payload?: undefined, options?: VirtualAskOptions]
    : [payload: T, options?: VirtualAskOptions];

/** The handle type of a virtual actor definition, as in `HandleOf<typeof cart>`. */
export type HandleOf<D> =
  D extends VirtualActorDefinition<infer _S, infer H> ? VirtualHandle<ProtocolOf<H>> : never;

/**
 * A node's reply to a message for a virtual actor. `not-here` means that it did not run and another
 * node may have the actor. With `isFull`, this node has the actor, but its mailbox was full.
 */
export type VirtualAnswer =
  | { readonly kind: 'answered'; readonly value?: unknown }
  | { readonly kind: 'not-here'; readonly reason: string; readonly isFull?: true }
  | { readonly kind: 'refused'; readonly error: SkeinError }
  | { readonly kind: 'unknown'; readonly error: SkeinError };

export const notHere = (reason: string): VirtualAnswer => ({ kind: 'not-here', reason });

export const refuseAsPaused = (actor: string): VirtualAnswer => ({
  kind: 'refused',
  error: skeinError('ACTOR_PAUSED', { actor }),
});
