/** Executes one call of a tool in a connected application. */

import { shownError } from '../../../actors/workflow/shown-error.ts';
import { validateInput } from '../../../actors/workflow/tool-input.ts';
import type { Tool, ToolContext } from '../../../contracts/authoring/workflow/index.ts';
import { encodeThrown } from '../../../contracts/errors/thrown-values.ts';
import { stackIn, toolStackOf } from '../../../contracts/errors/tool-stack.ts';
import type { Json } from '../../../contracts/index.ts';
import type { ToolReply, ToolRequest } from '../../../contracts/runs/tool-protocol.ts';
import { encodeToolResult } from '../../../contracts/runs/tool-results.ts';
import {
  decodeValue,
  UnsupportedValueError,
  VALUE_TAG,
} from '../../../contracts/values/rich-values.ts';
import type { AppError } from './app-error.ts';
import type { CallControls } from './served-call.ts';

/** Returns what `onError` receives when a tool throws. */
export const toolError = (
  name: string,
  {
    attempt,
    runId,
    tenant,
    correlationId,
  }: Pick<ToolContext, 'attempt' | 'runId' | 'tenant' | 'correlationId'>,
  cause: unknown,
): AppError =>
  Object.assign(new Error(`the tool ${name} threw in attempt ${attempt} of ${runId}`, { cause }), {
    tenant,
    runId,
    tool: name,
    attempt,
    correlationId,
  });

/** Never rejects. `onThrow` gets what the tool threw, because the run gets only a reduced stack. */
export async function executeTool(
  tool: Tool,
  {
    input,
    idempotencyKey,
    attempt,
    runId,
    tenant,
    correlationId,
    callerContext,
    progress,
  }: ToolRequest,
  { signal, emit, heartbeat }: CallControls,
  onThrow: (thrown: unknown) => void,
): Promise<ToolReply> {
  const ctx = {
    idempotencyKey,
    attempt,
    runId,
    tenant,
    correlationId,
    ...(callerContext && { callerContext }),
    signal,
    emit,
    heartbeat,
    progress: decodeValue(progress),
  };
  try {
    const valid = await validateInput(tool, decodeValue(input));
    if ('invalidInput' in valid) return valid;
    signal.throwIfAborted();
    return replyWith(await tool.run(valid.value as never, ctx));
  } catch (thrown) {
    if (!signal.aborted) onThrow(thrown);
    const shown = shownError(tool, thrown);
    return { thrown: withStack(encodeThrown(shown) ?? null, shown) };
  }
}

/** The stack is a property of the error, because a node of an earlier release refuses another field in the reply. */
function withStack(encoded: Json, thrown: unknown): Json {
  const stack = toolStackOf(stackIn(thrown))?.frames;
  if (stack === undefined || typeof encoded !== 'object' || encoded === null) return encoded;
  const value: unknown = Reflect.get(encoded, 'value');
  const isError = Reflect.get(encoded, VALUE_TAG) === 'Error' && typeof value === 'object';
  return isError ? { [VALUE_TAG]: 'Error', value: { ...value, stack } } : encoded;
}

function replyWith(output: unknown): ToolReply {
  try {
    return { output: encodeToolResult(output) };
  } catch (thrown) {
    if (!(thrown instanceof UnsupportedValueError)) throw thrown;
    return { unsupportedOutput: { pointer: thrown.pointer, found: thrown.found } };
  }
}
