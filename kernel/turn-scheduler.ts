/**
 * Decides when an actor runs, from its mailbox, its signal queue and whatever blocks its next turn.
 * Each turn handles one message, turns never overlap, and signals go before messages. `cell.ts`
 * implements the turn itself.
 */
import { Child } from './children.ts';
import type { Dispatcher, Runnable } from './dispatcher.ts';
import type { Envelope } from './envelope.ts';
import { type LifecycleEvent, type LifecycleState, transition } from './lifecycle.ts';
import type { Mailbox } from './mailbox.ts';
import { RingQueue } from './ring-queue.ts';
import type { Signal } from './signal.ts';

export abstract class TurnScheduler extends Child implements Runnable {
  abstract mailbox: Mailbox;
  lifecycle: LifecycleState = 'starting';
  /** The actor has work and is in the run queue or running. */
  isReady = false;
  /** The fast path applies: the actor is running, is not blocked, and has no pending signals. */
  protected isFastPath = false;
  /** The current turn is awaiting a promise. Nothing else runs in this actor until it settles. */
  protected isBusy = false;
  #signals: RingQueue<Signal> | undefined;
  #blockedSends = 0;
  readonly #dispatcher: Dispatcher;

  constructor(dispatcher: Dispatcher) {
    super();
    this.#dispatcher = dispatcher;
  }

  protected abstract receive(envelope: Envelope): void;
  protected abstract handleSignal(signal: Signal): void;
  /** Called when a message arrives for a passivated actor. */
  protected abstract awake(): void;
  /** Called when a draining actor's mailbox is empty. */
  protected abstract drained(): void;

  run(budget: number): number {
    const ran = this.isFastPath ? this.#runFastPath(budget) : 0;
    if (!this.isFastPath) return ran + this.#runSlowPath(budget - ran);
    this.isReady = this.mailbox.length > 0;
    return ran;
  }

  signal(signal: Signal): void {
    this.#signals ??= new RingQueue();
    this.#signals.push(signal);
    this.isFastPath = false;
    this.wake();
  }

  /** Removes matching signals that have not been handled yet. */
  retract(matches: (signal: Signal) => boolean): void {
    for (let left = this.#signals?.length ?? 0; left > 0; left--) {
      const signal = this.#signals?.shift() as Signal;
      if (!matches(signal)) this.#signals?.push(signal);
    }
  }

  /** Delays this actor's next turn while one of its messages waits for space in a full mailbox. */
  block(): void {
    this.#blockedSends++;
    this.isFastPath = false;
  }

  unblock(): void {
    this.#blockedSends--;
    this.#updateFastPath();
    this.wake();
  }

  /** Adds the actor to the run queue if it has work and is not already queued. */
  wake(): void {
    if (!this.isReady && this.#hasWork()) this.#schedule();
  }

  /** Like `wake`, for an actor that is not queued and has just been given a message. */
  protected wakeForMessage(): void {
    if (this.isFastPath) this.#schedule();
    else this.wake();
  }

  #schedule(): void {
    this.isReady = true;
    this.#dispatcher.schedule(this);
  }

  protected get hasSignals(): boolean {
    return this.#signals !== undefined && this.#signals.length > 0;
  }

  protected takesMessages(): boolean {
    const state = this.lifecycle;
    return state !== 'stopped' && state !== 'stopping' && state !== 'draining';
  }

  /**
   * The actor is stopping its children in order to stop or restart, so their failures need no
   * decision.
   */
  protected get isStoppingChildren(): boolean {
    return this.lifecycle === 'stopping' || this.lifecycle === 'restarting';
  }

  protected move(event: LifecycleEvent): void {
    this.lifecycle = transition(this.lifecycle, event);
    this.#updateFastPath();
  }

  /** Moves to `stopped` from any state, when a shutdown has timed out. */
  protected moveToStopped(): void {
    this.lifecycle = 'stopped';
    this.isFastPath = false;
  }

  protected hold(): void {
    this.isBusy = true;
    this.isFastPath = false;
  }

  protected release(): void {
    this.isBusy = false;
    this.#updateFastPath();
  }

  /** The fast path, which checks only one flag between messages. */
  #runFastPath(budget: number): number {
    let ran = 0;
    while (ran < budget && this.isFastPath) {
      const envelope = this.mailbox.take();
      if (envelope === undefined) break;
      ran++;
      this.receive(envelope);
    }
    return ran;
  }

  #runSlowPath(budget: number): number {
    this.#runSignals();
    if (this.lifecycle === 'passivated' && this.mailbox.length > 0) this.awake();
    let ran = 0;
    for (; ran < budget && this.#canReceive(); ran++) {
      this.receive(this.mailbox.take() as Envelope);
      this.#runSignals();
    }
    if (this.lifecycle === 'draining' && this.mailbox.length === 0 && !this.isBusy) this.drained();
    this.isReady = this.#hasWork();
    return ran > 0 ? ran : 1;
  }

  #hasWork(): boolean {
    if (this.isFastPath) return this.mailbox.length > 0;
    if (this.isBusy) return false;
    if (this.hasSignals) return true;
    if (this.mailbox.length === 0) return this.lifecycle === 'draining';
    return this.lifecycle === 'passivated' || this.#canReceive();
  }

  #canReceive(): boolean {
    const state = this.lifecycle;
    if (state !== 'running' && state !== 'draining') return false;
    return !this.isBusy && this.mailbox.length > 0 && this.#blockedSends === 0;
  }

  /** Recomputes whether the fast path applies. */
  #updateFastPath(): void {
    const isFree = !this.isBusy && this.#blockedSends === 0 && !this.hasSignals;
    this.isFastPath = isFree && this.lifecycle === 'running';
  }

  #runSignals(): void {
    if (!this.hasSignals) return;
    while (!this.isBusy && this.hasSignals) this.handleSignal(this.#signals?.shift() as Signal);
    this.#updateFastPath();
  }
}
