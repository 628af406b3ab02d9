/** The filter and the results of a search for runs. */

import type {
  CorrelationId,
  FilterState,
  NodeId,
  RunId,
  RunPosition,
  TenantId,
} from '../../contracts/index.ts';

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
   * it or, with the code TOOL_MISSING, until its node has the tool.
   */
  readonly state: RunState;
  readonly code: string | null;
  readonly elapsedMs: number | null;
  /** The time of the run's latest change of state. */
  readonly changedAtMs: number;
  /** The labels, in the form `team=a`. Present in a list that was requested `withLabels`. */
  readonly labels?: readonly string[];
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

/**
 * The order of a list. `newest` and `oldest` sort by start time and then by run ID. `slowest` sorts
 * by execution time, with unfinished runs last.
 */
export type RunOrder = 'newest' | 'oldest' | 'slowest';

/** The place of a run in a list. Only the order `slowest` needs `elapsedMs`. */
export interface ListPosition extends RunPosition {
  readonly elapsedMs?: number | null;
}

/** Selects runs. A run must match every field that is set. */
export interface RunSelection {
  readonly state?: RunState;
  /** Selects the runs in any of these states. Here `failed` excludes cancelled runs. */
  readonly states?: readonly (FilterState | RunState)[];
  /** Excludes the runs that `skein chaos` starts. */
  readonly withoutExperiments?: boolean;
  /** Excludes cancelled runs, whose state is `failed`. */
  readonly withoutCancelled?: boolean;
  /** The error code of a failed run, or TOOL_MISSING for the runs that wait for a tool. */
  readonly code?: string;
  /** The plan's name. `*` stands for any text, as in `book*`. */
  readonly plan?: string;
  readonly skill?: string;
  /** A label, in the form `team=a`. */
  readonly label?: string;
  /** Several labels, all of which a run must have. */
  readonly labels?: readonly string[];
  readonly sinceMs?: number;
  /** Selects runs that started before this time. */
  readonly untilMs?: number;
  /** Selects runs that finished at or after this time. */
  readonly endedSinceMs?: number;
  /** Selects runs that finished before this time. */
  readonly endedUntilMs?: number;
  /** Selects runs that took longer than `thanMs`. Unfinished runs are measured up to `atMs`. */
  readonly longer?: { readonly thanMs: number; readonly atMs: number };
  readonly isOver?: boolean;
  readonly isOpen?: boolean;
  /** Fails instead of returning the results of only some nodes, for callers that count runs. */
  readonly isWhole?: boolean;
  readonly tenant?: string;
  /** Selects only these run IDs. */
  readonly of?: readonly string[];
  /** @internal Selects the children, continuations and forks of these runs. */
  readonly createdBy?: readonly string[];
  /** Selects the runs whose ID starts with this text, such as `run-8471ce`. */
  readonly prefix?: string;
  /** @internal Selects the runs that continue this W3C trace. A run that started it has it as its correlation ID. */
  readonly traceId?: string;
}

/** Selects one page of a list of runs. */
export interface RunFilter extends RunSelection {
  /** Default `newest`. */
  readonly order?: RunOrder;
  /** Adds each run's `labels` to the list. */
  readonly withLabels?: boolean;
  /** Selects the runs that are listed after this one. Pass the last run of the previous page. */
  readonly after?: ListPosition;
  /**
   * Lists only the earliest run of `tenant` and `plan` that has not reached its first flow control gate,
   * and is not paused. Its `startedAtMs` is the time of its acceptance.
   * @internal
   */
  readonly isArriving?: boolean;
  /** The maximum number of runs. */
  readonly limit: number;
}
