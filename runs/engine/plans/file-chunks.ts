/**
 * Splits a file into chunks at line ends, so that a skill never needs the whole file. Only one
 * chunk is in memory at a time.
 */
import { isUtf8 } from 'node:buffer';
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import {
  encodingOf,
  failure,
  firstInvalidByte,
  LIMITS,
  type Result,
  reasonOf,
  type SkeinError,
  success,
} from '../../../contracts/index.ts';

export interface FileChunk {
  readonly file: string;
  /** The index of the chunk, from 0. */
  readonly chunk: number;
  readonly offset: number;
  readonly bytes: number;
  /** The chunk is the whole file, and is read as base64. */
  readonly isWhole?: true;
  /** How a whole file is passed to a skill that accepts compressed data. */
  readonly compression?: 'none' | 'gzip';
}

/**
 * Rejects anything but a regular file: a pipe or device may never end, and opening a pipe blocks
 * until it has a writer.
 */
async function openRegular(file: string): Promise<FileHandle> {
  const handle = await open(file, constants.O_RDONLY | constants.O_NONBLOCK);
  const found = await handle.stat();
  if (found.isFile()) return handle;
  await handle.close();
  throw new Error(
    found.isDirectory()
      ? 'the path is a directory; name its files, as in docs/*'
      : 'the path is not a regular file',
  );
}

/**
 * Computes the chunks of a file, each at most `chunkBytes` long. A longer line is split at a
 * character boundary. `stopped` is checked before each read, and its error aborts the operation.
 * A file that is not UTF-8 fails with FILE_UNREADABLE, before any of its chunks is used.
 */
export async function planChunks(
  file: string,
  chunkBytes: number,
  stopped: () => SkeinError | undefined = () => undefined,
): Promise<Result<readonly FileChunk[]>> {
  try {
    await using handle = await openRegular(file);
    const { size } = await handle.stat();
    const chunks: FileChunk[] = [];
    const buffer = Buffer.alloc(Math.min(chunkBytes, Math.max(size, 1)));
    let line = 1;
    for (let offset = 0; offset < size || chunks.length === 0;) {
      const error = stopped();
      if (error) return { ok: false, error };
      if (chunks.length === LIMITS.fanOut) return tooMany(file, chunkBytes);
      const { bytesRead } = await handle.read(buffer, 0, buffer.length, offset);
      const isLast = bytesRead === 0 || offset + bytesRead >= size;
      const bytes = isLast ? bytesRead : cutAt(buffer.subarray(0, bytesRead));
      const content = buffer.subarray(0, bytes);
      requireUtf8(content, offset, line);
      line += lineBreaksIn(content);
      chunks.push({ file, chunk: chunks.length, offset, bytes });
      if (bytesRead === 0) break;
      offset += bytes;
    }
    return success(chunks);
  } catch (thrown) {
    return unreadable(file, thrown);
  }
}

/** Returns the size of the largest file whose base64 encoding fits into an input, with its name. */
const fitting = (inputBytes: number): number => (inputBytes * 3) / 4 - 4_096;
/** The largest file that is passed uncompressed. */
const WHOLE_BYTES = fitting(LIMITS.skillIoBytesMax);
const COMPRESSED_BYTES = fitting(LIMITS.skillInputBytesMax);

/**
 * Treats a file of any content as a single chunk. With `mayCompress`, a large file is
 * compressed. Fails with FILE_UNREADABLE.
 */
export async function wholeFile(
  file: string,
  mayCompress = false,
): Promise<Result<readonly FileChunk[]>> {
  try {
    await using handle = await openRegular(file);
    const { size: bytes } = await handle.stat();
    const limit = mayCompress ? LIMITS.compressedFileBytes : WHOLE_BYTES;
    if (bytes > limit)
      throw new Error(`the file has ${bytes} bytes, and the limit is ${limit}; split the file`);
    const whole: FileChunk = { file, chunk: 0, offset: 0, bytes, isWhole: true };
    if (!mayCompress) return success([whole]);
    return success([{ ...whole, compression: bytes > WHOLE_BYTES ? 'gzip' : 'none' }]);
  } catch (thrown) {
    return unreadable(file, thrown);
  }
}

/** Reads the text of one chunk. */
export async function readChunk(piece: FileChunk): Promise<Result<string>> {
  const { file, offset, bytes, isWhole, compression } = piece;
  try {
    await using handle = await openRegular(file);
    if (compression === 'gzip') return success((await gzipped(handle, bytes)).toString('base64'));
    const buffer = Buffer.alloc(bytes);
    const { bytesRead } = await handle.read(buffer, 0, bytes, offset);
    const content = buffer.subarray(0, bytesRead);
    if (!isWhole && !isUtf8(content))
      throw new Error('the file changed while it was read; run the plan again');
    return success(content.toString(isWhole ? 'base64' : 'utf8'));
  } catch (thrown) {
    return unreadable(file, thrown);
  }
}

/** Streams the file, so that only its compressed form is held in memory. */
async function gzipped(handle: FileHandle, bytes: number): Promise<Buffer> {
  const parts: Buffer[] = [];
  const content = handle.createReadStream({ start: 0, end: bytes - 1 });
  await pipeline(content, createGzip(), async (compressed: AsyncIterable<Buffer>) => {
    for await (const part of compressed) parts.push(part);
  });
  const size = parts.reduce((sum, { length }) => sum + length, 0);
  if (size <= COMPRESSED_BYTES) return Buffer.concat(parts);
  throw new Error(
    `the file has ${size} bytes after compression, and the limit is ${COMPRESSED_BYTES}; split the file`,
  );
}

const tooMany = (file: string, chunkBytes: number) =>
  failure('FILE_UNREADABLE', {
    file,
    reason: `the file has more than ${LIMITS.fanOut} chunks of ${chunkBytes} bytes; use larger chunks`,
  });

const NEWLINE = 0x0a;
const CARRIAGE_RETURN = 0x0d;

function lineBreaksIn(bytes: Buffer): number {
  let count = 0;
  for (let at = bytes.indexOf(NEWLINE); at >= 0; at = bytes.indexOf(NEWLINE, at + 1)) count++;
  return count;
}

const CONVERT = 'Save it as UTF-8, or pass it whole to file_parse with "encoding: base64"';

/** Throws unless the chunk, which starts at `offset` and in `line` of its file, is UTF-8. */
function requireUtf8(chunk: Buffer, offset: number, line: number): void {
  const encoding = offset === 0 ? encodingOf(chunk) : 'UTF-8';
  if (encoding !== 'UTF-8')
    throw new Error(`chunkBytes needs UTF-8, but the file starts like ${encoding}. ${CONVERT}`);
  const at = firstInvalidByte(chunk);
  if (at === undefined) return;
  const byte = chunk.readUInt8(at).toString(16).toUpperCase();
  const place = `line ${line + lineBreaksIn(chunk.subarray(0, at))}`;
  throw new Error(
    `chunkBytes needs UTF-8, but ${place} has the byte 0x${byte} (offset ${offset + at}). ${CONVERT}`,
  );
}

function cutAt(bytes: Buffer): number {
  const newline = bytes.lastIndexOf(NEWLINE);
  if (newline >= 0) return newline + 1;
  const carriageReturn = bytes.lastIndexOf(CARRIAGE_RETURN);
  if (carriageReturn >= 0) return carriageReturn + 1;
  let end = bytes.length;
  // UTF-8 continuation bytes are 10xxxxxx: never cut in front of one.
  while (end > 1 && ((bytes[end - 1] ?? 0) & 0xc0) === 0x80) end--;
  return end > 1 ? end - 1 : bytes.length;
}

const unreadable = (file: string, thrown: unknown) => {
  const { code } = thrown as { readonly code?: string };
  return failure('FILE_UNREADABLE', {
    file,
    reason:
      code === 'ENOENT' ? 'the file does not exist' : reasonOf(thrown).replace(/^Error: /, ''),
  });
};
