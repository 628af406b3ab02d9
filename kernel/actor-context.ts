/**
 * The API that a handler uses to send, spawn, watch and change behaviour. Each actor has one
 * context. It refers to the current turn, so messages sent through it carry the turn's deadline and
 * correlation ID. Work that continues after the turn must use `ctx.detached()`.
 */
import {
  assertKnownOptions,
  type Clock,
  type CorrelationId,
  type ExitReason,
  type Log,
  type NodeId,
  newCorrelationId,
  type Random,
  type ThreadName,
  type TraceContext,
  unknownOption,
} from '../contracts/index.ts';
import { type ActorDefinition, DeferredReply, type Handlers, type ProtocolOf } from './actor.ts';
import type { ActorRef, Protocol } from './actor-ref.ts';
import type { ActorSystem } from './actor-system.ts';
import { type AskResult, notDelivered } from './ask.ts';
import type { Cell } from './cell.ts';
import { type ActorModule, RemoteChild } from './children.ts';
import { correlated } from './correlated-log.ts';
import { Envelope, NO_DEADLINE, RemoteAsker } from './envelope.ts';
import { ACTOR_ASK_OPTIONS, SPAWN_ON_OPTIONS, SPAWN_OPTIONS } from './option-names.ts';
import type { SendResult } from './send.ts';

/**
 * The payload argument of a send. It is optional if the handler takes none, and unchecked if the
 * ref's protocol is unknown.
 */
export type Payload<T> = 0 extends 1 & T
  ? // biome-ignore lint/suspicious/noExplicitAny: unknown protocol
    [payload?: any]
  : [T] extends [void]
    ? [payload?: undefined]
    : [payload: T];

/** The options of `ask`. */
export interface AskOptions {
  /**
   * How long to wait for the reply; default 5,000. It is capped by the deadline of the message
   * being handled.
   */
  readonly timeoutMs?: number;
}

/** The options of `spawn`. */
export interface SpawnOptions {
  /** A name that is unique among the siblings. Default: a generated name. */
  readonly name?: string;
}

/** The options of `spawnOn`. */
export interface SpawnOnOptions extends SpawnOptions {
  /** The name of a thread, or `anywhere` to choose the worker threads round-robin. */
  readonly thread: ThreadName | 'anywhere';
}

/**
 * `tell` and `ask` bound to the trace and deadline of one turn. Unlike the context, it stays valid
 * after that turn ends.
 */
export interface Detached {
  readonly trace: TraceContext | undefined;
  readonly tell: <P extends Protocol, T extends keyof P & string>(
    ref: ActorRef<P>,
    type: T,
    ...payload: Payload<P[T]['payload']>
  ) => SendResult;
  readonly ask: <P extends Protocol, T extends keyof P & string>(
    ref: ActorRef<P>,
    type: T,
    payload: P[T]['payload'],
    options?: AskOptions,
  ) => Promise<AskResult<P[T]['reply']>>;
}

/**
 * The context that every handler receives as `ctx`. It sends messages, manages child actors and
 * sets timers on behalf of the actor.
 */
export class ActorContext {
  readonly #cell: Cell;

  /** @internal */
  constructor(cell: Cell) {
    this.#cell = cell;
  }

  /** The ref to this actor. */
  get self(): ActorRef {
    return this.#cell.ref;
  }

  /** The sender of the current message, if an actor sent it. */
  get sender(): ActorRef | undefined {
    return this.#cell.current?.sender;
  }

  /**
   * The node that sent the current ask. The link authenticates it, so unlike `sender` it cannot be
   * forged.
   */
  get askedFrom(): NodeId | undefined {
    const asker = this.#cell.current?.asker;
    return asker instanceof RemoteAsker ? asker.from.node : undefined;
  }

  /**
   * When the sender of the current message stops waiting, on the monotonic clock.
   * @internal
   */
  get deadlineMs(): number | undefined {
    return this.#cell.current?.deadlineMs;
  }

  /** The actor system that hosts this actor. */
  get system(): ActorSystem {
    return this.#cell.system;
  }

  /** Use this clock instead of `Date`, so that the actor also runs on virtual time. */
  get clock(): Clock {
    return this.#cell.system.clock;
  }

  /** Use this instead of `Math.random`, so that a seed reproduces a test. */
  get random(): Random {
    return this.#cell.system.random;
  }

  /**
   * The actor's logger. While a traced message is handled, every line carries its correlation ID.
   */
  get log(): Log {
    const { trace, system } = this.#cell;
    return trace ? correlated(system.log, trace.correlationId) : system.log;
  }

  /** The trace context of the current message, if it has one. */
  get trace(): TraceContext | undefined {
    return this.#cell.trace;
  }

  /**
   * The correlation ID of the current request. One is generated on first access if the message has
   * none.
   */
  get correlationId(): CorrelationId {
    const cell = this.#cell;
    cell.trace ??= {
      correlationId: newCorrelationId(this.random),
      spanId: '0000000000000001',
      sampled: false,
    };
    return cell.trace.correlationId;
  }

  /**
   * The value that `signals.passivated` returned, if the actor was reactivated after passivation.
   */
  get snapshot(): unknown {
    return this.#cell.snapshot;
  }

  /** The refs to the children of this actor, oldest first. */
  get children(): readonly ActorRef[] {
    return this.#cell.children.list().map((child) => child.ref);
  }

  /**
   * Sends a message without waiting for a reply. Delivery is at most once, and a message that cannot
   * be delivered becomes a dead letter.
   * @example
   * ctx.tell(audit, 'record', { order: id });
   */
  tell<P extends Protocol, T extends keyof P & string>(
    ref: ActorRef<P>,
    type: T,
    ...payload: Payload<P[T]['payload']>
  ): SendResult;
  tell(ref: ActorRef, type: string, payload?: unknown): SendResult {
    const cell = this.#cell;
    const { ref: self, trace } = cell;
    return cell.system.deliver(
      new Envelope(ref, self, type, payload, undefined, NO_DEADLINE, trace),
      cell,
    );
  }

  /**
   * Sends a message and resolves with the result. It never rejects. While a handler awaits it, the
   * actor handles no other message, so two actors that await each other deadlock.
   * @example
   * const price = await ctx.ask(store, 'price', 'tea', { timeoutMs: 1_000 });
   * if (price.kind === 'answered') state.total += price.value;
   */
  ask<P extends Protocol, T extends keyof P & string>(
    ref: ActorRef<P>,
    type: T,
    payload: P[T]['payload'],
    options?: AskOptions,
  ): Promise<AskResult<P[T]['reply']>> {
    const { system, ref: sender, trace, current } = this.#cell;
    const unknown = options && unknownOption('ask', ACTOR_ASK_OPTIONS, options);
    if (unknown) return Promise.resolve(notDelivered(unknown.error));
    const timeoutMs = options?.timeoutMs;
    return system.askFrom(ref, type, payload, timeoutMs, sender, current?.deadlineMs, trace);
  }

  /**
   * Forwards the current ask to another actor, which replies directly to the original caller.
   * Return the result from the handler.
   */
  forward<P extends Protocol, T extends keyof P & string>(
    ref: ActorRef<P>,
    type: T,
    ...[payload]: Payload<P[T]['payload']>
  ): DeferredReply<P[T]['reply']> {
    const { current, system, trace } = this.#cell;
    const { sender, asker, deadlineMs } = current ?? {};
    system.deliver(new Envelope(ref, sender, type, payload, asker, deadlineMs, trace), this.#cell);
    return new DeferredReply();
  }

  /**
   * Ends the turn immediately and replies when `reply` resolves, so the actor can handle other
   * messages meanwhile. Return the result from the handler. If `reply` rejects, the caller gets an
   * `unknown` result and the actor does not fail.
   * @example
   * const load = (_state: object, url: string, ctx: ActorContext) =>
   *   ctx.replyLater(fetch(url).then((response) => response.text()));
   */
  replyLater<R>(reply: Promise<R>): DeferredReply<R> {
    const cell = this.#cell;
    const { current, system } = cell;
    if (current) {
      cell.deferredReplies++;
      system.answerLater(current, reply, () => {
        cell.deferredReplies--;
        cell.lastActiveMs = system.clock.monotonicMs();
      });
    }
    return new DeferredReply();
  }

  /**
   * Sends the promise's result to this actor as a message of `type`. A rejection is logged and
   * sends nothing.
   */
  pipeToSelf<T>(promise: Promise<T>, type: string, map: (value: T) => unknown = (v) => v): void {
    const { tell } = this.detached();
    const { ref, system } = this.#cell;
    promise.then(
      (value) => tell(ref, type, map(value)),
      (thrown) =>
        system.log.error('a piped promise was rejected', {
          actor: ref.address,
          thrown: String(thrown),
        }),
    );
  }

  /** Returns `tell` and `ask` for use in callbacks that run after the current turn has ended. */
  detached(): Detached {
    const { system, ref: sender, trace, current } = this.#cell;
    const notAfterMs = current?.deadlineMs;
    return {
      trace,
      tell: (ref, type, ...[payload]) =>
        system.deliver(
          new Envelope(ref, sender, type, payload, undefined, NO_DEADLINE, trace),
          undefined,
        ),
      ask: (ref, type, payload, options) =>
        system.askFrom(ref, type, payload, options?.timeoutMs, sender, notAfterMs, trace),
    };
  }

  /**
   * Starts a child actor on this thread. The child is stopped when this actor stops or restarts.
   * @throws SkeinException with NAME_TAKEN, or ARGUMENT_INVALID for an invalid name
   * @example
   * const child = ctx.spawn(counter, { start: 0 }, { name: 'visits' });
   */
  spawn<S, A, H extends Handlers<S>>(
    definition: ActorDefinition<S, A, H>,
    args: A,
    options: SpawnOptions = {},
  ): ActorRef<ProtocolOf<H>> {
    assertKnownOptions('spawn', SPAWN_OPTIONS, options);
    return this.system.spawnChild(this.#cell, { kind: 'local', definition, args }, options.name);
  }

  /**
   * Starts a child actor on another thread, which imports the definition from its module URL. The
   * ref is usable immediately: messages wait until the actor has started. A failed start is
   * reported to `signals.childFailed`.
   */
  spawnOn<P extends Protocol>(
    module: ActorModule,
    args: unknown,
    options: SpawnOnOptions,
  ): ActorRef<P> {
    assertKnownOptions('spawnOn', SPAWN_ON_OPTIONS, options);
    const origin = { kind: 'module', module, args } as const;
    return this.system.spawnChild(this.#cell, origin, options.name, options.thread);
  }

  /**
   * Stops a child, or by default this actor. With `drain` the actor processes its mailbox first.
   */
  stop(ref: ActorRef = this.self, mode: 'now' | 'drain' = 'now'): void {
    const child = this.#cell.childAt(ref);
    const reason: ExitReason = { kind: 'normal' };
    if (child?.isLost) this.system.reportLostChild(this.#cell, child.ref);
    else this.system.signal(ref, { kind: 'stop', mode, reason });
  }

  /** Restarts a child with a new state. Its ref and mailbox are kept. */
  restartChild(ref: ActorRef, reason: ExitReason = { kind: 'normal' }): void {
    const child = this.#cell.childAt(ref);
    // The restart supersedes a failure of the child that is still waiting for a decision.
    this.#cell.retract(
      (signal) =>
        signal.kind === 'child-failed' && signal.exit.child.incarnation === ref.incarnation,
    );
    if (child instanceof RemoteChild && child.isLost) this.system.respawn(this.#cell, child);
    else if (child) this.system.signal(ref, { kind: 'restart', reason });
  }

  /** Lets a failed child continue with its current state and next message. */
  resumeChild(ref: ActorRef): void {
    if (this.#cell.childAt(ref)) this.system.signal(ref, { kind: 'resume' });
  }

  /**
   * Fails this actor so that its own parent handles the failure. At the root this ends the actor
   * system.
   */
  escalate(reason: ExitReason): void {
    this.#cell.escalate(reason);
  }

  /** Calls `signals.terminated` when `ref` stops. The watch survives restarts of either actor. */
  watch(ref: ActorRef): void {
    this.#cell.watch(ref);
  }

  /** Cancels a `watch`. */
  unwatch(ref: ActorRef): void {
    this.#cell.unwatch(ref);
  }

  /** Switches to the handlers in `behaviours[behaviour]`, or back to `receive`. */
  become(behaviour: string): void {
    this.#cell.become(behaviour);
  }

  /**
   * Defers the current message until `unstashAll`. An ask keeps waiting. A full stash rejects the
   * message with STASH_FULL.
   */
  stash(): void {
    this.#cell.stashCurrent();
  }

  /** Puts all stashed messages back at the front of the mailbox, in their original order. */
  unstashAll(): void {
    this.#cell.unstashAll();
  }

  /**
   * Sends a message to this actor after `delayMs`, with the trace of this turn. It replaces a timer
   * of the same name. Timers are not durable: a stop or restart cancels them.
   */
  after(name: string, delayMs: number, type: string, payload?: unknown): void {
    const { tell } = this.detached();
    this.#cell.timers.once(name, delayMs, () => tell(this.self, type, payload));
  }

  /** Like `after`, but repeats every `periodMs` until it is cancelled. */
  every(name: string, periodMs: number, type: string, payload?: unknown): void {
    const { tell } = this.detached();
    this.#cell.timers.every(name, periodMs, () => tell(this.self, type, payload));
  }

  /** Cancels a timer that `after` or `every` set. */
  cancelTimer(name: string): void {
    this.#cell.timers.cancel(name);
  }
}
