/** Decompresses a response body as it arrives (RFC 9110, section 8.4). */
import { pipeline, type Transform } from 'node:stream';
// Node 20 lacks zstd. A named import would fail there before Skein can explain which Node it needs.
import zlib from 'node:zlib';

/** The body is not what its `Content-Encoding` declares. */
export class DecompressionError extends Error {}

/** The body exceeds its size limit, before or after a decompression. */
export class BodyTooLarge extends Error {}

type Chunks = AsyncIterable<Buffer>;

const DECOMPRESSORS: Readonly<Record<string, (firstByte: number) => Transform>> = {
  gzip: () => zlib.createGunzip(),
  'x-gzip': () => zlib.createGunzip(),
  // Some servers omit the zlib header, whose first four bits name the method 8.
  deflate: (firstByte) =>
    (firstByte & 0x0f) === 8 ? zlib.createInflate() : zlib.createInflateRaw(),
  br: () => zlib.createBrotliDecompress(),
  zstd: () => zlib.createZstdDecompress(),
};
/** Each coding costs a decompressor's memory. */
const CODINGS_MAX = 3;
/** Compression adds up to this much to a body that it cannot shrink. */
const OVERHEAD_BYTES = 1_024;

/**
 * Returns the decompressed chunks, or undefined if the header names no compression or an unknown one.
 * Chunks are produced on demand, so a reader that stops at its limit also stops a compression bomb.
 * The input of each coding is limited here, because it can be of any size and produce no output.
 * Reading throws a DecompressionError, BodyTooLarge, or the error of `body`.
 */
export function decompressed(
  body: Chunks,
  maxBytes: number,
  contentEncoding = '',
): Chunks | undefined {
  const listed = contentEncoding.toLowerCase().match(/[^\s,]+/g) ?? [];
  const codings = listed.filter((coding) => coding !== 'identity');
  const isKnown = codings.every((coding) => Object.hasOwn(DECOMPRESSORS, coding));
  if (!isKnown || codings.length === 0 || codings.length > CODINGS_MAX) return undefined;
  return codings.reduceRight(
    (input, coding) => decompress(limited(input, maxBytes + OVERHEAD_BYTES), coding),
    body,
  );
}

async function* limited(chunks: Chunks, maxBytes: number): Chunks {
  let bytes = 0;
  for await (const chunk of chunks) {
    bytes += chunk.length;
    yield chunk;
    if (bytes > maxBytes) throw new BodyTooLarge();
  }
}

async function* decompress(body: Chunks, coding: string): Chunks {
  const chunks = body[Symbol.asyncIterator]();
  const first = await chunks.next();
  const decompressor = first.done ? undefined : DECOMPRESSORS[coding]?.(first.value[0] ?? 0);
  if (!decompressor) return;
  let bodyError: unknown;
  async function* input(): Chunks {
    for (let next = first; !next.done;) {
      yield next.value;
      next = await chunks.next().catch((thrown: unknown) => {
        bodyError = thrown;
        throw thrown;
      });
    }
  }
  try {
    // The pipeline's errors also destroy the decompressor, so reading it reports them.
    yield* pipeline(input, decompressor, () => undefined);
  } catch (thrown) {
    const reason = `the response is not valid ${coding}, which its Content-Encoding declares`;
    throw bodyError ?? new DecompressionError(reason, { cause: thrown });
  }
}
