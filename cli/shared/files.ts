/** Reads and writes the JSON files that commands exchange: recordings, receipts and evidence. */

import { writeFileSync } from 'node:fs';
import { failure, parseJson, type Result, reasonOf, success } from '../../contracts/index.ts';
import { readTextFile } from '../../host/index.ts';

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
  const text = readTextFile(file);
  if (!text.ok) return text;
  const parsed = parseJson(text.value);
  if (parsed.ok) return parsed;
  const { line, column, found, expected } = parsed.error;
  const reason = `line ${line}, column ${column}: found ${found}, expected ${expected}`;
  return failure('FILE_UNREADABLE', { file, reason });
}
