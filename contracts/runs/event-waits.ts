/**
 * The command of `ctx.waitForEvent`. Workflow code loads this file, so it imports only types.
 *
 * Each event of a tenant has a *position*, which rises from one event to the next. It is close to the time of the
 * event's acceptance, in microseconds since the Unix epoch.
 */
import type { Json } from '../errors/outcome.ts';

/** The target of the command, whose kind is `runs`. Release 454d930a fails such a call, and not its run. */
export const EVENT_WAIT = 'waitForEvent';
/** The most positions in `EventWaitOptions.seen`. */
export const SEEN_EVENTS_MAX = 32;
/** The most cursors that a run passes on to its continuation. */
export const EVENT_CURSORS_MAX = 100;

/** Maps the paths of fields, such as `ticket.id`, to the values that they must have. */
export type EventMatch = Readonly<Record<string, string | number | boolean | null>>;

/** The input of the command. */
export interface EventFilter {
  readonly name: string;
  /** Its paths are sorted. */
  readonly match: EventMatch;
}

/** The options of the command. */
export interface EventWaitOptions {
  readonly untilMs?: number;
  /** The position of the last event that the code has received with the same filter. */
  readonly after?: number;
  /** The positions of later events that it has received with other filters. */
  readonly seen?: readonly number[];
}

/** The result of the command, unless that is null after a timeout. */
export interface ReceivedEvent {
  readonly position: number;
  readonly id: string;
  /** It is in the form of `encodeValue`. */
  readonly payload: Json;
  /** The size of a payload that was left out because it is too large. */
  readonly omittedBytes?: number;
}

/** What a run has received, so that its continuation neither misses nor repeats an event. */
export interface EventCursors {
  /** A filter that has no cursor sees the events after this position. */
  readonly floor: number;
  /** The position of the last event for each filter, oldest first. */
  readonly filters: readonly (readonly [filter: string, position: number])[];
}

/** Returns the text that identifies a filter among the cursors. */
export const filterKeyOf = ({ name, match }: EventFilter): string => JSON.stringify([name, match]);

/** Describes a filter for people, such as `reply with ticket.id = 17`. */
export function describeEventFilter({
  name,
  match = {},
}: Pick<EventFilter, 'name'> & { readonly match?: EventMatch | undefined }): string {
  const fields = Object.entries(match).map(([path, value]) => `${path} = ${JSON.stringify(value)}`);
  return fields.length > 0 ? `${name} with ${fields.join(' and ')}` : name;
}
