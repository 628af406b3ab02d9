/** Carries a cancellation to the waits that the code has built itself, from promises and timers. */
import { CancelledError } from '../../workflow.ts';
import { pendingRejects } from './own-promises.ts';

/** Clean-up without a shield may still wait for timers that are due within this time. */
const GRACE_MS = 5_000;
/** A loop that catches every error would never end. */
const ROUNDS_MAX = 100;

export class Cancellation {
  readonly message: string;
  /** The waits that had begun when the run was cancelled. */
  readonly #earlier = [...pendingRejects];
  #graceEndsMs: number | undefined;
  #rounds = 0;

  constructor(message: string) {
    this.message = message;
  }

  /** Rejects the waits from before the cancellation, and returns whether there were any. */
  interruptEarlier(): boolean {
    return this.#reject(this.#earlier.splice(0));
  }

  /** Also rejects the waits that began later, for a run that cannot end otherwise. */
  interrupt(nextTimerMs: number): 'interrupted' | 'waiting' | 'exhausted' {
    if (this.interruptEarlier()) return 'interrupted';
    this.#graceEndsMs ??= Date.now() + GRACE_MS;
    if (nextTimerMs <= this.#graceEndsMs) return 'waiting';
    return ++this.#rounds <= ROUNDS_MAX && this.#reject([...pendingRejects])
      ? 'interrupted'
      : 'exhausted';
  }

  #reject(candidates: readonly ((reason: unknown) => void)[]): boolean {
    const rejects = candidates.filter((reject) => pendingRejects.delete(reject));
    for (const reject of rejects) reject(new CancelledError(this.message));
    return rejects.length > 0;
  }
}
