/** What the events of a run are in the log that nodes share: frames, and a digest that is the same in every journal. */
import { createHash } from 'node:crypto';
import { canonicalJson, type JournalEvent, type Json } from '../../contracts/index.ts';

/** Events of a run, with the values that they speak of. */
export interface Frame {
  readonly events: readonly JournalEvent[];
  readonly values: readonly Json[];
}

/** The same wherever it stands. */
export const wordOf = (event: JournalEvent & { readonly atMs?: number }): string =>
  `${(Object(event.body) as { readonly atMs?: number }).atMs ?? event.atMs} ${digestWith('', event)}`;

/** How many events stand before those of its record: what an earlier copy of it has left. */
export const startIn = (events: readonly JournalEvent[]): number =>
  Math.max(
    0,
    events.findLastIndex(({ type }) => type === 'run.started'),
  );

/** Whoever goes on with a run needs no tapes, which may be large. */
export const untaped = (body: Json): object => {
  const { tape: _, ...needed } = Object(body) as { readonly tape?: Json };
  return needed;
};

/** Of one more event: when it was written down, which each node does for itself, does not count. */
export const digestWith = (digest: string, { type, body }: JournalEvent): string => {
  const event = canonicalJson({ type, ...untaped(body), atMs: 0 });
  return createHash('sha256').update(digest).update(event).digest('base64url').slice(0, 22);
};

/** Whether a run is over, by the last that its events say of that; undefined: nothing. */
export const isOverBy = ({ events }: Pick<Frame, 'events'>): boolean | undefined => {
  const said = events.findLast(({ type }) =>
    ['run.completed', 'run.retried', 'run.undoing'].includes(type),
  );
  return said && said.type === 'run.completed';
};
