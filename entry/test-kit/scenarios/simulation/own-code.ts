/** Calls the scenario's own code in a simulation, and holds virtual time while that code waits for the real event loop. */
import { type Globals, SkippingTime, withGlobals } from '../../../../chaos/environment/index.ts';
import type { Random } from '../../../../contracts/index.ts';
import { realTimers } from '../../../../host/index.ts';
import type { ScenarioCode } from '../types.ts';

/** Requests to the file system, which end by themselves. A watcher or a server does not. */
const FILE_REQUEST = /^(FSReq|CloseReq)/;

const REAL_TIMER =
  'the application started a real timer, through a function that it had kept or promisified before setUp; do that in setUp, or use node:timers/promises';

export class OwnCode {
  readonly time = new SkippingTime(() => this.#hold());
  /** The monotonic time at which the application last did anything. */
  activeAtMs = 0;
  /** Answers requests. It is set once `setUp` has returned. */
  fetch: ScenarioCode['fetch'];
  /** Receives the errors that the scenario's code does not handle. */
  onUnhandled: Globals['onUnhandled'] = undefined;
  readonly #random: Random;
  readonly #onRefused: (what: string) => void;
  readonly #pooled = new Set<Promise<unknown>>();
  #hasRun = false;

  constructor(random: Random, onRefused: (what: string) => void) {
    this.#random = random;
    this.#onRefused = onRefused;
  }

  /** Calls `code` with virtual globals, whose randomness depends only on the seed and `name`. */
  async enter<T>(name: string, code: () => T | Promise<T>): Promise<T> {
    this.resumes();
    return withGlobals(this.#globalsOf(name), code);
  }

  /** Notes that the scenario's code is about to continue. */
  readonly resumes = (): void => {
    this.#hasRun = true;
    this.noteActivity();
  };

  readonly noteActivity = (): void => {
    this.activeAtMs = this.time.clock.monotonicMs();
  };

  /** Passes a request to the scenario's `fetch`. */
  readonly answer = async (request: Request): Promise<Response> =>
    this.fetch?.(request) ??
    this.#refuse(`requested ${request.url}`, 'return a `fetch` from setUp');

  readonly #refuse = (what: string, advice = 'use a fake instead'): never => {
    const message = `the application ${what}, which a simulation cannot repeat; ${advice}`;
    this.#onRefused(message);
    throw new Error(message);
  };

  #globalsOf(name: string): Globals {
    const { time } = this;
    return {
      wallMs: time.clock.wallMs,
      elapsedMs: () => time.elapsedMs(),
      after: (delayMs, fire) =>
        time.afterElapsed(delayMs, () => {
          this.resumes();
          fire();
        }),
      random: this.#random.fork(name),
      fetch: this.answer,
      hold: (work) => {
        this.#pooled.add(work);
        this.#hasRun = true;
      },
      onRealTimer: () => this.#onRefused(REAL_TIMER),
      refuse: this.#refuse,
      onUnhandled: this.onUnhandled,
    };
  }

  #hold(): Promise<void> | undefined {
    if (!this.#hasRun) return undefined;
    this.#hasRun = false;
    const pooled = Promise.allSettled(this.#pooled);
    this.#pooled.clear();
    return pooled.then(finishRealWork);
  }
}

/** Streams, imports and file reads continue only in a turn of the real event loop. */
export async function finishRealWork(): Promise<void> {
  do await new Promise<void>(realTimers.immediate);
  while (process.getActiveResourcesInfo().some((kind) => FILE_REQUEST.test(kind)));
}
