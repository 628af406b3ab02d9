/** The note of an open call, which has what its history lacks. */
import type { CallNoted, CallProgress } from './call-events.ts';
import type { RunEvent } from './events.ts';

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
