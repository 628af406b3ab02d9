/** The interface through which a cluster decides where runs execute. A standalone node has none. */
import type { Result, RunId, StructuredOutcome, TraceContext } from '../../../contracts/index.ts';
import type { RunEvent } from '../../history/events.ts';
import type { RunDefinition } from './run-definition.ts';

/** A run that is validated and prepared, but has not started. */
export interface NewRun {
  readonly definition: RunDefinition;
  readonly context?: TraceContext | undefined;
  /** Whether the caller chose the run's ID, which may then be in use. */
  readonly hasChosenId: boolean;
}

/** Places runs on the nodes of a cluster. */
export interface RunPlacement {
  /** Returns the ID for a new run, which places it on this node if possible, or beside another run. */
  readonly newRunId: (beside?: RunId) => RunId;
  /** Starts a run on the node that owns it, and resolves to its outcome. */
  readonly start: (
    run: NewRun,
    onEvent: (event: RunEvent) => void,
    left: AbortSignal | undefined,
  ) => Promise<Result<StructuredOutcome>>;
  /** Returns whether this node may execute a run. */
  readonly isOwned: (runId: RunId) => boolean;
  /** Returns whether a run's history is on this node, even if it is about to move. */
  readonly isHeld: (runId: RunId) => boolean;
  /** Returns whether runs may resume. They must not while their histories may lack events. */
  readonly mayResume: () => boolean;
  /** Returns whether another node takes the work that this one does not. */
  readonly hasSuccessor: () => boolean;
}
