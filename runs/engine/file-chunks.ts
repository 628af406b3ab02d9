/** A file in pieces that end at line ends, so that a skill never needs the whole of it. One piece in memory at a time. */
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
  /** From 0. */
  readonly chunk: number;
  readonly offset: number;
  readonly bytes: number;
  /** It is all of the file, and read as base64. */
  readonly isWhole?: true;
}

/** A pipe or a device may never come to an end, and opening a pipe waits for whoever writes. */
async function openRegular(file: string): Promise<FileHandle> {
  const handle = await open(file, constants.O_RDONLY | constants.O_NONBLOCK);
  const found = await handle.stat();
  if (found.isFile()) return handle;
  await handle.close();
  throw new Error(
    found.isDirectory() ? 'it is a folder: name its files, as in docs/*' : 'it is no regular file',
  );
}

/**
 * Plans the pieces of a file: at most `chunkBytes` each; a longer line is cut where a character ends. `stopped` is asked before each is
 * read: its error ends the reading.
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

/** As base64 it has to fit into what a skill takes. */
const WHOLE_BYTES = (LIMITS.skillIoBytesMax * 3) / 4 - 4_096;

/** A file in one piece, whatever its bytes are. Failure: FILE_UNREADABLE. */
export async function wholeFile(file: string): Promise<Result<readonly FileChunk[]>> {
  try {
    await using handle = await openRegular(file);
    const { size: bytes } = await handle.stat();
    if (bytes > WHOLE_BYTES) throw new Error(`it has more than ${WHOLE_BYTES} bytes`);
    return success([{ file, chunk: 0, offset: 0, bytes, isWhole: true }]);
  } catch (thrown) {
    return unreadable(file, thrown);
  }
}

/** The text of one piece of a file. */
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
    reason: `it has more than ${LIMITS.fanOut} pieces of ${chunkBytes} bytes: take larger ones`,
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
    reason: code === 'ENOENT' ? 'there is no such file' : reasonOf(thrown),
  });
};
