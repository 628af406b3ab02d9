/** Reads a file of an operator's from YAML or JSON. */
import { readFileSync, statSync } from 'node:fs';
import { type Checked, failure, LIMITS, type Result, reasonOf } from '../contracts/index.ts';
import { readDocument } from '../contracts/schemas.ts';
import { readBounded } from './read-bounded.ts';

/** Failures: FILE_UNREADABLE, CONFIG_INVALID with the line and the pointer. */
export async function readConfig<T>(
  file: string,
  check: (value: unknown) => Checked<T>,
): Promise<Result<T>> {
  const text = await readBounded(file, LIMITS.manifestBytes);
  return text.ok ? configIn(text.value, file, check) : text;
}

/** The same for whoever cannot wait. Of one that is too large nothing counts: its beginning may say less than the whole. */
export function readConfigSync<T>(file: string, check: (value: unknown) => Checked<T>): Result<T> {
  const unreadable = (reason: string) => failure('FILE_UNREADABLE', { file, reason });
  try {
    const stats = statSync(file);
    if (!stats.isFile()) return unreadable('it is no regular file');
    if (stats.size > LIMITS.manifestBytes)
      return unreadable(`${stats.size} bytes, over the limit of ${LIMITS.manifestBytes}`);
    return configIn(readFileSync(file, 'utf8'), file, check);
  } catch (thrown) {
    return unreadable(reasonOf(thrown));
  }
}

/** Of the text of such a file. Failure: CONFIG_INVALID. */
export function configIn<T>(
  text: string,
  file: string,
  check: (value: unknown) => Checked<T>,
): Result<T> {
  const read = readDocument(text, check);
  return read.ok ? read : failure('CONFIG_INVALID', { file, ...read.error });
}
