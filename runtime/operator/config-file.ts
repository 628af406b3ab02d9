/** Reads a file of an operator's from YAML or JSON. */
import { type Checked, failure, LIMITS, type Result } from '../../contracts/index.ts';
import { readDocument } from '../../contracts/schemas.ts';
import { readBounded } from '../../skills/index.ts';

/** Failures: FILE_UNREADABLE, CONFIG_INVALID with the line and the pointer. */
export async function readConfig<T>(
  file: string,
  check: (value: unknown) => Checked<T>,
): Promise<Result<T>> {
  const text = await readBounded(file, LIMITS.manifestBytes);
  if (!text.ok) return text;
  const read = readDocument(text.value, check);
  return read.ok ? read : failure('CONFIG_INVALID', { file, ...read.error });
}
