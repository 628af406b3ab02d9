/**
 * Splits a file into chunks at line ends, so that a skill never needs the whole file. Only one
 * chunk is in memory at a time.
 */
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import {
  failure,
  LIMITS,
  type Result,
  reasonOf,
  type SkeinError,
  success,
} from '../../contracts/index.ts';

export interface FileChunk {
  readonly file: string;
  /** The index of the chunk, from 0. */
  readonly chunk: number;
  readonly offset: number;
  readonly bytes: number;
  /** The chunk is the whole file, and is read as base64. */
  readonly isWhole?: true;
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
    for (let offset = 0; offset < size || chunks.length === 0; ) {
      const error = stopped();
      if (error) return { ok: false, error };
      if (chunks.length === LIMITS.fanOut) return tooMany(file, chunkBytes);
      const { bytesRead } = await handle.read(buffer, 0, buffer.length, offset);
      const isLast = bytesRead === 0 || offset + bytesRead >= size;
      const bytes = isLast ? bytesRead : cutAt(buffer.subarray(0, bytesRead));
      chunks.push({ file, chunk: chunks.length, offset, bytes });
      if (bytesRead === 0) break;
      offset += bytes;
    }
    return success(chunks);
  } catch (thrown) {
    return unreadable(file, thrown);
  }
}

/** The largest file whose base64 encoding fits into a skill's input. */
const WHOLE_BYTES = (LIMITS.skillIoBytesMax * 3) / 4 - 4_096;

/** Treats a file of any content as a single chunk. Fails with FILE_UNREADABLE. */
export async function wholeFile(file: string): Promise<Result<readonly FileChunk[]>> {
  try {
    await using handle = await openRegular(file);
    const { size: bytes } = await handle.stat();
    if (bytes > WHOLE_BYTES) throw new Error(`the file is larger than ${WHOLE_BYTES} bytes`);
    return success([{ file, chunk: 0, offset: 0, bytes, isWhole: true }]);
  } catch (thrown) {
    return unreadable(file, thrown);
  }
}

/** Reads the text of one chunk. */
export async function readChunk(piece: FileChunk): Promise<Result<string>> {
  const { file, offset, bytes, isWhole } = piece;
  try {
    await using handle = await openRegular(file);
    const buffer = Buffer.alloc(bytes);
    const { bytesRead } = await handle.read(buffer, 0, bytes, offset);
    return success(buffer.toString(isWhole ? 'base64' : 'utf8', 0, bytesRead));
  } catch (thrown) {
    return unreadable(file, thrown);
  }
}

const tooMany = (file: string, chunkBytes: number) =>
  failure('FILE_UNREADABLE', {
    file,
    reason: `the file has more than ${LIMITS.fanOut} chunks of ${chunkBytes} bytes; use larger chunks`,
  });

const NEWLINE = 0x0a;

function cutAt(bytes: Buffer): number {
  const newline = bytes.lastIndexOf(NEWLINE);
  if (newline >= 0) return newline + 1;
  let end = bytes.length;
  // UTF-8 continuation bytes are 10xxxxxx: never cut in front of one.
  while (end > 1 && ((bytes[end - 1] ?? 0) & 0xc0) === 0x80) end--;
  return end > 1 ? end - 1 : bytes.length;
}

const unreadable = (file: string, thrown: unknown) => {
  const { code } = thrown as { readonly code?: string };
  return failure('FILE_UNREADABLE', {
    file,
    reason: code === 'ENOENT' ? 'the file does not exist' : reasonOf(thrown),
  });
};
