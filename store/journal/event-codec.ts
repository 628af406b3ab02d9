/**
 * Encodes and decodes journal events. The text is the JSON of `{ atMs, body,
 * format, sequence, stream, streamSequence, type }`, and exactly the stored bytes are hashed. The
 * objects in a body keep their key order.
 */
import { DATA_FORMAT, type RecordedEvent } from '../../contracts/index.ts';

/**
 * A validated event whose type and body are JSON. It has no position or timestamp yet.
 */
export interface EncodedEvent {
  readonly typeText: string;
  readonly bodyText: string;
}

export interface EventPosition {
  readonly atMs: number;
  readonly sequence: number;
  readonly stream: string;
  readonly streamSequence: number;
}

/**
 * Writes the keys in canonical order. The stream name pattern allows no character that needs
 * escaping.
 */
export function eventText(
  { typeText, bodyText }: EncodedEvent,
  position: EventPosition,
  format: number = DATA_FORMAT,
): string {
  const { atMs, sequence, stream, streamSequence } = position;
  return `{"atMs":${atMs},"body":${bodyText},"format":${format},"sequence":${sequence},"stream":"${stream}","streamSequence":${streamSequence},"type":${typeText}}`;
}

/**
 * Parses an event without validation. The caller must have verified the hash, which proves that
 * `eventText` wrote the text.
 */
export function recordedEvent(text: string, hash: string): RecordedEvent {
  const event = JSON.parse(text) as Omit<RecordedEvent, 'hash'>;
  const { sequence, stream, streamSequence, atMs, type, body, format } = event;
  return { sequence, stream, streamSequence, atMs, type, body, format, hash };
}

/**
 * Returns the text of a tombstone, which replaces the deleted events from `from` up to its own row.
 * The row keeps its hash.
 */
export const tombstoneText = (from: number): string => String(from);

/**
 * Returns the first sequence that a tombstone replaces, or undefined if the text is not a
 * tombstone.
 */
export const tombstoneStart = (text: unknown): number | undefined =>
  typeof text === 'string' && /^[1-9]\d{0,15}$/.test(text) ? Number(text) : undefined;

const STREAM = '"stream":"';
/**
 * Extracts the stream name without parsing. Only a number and the type follow it, and quotes in the
 * type are escaped.
 */
export function streamOf(text: string): string {
  const from = text.lastIndexOf(STREAM) + STREAM.length;
  return text.slice(from, text.indexOf('"', from));
}
