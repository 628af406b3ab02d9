/** The events that keep the history of a long call short, and the note that has what the history lacks. */
import type { OfAttempt, OfCall } from '../../actors/index.ts';
import type { SkeinError, Usage } from '../../contracts/index.ts';
import type { RunEvent } from './events.ts';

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

/** One entry of the key-value store, which each heartbeat or attempt of an open call overwrites. */
export interface CallNote {
  readonly noted: CallNoted;
  /** `events` continue a history whose latest attempt of the call is this one. */
  readonly after: number;
  readonly events: readonly RunEvent[];
}

/** Returns the namespace and the key of a note. Namespaces below `skill/` move with a node that joins a cluster. */
export const noteKeyOf = (
  { tenant, runId }: { readonly tenant: string; readonly runId: string },
  step: string,
): readonly [string, string] => [`skill/_calls/${tenant}`, `${runId}/${step}`];

/** Returns the events of a note that the history does not have. */
export function newEventsIn(
  { noted, after, events }: CallNote,
  recorded: { readonly attempt?: number; readonly progress?: CallProgress },
): readonly RunEvent[] {
  const isNewer = (noted.progress?.version ?? 0) > (recorded.progress?.version ?? 0);
  return [...(after === recorded.attempt ? events : []), ...(isNewer ? [noted] : [])];
}
