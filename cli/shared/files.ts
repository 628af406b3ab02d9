/** Reads and writes the JSON files that commands exchange: recordings, receipts and evidence. */
import { readFileSync, writeFileSync } from 'node:fs';
import { failure, type Result, reasonOf, success } from '../../contracts/index.ts';

/** Writes JSON to a new private file. Fails with FILE_UNWRITABLE, also if the file exists. */
export function writeNewJson(file: string, value: object): Result<void> {
  try {
    writeFileSync(file, `${JSON.stringify(value)}\n`, { mode: 0o600, flag: 'wx' });
    return success(undefined);
  } catch (thrown) {
    const exists = (thrown as { readonly code?: unknown }).code === 'EEXIST';
    const reason = exists ? 'the file already exists; choose another name' : reasonOf(thrown);
    return failure('FILE_UNWRITABLE', { file, reason });
  }
}

/** Fails with FILE_UNREADABLE. */
export function readJson(file: string): Result<unknown> {
  try {
    return success(JSON.parse(readFileSync(file, 'utf8')));
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
  }
}
