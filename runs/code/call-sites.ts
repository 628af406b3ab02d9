/** Finds the place of a call in submitted code, for traces and approvals. */
import { type CallSite, type CodeInput, codePositionIn, type Json } from '../../contracts/index.ts';
import { printable } from '../../sandbox/index.ts';

const LINE_BREAK = /\r\n|[\n\r\u2028\u2029]/;
const TEXT_MAX = 200;

/** Returns a function that maps the callers of a command to a place in the run's source. */
export function callSitesIn(input: Json | undefined): (callers: string) => CallSite | undefined {
  let lines: readonly string[] | undefined;
  return (callers) => {
    const position = codePositionIn(callers);
    lines ??= (input as unknown as CodeInput).source.split(LINE_BREAK);
    const text = position && lines[position.line - 1];
    if (!position || text === undefined) return undefined;
    const line = printable(text.slice(0, 2 * TEXT_MAX).replaceAll('\t', ' '), TEXT_MAX);
    return { at: `code.ts:${position.line}:${position.column}`, line };
  };
}
