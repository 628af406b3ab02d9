/** Turns a command of `ctx.waitForEvent`, which is not trusted, into a request for the tenant's events actor. */
import Type from 'typebox';
import {
  checker,
  closed,
  DEFAULT_TENANT,
  EVENT_CURSORS_MAX,
  EVENT_WAIT,
  type EventCursors,
  type EventFilter,
  type EventWaitOptions,
  eventIn,
  FAILURE_EVENTS,
  type Failure,
  failure,
  filterKeyOf,
  type Result,
  SEEN_EVENTS_MAX,
  success,
} from '../../contracts/index.ts';
import { EventSchema } from '../../contracts/schemas.ts';
import type { RunRecord } from '../history/run-record.ts';
import { refuseMisspeltEvent } from '../triggers/misspelt-events.ts';
import { MATCH_TEXT_MAX } from '../triggers/waits/filters.ts';
import type { WaitOwner, WaitRequest } from '../triggers/waits/messages.ts';
import { FORK_LABEL } from './definition.ts';
import type { Command } from './guest-output.ts';

/** A valid command. */
export interface EventWait extends EventFilter, EventWaitOptions {}

const FIELDS_MAX = 8;
const PATH_LENGTH_MAX = 200;
const DATE_MS_MAX = 8.64e15;
const position = Type.Integer({ minimum: 0, maximum: Number.MAX_SAFE_INTEGER });
const primitive = Type.Union([
  Type.String({ maxLength: MATCH_TEXT_MAX }),
  Type.Number(),
  Type.Boolean(),
  Type.Null(),
]);
const checkFilter = checker(
  Type.Object(
    {
      name: EventSchema.properties.name,
      match: Type.Record(Type.String(), primitive, { maxProperties: FIELDS_MAX }),
    },
    closed,
  ),
);
const checkOptions = checker(
  Type.Object(
    {
      untilMs: Type.Optional(Type.Number()),
      after: Type.Optional(position),
      seen: Type.Optional(Type.Array(position, { maxItems: SEEN_EVENTS_MAX })),
    },
    closed,
  ),
);

export const isEventWait = ({ kind, target }: Pick<Command, 'kind' | 'target'>): boolean =>
  kind === 'runs' && target === EVENT_WAIT;

/** Returns whether a run has ever waited for an event. */
export const hasEventWaits = ({ workflow }: RunRecord): boolean =>
  workflow?.commands.values().some(({ via, target }) => via === 'runs' && target === EVENT_WAIT) ??
  false;

export const waitOwnerOf = ({ started, retriedAtMs = 0 }: RunRecord): WaitOwner => ({
  run: started.runId,
  epoch: `${started.nonce ?? ''}.${Math.floor(retriedAtMs).toString(36)}`,
});

/** Refuses a wait that no event could ever end. */
function refuseFutile({ name, match }: EventFilter, tenant: string): Failure | undefined {
  const path = Object.keys(match).find(
    (each) => each.length > PATH_LENGTH_MAX || each.split('.').includes(''),
  );
  if (path !== undefined)
    return failure('ARGUMENT_INVALID', {
      argument: 'match',
      found: JSON.stringify(path.slice(0, PATH_LENGTH_MAX).toWellFormed()),
      expected: `a path of at most ${PATH_LENGTH_MAX} characters, such as ticket.id`,
    });
  const forPlatform = Object.values(FAILURE_EVENTS).find(({ any }) => any === name);
  if (!forPlatform || tenant === DEFAULT_TENANT) return refuseMisspeltEvent(name, 'name');
  const found = `${name}, which only the tenant ${DEFAULT_TENANT} receives`;
  return failure('ARGUMENT_INVALID', { argument: 'name', found, expected: forPlatform.own });
}

/** Fails with ARGUMENT_INVALID. */
export function readEventWait({ input, options }: Command, tenant: string): Result<EventWait> {
  const argument = 'arguments of ctx.waitForEvent';
  const filter = checkFilter(input);
  if (!filter.ok) return failure('ARGUMENT_INVALID', { argument, ...filter.mismatch });
  const checked = checkOptions(options);
  if (!checked.ok) return failure('ARGUMENT_INVALID', { argument, ...checked.mismatch });
  const { untilMs } = checked.value;
  const deadline = untilMs !== undefined && {
    untilMs: Math.max(0, Math.min(Math.ceil(untilMs), DATE_MS_MAX)),
  };
  return (
    refuseFutile(filter.value, tenant) ??
    success({ ...filter.value, ...checked.value, ...deadline })
  );
}

const startMsOf = ({ startedAtMs, started }: RunRecord): number =>
  Math.min(startedAtMs, started.requestedAtMs ?? Infinity);

/** A wait sees the events after the last one that its filter has received, or else those since the run's start. */
export function waitRequestOf(
  wait: EventWait,
  step: string,
  record: RunRecord,
  nowMs: number,
): WaitRequest {
  const { name, match, untilMs, seen = [] } = wait;
  const inherited = record.workflow?.eventCursors;
  const key = filterKeyOf(wait);
  // Until cursors have been left out, the floor is only the start of an earlier run, which its event may precede.
  const isComplete = (inherited?.filters.length ?? 0) < EVENT_CURSORS_MAX;
  const floor = isComplete ? undefined : inherited?.floor;
  const [, cursor = floor] = inherited?.filters.find(([each]) => each === key) ?? [];
  const { labels } = record.started;
  const origin = FORK_LABEL in labels ? undefined : eventIn(labels);
  return {
    ...waitOwnerOf(record),
    step,
    name,
    match,
    nowMs,
    sinceMs: inherited ? (inherited.floor + 1) / 1_000 : startMsOf(record),
    origin: origin && { name: origin.name, id: origin.id },
    after: wait.after ?? cursor,
    seen: [...seen, ...(inherited?.filters.slice(-SEEN_EVENTS_MAX).map(([, at]) => at) ?? [])],
    untilMs,
  };
}

/** Returns the cursors for the continuation of a run that has waited for events, or whose predecessors have. */
export function cursorsAfter(
  record: RunRecord,
  received: EventCursors | undefined,
): EventCursors | undefined {
  const inherited = record.workflow?.eventCursors;
  if (!received) return inherited;
  const merged = new Map([...(inherited?.filters ?? []), ...received.filters]);
  const filters = [...merged].sort(([, a], [, b]) => a - b);
  const [, omitted = 0] = filters.at(-EVENT_CURSORS_MAX - 1) ?? [];
  const start = inherited?.floor ?? Math.floor(startMsOf(record)) * 1_000 - 1;
  return {
    floor: Math.max(start, received.floor, omitted),
    filters: filters.slice(-EVENT_CURSORS_MAX),
  };
}
