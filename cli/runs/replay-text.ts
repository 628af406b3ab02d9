/** Formats verdicts, values and lists of steps for `skein replay`, `fork` and `diff`. */
import { type Json, printable, type Result } from '../../contracts/index.ts';

/** `--json` keeps the original names of these verdicts. */
const LABELS: Readonly<Record<string, string>> = {
  mended: 'fixed',
  'cannot tell': 'inconclusive',
  'not repeated': 'not replayed',
  'cut off': 'aborted',
};
export const labelOf = (verdict: string): string => LABELS[verdict] ?? verdict;

const VALUE_LENGTH = 300;
/** Truncates a value for display. */
export const shortened = (text: string): string =>
  printable(text.length > VALUE_LENGTH ? `${text.slice(0, VALUE_LENGTH)} …` : text);

export const textOf = (result: Result<Json>): string =>
  shortened(
    result.ok ? JSON.stringify(result.value) : `${result.error.code}: ${result.error.message}`,
  );

const LISTED_MAX = 50;
/** Joins names. A workflow may have thousands of steps, so only the first are shown. */
export const listed = (names: readonly string[]): string =>
  names.slice(0, LISTED_MAX).join(', ') +
  (names.length > LISTED_MAX ? ` and ${names.length - LISTED_MAX} more` : '');
