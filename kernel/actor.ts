/**
 * Actor definitions: a type name, a state, and a handler per message type. The protocol of a ref is
 * inferred from the handlers, so a wrong message type, payload or reply does not compile.
 */
import {
  assertKnownOptions,
  type ExitReason,
  type NodeId,
  type SkeinError,
} from '../contracts/index.ts';
import type { ActorContext } from './actor-context.ts';
import type { ActorRef } from './actor-ref.ts';
import { DEFINITION_OPTIONS } from './option-names.ts';

/** Marks a handler's reply as coming later. `ctx.replyLater` and `ctx.forward` return it. */
export class DeferredReply<R> {
  declare readonly reply: R;
}

/**
 * Handles one message in one turn. If it returns a promise, no other message runs until the promise
 * settles. The return value is the reply to an ask, and is ignored for a tell. If it throws, the
 * actor fails and its supervisor decides what happens.
 */
// biome-ignore lint/suspicious/noExplicitAny: each handler declares its own payload
export type Handler<S> = (state: S, payload: any, ctx: ActorContext) => unknown;
/** An actor's handlers, by message type. */
export type Handlers<S> = { readonly [type: string]: Handler<S> };

type Reply<R> =
  Awaited<R> extends DeferredReply<infer L> ? L : Exclude<Awaited<R>, DeferredReply<unknown>>;

/** Infers an actor's protocol from its handlers. */
export type ProtocolOf<H> = {
  [T in keyof H & string]: H[T] extends (...args: infer Args) => infer R
    ? { payload: Args extends [unknown, infer P, ...unknown[]] ? P : void; reply: Reply<R> }
    : never;
};

/**
 * What happens when a message arrives at a full mailbox. `refuse` rejects it, `drop-oldest`
 * discards the oldest message, and `block-sender` applies backpressure by delaying the sending
 * actor's next turn.
 */
export type OverflowPolicy = 'refuse' | 'drop-oldest' | 'block-sender';

/** The size of an actor's mailbox, and what happens when it is full. */
export interface MailboxOptions {
  /** The maximum number of waiting messages; default 1,000. */
  readonly capacity?: number;
  /** Default `refuse`. */
  readonly overflow?: OverflowPolicy;
}

/** Describes the failure or termination of a child actor. */
export interface ChildExit {
  readonly child: ActorRef;
  readonly reason: ExitReason;
  /** True if the child escalated a failure that it could not handle, instead of failing itself. */
  readonly escalated: boolean;
}

/**
 * Handlers for lifecycle and supervision events. Signals bypass the mailbox, so a full mailbox
 * cannot delay them.
 */
export interface Signals<S> {
  /** Called when a watched actor has stopped. */
  readonly terminated?: (
    state: S,
    end: { readonly ref: ActorRef; readonly reason: ExitReason },
    ctx: ActorContext,
  ) => void;
  /**
   * Called when a child fails. The child stays suspended until this actor resumes, restarts or
   * stops it, or escalates. Default: stop it.
   */
  readonly childFailed?: (state: S, exit: ChildExit, ctx: ActorContext) => void;
  /** Called when a child has stopped. */
  readonly childStopped?: (state: S, exit: ChildExit, ctx: ActorContext) => void;
  /** Called before a restart discards the state. */
  readonly restarting?: (state: S, reason: ExitReason, ctx: ActorContext) => void;
  /** Called after the last message, once all children have stopped. */
  readonly stopped?: (state: S, reason: ExitReason, ctx: ActorContext) => void | Promise<void>;
  /**
   * Called before passivation. The return value becomes `ctx.snapshot` when the actor is
   * reactivated.
   */
  readonly passivated?: (state: S, ctx: ActorContext) => unknown;
}

/** A tell or ask that arrived from another node. The link proves `node`; `type` and `payload` are unchecked. */
export interface RemoteMessage {
  readonly node: NodeId;
  readonly type: string;
  readonly payload: unknown;
}

/** Defines an actor: its initial state and its message handlers. Create one with `defineActor`. */
export interface ActorDefinition<S, A, H extends Handlers<S>> {
  /** The actor type, such as `order`. It appears in traces, metrics and logs. */
  readonly kind: string;
  /**
   * Creates the state, at the start and after each restart. Annotate both parameters (`ctx:
   * ActorContext`), because the state type of the handlers is inferred from this function.
   */
  readonly initial: (args: A, ctx: ActorContext) => S | Promise<S>;
  /** The handler of each message type. */
  readonly receive: H;
  /**
   * Alternative sets of handlers. `ctx.become(name)` switches to one, and `ctx.become('receive')`
   * switches back.
   */
  readonly behaviours?: Readonly<Record<string, Partial<Handlers<S>>>>;
  /** Handlers for lifecycle and supervision events. */
  readonly signals?: Signals<S>;
  /**
   * Runs before the handler of each message from another node. Returning an error refuses the message: it is logged, an ask
   * ends `not-delivered`, and a tell becomes a dead letter. By default every message is accepted.
   */
  readonly refuseRemote?: (
    state: S,
    message: RemoteMessage,
    ctx: ActorContext,
  ) => SkeinError | undefined;
  /** Replaces the error that ends an ask whose handler threw. The supervisor still receives the original. */
  readonly errorForAsker?: (error: SkeinError<'ACTOR_FAILED'>) => SkeinError;
  /** The capacity and overflow policy of the mailbox. */
  readonly mailbox?: MailboxOptions;
  /**
   * Passivates the actor after this long without a message: its state is released, and the next
   * message calls `initial` again. Default: never.
   */
  readonly passivateAfterIdleMs?: number;
}

/** An actor definition of any type. */
// biome-ignore lint/suspicious/noExplicitAny: the kernel runs definitions of every type
export type AnyDefinition = ActorDefinition<any, any, any>;
/** The type of a ref to an actor with definition `D`. */
export type RefOf<D> =
  D extends ActorDefinition<infer _S, infer _A, infer H> ? ActorRef<ProtocolOf<H>> : never;

/**
 * Defines an actor. It returns its argument, with the types of the state and protocol inferred. An
 * actor handles one message at a time, so handlers can change the state without locks. The state is
 * held in memory only.
 * @throws SkeinException with ARGUMENT_INVALID for an unknown option
 * @example
 * const counter = defineActor({
 *   kind: 'counter',
 *   initial: (args: { start: number }, _ctx: ActorContext) => ({ count: args.start }),
 *   receive: {
 *     add: (state, amount: number) => (state.count += amount),
 *   },
 * });
 */
export function defineActor<S, A, H extends Handlers<S>>(
  definition: ActorDefinition<S, A, H>,
): ActorDefinition<S, A, H> {
  assertKnownOptions('defineActor', DEFINITION_OPTIONS, definition);
  return definition;
}

/**
 * Thrown by an actor to fail with a specific `ExitReason`, such as a lost thread or a dead sandbox
 * host.
 */
export class ActorExit extends Error {
  readonly reason: ExitReason;
  constructor(reason: ExitReason, message: string) {
    super(message);
    this.name = 'ActorExit';
    this.reason = reason;
  }
}
