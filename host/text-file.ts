/** Reads the text files that users write, in any encoding that `decodeText` accepts. */
import { constants, readFileSync } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { decodeText, failure, type Result, reasonOf, success } from '../contracts/index.ts';

const GROWTH_BYTES = 4_096;

/**
 * Reads a text file of at most `limitBytes`. It checks the opened file, because a link may point to
 * an endless file that reports size 0, such as `/dev/zero`, or to a pipe without a writer.
 */
export async function readBounded(
  file: string,
  limitBytes: number,
  decode: (bytes: Buffer, file: string) => Result<string> = textOf,
): Promise<Result<string>> {
  const unreadable = (reason: string) => failure('FILE_UNREADABLE', { file, reason });
  let opened: FileHandle | undefined;
  try {
    opened = await open(file, constants.O_RDONLY | constants.O_NONBLOCK);
    const stats = await opened.stat();
    if (!stats.isFile()) return unreadable('the path is not a regular file');
    const tooLarge = (size: number) =>
      unreadable(`the file has ${size} bytes, over the limit of ${limitBytes}`);
    if (stats.size > limitBytes) return tooLarge(stats.size);
    // Read one byte beyond the reported size, because some files report 0 and others grow.
    let bytes = Buffer.alloc(stats.size + 1);
    let length = 0;
    for (;;) {
      const { bytesRead } = await opened.read(bytes, length, bytes.length - length);
      if (bytesRead === 0) return decode(bytes.subarray(0, length), file);
      length += bytesRead;
      if (length > limitBytes) return tooLarge(length);
      if (length === bytes.length)
        bytes = Buffer.concat([bytes], Math.min(2 * length + GROWTH_BYTES, limitBytes + 1));
    }
  } catch (thrown) {
    return notRead(file, thrown);
  } finally {
    await opened?.close();
  }
}

/**
 * Reads a text file that the operator named, without a size limit. It may be a pipe, as in
 * `--input @<(…)`. Fails with FILE_UNREADABLE.
 */
export function readTextFile(file: string): Result<string> {
  try {
    return textOf(readFileSync(file), file);
  } catch (thrown) {
    return notRead(file, thrown);
  }
}

/** Decodes the content of `file`. Fails with FILE_UNREADABLE. */
export function textOf(bytes: Uint8Array, file: string): Result<string> {
  const decoded = decodeText(bytes, file);
  return decoded.ok
    ? success(decoded.text)
    : failure('FILE_UNREADABLE', { file, reason: decoded.reason });
}

function notRead(file: string, thrown: unknown): Result<never> {
  const isMissing = (thrown as { readonly code?: string }).code === 'ENOENT';
  const reason = isMissing ? 'the file does not exist' : reasonOf(thrown);
  return failure('FILE_UNREADABLE', { file, reason });
}
