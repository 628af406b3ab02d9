/** The journal events that hold the JSON text of a value. A long text is compressed if that pays. */
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { JournalEvent } from '../../contracts/index.ts';

/**
 * Characters per event. A character takes at most 3 bytes, and escaping JSON text again takes at
 * most 2.
 */
const PART_LENGTH = 128 * 1024;
const COMPRESSED_FROM_LENGTH = 16 * 1024;
const FASTEST = { params: { [constants.ZSTD_c_compressionLevel]: 1 } };
/** The bodies of these events, joined, are the base64 of one Zstandard frame. */
const COMPRESSED_PART = 'part.zstd';

/**
 * Splits text into chunks of `length` characters. A chunk is one longer where the cut would split a
 * surrogate pair.
 */
export function partsOf(text: string, length: number): readonly string[] {
  const parts: string[] = [];
  for (let at = 0; at < text.length;) {
    let end = at + length;
    if ((text.charCodeAt(end - 1) & 0xfc00) === 0xd800) end++;
    parts.push(text.slice(at, end));
    at = end;
  }
  return parts;
}

export function eventsOfText(text: string): readonly JournalEvent[] {
  const packed =
    text.length < COMPRESSED_FROM_LENGTH
      ? text
      : zstdCompressSync(text, FASTEST).toString('base64');
  const [type, stored] =
    packed.length < 0.75 * text.length ? [COMPRESSED_PART, packed] : ['part', text];
  return partsOf(stored, PART_LENGTH).map((body) => ({ type, body }));
}

/** Returns an empty text for parts that cannot be decompressed, which matches no value's hash. */
export function textOfEvents(events: readonly JournalEvent[]): string {
  const stored = events.map(({ body }) => body).join('');
  if (events[0]?.type !== COMPRESSED_PART) return stored;
  try {
    return zstdDecompressSync(Buffer.from(stored, 'base64')).toString();
  } catch {
    return '';
  }
}
