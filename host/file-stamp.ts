/** Detects changes to a file's content or permissions by comparing stamps. */
import { statSync } from 'node:fs';

/**
 * Returns undefined if the file does not exist. An inaccessible file has a stamp too, so that the
 * caller reads it and reports the error.
 */
export function fileStamp(file: string): string | undefined {
  try {
    const seen = statSync(file, { throwIfNoEntry: false });
    return seen && `${seen.ino} ${seen.size} ${seen.mtimeMs} ${seen.ctimeMs}`;
  } catch (thrown) {
    const { code } = thrown as NodeJS.ErrnoException;
    return code === 'ENOTDIR' ? undefined : String(code);
  }
}
