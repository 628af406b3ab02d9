/**
 * Checks that the data directory exists, is writable, has free space and keeps its secrets private.
 */
import { constants } from 'node:fs';
import { access, stat, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { ERROR_TABLE, reasonOf } from '../../contracts/index.ts';
import { readStoredCluster } from '../../runtime/index.ts';
import { type Check, fail, ok, warn } from './check.ts';

const FREE_BYTES_MIN = 64 * 1024 * 1024;
const FREE_BYTES_WANTED = 1024 * 1024 * 1024;
const OTHERS = 0o077;
const SECRETS = ['node.key', 'cluster.json', 'admission.json', 'data-keys.json'] as const;

export const dataDirectoryCheck: Check = {
  layer: 'data directory',
  needs: [],
  run: async ({ dataDir }) => {
    const found = await stat(dataDir).catch((thrown: { readonly code?: string }) => thrown);
    if ('code' in found && found.code === 'ENOENT')
      return warn(
        `${dataDir} does not exist`,
        'Run `skein up` to create it, or choose another directory with --data.',
      );
    if (!('isDirectory' in found))
      return fail(
        `${dataDir}: ${reasonOf(found)}`,
        'Make sure that this user can open the directory.',
      );
    if (!found.isDirectory())
      return fail(`${dataDir} is not a directory`, 'Pass a directory to --data.');
    try {
      await access(dataDir, constants.R_OK | constants.W_OK | constants.X_OK);
    } catch {
      return fail(
        `${dataDir} is not writable`,
        "Make the node's user its owner (chown), or choose another directory with --data.",
      );
    }
    for (const name of SECRETS) {
      const secret = await stat(join(dataDir, name)).catch(() => undefined);
      if (secret && (secret.mode & OTHERS) !== 0)
        return fail(
          `${name} is readable by other users (mode ${(secret.mode & 0o777).toString(8)})`,
          `Run chmod 600 ${join(dataDir, name)}. Anyone who read the file can impersonate this node; if that may have happened, start with a new data directory.`,
        );
    }
    const place = readStoredCluster(dataDir);
    if (!place.ok) return fail(place.error.message, ERROR_TABLE[place.error.code].advice);
    const { bavail, bsize } = await statfs(dataDir);
    const freeBytes = bavail * bsize;
    const free = `${Math.floor(freeBytes / (1024 * 1024))} MiB free`;
    const advice = 'Free space on the disk that holds the data directory.';
    if (freeBytes < FREE_BYTES_MIN) return fail(`${dataDir} has ${free}`, advice);
    if (freeBytes < FREE_BYTES_WANTED) return warn(`${dataDir} has ${free}`, advice);
    return ok(`${dataDir}, ${free}`);
  },
};
