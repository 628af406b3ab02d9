/** Tells an activation when its next reminder is due, and delays the retries of failed ones. */
import type { Ports, TimerHandle } from '../../contracts/index.ts';
import type { Reminder } from './reminders.ts';

export interface ReminderTimerParts {
  readonly ports: Ports;
  readonly reminders: () => readonly Reminder[];
  /** Asks the activation to call `takeDue`. Returns false if its mailbox is full. */
  readonly notify: () => boolean;
}

/** The first retry delay of a failed reminder. It doubles with each failure, up to 64 times this value. */
const RETRY_MS = 1_000;
const DOUBLINGS_MAX = 6;
/** The longest timer for a reminder, so that changes of the wall clock are noticed. */
const TIMER_MS_MAX = 60_000;

export class ReminderTimer {
  readonly #parts: ReminderTimerParts;
  readonly #retries = new Map<string, { readonly failures: number; readonly atMs: number }>();
  #timer: TimerHandle | undefined;
  #isNotified = false;
  #isClosed = false;

  constructor(parts: ReminderTimerParts) {
    this.#parts = parts;
  }

  /** Sets the timer after the reminders have changed. */
  schedule(): void {
    const { clock, timers } = this.#parts.ports;
    this.#timer?.cancel();
    const next = this.#next();
    if (!next || this.#isClosed) return;
    const delayMs = Math.min(Math.max(0, next.atMs - clock.wallMs()), TIMER_MS_MAX);
    this.#timer = timers.after(delayMs, () => this.#notify());
  }

  /** Returns the earliest reminder if it is due. */
  takeDue(nowMs: number): Reminder | undefined {
    this.#isNotified = false;
    const next = this.#next();
    return next && next.atMs <= nowMs ? next.reminder : undefined;
  }

  succeeded(name: string): void {
    this.#retries.delete(name);
  }

  /** Returns the delay before the reminder is retried. */
  failed(name: string): number {
    const failures = (this.#retries.get(name)?.failures ?? 0) + 1;
    const delayMs = RETRY_MS * 2 ** Math.min(failures - 1, DOUBLINGS_MAX);
    this.#retries.set(name, { failures, atMs: this.#parts.ports.clock.wallMs() + delayMs });
    return delayMs;
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #next(): { readonly reminder: Reminder; readonly atMs: number } | undefined {
    const all = this.#parts.reminders().map((reminder) => {
      const retryAtMs = this.#retries.get(reminder.name)?.atMs ?? 0;
      return { reminder, atMs: Math.max(reminder.dueAtMs, retryAtMs) };
    });
    return all.sort((a, b) => a.atMs - b.atMs)[0];
  }

  #notify(): void {
    const { ports, notify } = this.#parts;
    if (this.#isNotified || this.#isClosed) return;
    this.#isNotified = notify();
    if (!this.#isNotified) this.#timer = ports.timers.after(RETRY_MS, () => this.#notify());
  }
}
