/** Whether a file has changed since it was read, or who may read it: the stamp is another one then. */
import { statSync } from 'node:fs';

/** Undefined: there is no such file. One that cannot be looked at has a stamp too: whoever reads it learns why. */
export function fileStamp(file: string): string | undefined {
  try {
    const seen = statSync(file, { throwIfNoEntry: false });
    return seen && `${seen.ino} ${seen.size} ${seen.mtimeMs} ${seen.ctimeMs}`;
  } catch (thrown) {
    const { code } = thrown as NodeJS.ErrnoException;
    return code === 'ENOTDIR' ? undefined : String(code);
  }
}
