/**
 * The parser process of `compileCode`. It replaces the types in a function body with spaces, which
 * keeps every position, and checks the syntax and the shape of what remains. It marks the promises
 * that the code drops, so that the run waits for them.
 */
import { type FunctionDeclaration, type Node, Parser, type Statement } from 'acorn';
import { CODE_AWAITED, type CodeProblem } from '../../contracts/index.ts';
import { serveJobs } from '../../host/serve-jobs.ts';
import { withoutTypes } from '../../skills/bundler/without-types.ts';
import { droppedPromises } from './dropped-promises.ts';

export type Compiled = { readonly body: string } | { readonly problem: CodeProblem };

const PREFIX = "async function code(tools, input) {'use strict';\n";
const SUFFIX = '\n}';
const NO_IMPORTS =
  'The code cannot import or export. It is the body of a function, and uses `tools` and `return`.';
const ONLY_FUNCTIONS =
  'The code only defines a function, and calls nothing. Write the statements of its body instead.';

/** Acorn's plugins override its methods, which its types do not declare. */
interface ParserInternals {
  raise(position: number, message: string): never;
}
const BodyParser = Parser.extend(
  (Base) =>
    class extends Base {
      parseDynamicImport({ start }: Node): never {
        return (this as unknown as ParserInternals).raise(start, NO_IMPORTS);
      }
    },
);

function compile(source: string): Compiled {
  try {
    const text = withoutTypes(`${PREFIX}${source}${SUFFIX}`);
    const [whole] = BodyParser.parse(text, { ecmaVersion: 'latest' }).body;
    if (whole?.end === text.length) return bodyOf(text, whole as FunctionDeclaration);
    const line = text.slice(0, whole?.end).split('\n').length - 1;
    return { problem: { message: 'This } closes no block.', line } };
  } catch (thrown) {
    // Any other error has corrupted the parser's memory, so the process must be replaced.
    if (!(thrown instanceof SyntaxError)) process.exit(1);
    return { problem: problemOf(thrown, source) };
  }
}

const isFunction = (statement: Statement): boolean =>
  statement.type === 'FunctionDeclaration' ||
  (statement.type === 'ExpressionStatement' &&
    /FunctionExpression$/.test(statement.expression.type));

function bodyOf(text: string, { body }: FunctionDeclaration): Compiled {
  const statements = body.body.slice(1).filter(({ type }) => type !== 'EmptyStatement');
  if (statements.length > 0 && statements.every(isFunction))
    return { problem: { message: ONLY_FUNCTIONS } };
  const cuts = [PREFIX.length, ...droppedPromises(statements).map(({ end }) => end)];
  const parts = cuts.map((start, at) => text.slice(start, cuts[at + 1] ?? -SUFFIX.length));
  return { body: parts.join(`?.${CODE_AWAITED}`) };
}

function problemOf(error: SyntaxError, source: string): CodeProblem {
  const message = /^'import', and 'export'/.test(error.message)
    ? NO_IMPORTS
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

serveJobs<string>((source) => JSON.stringify(compile(source)));
