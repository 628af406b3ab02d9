/** Notices a disk on which a node's files cannot be written, before a write fails. */
import fs from 'node:fs';
import { reasonOf } from '../contracts/index.ts';

/** With less free space, small writes succeed and others fail, so a node would keep taking and losing work. */
const FREE_BYTES_MIN = 256 * 1024;

/** Returns why a file is unusable: it was removed, or its disk is read-only or full. */
export function diskProblem(file: string): string | undefined {
  // Writes to a deleted file succeed, but can never be read again.
  if (!fs.existsSync(file)) return `${file} was removed`;
  try {
    fs.accessSync(file, fs.constants.W_OK);
    const { blocks, bsize, bavail, bfree } = fs.statfsSync(file);
    const freeBytes = bsize * (process.geteuid?.() === 0 ? bfree : bavail);
    // Some network file systems report no size at all.
    return blocks > 0 && freeBytes < FREE_BYTES_MIN ? 'the disk is full' : undefined;
  } catch (thrown) {
    const { code } = thrown as NodeJS.ErrnoException;
    return code === 'EROFS' || code === 'EIO' ? reasonOf(thrown) : undefined;
  }
}
