/** Text files that anybody may have written. */
import { constants } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { failure, type Result, reasonOf, success } from '../contracts/index.ts';

const GROWTH_BYTES = 4_096;

/**
 * Reads a text file of a bounded size. Decided on the opened file: a link may lead to what has no end and says that it is empty, such
 * as `/dev/zero`, or to a pipe that nobody writes to.
 */
export async function readBounded(file: string, limitBytes: number): Promise<Result<string>> {
  const unreadable = (reason: string) => failure('FILE_UNREADABLE', { file, reason });
  let opened: FileHandle | undefined;
  try {
    opened = await open(file, constants.O_RDONLY | constants.O_NONBLOCK);
    const stats = await opened.stat();
    if (!stats.isFile()) return unreadable('it is no regular file');
    const tooLarge = (size: number) => unreadable(`${size} bytes, over the limit of ${limitBytes}`);
    if (stats.size > limitBytes) return tooLarge(stats.size);
    // One more than it has, to see its end: some files say that they are empty, others grow.
    let bytes = Buffer.alloc(stats.size + 1);
    let length = 0;
    for (;;) {
      const { bytesRead } = await opened.read(bytes, length, bytes.length - length);
      if (bytesRead === 0) return success(bytes.toString('utf8', 0, length));
      length += bytesRead;
      if (length > limitBytes) return tooLarge(length);
      if (length === bytes.length)
        bytes = Buffer.concat([bytes], Math.min(2 * length + GROWTH_BYTES, limitBytes + 1));
    }
  } catch (thrown) {
    const { code } = thrown as { readonly code?: string };
    return unreadable(code === 'ENOENT' ? 'there is no such file' : reasonOf(thrown));
  } finally {
    await opened?.close();
  }
}
