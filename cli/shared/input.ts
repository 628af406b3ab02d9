/** Reads JSON arguments of commands. */
import { stat } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import {
  failure,
  type Json,
  jsonArgumentError,
  parseJson,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { readTextFile, textOf } from '../../host/index.ts';

/** Reads a JSON argument, given inline, as `@file`, or as `-` for standard input. */
export async function readInput(
  text: string | undefined,
  argument = '--input',
): Promise<Result<Json | undefined>> {
  if (text === undefined) return success(undefined);
  if (text === '-' || text.startsWith('@')) {
    const json = text === '-' ? await readStdin() : readTextFile(text.slice(1));
    return json.ok ? jsonIn(json.value, argument, text === '-' ? undefined : text.slice(1)) : json;
  }
  const parsed = jsonIn(text, argument);
  if (parsed.ok || /^\s*[[{"\d-]/.test(text)) return parsed;
  const isFile = (await stat(text).catch(() => undefined))?.isFile();
  return failure('ARGUMENT_INVALID', {
    argument,
    found: 'invalid JSON',
    expected: isFile ? `@${text}` : 'JSON, @file, or - for standard input',
  });
}

/** Parses the JSON of an argument. Fails with ARGUMENT_INVALID and the position of the problem. */
export function jsonIn(text: string, argument: string, file?: string): Result<Json> {
  const parsed = parseJson(text);
  if (parsed.ok) return parsed;
  const details = jsonArgumentError(argument, parsed.error);
  const source = file === undefined ? '' : ` (in ${file})`;
  return failure('ARGUMENT_INVALID', { ...details, argument: details.argument + source });
}

/** Fails with FILE_UNREADABLE. */
export async function readStdin(): Promise<Result<string>> {
  const file = 'standard input';
  try {
    return textOf(await buffer(process.stdin), file);
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file, reason: reasonOf(thrown) });
  }
}
