/** The events that keep the history of a long call short. */
import type { OfAttempt, OfCall } from '../../actors/index.ts';
import type { SkeinError, Usage } from '../../contracts/index.ts';

/** What a tool has last given to `ctx.heartbeat`. */
export interface CallProgress {
  /** The JSON text of the value, in the form of `encodeValue`. */
  readonly json: string;
  /** Counts the changes of the value. */
  readonly version: number;
  /** The attempt that changed it, and the time at which it did. */
  readonly attempt: number;
  readonly atMs: number;
  /** How many items that attempt had emitted by then. A retry abandons only the later ones. */
  readonly emitted: number;
}

/** Records a call's progress. From here on, the call may have a note that is newer than its history. */
export type CallNoted = {
  readonly type: 'step.noted';
  readonly progress?: CallProgress;
} & OfCall;

/** Stands for `count` failed attempts, up to `attempt`. The other fields are the state after the last. */
export type AttemptsOmitted = {
  readonly type: 'attempt.omitted';
  readonly count: number;
  /** What they have used together. */
  readonly usage: Usage;
  readonly error: SkeinError;
  readonly retryAtMs: number;
  readonly lost: number;
  readonly excused: number;
} & OfAttempt;
