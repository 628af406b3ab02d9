/** The fields in which an actor's data is stored. Their names are part of the stored format. */
import type { FieldRange } from '../../../store/index.ts';

export const FIELD = {
  /** A prefix, followed by the name of a connection that the actor has closed. The value is the reason. */
  closedConnection: 'b:',
  /** The size of the actor's storage and reminders, in bytes. */
  size: 'c',
  /** A prefix, followed by the name of a connection. */
  connection: 'd:',
  /** A prefix, followed by the event's sequence. */
  event: 'e:',
  /** Which events are stored. */
  feed: 'f',
  /** A prefix, followed by a channel. The value is the number of its last durable message. */
  received: 'i:',
  /** How many receipts have been numbered. */
  receiptCount: 'j',
  /** A prefix, followed by a receipt's ID. */
  receipt: 'k:',
  /** A prefix, followed by the number of a receipt that has outlived its time. The value is its field. */
  retainedReceipt: 'l:',
  /** A prefix, followed by the ID of a durable message whose turn has failed. */
  failedMessage: 'm:',
  /** A prefix, followed by a receiver, a channel and a number. Only `OUTBOX_KEY` has such fields. */
  outgoing: 'o:',
  /** Exists while an operator has paused the actor. */
  paused: 'p',
  /** A prefix, followed by the reminder's name. */
  reminder: 'r:',
  /** A prefix, followed by a key of the actor's storage. */
  storage: 's:',
  /** A prefix, followed by the position of a `MeterEntry`. Only `OUTBOX_KEY` has such fields. */
  usage: 'u:',
  state: 'v',
} as const;

/** The fields from this one on are an actor's own data. `erase` deletes them, and leaves the others. */
export const FIRST_OWN_FIELD = FIELD.failedMessage;
export const OWN_FIELDS: FieldRange = { from: FIRST_OWN_FIELD, to: 'w' };

/** The key of a partition's outgoing messages. No actor has an empty key. */
export const OUTBOX_KEY = '';

const LAST_CODE_POINT = 0x10ffff;
const [BEFORE_SURROGATES, AFTER_SURROGATES] = [0xd7ff, 0xe000];

/** Selects the fields that start with a prefix, which must not be empty. */
export function withPrefix(prefix: string): FieldRange {
  const points = Array.from(prefix, (each) => each.codePointAt(0) ?? 0);
  while (points.at(-1) === LAST_CODE_POINT) points.pop();
  const last = points.pop() ?? 0;
  const next = last === BEFORE_SURROGATES ? AFTER_SURROGATES : last + 1;
  return { from: prefix, to: String.fromCodePoint(...points, next) };
}

/** Compares texts by their UTF-8 bytes, as the table does. `<` compares UTF-16 code units. */
export function compareTexts(a: string, b: string): number {
  let at = 0;
  while (at < a.length && a.charCodeAt(at) === b.charCodeAt(at)) at++;
  return (a.codePointAt(at) ?? -1) - (b.codePointAt(at) ?? -1);
}

/** Formats a number so that texts are ordered like their numbers. */
export const sortable = (number: number): string => String(number).padStart(16, '0');
