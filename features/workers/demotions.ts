/**
 * Tracks the operators whose workers have delayed or failed calls of one skill. Calls that need the
 * agreement of several operators use them last, so that one operator cannot make their run time out.
 */
import { keepNewest, type Ports } from '../../contracts/index.ts';
import type { ConnectedWorker } from './protocol.ts';

/** Each demotion lasts twice as long as the one before, unless that ended more than `maxMs` ago. */
const DEMOTION = { minMs: 15_000, maxMs: 600_000 };
const TRACKED_MAX = 100_000;

export class Demotions {
  readonly #clock: Ports['clock'];
  readonly #byOperator = new Map<string, { readonly forMs: number; readonly untilMs: number }>();

  constructor(clock: Ports['clock']) {
    this.#clock = clock;
  }

  demote({ operator }: ConnectedWorker): void {
    const nowMs = this.#clock.monotonicMs();
    const last = this.#byOperator.get(operator);
    // Concurrent calls fail together, and count once.
    if (last && last.untilMs > nowMs) return;
    const isRepeated = last !== undefined && nowMs - last.untilMs < DEMOTION.maxMs;
    const forMs = isRepeated ? Math.min(2 * last.forMs, DEMOTION.maxMs) : DEMOTION.minMs;
    keepNewest(this.#byOperator, operator, { forMs, untilMs: nowMs + forMs }, TRACKED_MAX);
  }

  /** Returns the workers whose operators are not demoted, or all of them if there are none. */
  preferred(workers: readonly ConnectedWorker[]): readonly ConnectedWorker[] {
    const nowMs = this.#clock.monotonicMs();
    const others = workers.filter(
      ({ operator }) => (this.#byOperator.get(operator)?.untilMs ?? 0) <= nowMs,
    );
    return others.length > 0 ? others : workers;
  }
}
