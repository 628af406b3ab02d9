/**
 * The actor system of one thread. It routes messages; `cell.ts` processes them, and `remote.ts`
 * carries them to other threads.
 */
import {
  type Address,
  assertKnownOptions,
  type Clock,
  type ExitReason,
  failure,
  isSafeName,
  LIMITS,
  type Log,
  MAIN_THREAD,
  type NodeId,
  newNodeId,
  type Ports,
  parseAddress,
  type Random,
  type Result,
  reasonOf,
  type SkeinError,
  SkeinException,
  skeinError,
  success,
  type ThreadName,
  type Timers,
  type TraceContext,
  unknownOption,
} from '../contracts/index.ts';
import { inEmptyContext, realPorts } from '../host/index.ts';
import { createLog } from '../telemetry/index.ts';
import type { Peer } from '../transport/index.ts';
import type { ActorDefinition, ChildExit, Handlers, ProtocolOf } from './actor.ts';
import type { AskOptions, Payload, SpawnOptions } from './actor-context.ts';
import { ActorRef, type Protocol } from './actor-ref.ts';
import {
  type AskResult,
  answered,
  notDelivered,
  PendingAsk,
  PendingAsks,
  type Settle,
  unknown,
} from './ask.ts';
import { Cell } from './cell.ts';
import { CellRegistry } from './cell-registry.ts';
import { type ModuleOrigin, type Origin, RemoteChild } from './children.ts';
import { Counters, type SystemCounts } from './counters.ts';
import { DeadLetters } from './dead-letters.ts';
import { Deadlines } from './deadlines.ts';
import { Dispatcher } from './dispatcher.ts';
import { Envelope, NO_DEADLINE } from './envelope.ts';
import { loadActor } from './load-actor.ts';
import { ASK_OPTIONS, SPAWN_OPTIONS, SYSTEM_OPTIONS } from './option-names.ts';
import { Passivation } from './passivation.ts';
import { Remote } from './remote.ts';
import { rootGuardian } from './root-guardian.ts';
import type { SendResult } from './send.ts';
import type { Signal } from './signal.ts';
import * as tracing from './tracing.ts';

/** The identity and dependencies of an actor system. */
export interface SystemOptions {
  /** The node ID in the addresses of the actors. Default: a random one. */
  readonly node?: NodeId;
  /** The clock, timers and randomness. Default: those of the machine. */
  readonly ports?: Ports;
  /** Default: warnings and errors go to stderr. */
  readonly log?: Log;
  /** The name of this thread. Default `main`. */
  readonly thread?: ThreadName;
  /** The incarnation of the thread, from 0. Refs from an earlier one are stale. */
  readonly epoch?: number;
}

/**
 * Why the system ended: `shutdown` if that was requested, or the failure that escalated to the
 * root.
 */
export interface SystemEnd {
  readonly reason: ExitReason;
}

const ROOT = 'root';
const DRAIN_MS = 1_000;
const NO_OPTIONS: AskOptions & { readonly trace?: TraceContext } = {};

/**
 * The resolve function of the newest ask promise. All asks share one executor, which avoids a
 * closure per ask.
 */
let takenResolve: Settle = () => undefined;
const takeResolve = (resolve: (result: AskResult<never>) => void): void => {
  takenResolve = resolve as Settle;
};

const endingSpan =
  (span: Parameters<typeof tracing.endSpan>[0], clock: Clock, settled: Settle): Settle =>
  (result) => {
    tracing.endSpan(span, clock.wallMs(), result.kind === 'answered' ? undefined : result.error);
    settled(result);
  };

/**
 * Hosts the actors of one thread. Code outside any actor uses it to spawn top-level actors and send
 * them messages.
 * @example
 * const system = new ActorSystem();
 * const ref = system.spawn(counter, { start: 0 });
 * system.tell(ref, 'add', 2);
 * const result = await system.ask(ref, 'add', 1);
 * if (result.kind === 'answered') console.log(result.value);
 * await system.shutdown();
 */
export class ActorSystem {
  readonly node: NodeId;
  readonly thread: ThreadName;
  readonly epoch: number;
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly log: Log;
  /** @internal */
  readonly dispatcher: Dispatcher;
  /** The latest messages that could not be delivered. */
  readonly deadLetters = new DeadLetters();
  /** @internal */
  readonly counters = new Counters();
  /** @internal */
  readonly passivation: Passivation;
  /** Resolves when every actor of this system has stopped. */
  readonly terminated: Promise<SystemEnd>;
  /** @internal */
  readonly cells = new CellRegistry();
  readonly #asks: PendingAsks;
  readonly #remote: Remote;
  readonly #root: Cell;
  readonly #extensions = new Map<
    string,
    { readonly value: unknown; readonly close: () => Promise<void> }
  >();
  #lastIncarnation: number;
  #isStopping = false;
  #hasEnded = false;
  #end: (end: SystemEnd) => void = () => undefined;

  constructor(options: SystemOptions = {}) {
    assertKnownOptions('ActorSystem', SYSTEM_OPTIONS, options);
    const { clock, timers, random } = options.ports ?? realPorts;
    this.node = options.node ?? newNodeId(random);
    this.thread = options.thread ?? MAIN_THREAD;
    this.clock = clock;
    this.timers = timers;
    this.random = random;
    this.log = options.log ?? createLog({ level: 'warn', format: 'plain', clock, bindings: {} });
    this.epoch = options.epoch ?? 0;
    this.#lastIncarnation = this.epoch * 2 ** 32;
    this.#remote = new Remote(this);
    this.dispatcher = new Dispatcher(this.clock, this.timers, () => this.#remote.flush());
    this.#asks = new PendingAsks(new Deadlines(this.clock, this.timers));
    this.passivation = new Passivation(this.clock, this.timers);
    ({ promise: this.terminated, resolve: this.#end } = Promise.withResolvers<SystemEnd>());
    const root = new ActorRef(this.node, this.thread, ROOT, ++this.#lastIncarnation);
    this.#root = new Cell(this, root, undefined, rootGuardian, undefined);
    this.cells.add(this.#root);
    this.#root.start(rootGuardian);
  }

  /**
   * Starts a top-level actor. It is stopped if it fails, so put it under a supervisor if it should
   * restart.
   * @throws SkeinException with NAME_TAKEN, ARGUMENT_INVALID or SYSTEM_STOPPING
   */
  spawn<S, A, H extends Handlers<S>>(
    definition: ActorDefinition<S, A, H>,
    args: A,
    options: SpawnOptions = {},
  ): ActorRef<ProtocolOf<H>> {
    assertKnownOptions('spawn', SPAWN_OPTIONS, options);
    return this.spawnChild(this.#root, { kind: 'local', definition, args }, options.name);
  }

  /** Sends a message from outside any actor, without waiting for a reply. Delivery is at most once. */
  tell<P extends Protocol, T extends keyof P & string>(
    ref: ActorRef<P>,
    type: T,
    ...payload: Payload<P[T]['payload']>
  ): SendResult;
  tell(ref: ActorRef, type: string, payload?: unknown): SendResult {
    if (this.#isStopping) {
      return { kind: 'refused', error: skeinError('SYSTEM_STOPPING', { thread: this.thread }) };
    }
    const result = this.deliver(
      new Envelope(ref, undefined, type, payload, undefined, NO_DEADLINE, undefined),
      undefined,
    );
    if (ref.thread !== this.thread || ref.node !== this.node) this.#remote.flushSoon();
    return result;
  }

  /**
   * Sends a message from outside any actor and resolves with the result. It never rejects: check
   * `kind` to tell a reply from a failure. The default timeout is 5 seconds.
   */
  ask<P extends Protocol, T extends keyof P & string>(
    ref: ActorRef<P>,
    type: T,
    payload: P[T]['payload'],
    options?: AskOptions & { readonly trace?: TraceContext },
  ): Promise<AskResult<P[T]['reply']>> {
    if (this.#isStopping) {
      const error = skeinError('SYSTEM_STOPPING', { thread: this.thread });
      return Promise.resolve(notDelivered(error));
    }
    const unknown = options && unknownOption('ask', ASK_OPTIONS, options);
    if (unknown) return Promise.resolve(notDelivered(unknown.error));
    const { timeoutMs, trace } = options ?? NO_OPTIONS;
    const result = this.askFrom(ref, type, payload, timeoutMs, undefined, NO_DEADLINE, trace);
    if (ref.thread !== this.thread || ref.node !== this.node) this.#remote.flushSoon();
    return result;
  }

  /**
   * Returns a ref to whichever actor is at `address` when a message arrives. It does not check that
   * one exists.
   */
  refAt(address: string): Result<ActorRef, 'ADDRESS_INVALID'> {
    const parsed = parseAddress(address);
    if (!parsed.ok) return parsed;
    const { node, thread, path }: Address = parsed.value;
    return success(new ActorRef(node, thread, path, 0));
  }

  /**
   * Makes the named actor at `path` reachable as `root/<name>` too, so that its address does not depend on its place in the tree.
   * @throws NAME_TAKEN, ARGUMENT_INVALID as a `SkeinException`.
   */
  register(name: string, path: string): ActorRef {
    this.#checkName(this.#root, name);
    this.cells.alias(`${ROOT}/${name}`, path);
    return new ActorRef(this.node, this.thread, `${ROOT}/${name}`, 0);
  }

  /**
   * Resends a dead letter to the actor that is now at its address. Returns undefined if the ID is
   * not in the list.
   */
  resend(deadLetterId: number): SendResult | undefined {
    const dead = this.deadLetters.withdraw(deadLetterId);
    if (!dead) return undefined;
    const { node, thread, path } = dead.target;
    const target = new ActorRef(node, thread, path, 0);
    const { sender, type, payload, trace } = dead;
    const envelope = new Envelope(target, sender, type, payload, undefined, NO_DEADLINE, trace);
    // Resending must not turn a message from another node into a local one.
    envelope.fromNode = dead.fromNode;
    return this.deliver(envelope, undefined);
  }

  /**
   * Stops all actors: the youngest top-level actor first, each with its children before the next.
   * Actors may process their mailboxes for up to `drainMs` in total, by default 1,000. Messages
   * that remain become dead letters.
   */
  async shutdown(options: { readonly drainMs?: number } = {}): Promise<SystemEnd> {
    if (!this.#isStopping) {
      this.#isStopping = true;
      this.#root.signal({ kind: 'stop', mode: 'drain', reason: { kind: 'shutdown' } });
      this.timers.after(options.drainMs ?? DRAIN_MS, () => this.#killAll({ kind: 'shutdown' }));
    }
    return this.terminated;
  }

  /**
   * Returns a resource that the actors of this thread share. It is created on first use and closed
   * at shutdown.
   */
  extension<T>(
    key: string,
    create: () => { readonly value: T; readonly close: () => Promise<void> },
  ): T {
    let found = this.#extensions.get(key);
    if (!found) {
      found = create();
      this.#extensions.set(key, found);
    }
    return found.value as T;
  }

  /** True once a shutdown has started or a failure has reached the root. */
  get isStopping(): boolean {
    return this.#isStopping;
  }

  /** The number of live actors on this thread. */
  get actorCount(): number {
    return this.cells.size;
  }

  /** The number of asks that are waiting for a reply. */
  get pendingAsks(): number {
    return this.#asks.size;
  }

  /** Returns the statistics of this system. */
  counts(): SystemCounts {
    const { actorCount: actors, pendingAsks } = this;
    return { actors, pendingAsks, deadLetters: this.deadLetters.total, ...this.counters };
  }

  // Threads and nodes.

  /** @internal */
  get remote(): Remote {
    return this.#remote;
  }

  /**
   * Handles the loss of a thread: notifies local parents and watchers of its actors, and ends
   * pending asks to it as `unknown`.
   * @internal
   */
  threadLost(
    thread: ThreadName,
    reason: ExitReason & { readonly kind: 'thread' },
    text: string,
  ): void {
    this.#remote.disconnect(thread, text);
    this.#notifyLost(
      { node: this.node, thread },
      skeinError('THREAD_LOST', { thread, reason: text }),
      reason,
    );
  }

  /**
   * Handles the loss of the link to a thread of another node. Pending asks to it end as `unknown`.
   * @internal
   */
  peerLost(peer: Peer, why: string): void {
    const error = skeinError('PEER_LOST', { peer: `${peer.node}/${peer.thread}`, reason: why });
    this.#notifyLost(peer, error, { kind: 'failed', error });
  }

  #notifyLost({ node, thread }: Peer, error: SkeinError, reason: ExitReason): void {
    this.#asks.settleThread(node, thread, error);
    const signal = { kind: 'thread-lost', node, thread, reason } as const;
    for (const cell of this.cells.list()) cell.signal(signal);
  }

  /**
   * Starts an actor for a parent on another thread.
   * @internal
   */
  spawnFor(parent: ActorRef, child: ActorRef, origin: ModuleOrigin): void {
    const taken = this.cells.find(child.path);
    if (taken && taken.lifecycle !== 'stopped') taken.kill({ kind: 'normal' });
    const cell = new Cell(this, child, parent, undefined, origin.args);
    this.cells.add(cell);
    inEmptyContext(() => cell.start(() => loadActor(origin.module)));
  }

  /** @internal */
  get asks(): PendingAsks {
    return this.#asks;
  }

  // Methods for cells and contexts.

  /** @internal */
  deliver(envelope: Envelope, sender: Cell | undefined): SendResult {
    const known = envelope.target.cell;
    if (known !== undefined && known.system === this && known.lifecycle !== 'stopped')
      return known.deliver(envelope, sender);
    return this.#route(envelope, sender);
  }

  /** Separate from `deliver`, which is then small enough for V8 to inline. */
  #route(envelope: Envelope, sender: Cell | undefined): SendResult {
    const { target } = envelope;
    if (target.thread !== this.thread || target.node !== this.node) {
      return this.#remote.send(envelope);
    }
    const cell = this.#resolve(target);
    if (cell) return cell.deliver(envelope, sender);
    const error = this.#missingActorError(target);
    this.undelivered(envelope, error);
    return { kind: 'refused', error };
  }

  /**
   * `notAfterMs` is the deadline of the message being handled, which caps the deadline of this ask.
   * @internal
   */
  askFrom(
    ref: ActorRef,
    type: string,
    payload: unknown,
    timeoutMs: number | undefined,
    sender: ActorRef | undefined,
    notAfterMs: number | undefined,
    parent: TraceContext | undefined,
  ): Promise<AskResult<never>> {
    if (this.#asks.isFull) {
      const reason = `thread ${this.thread} has reached its limit of ${LIMITS.pendingAsks} pending asks`;
      return Promise.resolve(notDelivered(skeinError('OVERLOADED', { reason })));
    }
    const nowMs = this.clock.monotonicMs();
    const wantedMs = timeoutMs ?? LIMITS.askTimeoutMs;
    const lastMs = notAfterMs === undefined ? wantedMs : Math.min(wantedMs, notAfterMs - nowMs);
    const promise = new Promise<AskResult<never>>(takeResolve);
    let settled = takenResolve;
    let trace = parent;
    if (parent?.sampled) {
      const span = tracing.startAsk(parent, ref, type, this.clock.wallMs());
      trace = tracing.traceOf(span);
      settled = endingSpan(span, this.clock, settled);
    }
    const ask = this.#asks.open(ref, lastMs, nowMs, settled, sender);
    this.deliver(new Envelope(ref, sender, type, payload, ask, nowMs + lastMs, trace), undefined);
    return promise;
  }

  /** @internal */
  answer({ asker, target, type }: Envelope, result: AskResult<unknown>): void {
    if (asker instanceof PendingAsk) this.#asks.settle(asker, result);
    else if (asker) this.#remote.answer(asker, result, target, type);
  }

  /** @internal */
  answerLater(envelope: Envelope, reply: Promise<unknown>, answering?: () => void): void {
    reply.then(
      (value) => {
        answering?.();
        this.answer(envelope, answered(value));
        this.#remote.flushSoon();
      },
      (thrown) => {
        answering?.();
        const facts = {
          actor: envelope.target.address,
          type: envelope.type,
          reason: reasonOf(thrown),
        };
        this.answer(envelope, unknown(skeinError('ACTOR_FAILED', facts)));
        this.#remote.flushSoon();
      },
    );
  }

  /**
   * Reports a message that will not be processed: an ask fails, and a tell becomes a dead letter.
   * @internal
   */
  undelivered(envelope: Envelope, error: SkeinError): void {
    this.counters.undelivered++;
    if (envelope.asker) return this.answer(envelope, notDelivered(error));
    const letter = this.deadLetters.record(envelope, error, this.clock.wallMs());
    this.log.debug('dead letter', { ...letter, reason: error.code });
  }

  /** @internal */
  signal(ref: ActorRef, signal: Signal): void {
    if (ref.thread !== this.thread || ref.node !== this.node)
      return this.#remote.signal(ref, signal);
    const cell = this.#resolve(ref);
    if (cell) return cell.signal(signal);
    if (signal.kind !== 'watch') return;
    const reason: ExitReason = { kind: 'failed', error: this.#missingActorError(ref) };
    this.signal(signal.watcher, { kind: 'terminated', ref, reason });
  }

  /** @internal */
  spawnChild(
    parent: Cell,
    origin: Origin,
    name?: string,
    thread: ThreadName | 'anywhere' = this.thread,
  ): ActorRef {
    if (this.#isStopping) throw refused('SYSTEM_STOPPING', { thread: this.thread });
    const chosen = thread === 'anywhere' ? this.#remote.nextThread() : thread;
    if (name !== undefined) this.#checkName(parent, name);
    const ref = new ActorRef(this.node, chosen, name, ++this.#lastIncarnation, parent.ref);
    if (chosen === this.thread) this.#startLocal(parent, ref, origin);
    else this.#startRemote(parent, ref, origin);
    return ref;
  }

  /**
   * Restarts a child whose thread was lost, as soon as the thread is back.
   * @internal
   */
  respawn(parent: Cell, child: RemoteChild): void {
    this.#remote.whenConnected(child.ref.thread, () => {
      if (!child.isLost || !parent.children.find(child.ref)) return;
      child.isLost = false;
      this.#remote.spawn(parent.ref, child.ref, child.origin);
    });
  }

  /** @internal */
  reportLostChild(parent: Cell, child: ActorRef): void {
    const exit: ChildExit = { child, reason: { kind: 'normal' }, escalated: false };
    parent.signal({ kind: 'child-stopped', exit });
  }

  /** @internal */
  forget(cell: Cell): void {
    this.cells.remove(cell);
    if (cell.definition?.passivateAfterIdleMs) this.passivation.remove(cell);
  }

  /** @internal */
  rootFailed(reason: ExitReason): void {
    this.#isStopping = true;
    this.#killAll(reason);
  }

  /** @internal */
  rootStopped(reason: ExitReason): void {
    void this.#finish(reason);
  }

  /** @internal */
  logExit(message: string, exit: ChildExit): void {
    const { kind } = exit.reason;
    const error = exit.reason.kind === 'failed' ? exit.reason.error : undefined;
    this.log.warn(message, { actor: exit.child.address, reason: kind, error });
  }

  #startLocal(parent: Cell, ref: ActorRef, origin: Origin): void {
    const definition = origin.kind === 'local' ? origin.definition : undefined;
    const cell = new Cell(this, ref, parent.ref, definition, origin.args);
    ref.cell = cell;
    parent.children.add(cell);
    this.cells.add(cell);
    cell.start(origin.kind === 'local' ? origin.definition : () => loadActor(origin.module));
  }

  #startRemote(parent: Cell, ref: ActorRef, origin: Origin): void {
    if (origin.kind !== 'module') {
      throw refused('ARGUMENT_INVALID', {
        argument: 'thread',
        found: ref.thread,
        expected: `${this.thread}; to spawn an actor on another thread, give its module`,
      });
    }
    parent.publish();
    parent.children.add(new RemoteChild(ref, origin));
    this.#remote.spawn(parent.ref, ref, origin);
  }

  #checkName(parent: Cell, name: string): void {
    if (!isSafeName(name)) {
      const found = JSON.stringify(name).slice(0, 100);
      const expected = 'at most 64 letters, digits, ".", "_" and "-"';
      throw refused('ARGUMENT_INVALID', { argument: 'name', found, expected });
    }
    const isRegistered = parent === this.#root && this.cells.isAlias(`${ROOT}/${name}`);
    if (isRegistered || parent.children.has(name)) {
      throw refused('NAME_TAKEN', { actor: `${parent.ref.address}/${name}` });
    }
  }

  #resolve(ref: ActorRef): Cell | undefined {
    const found = this.#find(ref);
    return found || ref.incarnation === 0 || !this.#remote.pull() ? found : this.#find(ref);
  }

  #find(ref: ActorRef): Cell | undefined {
    const known = ref.cell;
    if (known?.system === this && known.lifecycle !== 'stopped') return known;
    const cell = this.cells.find(ref.path);
    if (!cell || (ref.incarnation !== 0 && cell.ref.incarnation !== ref.incarnation))
      return undefined;
    ref.cell = cell;
    return cell;
  }

  #missingActorError(ref: ActorRef): SkeinError {
    const current = this.cells.find(ref.path)?.ref.incarnation;
    if (current === undefined || ref.incarnation === 0) {
      return skeinError('ACTOR_NOT_FOUND', { actor: ref.address });
    }
    return skeinError('STALE_INCARNATION', { actor: ref.address, sent: ref.incarnation, current });
  }

  #killAll(reason: ExitReason): void {
    if (this.#hasEnded) return;
    const cells = [...this.cells.list()].reverse();
    for (const cell of cells) {
      if (cell !== this.#root) cell.kill(reason);
    }
    this.#root.kill(reason);
  }

  async #finish(reason: ExitReason): Promise<void> {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#isStopping = true;
    this.passivation.close();
    for (const { close } of [...this.#extensions.values()].reverse()) {
      await close().catch((thrown: unknown) =>
        this.log.error('extension failed to close', { reason: reasonOf(thrown) }),
      );
    }
    this.#asks.settleAll(skeinError('SYSTEM_STOPPING', { thread: this.thread }));
    this.#remote.flush();
    this.#remote.close();
    this.#end({ reason });
  }
}

const refused = (...args: Parameters<typeof failure>): SkeinException =>
  new SkeinException(failure(...args).error);
