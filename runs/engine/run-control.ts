/** What people do with runs that were begun: they follow, cancel, pause and signal them, and let those go on that failed. */

import type { Budget, Durability, Json, Result, StructuredOutcome } from '../../contracts/index.ts';

import type { RunEvent } from '../history/events.ts';
import type { Forked, ForkRun } from '../history/fork-run.ts';

/** What people and programs may do with a run that was begun, by its ID or its correlation ID. `by`: who says so. */
export interface RunControl {
  /** Tells all that has happened in it, and what comes, until it is over or whoever listens has `left`. Failures: RUN_NOT_FOUND, RUN_INTERRUPTED. */
  readonly follow: (
    run: string,
    onEvent?: (event: RunEvent) => void,
    left?: AbortSignal,
  ) => Promise<Result<StructuredOutcome>>;
  /** Ends it, and what its steps are doing. Failures: RUN_NOT_FOUND, RUN_CONFLICT. */
  readonly cancel: (run: string, by: string) => Promise<Result<void>>;
  /** Begins nothing more of it, over restarts too, until `goOn`. Failures: RUN_NOT_FOUND, RUN_CONFLICT. */
  readonly pause: (run: string, by: string) => Promise<Result<void>>;
  readonly goOn: (run: string) => Promise<Result<void>>;
  /** Sends it what a step `signal` waits for, or will wait for. Failures: as of `pause`. */
  readonly signal: (
    run: string,
    name: string,
    sent: { readonly by: string; readonly value?: Json },
  ) => Promise<Result<void>>;
  /** What its record outlives: nothing, its process (`fsynced`), or also its machine (`replicated`: the cluster has it). Failure: RUN_NOT_FOUND. */
  readonly durability: (run: string) => Promise<Result<Durability>>;
  /** Goes on with a run that failed: what was done stays, the rest is tried again, under a new budget. Failures: as of `pause`. */
  readonly retry: (run: string, how: RetryRun) => Promise<Result<void>>;
  /** Begins a new run that takes over what this one did before a step. Failures: RUN_NOT_FOUND, RUN_CONFLICT until it is over, and those of `forkRun`. */
  readonly fork: (run: string, how: ForkRun) => Promise<Result<Forked>>;
}

/** How a run that failed goes on. */
export interface RetryRun {
  readonly by: string;
  /** What failed was done after all, and this is its value. */
  readonly output?: Json;
  /** With its skills as they are now. Default: as they were when the run began. */
  readonly skills?: boolean;
  /** From now on. Default: what it had, once more. */
  readonly budget?: Budget;
}

/** Of a run that another node carries out. */
export interface Heard {
  readonly events: readonly RunEvent[];
  readonly outcome: StructuredOutcome | null;
}
