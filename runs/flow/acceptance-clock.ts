/** Puts the runs that a node accepts in the order that flow control follows. */
import type { Clock } from '../../contracts/index.ts';
import type { RelatedDefinition } from '../engine/run-args.ts';
import { FLOW_LABEL } from '../workflow/definition.ts';

export class AcceptanceClock {
  readonly #clock: Clock;
  #latestUs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the wall-clock time, but at least a microsecond more than the last one. */
  nextMs(): number {
    this.#latestUs = Math.max(this.#latestUs + 1, Math.floor(this.#clock.wallMs() * 1_000));
    return this.#latestUs / 1_000;
  }
}

/** Adds the time of acceptance to a run that uses flow control. */
export const acceptedAt = <Run extends RelatedDefinition>(run: Run, acceptedAtMs: number): Run =>
  run.plan.labels?.[FLOW_LABEL] ? { ...run, acceptedAtMs } : run;
