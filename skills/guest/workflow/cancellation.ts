/** Carries a cancellation to the waits that the code has built itself, from promises and timers. */
import { CancelledError } from '../../../contracts/authoring/workflow/index.ts';
import { type OwnPromise, pendingPromises } from './own-promises.ts';

/** A wait that begins after the cancellation may be clean-up, so a timer that is due this soon still fires. */
const GRACE_MS = 5_000;
/** This applies once the code has been given a `CancelledError`, and starts again whenever it makes progress. */
const CLEAN_UP_GRACE_MS = 60_000;
/** A loop that catches every error would never end. */
const ROUNDS_MAX = 100;

export class Cancellation {
  readonly #message: string;
  readonly #warn: (message: string) => void;
  /** The waits that had begun when the run was cancelled. */
  readonly #earlier = [...pendingPromises()];
  /** Each of these that the code settles is progress, as of a queue with a rate limit. */
  #backlog: readonly OwnPromise[] | undefined;
  #progressMs = Date.now();
  #isNoticed = false;
  #rounds = 0;

  constructor(message: string, warn: (message: string) => void) {
    this.#message = message;
    this.#warn = warn;
  }

  /** Returns an error that is about to be given to the code. */
  readonly error = (): CancelledError => {
    this.#isNoticed = true;
    return new CancelledError(this.#message);
  };

  onShieldClosed(): void {
    if (this.#isNoticed) this.#progressMs = Date.now();
  }

  /** Rejects waits from before the cancellation, and returns whether there were any. */
  interruptEarlier(): boolean {
    return this.#reject(this.#earlier);
  }

  /** Also rejects the waits that began later, for a run that cannot end otherwise. */
  interrupt(nextTimerMs: number): 'interrupted' | 'waiting' | 'exhausted' {
    if (this.interruptEarlier()) return 'interrupted';
    const left = (this.#backlog ?? [...this.#earlier, ...pendingPromises()]).filter(
      ({ state }) => state === 'pending',
    );
    if (left.length !== this.#backlog?.length) this.#progressMs = Date.now();
    this.#backlog = left;
    if (nextTimerMs <= this.#progressMs + (this.#isNoticed ? CLEAN_UP_GRACE_MS : GRACE_MS))
      return 'waiting';
    if (this.#isNoticed)
      this.#warn(
        'a wait that began after the cancellation was interrupted; if it is clean-up, wrap it in ctx.shield',
      );
    return ++this.#rounds <= ROUNDS_MAX && this.#reject([...pendingPromises()])
      ? 'interrupted'
      : 'exhausted';
  }

  /** Delays go first. Other waits, such as for a lock, then mostly end by themselves, which keeps their library intact. */
  #reject(candidates: readonly OwnPromise[]): boolean {
    const waits = candidates.filter((each) => pendingPromises().has(each));
    const delays = waits.filter(({ hasTimer }) => hasTimer);
    for (const wait of delays.length > 0 ? delays : waits) {
      pendingPromises().delete(wait);
      wait.reject(this.error());
    }
    return waits.length > 0;
  }
}
