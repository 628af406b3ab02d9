/** Keeps the session tokens of `skein login` for the user, in one private file for each URL. */
import { hash } from 'node:crypto';
import { readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';
import { makeFolder, userFolder } from '../../host/index.ts';

const OWNER_ONLY = 0o600;

function fileOf(url: string): string | undefined {
  const folder = userFolder(process.env.XDG_STATE_HOME, '.local/state');
  return folder && join(folder, 'sessions', hash('sha256', url).slice(0, 32));
}

/** Returns undefined if the user has not logged in at this URL. */
export function savedSession(url: string): string | undefined {
  try {
    return readFileSync(fileOf(url) ?? '', 'utf8');
  } catch {
    return undefined;
  }
}

/** Saves a token, or with null deletes it. Fails with FILE_UNWRITABLE. */
export function saveSession(url: string, token: string | null): Result<void> {
  const file = fileOf(url);
  if (file === undefined) {
    const reason = 'the user has no home directory; set XDG_STATE_HOME';
    return failure('FILE_UNWRITABLE', { file: '~/.local/state/skein', reason });
  }
  try {
    if (token === null) return success(rmSync(file, { force: true }));
    makeFolder(dirname(file));
    const partial = `${file}.${process.pid}`;
    writeFileSync(partial, token, { mode: OWNER_ONLY });
    return success(renameSync(partial, file));
  } catch (thrown) {
    return failure('FILE_UNWRITABLE', { file, reason: reasonOf(thrown) });
  }
}
