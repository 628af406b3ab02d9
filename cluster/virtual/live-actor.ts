/**
 * One activation of a virtual actor: a kernel actor that persists its state at the end of each
 * turn. A turn that changed nothing is answered without a write. If a write definitely failed, the
 * state is rolled back. If its outcome is unknown, the activation ends, because the stored state is
 * then unknown too.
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
  type Handlers,
} from '../../kernel/index.ts';
import { treeOf } from '../../supervisor/index.ts';
import type { Hold } from '../ownership/activation.ts';
import { type StateSnapshot, snapshotActorState } from './actor-record.ts';
import type { ActorStore, Written } from './actor-store.ts';
import type { ReminderIndex } from './reminder-index.ts';
import { earliest, type Reminder, withoutFired } from './reminders.ts';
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
  readonly key: string;
  readonly address: string;
  readonly hold: Hold;
  readonly store: ActorStore;
  readonly due: ReminderIndex;
  /** Called once when the key should be released, because the actor is idle or cannot continue. */
  readonly onEnd: (reason: string) => void;
}

const NONE: TimerHandle = { cancel: () => undefined };
const PASSIVATE_AFTER_IDLE_MS = 60_000;
/**
 * The first retry delay of a failed reminder. It doubles with each failure, up to 64 times this
 * value.
 */
const REMINDER_RETRY_MS = 1_000;
const REMINDER_DOUBLINGS_MAX = 6;
/** The longest timer for a reminder, so that changes of the wall clock are noticed. */
const REMINDER_TIMER_MS_MAX = 60_000;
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
        (live: LiveActor, payload: unknown, ctx: ActorContext) =>
          live.run(type, (state, turn) => handler(state, payload, turn), ctx),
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
  readonly #options: LiveOptions;
  readonly #ended = Promise.withResolvers<void>();
  readonly #retries = new Map<
    string,
    { readonly failures: number; readonly notBeforeMs: number }
  >();
  #state: unknown;
  #snapshot: StateSnapshot;
  #reminders: readonly Reminder[];
  #isOver = false;
  #isDeactivating = false;
  #isBusy = false;
  #isDueSent = false;
  #lastActiveMs: number;
  #idle = NONE;
  #due = NONE;

  /** Starts the activation. Fails with VIRTUAL_STATE_INVALID. */
  static start(options: LiveOptions): Result<LiveActor> {
    const { definition, key, address, store } = options;
    const { state = definition.initial(key), reminders } = store.record;
    const snapshot = snapshotActorState(address, state, reminders);
    return snapshot.ok ? success(new LiveActor(options, snapshot.value, reminders)) : snapshot;
  }

  private constructor(
    options: LiveOptions,
    snapshot: StateSnapshot,
    reminders: readonly Reminder[],
  ) {
    this.#options = options;
    this.#snapshot = snapshot;
    this.#reminders = reminders;
    this.#restore();
    this.#lastActiveMs = options.ports.clock.monotonicMs();
    this.ref = treeOf(options.system).spawn('activations', options.kernelDefinition, this);
    this.#watchIdle();
    this.#scheduleReminder();
  }

  /** Whether the activation accepts messages. If not, they must be routed elsewhere. */
  get isOpen(): boolean {
    return !this.#isOver && !this.#isDeactivating && this.#options.hold.isHeld();
  }

  /**
   * Drains the mailbox for up to `drainMs` while the lease lasts. Resolves when the activation no
   * longer acts.
   */
  async stop(drainMs: number): Promise<void> {
    const { system, ports } = this.#options;
    this.#isDeactivating = true;
    this.#idle.cancel();
    this.#due.cancel();
    const reason = { kind: 'normal' } as const;
    system.signal(this.ref, { kind: 'stop', mode: 'drain', reason });
    const timeUp = ports.timers.after(drainMs, () => this.#ended.resolve());
    await this.#ended.promise;
    timeUp.cancel();
    this.#isOver = true;
    system.signal(this.ref, { kind: 'stop', mode: 'now', reason });
  }

  // --- called by the kernel actor

  async run(
    type: string,
    handle: (state: unknown, turn: VirtualContext) => unknown,
    ctx: ActorContext,
    reminders = this.#reminders,
  ): Promise<VirtualAnswer> {
    const { hold, ports, key, address } = this.#options;
    if (this.#isOver || !hold.isHeld()) return notHere("the actor's lease has ended");
    const { clock, random } = ports;
    const { trace, log } = ctx;
    const turn = new Turn({ key, address, hold, clock, random, log, trace }, reminders);
    this.#isBusy = true;
    try {
      const value = await this.#withTurnTimeout(handle(this.#state, turn.context));
      const reply = plainCopy(value);
      if (!reply.ok)
        throw new TypeError(`the reply is not JSON data: found ${reply.mismatch.found}`);
      turn.end();
      const persisted = turn.wantsErasure
        ? await this.#erase()
        : await this.#persist(turn.reminders);
      if (!persisted.ok) return { kind: 'unknown', error: persisted.error };
      for (const send of turn.outbox) send();
      if (turn.wantsPassivation) this.#deactivate('the actor requested passivation');
      return { kind: 'answered', value: reply.value };
    } catch (thrown) {
      turn.end();
      this.#restore();
      return { kind: 'unknown', error: this.#errorIn(thrown, type) };
    } finally {
      this.#isBusy = false;
      this.#lastActiveMs = clock.monotonicMs();
    }
  }

  /** Fires the earliest reminder if it is due. */
  async fireDue(ctx: ActorContext): Promise<void> {
    this.#isDueSent = false;
    const { definition, ports, log, address } = this.#options;
    const nowMs = ports.clock.wallMs();
    const due = this.#nextReminder();
    if (!due || due.atMs > nowMs) return this.#scheduleReminder();
    const { reminder } = due;
    const { name, sequence, dueAtMs, payload } = reminder;
    const handler = definition.reminders?.[name] ?? definition.otherReminder;
    if (!handler) log.warn('reminder has no handler; dropping it', { actor: address, name });
    const fired = { name, sequence, dueAtMs, payload };
    const answer = await this.run(
      name,
      (state, turn) => handler?.(state as never, fired, turn),
      ctx,
      withoutFired(this.#reminders, reminder, nowMs),
    );
    if (answer.kind === 'answered') this.#retries.delete(name);
    else this.#retryLater(name, answer);
    this.#scheduleReminder();
  }

  stopped(): void {
    this.#ended.resolve();
    this.#end('the actor stopped');
  }

  // --- internals

  /** Persists the turn's changes. */
  async #persist(reminders: readonly Reminder[]): Promise<Result<void>> {
    const { address, store, due } = this.#options;
    const snapshot = snapshotActorState(address, this.#state, reminders);
    if (!snapshot.ok) return this.#rollBack(snapshot);
    if (snapshot.value.text === this.#snapshot.text) return this.#checkHeld();
    const firstMs = earliest(reminders)?.dueAtMs;
    if (firstMs !== undefined) {
      const beforeMs = earliest(this.#reminders)?.dueAtMs ?? firstMs;
      const indexed = await due.notAfter(Math.min(firstMs, beforeMs));
      if (!indexed.ok) return this.#rollBack(indexed);
    }
    const held = this.#checkHeld();
    if (!held.ok) return held;
    const written = await store.write({ state: snapshot.value.state, reminders });
    if (!written.ok) return this.#notWritten(written);
    this.#snapshot = snapshot.value;
    this.#reminders = reminders;
    await due.settle(firstMs);
    this.#scheduleReminder();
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
    if (failed.isCertain) return this.#rollBack(failed);
    this.#end(failed.error.message);
    return failed;
  }

  #checkHeld(): Result<void> {
    const { hold, address: key } = this.#options;
    if (!this.#isOver && hold.isHeld()) return success(undefined);
    this.#end('the lease expired during a turn');
    return failure('LEASE_LOST', { key, reason: 'the lease expired during a turn' });
  }

  #rollBack<T extends Result<never>>(failed: T): T {
    this.#restore();
    return failed;
  }

  #restore(): void {
    [this.#state] = JSON.parse(this.#snapshot.text) as [unknown];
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
    this.#deactivate(reason);
  }

  #watchIdle(): void {
    const { ports, definition } = this.#options;
    const idleMs = definition.passivateAfterIdleMs ?? PASSIVATE_AFTER_IDLE_MS;
    const leftMs = this.#lastActiveMs + idleMs - ports.clock.monotonicMs();
    if (leftMs <= 0 && !this.#isBusy) return this.#deactivate('the actor was idle');
    this.#idle = ports.timers.after(leftMs > 0 ? leftMs : idleMs, () => this.#watchIdle());
  }

  /** Starts deactivation. Messages already in the mailbox are still processed. */
  #deactivate(reason: string): void {
    if (this.#isDeactivating) return;
    this.#isDeactivating = true;
    this.#idle.cancel();
    this.#due.cancel();
    this.#options.onEnd(reason);
  }

  #nextReminder(): { readonly reminder: Reminder; readonly atMs: number } | undefined {
    const all = this.#reminders.map((reminder) => {
      const notBeforeMs = this.#retries.get(reminder.name)?.notBeforeMs ?? 0;
      return { reminder, atMs: Math.max(reminder.dueAtMs, notBeforeMs) };
    });
    return all.sort((a, b) => a.atMs - b.atMs)[0];
  }

  #scheduleReminder(): void {
    this.#due.cancel();
    const next = this.#nextReminder();
    if (!next || this.#isDeactivating) return;
    const { ports } = this.#options;
    const delayMs = Math.min(Math.max(0, next.atMs - ports.clock.wallMs()), REMINDER_TIMER_MS_MAX);
    this.#due = ports.timers.after(delayMs, () => this.#sendDue());
  }

  #sendDue(): void {
    if (this.#isDueSent || this.#isDeactivating) return;
    const { system, ports } = this.#options;
    this.#isDueSent = system.tell(this.ref, DUE).kind === 'accepted';
    if (!this.#isDueSent) this.#due = ports.timers.after(REMINDER_RETRY_MS, () => this.#sendDue());
  }

  #retryLater(name: string, answer: VirtualAnswer): void {
    const { ports, log, address: actor } = this.#options;
    const failures = (this.#retries.get(name)?.failures ?? 0) + 1;
    const delayMs = REMINDER_RETRY_MS * 2 ** Math.min(failures - 1, REMINDER_DOUBLINGS_MAX);
    this.#retries.set(name, { failures, notBeforeMs: ports.clock.wallMs() + delayMs });
    const why = 'error' in answer ? answer.error.message : answer.kind;
    log.warn('reminder failed; will retry', { actor, name, delayMs, why });
  }
}
