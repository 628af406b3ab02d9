/**
 * One activation of a virtual actor: a kernel actor that commits its state at the end of each turn.
 * A turn that changed nothing is answered without a write. If a write definitely failed, the state
 * is rolled back. If its outcome is unknown, the activation ends, because the stored state is then
 * unknown too.
 */

import {
  failure,
  LIMITS,
  type Log,
  type Ports,
  plainCopy,
  type Result,
  reasonOf,
  type SkeinError,
  SkeinException,
  skeinError,
  success,
  type TimerHandle,
} from '../../contracts/index.ts';
import {
  type ActorContext,
  type ActorDefinition,
  type ActorRef,
  type ActorSystem,
  defineActor,
  displayAs,
  type Handlers,
} from '../../kernel/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import type { Hold } from '../ownership/activation.ts';
import { snapshotActorState } from './actor-record.ts';
import type { ActorCounters } from './actor-statistics.ts';
import type { ActorStore, Written } from './actor-store.ts';
import { Backlog, type Ticket } from './backlog.ts';
import { type ActorData, Commits } from './commits.ts';
import type { ReminderIndex } from './reminder-index.ts';
import { ReminderTimer } from './reminder-timer.ts';
import { earliest, firingOf, type Reminder, withoutFired } from './reminders.ts';
import { Turn } from './turn.ts';
import {
  type AnyVirtualDefinition,
  notHere,
  type VirtualAnswer,
  type VirtualContext,
  type VirtualHandlers,
} from './virtual-actor.ts';

export interface LiveOptions {
  readonly system: ActorSystem;
  readonly ports: Ports;
  readonly log: Log;
  readonly definition: AnyVirtualDefinition;
  /** Created once per actor type by `liveDefinition`. */
  readonly kernelDefinition: ActorDefinition<LiveActor, LiveActor, Handlers<LiveActor>>;
  readonly counters: ActorCounters;
  readonly key: string;
  readonly address: string;
  readonly hold: Hold;
  readonly store: ActorStore;
  readonly due: ReminderIndex;
  /** Called once when the key should be released, because the actor is idle or cannot continue. */
  readonly onEnd: (reason: string) => void;
}

type Handle = (state: unknown, turn: VirtualContext) => unknown;
/** A turn whose handler has returned. The wrapper lets the next turn start before `answer` settles. */
type Handled = { readonly answer: Promise<VirtualAnswer> };

const PASSIVATE_AFTER_IDLE_MS = 60_000;
const DUE = '$due';

/**
 * Builds the kernel definition of an actor type. It has the same message types, each handled in a
 * durable turn.
 */
export function liveDefinition(
  definition: AnyVirtualDefinition,
): ActorDefinition<LiveActor, LiveActor, Handlers<LiveActor>> {
  const handlers = Object.entries(definition.receive as VirtualHandlers<unknown>).map(
    ([type, handler]) =>
      [
        type,
        (live: LiveActor, ticket: Ticket, ctx: ActorContext) =>
          live.receive(ticket, (state, turn) => handler(state, ticket.payload, turn), ctx),
      ] as const,
  );
  const { mailboxCapacity: capacity } = definition;
  return defineActor({
    kind: definition.kind,
    initial: (live: LiveActor) => live,
    receive: {
      ...Object.fromEntries(handlers),
      [DUE]: (live: LiveActor, _: unknown, ctx: ActorContext) => live.fireDue(ctx),
    } as Handlers<LiveActor>,
    signals: { stopped: (live) => live.stopped() },
    ...(capacity === undefined ? {} : { mailbox: { capacity } }),
  });
}

export class LiveActor {
  readonly ref: ActorRef;
  readonly backlog: Backlog;
  readonly #options: LiveOptions;
  readonly #ended = Promise.withResolvers<void>();
  readonly #commits: Commits;
  readonly #reminderTimer: ReminderTimer;
  #state: unknown;
  #isOver = false;
  #isDeactivating = false;
  #isInTurn = false;
  #lastActiveMs: number;
  #idle: TimerHandle | undefined;

  /** Starts the activation. Fails with VIRTUAL_STATE_INVALID. */
  static start(options: LiveOptions): Result<LiveActor> {
    const { definition, key, address, store } = options;
    const { state = definition.initial(key), reminders } = store.record;
    const snapshot = snapshotActorState(address, state, reminders);
    if (!snapshot.ok) return snapshot;
    return success(new LiveActor(options, { snapshot: snapshot.value, reminders }));
  }

  private constructor(options: LiveOptions, stored: ActorData) {
    const { system, ports, kernelDefinition, address } = options;
    this.#options = options;
    this.backlog = new Backlog(ports.clock);
    this.#commits = new Commits(stored, {
      write: (data, before) => this.#write(data, before),
      onWritten: ({ ok }) => {
        if (!ok && !this.#isInTurn) this.#restore();
        this.#reminderTimer.schedule();
      },
    });
    this.#reminderTimer = new ReminderTimer({
      ports,
      reminders: () => this.#commits.latest.reminders,
      notify: () => system.tell(this.ref, DUE).kind === 'accepted',
    });
    this.#restore();
    this.#lastActiveMs = ports.clock.monotonicMs();
    this.ref = treeOf(system).spawn('activations', kernelDefinition, this);
    displayAs(this.ref, address);
    this.#watchIdle();
    this.#reminderTimer.schedule();
  }

  get address(): string {
    return this.#options.address;
  }

  /** Whether the activation accepts messages. If not, they must be routed elsewhere. */
  get isOpen(): boolean {
    return !this.#isOver && !this.#isDeactivating && this.#options.hold.isHeld();
  }

  /** Whether a message is waiting, being handled or being committed. */
  get isBusy(): boolean {
    return this.#isInTurn || this.backlog.size > 0 || this.#commits.isWriting;
  }

  /** Starts deactivation. Messages already in the mailbox are still processed. */
  deactivate(reason: string): void {
    if (this.#isDeactivating) return;
    this.#stopTimers();
    this.#options.onEnd(reason);
  }

  /**
   * Drains the mailbox for up to `drainMs` while the lease lasts. Resolves when the activation no
   * longer acts.
   */
  async stop(drainMs: number): Promise<void> {
    const { system, ports } = this.#options;
    this.#stopTimers();
    const reason = { kind: 'normal' } as const;
    system.signal(this.ref, { kind: 'stop', mode: 'drain', reason });
    const timeUp = ports.timers.after(drainMs, () => this.#ended.resolve());
    await this.#ended.promise;
    timeUp.cancel();
    this.#isOver = true;
    system.signal(this.ref, { kind: 'stop', mode: 'now', reason });
  }

  // --- called by the kernel actor

  /** Handles a message. Its sender gets the answer once the turn is durable. */
  async receive(ticket: Ticket, handle: Handle, ctx: ActorContext): Promise<unknown> {
    const { definition, ports } = this.#options;
    if (!this.backlog.take(ticket)) return notHere('the message was refused');
    const startMs = ports.clock.monotonicMs();
    const { answer } = await this.#run(ticket.type, handle, ctx);
    const reply = definition.pipelined ? ctx.replyLater(answer) : await answer;
    this.backlog.afterTurn(ticket.type, ports.clock.monotonicMs() - startMs);
    return reply;
  }

  /** Fires the earliest reminder if it is due. */
  async fireDue(ctx: ActorContext): Promise<void> {
    const { definition, ports, log, address: actor } = this.#options;
    // The reminder may be a change that is about to be rolled back.
    await this.#commits.settled();
    const nowMs = ports.clock.wallMs();
    const reminder = this.#reminderTimer.takeDue(nowMs);
    if (!reminder) return this.#reminderTimer.schedule();
    const { name } = reminder;
    const handler = definition.reminders?.[name] ?? definition.otherReminder;
    if (!handler) log.warn('reminder has no handler; dropping it', { actor, name });
    const handle: Handle = (state, turn) => handler?.(state as never, firingOf(reminder), turn);
    const answer = await (await this.#run(name, handle, ctx, { reminder, nowMs })).answer;
    if (answer.kind === 'answered') this.#reminderTimer.succeeded(name);
    else {
      const why = 'error' in answer ? answer.error.message : answer.kind;
      const delayMs = this.#reminderTimer.failed(name);
      log.warn('reminder failed; will retry', { actor, name, delayMs, why });
    }
    this.#reminderTimer.schedule();
  }

  stopped(): void {
    const end = (): void => {
      this.#ended.resolve();
      this.#end('the actor stopped');
    };
    if (this.#commits.isWriting) void this.#commits.settled().then(end);
    else end();
  }

  // --- internals

  async #run(
    type: string,
    handle: Handle,
    ctx: ActorContext,
    fired?: { readonly reminder: Reminder; readonly nowMs: number },
  ): Promise<Handled> {
    const { hold, ports, key, address, counters } = this.#options;
    if (this.#isOver || !hold.isHeld())
      return { answer: Promise.resolve(notHere("the actor's lease has ended")) };
    const { clock, random } = ports;
    const { trace, log } = ctx;
    const commits = this.#commits;
    const { latest, failure: earlierFailure } = commits;
    const durable = commits.settled();
    const turn = new Turn(
      { key, address, hold, clock, random, log, trace, durable, fired: fired?.reminder },
      fired ? withoutFired(latest.reminders, fired.reminder, fired.nowMs) : latest.reminders,
    );
    const startMs = clock.monotonicMs();
    let committed: Promise<Result<void>>;
    let value: unknown;
    this.#isInTurn = true;
    try {
      const reply = plainCopy(await this.#withTurnTimeout(handle(this.#state, turn.context)));
      if (!reply.ok)
        throw new TypeError(`the reply is not JSON data: found ${reply.mismatch.found}`);
      ({ value } = reply);
      turn.end();
      if (turn.wantsErasure) await durable;
      if (commits.failure !== earlierFailure) throwIfFailed(commits.failure);
      if (turn.wantsErasure) throwIfFailed(await this.#erase());
      committed = turn.wantsErasure ? durable : this.#commit(turn.reminders);
    } catch (thrown) {
      turn.end();
      this.#restore();
      const error = this.#errorIn(thrown, type);
      // An error can reveal the state that the handler saw, so it waits like any reply.
      committed = durable.then((earlier) => (earlier.ok ? { ok: false, error } : earlier));
    }
    this.#isInTurn = false;
    const answer = committed.then((result): VirtualAnswer => {
      this.#lastActiveMs = clock.monotonicMs();
      counters.turnEnded(result.ok, this.#lastActiveMs - startMs);
      if (!result.ok) return { kind: 'unknown', error: result.error };
      for (const send of turn.outbox) send();
      if (turn.wantsPassivation) this.deactivate('the actor requested passivation');
      return { kind: 'answered', value };
    });
    return { answer };
  }

  /** @throws SkeinException with VIRTUAL_STATE_INVALID or LEASE_LOST */
  #commit(reminders: readonly Reminder[]): Promise<Result<void>> {
    const snapshot = snapshotActorState(this.#options.address, this.#state, reminders);
    if (!snapshot.ok) throw new SkeinException(snapshot.error);
    throwIfFailed(this.#checkHeld());
    return this.#commits.add({ snapshot: snapshot.value, reminders });
  }

  async #write({ snapshot, reminders }: ActorData, before: ActorData): Promise<Result<void>> {
    const { store, due } = this.#options;
    const firstMs = earliest(reminders)?.dueAtMs;
    if (firstMs !== undefined) {
      const beforeMs = earliest(before.reminders)?.dueAtMs ?? firstMs;
      const indexed = await due.notAfter(Math.min(firstMs, beforeMs));
      if (!indexed.ok) return indexed;
    }
    const held = this.#checkHeld();
    if (!held.ok) return held;
    const written = await store.write({ state: snapshot.state, reminders });
    if (!written.ok) return this.#notWritten(written);
    await due.settle(firstMs);
    return written;
  }

  async #erase(): Promise<Result<void>> {
    const held = this.#checkHeld();
    if (!held.ok) return held;
    const { store, due } = this.#options;
    const erased = await store.erase();
    if (!erased.ok) return this.#notWritten(erased);
    await due.settle(undefined);
    this.#end('the actor was erased');
    return erased;
  }

  #notWritten(failed: Written & { readonly ok: false }): Result<never> {
    if (!failed.isCertain) this.#end(failed.error.message);
    return failed;
  }

  #checkHeld(): Result<void> {
    const { hold, address: key } = this.#options;
    if (!this.#isOver && hold.isHeld()) return success(undefined);
    this.#end('the lease expired during a turn');
    return failure('LEASE_LOST', { key, reason: 'the lease expired during a turn' });
  }

  #restore(): void {
    [this.#state] = JSON.parse(this.#commits.latest.snapshot.text) as [unknown];
  }

  #errorIn(thrown: unknown, type: string): SkeinError {
    if (thrown instanceof SkeinException) return thrown.error;
    const { address: actor } = this.#options;
    return skeinError('ACTOR_FAILED', { actor, type, reason: reasonOf(thrown) });
  }

  /** Applies the turn timeout. A turn that never ended would hold the key forever. */
  async #withTurnTimeout(result: unknown): Promise<unknown> {
    if (!(result instanceof Promise)) return result;
    const { ports } = this.#options;
    const { promise, reject } = Promise.withResolvers<never>();
    const timer = ports.timers.after(LIMITS.virtualTurnMs, () => {
      this.#end('a turn timed out');
      reject(new Error(`the turn took more than ${LIMITS.virtualTurnMs} ms`));
    });
    try {
      return await Promise.race([result, promise]);
    } finally {
      timer.cancel();
    }
  }

  #end(reason: string): void {
    this.#isOver = true;
    this.deactivate(reason);
  }

  #watchIdle(): void {
    const { ports, definition } = this.#options;
    const idleMs = definition.passivateAfterIdleMs ?? PASSIVATE_AFTER_IDLE_MS;
    const leftMs = this.#lastActiveMs + idleMs - ports.clock.monotonicMs();
    if (leftMs <= 0 && !this.isBusy) return this.deactivate('the actor was idle');
    this.#idle = ports.timers.after(leftMs > 0 ? leftMs : idleMs, () => this.#watchIdle());
  }

  #stopTimers(): void {
    this.#isDeactivating = true;
    this.#idle?.cancel();
    this.#reminderTimer.close();
  }
}

function throwIfFailed(result: Result<void> | undefined): void {
  if (result?.ok === false) throw new SkeinException(result.error);
}
