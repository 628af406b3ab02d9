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

  /** Call it once no call is open, because such a promise may stand for one. */
  interrupt(nextTimerMs: number): 'interrupted' | 'waiting' | 'exhausted' {
    let rejects = this.#earlier.splice(0).filter((reject) => pendingRejects.has(reject));
    if (rejects.length === 0) {
      this.#graceEndsMs ??= Date.now() + GRACE_MS;
      if (nextTimerMs <= this.#graceEndsMs) return 'waiting';
      rejects = [...pendingRejects];
    }
    if (rejects.length === 0 || ++this.#rounds > ROUNDS_MAX) return 'exhausted';
    const error = new CancelledError(this.message);
    for (const reject of rejects) {
      pendingRejects.delete(reject);
      reject(error);
    }
    return 'interrupted';
  }
}
