/** Describes the failure of a run in terms of the submitted code, and not of the workflow that evaluates it. */
import {
  codePositionIn,
  type ErrorCode,
  type SkeinError,
  skeinError,
  type WorkflowEnding,
} from '../../contracts/index.ts';
import { printable, thrownError } from '../../sandbox/index.ts';

/** The error of submitted code. */
export interface CodeError extends SkeinError {
  /** The line of the mistake, the `throw` or the failed tool call, from 1. Absent if it is unknown. */
  readonly line?: number | undefined;
  /** The column in that line, from 1. */
  readonly column?: number | undefined;
}

const FRAME = /\n\s+at .*\bcode\.ts:\d+:\d+/;
const PLACE = /^line (\d+):(\d+): /;
const MISSING = /^(require|process|module|exports|__dirname) is not defined$/;

const positionInStack = (stack = '') => codePositionIn(FRAME.exec(stack)?.[0] ?? '');

/** Returns the error for a value that the code threw. */
export function thrownByCode(ending: Extract<WorkflowEnding, { kind: 'threw' }>): SkeinError {
  const { name, properties } = thrownError(ending, { source: '' });
  // The hints of `thrownError` are for the authors of skills.
  const hint = MISSING.test(ending.message)
    ? ': the code has only `tools`, `input` and web APIs'
    : '';
  const message = `${printable(ending.message, 2_000)}${hint}`;
  const details = { name, message, ...(properties !== undefined && { properties }) };
  return skeinError('CODE_THREW', { ...details, ...positionInStack(ending.stack) });
}

/** Starts a message with the place of a call: the recorded one, or else the one in a stack. */
export function atCall(
  error: SkeinError,
  { at, stack }: { at?: string; stack?: string },
): SkeinError {
  const position = positionInStack(stack);
  const place = at?.replace('code.ts:', '') ?? (position && `${position.line}:${position.column}`);
  return place ? { ...error, message: `line ${place}: ${error.message}` } : error;
}

/** Gives an error the position with which its message starts. */
export function withPosition(error: SkeinError): CodeError {
  const [, line, column] = PLACE.exec(error.message) ?? [];
  return line === undefined ? error : { ...error, line: Number(line), column: Number(column) };
}

const over = (what: string, option: string) => (limit: string) =>
  `${what} exceeded the limit of ${limit} (limits.${option})`;
const LIMIT_MESSAGES: Partial<Record<ErrorCode, (limit: string) => string>> = {
  SKILL_CPU_EXCEEDED: over('the code’s CPU time between two waits', 'cpuMs'),
  SKILL_HEAP_EXCEEDED: over('the code’s memory', 'memoryMiB'),
  SKILL_INPUT_TOO_LARGE: over('the source with its input', 'inputBytes'),
  SKILL_OUTPUT_TOO_LARGE: over(
    'the result, or the inputs of calls started together,',
    'outputBytes',
  ),
  SKILL_NEVER_SETTLED: () => 'the code can never finish: it awaits a promise that nothing resolves',
  WORKFLOW_LIMIT_EXCEEDED: (limit) => `the code exceeded the limit of ${limit}`,
  BUDGET_EXCEEDED: (limit) =>
    `the code has run, or would sleep, for longer than its limit of ${limit} (budget.wallMs)`,
};

/** Rewords the error of a run that exceeded a limit by itself, and not in one of its calls. */
export function limitOfCode(error: SkeinError): SkeinError {
  const { limit, unit } = Object(error.details);
  const message = LIMIT_MESSAGES[error.code]?.(`${limit} ${unit}`);
  return message === undefined ? error : { ...error, message };
}
