/** Reads the value, the logs and the error of submitted code from the outcome of its run. */
import Type from 'typebox';
import {
  type CodeLog,
  checker,
  decodeValue,
  type Result,
  type SkeinError,
  type StructuredOutcome,
} from '../../contracts/index.ts';
import { type CodeError, limitOfCode, withPosition } from './code-error.ts';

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

/** The sandbox is not trusted, so logs that have the wrong shape are ignored. */
const logsIn = (lines: unknown): readonly CodeLog[] =>
  checkLogs(lines).ok ? (lines as readonly CodeLog[]) : [];

/** Returns the logs in the answer to `CODE_LOGS_QUERY`, or none if the query failed. */
export const logsInAnswer = (answer: Result<unknown>): readonly CodeLog[] =>
  logsIn(answer.ok && answer.value);

/** `queryLogs` sends `CODE_LOGS_QUERY` to the run, because only a value comes with its logs. */
export async function codeResultOf(
  outcome: StructuredOutcome,
  queryLogs: () => Promise<Result<unknown>>,
): Promise<CodeResult> {
  if (outcome.ok) {
    const { value, logs } = Object(decodeValue(outcome.value));
    return { ok: true, value, logs: logsIn(logs) };
  }
  const error = outcome.step === undefined ? limitOfCode(outcome.error) : outcome.error;
  return { ok: false, error: withPosition(error), logs: logsInAnswer(await queryLogs()) };
}

/** Returns the result of code that was refused before its run started. */
export function refusedCode(error: SkeinError): CodeResult {
  const [{ line, column } = {}] = Object(error.details).problems ?? [];
  return { ok: false, error: { ...error, ...(line && { line, column }) }, logs: [] };
}
