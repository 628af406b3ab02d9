/** Truncates untrusted text and escapes it for display, so that one record stays on one line. */
import { type Json, type Result, type SkeinError, printable as shown } from '../contracts/index.ts';

/** Cuts untrusted text to `maxLength` characters, and escapes its control characters. */
export function printable(text: string, maxLength: number): string {
  const kept = text.length > maxLength ? `${text.slice(0, maxLength)}…` : text;
  return shown(kept);
}

/** Like `printable`, but keeps the line breaks of a stack trace. */
export const printableLines = (text: string, maxLength: number): string =>
  text
    .slice(0, maxLength)
    .split('\n')
    .map((line) => printable(line, maxLength))
    .join('\n');

/** Applies `printable` to every string and key in a value. */
export function printableJson(value: Json, maxLength: number): Json {
  if (typeof value === 'string') return printable(value, maxLength);
  if (typeof value !== 'object' || value === null) return value;
  if (isList(value)) return value.map((item) => printableJson(item, maxLength));
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [
      printable(key, maxLength),
      printableJson(item, maxLength),
    ]),
  );
}

/** Applies `printable` to a failure, which may quote a skill's arguments. */
export function printableFailure<T>(result: Result<T>): Result<T> {
  if (result.ok) return result;
  const { error } = result;
  const details = printableJson(error.details as Json, ERROR_CHARACTERS) as SkeinError['details'];
  return {
    ok: false,
    error: { ...error, message: printable(error.message, ERROR_CHARACTERS), details },
  };
}
const ERROR_CHARACTERS = 4_000;

const isList = (value: Json): value is readonly Json[] => Array.isArray(value);
