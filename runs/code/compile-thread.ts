/**
 * The worker thread of `compileCode`. It replaces the types in a function body with spaces, which
 * keeps every position, and checks the syntax of what remains.
 */
import { parse } from 'acorn';
import type { CodeProblem } from '../../contracts/index.ts';
import { withoutTypes } from '../../skills/without-types.ts';

export type Compiled = { readonly body: string } | { readonly problem: CodeProblem };

const PREFIX = "async function code(tools, input) {'use strict';\n";
const SUFFIX = '\n}';

export default function compile(source: string): Compiled {
  try {
    const text = withoutTypes(`${PREFIX}${source}${SUFFIX}`);
    const [whole] = parse(text, { ecmaVersion: 'latest' }).body;
    if (whole?.end === text.length) return { body: text.slice(PREFIX.length, -SUFFIX.length) };
    const line = text.slice(0, whole?.end).split('\n').length - 1;
    return { problem: { message: 'This } closes no block.', line } };
  } catch (thrown) {
    // Any other error has corrupted the parser's memory, so the thread must be replaced.
    if (!(thrown instanceof SyntaxError)) process.exit(1);
    return { problem: problemOf(thrown, source) };
  }
}

function problemOf(error: SyntaxError, source: string): CodeProblem {
  const message = /^'import', and 'export'/.test(error.message)
    ? 'The code cannot import or export. It is the body of a function, and uses `tools` and `return`.'
    : error.message.replace(/ \(\d+:\d+\)$/, '');
  const position = positionOf(error);
  if (!position) return { message };
  const lines = source.split('\n').length;
  // An error in the suffix means that the code ended too early.
  if (position.line > lines + 1) return { message, line: lines };
  return { message, line: position.line - 1, column: position.column + 1 };
}

/** Acorn reports a position as data. Node draws an excerpt with a marker at the top of the stack. */
function positionOf(error: SyntaxError): { line: number; column: number } | undefined {
  if ('loc' in error) return error.loc as { line: number; column: number };
  const [, line] = /^:(\d+)\n/.exec(error.stack ?? '') ?? [];
  const [, indent = ''] = /^([ \t]*)\^+$/m.exec(error.stack ?? '') ?? [];
  return line === undefined ? undefined : { line: Number(line), column: indent.length };
}
