/**
 * An event as text and back. The text is the canonical JSON (RFC 8785) of
 * `{ atMs, body, format, sequence, stream, streamSequence, type }`: what is hashed is what is stored, byte for byte.
 */
import { DATA_FORMAT, type RecordedEvent } from '../../contracts/index.ts';

/** An event that passed its limits: type and body are canonical JSON already, place and time are not known yet. */
export interface EncodedEvent {
  readonly typeText: string;
  readonly bodyText: string;
}

export interface EventPlace {
  readonly atMs: number;
  readonly sequence: number;
  readonly stream: string;
  readonly streamSequence: number;
}

/** Keys stand in canonical order; a stream name needs no escape, since its pattern has no character that would. */
export function eventText({ typeText, bodyText }: EncodedEvent, place: EventPlace): string {
  const { atMs, sequence, stream, streamSequence } = place;
  return `{"atMs":${atMs},"body":${bodyText},"format":${DATA_FORMAT},"sequence":${sequence},"stream":"${stream}","streamSequence":${streamSequence},"type":${typeText}}`;
}

/** Only for a text whose hash has been verified: then it is what `eventText` wrote, and no field needs a check. */
export function recordedEvent(text: string, hash: string): RecordedEvent {
  const event = JSON.parse(text) as Omit<RecordedEvent, 'hash'>;
  const { sequence, stream, streamSequence, atMs, type, body, format } = event;
  return { sequence, stream, streamSequence, atMs, type, body, format, hash };
}

/** Stands in the place of events that were forgotten, from this sequence to that of its row, whose hash it leaves as it was. */
export const forgottenText = (from: number): string => String(from);

/** The first of the events in whose place the text stands; undefined: it is an event. */
export const forgottenFrom = (text: unknown): number | undefined =>
  typeof text === 'string' && /^[1-9]\d{0,15}$/.test(text) ? Number(text) : undefined;

const STREAM = '"stream":"';
/** The stream of an event's text. Behind it stand a number and the type, in which no quote is without its escape. */
export function streamOf(text: string): string {
  const from = text.lastIndexOf(STREAM) + STREAM.length;
  return text.slice(from, text.indexOf('"', from));
}
