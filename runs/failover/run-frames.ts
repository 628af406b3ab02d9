/**
 * The form of a run's events in the replicated log: frames, and a digest that is the same in every
 * journal.
 */
import { createHash } from 'node:crypto';
import { canonicalJson, type JournalEvent, type Json } from '../../contracts/index.ts';

/** A batch of a run's events, with the values that they reference. */
export interface Frame {
  readonly events: readonly JournalEvent[];
  readonly values: readonly Json[];
}

/** Returns an identity for an event that is the same in every journal. */
export const identityOfEvent = (event: JournalEvent & { readonly atMs?: number }): string =>
  `${(Object(event.body) as { readonly atMs?: number }).atMs ?? event.atMs} ${digestWith('', event)}`;

/**
 * Returns the index at which the current event history starts. Earlier events belong to a stale
 * copy.
 */
export const historyStartIn = (events: readonly JournalEvent[]): number =>
  Math.max(
    0,
    events.findLastIndex(({ type }) => type === 'run.started'),
  );

/** Removes the effect log, which can be large and is not needed to resume a run. */
export const withoutEffectLog = (body: Json): object => {
  const { tape: _, ...needed } = Object(body) as { readonly tape?: Json };
  return needed;
};

/** Extends a digest by one event. The timestamp is excluded, because each node sets its own. */
export const digestWith = (digest: string, { type, body }: JournalEvent): string => {
  const event = canonicalJson({ type, ...withoutEffectLog(body), atMs: 0 });
  return createHash('sha256').update(digest).update(event).digest('base64url').slice(0, 22);
};

/**
 * Returns whether the run has finished after these events, or undefined if none of them changes
 * that.
 */
export const isOverBy = ({ events }: Pick<Frame, 'events'>): boolean | undefined => {
  const last = events.findLast(({ type }) =>
    ['run.completed', 'run.retried', 'run.undoing'].includes(type),
  );
  return last && last.type === 'run.completed';
};
