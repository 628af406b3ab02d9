/** Reads JSON arguments of commands. */
import { readFile, stat } from 'node:fs/promises';
import { failure, type Json, type Result, reasonOf, success } from '../../contracts/index.ts';

/** Reads a JSON argument, given inline, as `@file`, or as `-` for standard input. */
export async function readInput(
  text: string | undefined,
  argument = '--input',
): Promise<Result<Json | undefined>> {
  if (text === undefined) return success(undefined);
  const file = text.startsWith('@') ? text.slice(1) : undefined;
  let json = text;
  try {
    if (file !== undefined) json = await readFile(file, 'utf8');
    else if (text === '-') json = await readStdin();
  } catch (thrown) {
    return failure('FILE_UNREADABLE', { file: file ?? 'standard input', reason: reasonOf(thrown) });
  }
  try {
    return success(JSON.parse(json) as Json);
  } catch {
    const isFile = file === undefined && (await stat(text).catch(() => undefined))?.isFile();
    return failure('ARGUMENT_INVALID', {
      argument,
      found: file === undefined ? 'invalid JSON' : `invalid JSON in ${file}`,
      expected: isFile ? `@${text}` : 'JSON, @file, or - for standard input',
    });
  }
}

export async function readStdin(): Promise<string> {
  const chunks: Buffer[] = [];
  for await (const chunk of process.stdin) chunks.push(chunk as Buffer);
  return Buffer.concat(chunks).toString('utf8');
}
