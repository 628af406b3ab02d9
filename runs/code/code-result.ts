/** Reads the value, the logs and the error of submitted code from the outcome of its run. */
import Type from 'typebox';
import {
  type CodeFailure,
  type CodeLog,
  checker,
  decodeValue,
  ERROR_TABLE,
  type ErrorCode,
  type SkeinError,
  type StructuredOutcome,
  skeinError,
} from '../../contracts/index.ts';

/** The error of submitted code. */
export interface CodeError extends SkeinError {
  /** The line of the mistake, the `throw` or the failed tool call, from 1. Absent if it is unknown. */
  readonly line?: number | undefined;
  /** The column in that line, from 1. */
  readonly column?: number | undefined;
}

/** How submitted code has ended. */
export type CodeResult = { readonly logs: readonly CodeLog[] } & (
  | { readonly ok: true; readonly value: unknown }
  | { readonly ok: false; readonly error: CodeError }
);

/** The schema of the logs of submitted code. */
export const CodeLogsSchema = Type.Array(
  Type.Object(
    { level: Type.Enum(['debug', 'info', 'warn', 'error']), message: Type.String() },
    { additionalProperties: false },
  ),
);
const checkLogs = checker(CodeLogsSchema);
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

/** The sandbox is not trusted, so a part of the outcome that has the wrong shape is ignored. */
export function codeResultOf(outcome: StructuredOutcome): CodeResult {
  const hasThrown = !outcome.ok && outcome.error.code === 'WORKFLOW_THREW';
  const reported = outcome.ok ? outcome.value : hasThrown && Object(outcome.error.details).thrown;
  const { value, logs: lines, failure } = Object(decodeValue(reported));
  const logs: readonly CodeLog[] = checkLogs(lines).ok ? lines : [];
  if (outcome.ok) return { ok: true, value, logs };
  return { ok: false, error: checkFailure(failure).ok ? errorOf(failure) : outcome.error, logs };
}

function errorOf({
  name,
  message,
  tool,
  code,
  details = {},
  line,
  column,
}: CodeFailure): CodeError {
  const at = line === undefined ? {} : { line, column };
  const isKnown = code !== undefined && Object.hasOwn(ERROR_TABLE, code);
  if (!isKnown && tool === undefined)
    return { ...skeinError('CODE_THREW', { name, message, ...at }), ...at };
  const error = isKnown
    ? ({
        code,
        message,
        details,
        retryable: ERROR_TABLE[code as ErrorCode].retryable,
      } as SkeinError)
    : skeinError('TOOL_THREW', { tool: tool as string, name, message });
  const place = line === undefined ? '' : `line ${line}:${column}: `;
  return { ...error, message: `${place}${error.message}`, ...at };
}

/** Returns the result of code that was refused before its run started. */
export function refusedCode(error: SkeinError): CodeResult {
  const [{ line, column } = {}] = Object(error.details).problems ?? [];
  return { ok: false, error: { ...error, ...(line && { line, column }) }, logs: [] };
}
