/** Describes the failure of a run in terms of the submitted code, and not of the workflow that evaluates it. */
import Type from 'typebox';
import {
  type CodeFailure,
  checker,
  codePositionIn,
  ERROR_TABLE,
  type ErrorCode,
  type SkeinError,
  skeinError,
} from '../../contracts/index.ts';

/** The error of submitted code. */
export interface CodeError extends SkeinError {
  /** The line of the mistake, the `throw` or the failed tool call, from 1. Absent if it is unknown. */
  readonly line?: number | undefined;
  /** The column in that line, from 1. */
  readonly column?: number | undefined;
}

type Position = Pick<CodeError, 'line' | 'column'>;

const position = Type.Optional(Type.Integer());
const text = Type.Optional(Type.String());
const checkFailure = checker(
  Type.Object({
    name: Type.String(),
    message: Type.String(),
    line: position,
    column: position,
    tool: text,
    code: text,
  }),
);

const CALLED_AT = / \(called at [^()]*\)$/;
const over = (what: string, option: string) => (limit: string) =>
  `${what} exceeded the limit of ${limit} (limits.${option})`;
const MESSAGES: Partial<Record<ErrorCode, (limit: string) => string>> = {
  SKILL_CPU_EXCEEDED: over('the code’s CPU time between two waits', 'cpuMs'),
  SKILL_HEAP_EXCEEDED: over('the code’s memory', 'memoryMiB'),
  SKILL_INPUT_TOO_LARGE: over('the source with its input, or the result of a call,', 'inputBytes'),
  SKILL_OUTPUT_TOO_LARGE: over(
    'the result, or the inputs of calls started together,',
    'outputBytes',
  ),
  SKILL_NEVER_SETTLED: () => 'the code can never finish: it awaits a promise that nothing resolves',
  BUDGET_EXCEEDED: (limit) =>
    `the code has run, or would sleep, for longer than its limit of ${limit} (budget.wallMs)`,
};

/** `reported` is what the sandbox says of an error that the code did not catch. It is not trusted. */
export function errorOfCode(
  { error, step }: { readonly error: SkeinError; readonly step?: string },
  reported: unknown,
): CodeError {
  if (checkFailure(reported).ok) return uncaught(reported as CodeFailure);
  const { name, message, at = '', limit, unit } = Object(error.details);
  // The code never awaited the promise that was rejected with one of these errors.
  if (error.code === 'WORKFLOW_THREW') return uncaught({ name, message, ...codePositionIn(at) });
  const [calledAt] = CALLED_AT.exec(error.message) ?? [];
  if (calledAt)
    return placed(
      { ...error, message: error.message.replace(calledAt, '') },
      codePositionIn(calledAt),
    );
  const own = step === undefined ? MESSAGES[error.code] : undefined;
  return own ? { ...error, message: own(`${limit} ${unit}`) } : error;
}

function uncaught({
  name,
  message,
  tool,
  code,
  details = {},
  line,
  column,
}: CodeFailure): CodeError {
  const at = line === undefined ? undefined : { line, column };
  if (code !== undefined && Object.hasOwn(ERROR_TABLE, code)) {
    const { retryable } = ERROR_TABLE[code as ErrorCode];
    return placed({ code, message, details, retryable } as SkeinError, at);
  }
  if (tool !== undefined) return placed(skeinError('TOOL_THREW', { tool, name, message }), at);
  return { ...skeinError('CODE_THREW', { name, message, ...at }), ...at };
}

const placed = (error: SkeinError, at: Position | undefined): CodeError =>
  at ? { ...error, message: `line ${at.line}:${at.column}: ${error.message}`, ...at } : error;
