/**
 * Divides the events of a large turn into several appends. A crash may keep only the first few, so a
 * part ends only between the events of two different calls. The next incarnation then finds each call
 * as a whole turn would have left it, and decides again about the others.
 */
import type { RunEvent } from './events.ts';

/** With inline values of the largest size, a part of this length is about a third of the journal's byte limit. */
const PART_EVENTS = 5_000;

interface Place {
  readonly step?: string;
  readonly call?: number;
}

/** An event of the whole run, such as a pause, may belong to the call on either side of it. */
function areIndependent(before: Place, after: Place): boolean {
  if (before.step === undefined || after.step === undefined) return false;
  if (before.step !== after.step) return true;
  return before.call !== undefined && after.call !== undefined && before.call !== after.call;
}

/** Returns the events in their order, as one part unless there are very many. */
export function appendParts(events: readonly RunEvent[]): readonly (readonly RunEvent[])[] {
  const parts: (readonly RunEvent[])[] = [];
  let from = 0;
  for (let at = PART_EVENTS; at < events.length; at++) {
    if (at - from < PART_EVENTS || !areIndependent(events[at - 1] as Place, events[at] as Place))
      continue;
    parts.push(events.slice(from, at));
    from = at;
  }
  return from === 0 ? [events] : [...parts, events.slice(from)];
}
