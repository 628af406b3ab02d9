/** The results of a live experiment, as its report stores them. */
import type { RunId } from '../../contracts/index.ts';
import type { FaultEvent } from '../plans/fault-schedule.ts';

/** The outcome of an ask or a run, as its caller saw it. */
export type Answer = 'answered' | 'failed' | 'unknown';

/** One ask between nodes, one run, or the similar turns of actors within about a second. */
export interface Sample {
  readonly atMs: number;
  readonly what: 'ask' | 'run' | 'turn';
  /** The number of turns. Default: 1. */
  readonly count?: number;
  readonly answer: Answer;
  readonly elapsedMs: number;
  /** Set for a run. */
  readonly runId?: RunId;
  /** The error code of a failed or unknown outcome. */
  readonly code?: string;
  readonly isRefused?: boolean;
}

/**
 * `not started` means that the cluster was unhealthy beforehand. `no effect` means that a fault
 * hit nothing, or that no work was observed.
 */
export type Verdict = 'passed' | 'failed' | 'stopped' | 'no effect' | 'not started' | 'under way';

export interface FaultRecord extends FaultEvent {
  /** When the fault ended, in milliseconds since the experiment started. */
  readonly untilMs: number;
}

/** The results of an experiment. */
export interface ExperimentReport {
  readonly title: string;
  readonly seed: number;
  readonly startedAtMs: number;
  readonly forMs: number;
  readonly verdict: Verdict;
  /** Why the experiment did not pass. */
  readonly reasons: readonly string[];
  /** Maps the schedule's node names, such as `n-1`, to the cluster's. */
  readonly nodes: Readonly<Record<string, string>>;
  readonly faults: readonly FaultRecord[];
  /** The fault phase lasted from `begunMs` to `healedMs`. */
  readonly begunMs: number;
  readonly healedMs: number;
  /**
   * The time from the end of the last fault to the steady state, or null if the cluster did not
   * recover in time.
   */
  readonly recoveredAfterMs: number | null;
  /** Counts of what the faults hit, by node. */
  readonly hits: Readonly<Record<string, Readonly<Record<string, number>>>>;
  /** The nodes that confirmed that all their faults are reverted. */
  readonly confirmed: readonly string[];
  /** The alerts that started firing during the experiment, with the time of each. */
  readonly alerts: readonly { readonly atMs: number; readonly what: string }[];
  /** Who started the experiment. */
  readonly by: string;
  /** The progress messages. */
  readonly said: readonly { readonly atMs: number; readonly what: string }[];
  /** The runs whose outcome could not be determined. */
  readonly lost: readonly RunId[];
  readonly samples: readonly Sample[];
}
