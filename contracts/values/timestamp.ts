/**
 * Parses the times that users write. `Date.parse` is unfit for that: it reads `tomorrow 9` as
 * September 2001, `05.01.2027` as 1 May, and 30 February as a day in March.
 */

/** What `parseTimestamp` accepts, for error messages. */
export const TIMESTAMP_EXPECTED =
  'an RFC 3339 time such as 2027-01-31T12:00:00Z or 2027-01-31T13:00:00+01:00';

const DATE = String.raw`(\d{4})-(\d\d)-(\d\d)`;
const TIME = String.raw`([01]\d|2[0-3]):([0-5]\d)(?::([0-5]\d)(?:\.(\d+))?)?`;
const OFFSET = String.raw`Z|[+-](?:[01]\d|2[0-3]):[0-5]\d`;
const TIMESTAMP = new RegExp(`^${DATE}(?:[T ]${TIME}(${OFFSET})?)?$`, 'i');

/** The shorter forms that an entry accepts in addition. */
export interface TimestampForms {
  /** A date alone, which stands for midnight UTC. */
  readonly date?: boolean;
  /** A time without an offset, which is in the time zone of this machine. */
  readonly local?: boolean;
}

/**
 * Returns the milliseconds since the Unix epoch, or undefined if the text is not an RFC 3339 time
 * that exists. The seconds may be omitted. A leap second is refused, because Unix time has none.
 */
export function parseTimestamp(text: string, forms: TimestampForms = {}): number | undefined {
  const [, year, month, day, hour, minute, second = '00', fraction = '', offset] =
    TIMESTAMP.exec(text) ?? [];
  if (year === undefined) return undefined;
  const date = `${year}-${month}-${day}`;
  const midnight = new Date(`${date}T00:00:00Z`);
  if (midnight.getUTCDate() !== Number(day)) return undefined;
  if (hour === undefined) return forms.date ? midnight.getTime() : undefined;
  if (offset === undefined && !forms.local) return undefined;
  const milliseconds = fraction.padEnd(3, '0').slice(0, 3);
  const zone = offset?.toUpperCase() ?? '';
  return Date.parse(`${date}T${hour}:${minute}:${second}.${milliseconds}${zone}`);
}

/** Rounds a measured duration to microseconds. Its further digits are noise, which would be stored and cannot be compressed. */
export const roundedMs = (durationMs: number): number => Math.round(durationMs * 1_000) / 1_000;
