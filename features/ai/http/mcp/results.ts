/** Converts runs and errors to the results of MCP tool calls. */
import {
  type CallToolResult,
  ProtocolError,
  ProtocolErrorCode,
} from '@modelcontextprotocol/server';
import {
  adviceOf,
  codeViewOf,
  detailOf,
  isCodeRun,
  type Session,
  viewOf,
} from '../../../../api/http/index.ts';
import { ERROR_TABLE, type Result, type SkeinError, success } from '../../../../contracts/index.ts';
import type { RunReport } from '../../../../runs/index.ts';

export const failed = (text: string): CallToolResult => ({
  isError: true,
  content: [{ type: 'text', text }],
});

export const errorResult = (error: SkeinError): CallToolResult =>
  failed(`${error.code}: ${detailOf(error)}`);

/** Converts a fault of the server, which the model cannot correct, to a JSON-RPC error. */
export const serverError = (error: SkeinError): ProtocolError =>
  new ProtocolError(ProtocolErrorCode.InternalError, `${error.code}: ${detailOf(error)}`, {
    code: error.code,
    retryable: error.retryable,
    run: adviceOf(error).affectedRun,
  });

/**
 * Returns the result of a call that was refused before it had an outcome.
 * @throws ProtocolError if the server is at fault.
 */
export function refusalResult(error: SkeinError): CallToolResult {
  if (ERROR_TABLE[error.code].httpStatus >= 500 && !adviceOf(error).isUnrepeatable)
    throw serverError(error);
  return errorResult(error);
}

/** A run that has failed or has not finished gives an error result. Fails if the node is unreachable. */
export async function resultOf(
  session: Session,
  report: RunReport,
): Promise<Result<CallToolResult>> {
  if (!isCodeRun(report) || report.run.elapsedMs === null) return success(resultOfSkill(report));
  const view = await codeViewOf(session, report);
  if (!view.ok) return view;
  const { value, error, logs } = view.value;
  const structuredContent = error ? { error, logs } : { value, logs };
  const content = [{ type: 'text' as const, text: JSON.stringify(structuredContent) }];
  return success({ content, structuredContent, isError: error !== null });
}

function resultOfSkill(report: RunReport): CallToolResult {
  const { id, state, error, output } = viewOf(report);
  if (error) return failed(`${error.code}: ${error.detail}`);
  if (state !== 'succeeded')
    return failed(
      `run ${id} has not finished; its state is ${state}. It continues, so do not repeat this call.`,
    );
  const text = typeof output === 'string' ? output : JSON.stringify(output);
  const isObject = typeof output === 'object' && output !== null && !Array.isArray(output);
  const own = isObject ? partsOf(output as Record<string, unknown>) : undefined;
  return {
    content: own ?? [{ type: 'text', text }],
    ...(isObject ? { structuredContent: output as Record<string, unknown> } : {}),
  };
}

/**
 * Passes through the content parts, such as images or audio, that a skill got from another MCP
 * server.
 */
function partsOf({ content }: Record<string, unknown>): CallToolResult['content'] | undefined {
  const isPart = (part: unknown): boolean => PARTS.has(Object(part).type);
  const isWhole = Array.isArray(content) && content.length > 0 && content.every(isPart);
  return isWhole ? (content as CallToolResult['content']) : undefined;
}
const PARTS: ReadonlySet<unknown> = new Set([
  'text',
  'image',
  'audio',
  'resource',
  'resource_link',
]);
