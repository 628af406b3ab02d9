/** Makes a data directory. It holds a private key, so git is told to leave it alone wherever it is made. */
import fs from 'node:fs';
import { join } from 'node:path';
import { valueIn } from '../../contracts/index.ts';
import { makeFolder } from '../../host/index.ts';
import { refuseNewerData } from '../data-format/marker.ts';

const IGNORE_FILE = '.gitignore';
export const IGNORE_TEXT = '# Made by Skein: keys and journals belong in no repository.\n*\n';

const OTHERS_WRITE = 0o022;
const STICKY = 0o1000;

/**
 * One that is there is closed to writes of others, who could put themselves in the node's place. @throws what the file system threw, and for a
 * folder that is for everybody, such as /tmp; DATA_TOO_NEW as a `SkeinException`
 */
export function makeDataDir(dataDir: string): void {
  valueIn(refuseNewerData(dataDir));
  if (makeFolder(dataDir)) fs.writeFileSync(join(dataDir, IGNORE_FILE), IGNORE_TEXT);
  const { mode, uid } = fs.statSync(dataDir);
  if ((mode & OTHERS_WRITE) === 0) return;
  const user = process.getuid?.();
  if ((user !== uid && user !== 0) || (mode & STICKY) !== 0)
    throw new Error('others can write there: take a folder of your own');
  fs.chmodSync(dataDir, mode & ~OTHERS_WRITE & 0o777);
}
