/** The filter and the results of a search for runs. */

import type { CorrelationId, NodeId, RunId, RunPosition, TenantId } from '../../contracts/index.ts';

/** A run as it appears in a list. */
export interface RunSummary {
  readonly runId: RunId;
  readonly plan: string;
  readonly correlationId: CorrelationId;
  readonly tenant: TenantId;
  readonly node: NodeId;
  readonly startedAtMs: number;
  /**
   * `waiting`: suspended for approval, a time or a signal. `paused`: held until an operator resumes
   * it.
   */
  readonly state: RunState;
  readonly code: string | null;
  readonly elapsedMs: number | null;
  /** The time of the run's latest change of state. */
  readonly changedAtMs: number;
}
/** The state of a run. */
export type RunState =
  | 'running'
  /** The run is unfinished and its node is not running. */
  | 'interrupted'
  | 'waiting'
  | 'paused'
  | 'succeeded'
  | 'failed';

/** Selects runs. A run must match every field that is set. */
export interface RunFilter {
  readonly state?: RunState;
  /** Excludes the runs that `skein chaos` starts. */
  readonly withoutExperiments?: boolean;
  /** The error code of a failed run. */
  readonly code?: string;
  /** The plan's name. `*part*` matches every name that contains `part`. */
  readonly plan?: string;
  readonly skill?: string;
  /** A label, in the form `team=a`. */
  readonly label?: string;
  readonly sinceMs?: number;
  /** Selects runs that started before this time. */
  readonly untilMs?: number;
  /** Selects runs that took longer than `thanMs`. Unfinished runs are measured up to `atMs`. */
  readonly longer?: { readonly thanMs: number; readonly atMs: number };
  readonly isOver?: boolean;
  readonly isOpen?: boolean;
  /** Fails instead of returning the results of only some nodes, for callers that count runs. */
  readonly isWhole?: boolean;
  readonly tenant?: string;
  /** Selects only these run IDs. */
  readonly of?: readonly string[];
  /** Selects the runs that are listed after this one. Pass the last run of the previous page. */
  readonly after?: RunPosition;
  /** The maximum number of runs. They are ordered by start time, then by run ID, both descending. */
  readonly limit: number;
}
