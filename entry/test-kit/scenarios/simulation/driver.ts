/** Advances the virtual time of a scenario, and skips the periods in which the application only waits. */
import type { Fleet, NodeProcess } from '../../../../chaos/index.ts';
import type { OwnCode } from './own-code.ts';

const STEP_MS = 100;
/** The application is idle once it has done nothing for this long. */
const QUIET_MS = 15_000;
/** A shorter wait is simulated in full. */
const SKIP_MS_MIN = 60_000;
/** The failover or the retries after a fault need time that a skip would not give it. */
const RECOVERY_MS = 30_000;
/** This exceeds the longest delay between two attempts of work that waits. */
const STALLED_MS = 720_000;
/** Schedules and periodic reminders would keep a stuck scenario busy for ever. */
const SIMULATED_MS_MAX = 12 * 3_600_000;
const ELAPSED_MS_MAX = 1_000 * 86_400_000;

export class Driver {
  readonly #own: OwnCode;
  readonly #fleet: Fleet<NodeProcess>;
  readonly #maySkip: () => boolean;
  /** The monotonic time before which nothing is skipped. */
  #calmAtMs = 0;

  /** `maySkip` returns false while something waits on the monotonic clock, which a skip would overtake. */
  constructor(own: OwnCode, fleet: Fleet<NodeProcess>, maySkip = (): boolean => true) {
    this.#maySkip = maySkip;
    this.#own = own;
    this.#fleet = fleet;
  }

  /** Notes a fault that lasts `forMs`, and from which the cluster then has to recover. */
  disturbs(forMs: number): void {
    const calmAtMs = this.#own.time.clock.monotonicMs() + forMs + RECOVERY_MS;
    this.#calmAtMs = Math.max(this.#calmAtMs, calmAtMs);
  }

  /** Lets time pass until the work settles, or until it cannot be expected to. */
  async until<T>(work: Promise<T>): Promise<T | 'stalled'> {
    const { time } = this.#own;
    const [fromMs, fromElapsedMs] = [time.clock.monotonicMs(), time.elapsedMs()];
    const isSettled = watch(work);
    this.#own.noteActivity();
    while (!isSettled()) {
      await time.advance(STEP_MS);
      const nowMs = time.clock.monotonicMs();
      const quietMs = nowMs - Math.max(this.#own.activeAtMs, this.#calmAtMs);
      if (quietMs < QUIET_MS) continue;
      const isLate =
        nowMs - fromMs > SIMULATED_MS_MAX || time.elapsedMs() - fromElapsedMs > ELAPSED_MS_MAX;
      if (isLate || (quietMs > STALLED_MS && !Number.isFinite(time.untilDueMs()))) return 'stalled';
      this.#skipIfIdle();
    }
    return work;
  }

  /** Like `until`, but skips nothing, for work that polls the nodes. It has stalled after `limitMs`. */
  async withoutSkips<T>(work: Promise<T>, limitMs: number): Promise<T | 'stalled'> {
    const { time } = this.#own;
    const untilMs = time.clock.monotonicMs() + limitMs;
    const isSettled = watch(work);
    while (!isSettled() && time.clock.monotonicMs() < untilMs) await time.advance(STEP_MS);
    return isSettled() ? work : 'stalled';
  }

  #skipIfIdle(): void {
    const { time } = this.#own;
    const idleMs = time.untilDueMs();
    if (idleMs < SKIP_MS_MIN || !Number.isFinite(idleMs) || !this.#maySkip()) return;
    const nodes = [...this.#fleet.nodes.values()];
    if (!nodes.every(({ isAlive, node }) => isAlive && node?.facts().activeRuns === 0)) return;
    time.skip(idleMs - STEP_MS);
    this.#own.noteActivity();
  }
}

/** Returns a function that says whether the work has settled. */
function watch(work: Promise<unknown>): () => boolean {
  let isSettled = false;
  const note = (): void => {
    isSettled = true;
  };
  work.then(note, note);
  return () => isSettled;
}
