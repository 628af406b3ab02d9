/** The events, schedules and webhooks of a tenant. Applications load this file, so it imports nothing. */

/** Holds the name of the event that started a run. */
export const EVENT_LABEL = 'skein/event';
/** Holds the ID of that event. */
export const EVENT_ID_LABEL = 'skein/event-id';
/** Starts the labels that hold the chosen headers of a webhook request. */
const HEADER_LABEL = 'skein/header/';
/** The pattern of an event's name. Some of Stripe's event types have brackets. */
export const EVENT_NAME = '^[A-Za-z0-9][A-Za-z0-9._:/\\[\\]-]{0,127}$';
/** Describes `EVENT_NAME`. */
export const EVENT_NAME_CHARACTERS = 'up to 128 letters, digits and ". _ : / - [ ]"';
/** The pattern of the ID of a schedule or a webhook. */
export const TRIGGER_ID = '^[A-Za-z0-9][A-Za-z0-9._:@+-]{0,127}$';
/** Describes `TRIGGER_ID`. */
export const TRIGGER_ID_RULE =
  'up to 128 letters, digits and ". _ : @ + -", starting with a letter or digit';
/** The path at which webhooks are received, without the token. */
export const WEBHOOK_PATH = '/v1/hooks/';

/** The event that has started a run. */
export interface RunEventOrigin {
  readonly name: string;
  readonly id: string;
  /** The headers that the event's webhook passes on, if the request had any. The names are in lower case. */
  readonly headers?: Readonly<Record<string, string>>;
}

type Labels = Readonly<Record<string, string>>;

/** Returns the labels that give these headers to a run. */
export const headerLabels = (headers: Labels = {}): Labels =>
  Object.fromEntries(
    Object.entries(headers).map(([name, value]) => [HEADER_LABEL + name.toLowerCase(), value]),
  );

/** Returns the event that the labels of a run describe, if there is one. */
export function eventIn(labels: Labels = {}): RunEventOrigin | undefined {
  const { [EVENT_LABEL]: name, [EVENT_ID_LABEL]: id } = labels;
  if (name === undefined || id === undefined) return undefined;
  // The headers are sorted, so that a replay sees them in the same order however the labels were stored.
  const headers = Object.entries(labels)
    .filter(([label]) => label.startsWith(HEADER_LABEL))
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([label, value]) => [label.slice(HEADER_LABEL.length), value]);
  return { name, id, ...(headers.length > 0 && { headers: Object.fromEntries(headers) }) };
}

/** What became of one request to a webhook. */
export interface WebhookDelivery {
  readonly at: string;
  /** A `dropped` request got status 200 but started nothing. A `refused` one got an error. */
  readonly outcome: 'accepted' | 'dropped' | 'refused';
  /** It is missing if the request was refused before its event was known. */
  readonly event?: { readonly name: string; readonly id: string };
  /** Why the request was dropped or refused. */
  readonly reason?: string;
  /** The error code of a refusal. */
  readonly code?: string;
}

/** The run of one subscriber of an event. */
export interface EventRun {
  readonly id: string;
  readonly workflow: string;
  /** A `waiting` run does not exist yet. Skein starts it under this ID as soon as it can. */
  readonly state: 'started' | 'waiting';
  /** Why the last attempt to start it failed. */
  readonly error?: { readonly code: string; readonly message: string };
}

/** An event that has been accepted. */
export interface PublishedEvent {
  readonly name: string;
  readonly id: string;
  readonly runs: readonly EventRun[];
}
