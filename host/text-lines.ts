/** Reads a stream of text line by line, in any encoding that `decodeText` accepts. */
import { type DecodedText, decodeText, encodingOf } from '../contracts/index.ts';

const LINE_FEEDS = {
  'UTF-8': Buffer.of(0x0a),
  'UTF-16LE': Buffer.of(0x0a, 0),
  'UTF-16BE': Buffer.of(0, 0x0a),
  'UTF-32LE': Buffer.of(0x0a, 0, 0, 0),
  'UTF-32BE': Buffer.of(0, 0, 0, 0x0a),
};
const BYTE_ORDER_MARKS = {
  'UTF-8': Buffer.of(0xef, 0xbb, 0xbf),
  'UTF-16LE': Buffer.of(0xff, 0xfe),
  'UTF-16BE': Buffer.of(0xfe, 0xff),
  'UTF-32LE': Buffer.of(0xff, 0xfe, 0, 0),
  'UTF-32BE': Buffer.of(0, 0, 0xfe, 0xff),
};

/**
 * Yields each line as soon as it is complete, with its line ending. A line that cannot be decoded
 * does not affect the others. Unlike `readline`, it does not split at U+2028, which JSON strings
 * may contain.
 */
export async function* linesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<DecodedText> {
  let rest = Buffer.alloc(0);
  let encoding: keyof typeof LINE_FEEDS | undefined;
  for await (const chunk of chunks) {
    rest = Buffer.concat([rest, chunk]);
    if (encoding === undefined && rest.length < 4 && !isShortUtf8Line(rest)) continue;
    encoding ??= encodingOf(rest);
    for (let end = lineEnd(rest, LINE_FEEDS[encoding]); end > 0;) {
      yield decodeText(Buffer.concat([BYTE_ORDER_MARKS[encoding], rest.subarray(0, end)]));
      rest = rest.subarray(end);
      end = lineEnd(rest, LINE_FEEDS[encoding]);
    }
  }
  if (rest.length > 0)
    yield decodeText(Buffer.concat([BYTE_ORDER_MARKS[encoding ?? encodingOf(rest)], rest]));
}

/** A first line such as `1` must not wait for the four bytes that identify other encodings. */
const isShortUtf8Line = (bytes: Buffer): boolean => bytes.indexOf(0x0a) > 0 && !bytes.includes(0);

/** Returns the offset after the first line feed that starts at a character boundary, or 0. */
function lineEnd(bytes: Buffer, lineFeed: Buffer): number {
  for (let at = bytes.indexOf(lineFeed); at >= 0; at = bytes.indexOf(lineFeed, at + 1))
    if (at % lineFeed.length === 0) return at + lineFeed.length;
  return 0;
}
