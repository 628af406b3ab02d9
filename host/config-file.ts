/** Reads configuration files in YAML or JSON. */
import { statSync } from 'node:fs';
import { type Checked, failure, LIMITS, type Result, reasonOf } from '../contracts/index.ts';
import { readDocument } from '../contracts/schemas.ts';
import { readBounded, readTextFile } from './text-file.ts';

/**
 * Reads and validates a configuration file. Fails with FILE_UNREADABLE, or CONFIG_INVALID with the
 * line and pointer.
 */
export async function readConfig<T>(
  file: string,
  check: (value: unknown) => Checked<T>,
): Promise<Result<T>> {
  const text = await readBounded(file, LIMITS.manifestBytes);
  return text.ok ? configIn(text.value, file, check) : text;
}

/**
 * The synchronous form of `readConfig`. An oversized file is rejected, because a truncated one
 * could mean something else.
 */
export function readConfigSync<T>(file: string, check: (value: unknown) => Checked<T>): Result<T> {
  const unreadable = (reason: string) => failure('FILE_UNREADABLE', { file, reason });
  try {
    const stats = statSync(file);
    if (!stats.isFile()) return unreadable('the path is not a regular file');
    if (stats.size > LIMITS.manifestBytes)
      return unreadable(
        `the file has ${stats.size} bytes, over the limit of ${LIMITS.manifestBytes}`,
      );
    const text = readTextFile(file);
    return text.ok ? configIn(text.value, file, check) : text;
  } catch (thrown) {
    return unreadable(reasonOf(thrown));
  }
}

/** Parses and validates the text of a configuration file. Fails with CONFIG_INVALID. */
export function configIn<T>(
  text: string,
  file: string,
  check: (value: unknown) => Checked<T>,
): Result<T> {
  const read = readDocument(text, check);
  return read.ok ? read : failure('CONFIG_INVALID', { file, ...read.error });
}
