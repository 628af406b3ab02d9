/** Executes one call of a tool in a connected application. */

import { validateInput } from '../../../actors/workflow/tool-input.ts';
import { encodeThrown } from '../../../contracts/errors/thrown-values.ts';
import type { ToolReply, ToolRequest } from '../../../contracts/runs/tool-protocol.ts';
import { encodeToolResult } from '../../../contracts/runs/tool-results.ts';
import { decodeValue, UnsupportedValueError } from '../../../contracts/values/rich-values.ts';
import type { Tool } from '../../../entry/workflow.ts';
import type { CallControls } from './served-call.ts';

/** Returns what `onError` receives when a tool throws. */
export const toolError = (
  name: string,
  { attempt, runId }: Pick<ToolRequest, 'attempt' | 'runId'>,
  cause: unknown,
): Error => new Error(`the tool ${name} threw in attempt ${attempt} of ${runId}`, { cause });

/** Never rejects. `onThrow` gets what the tool threw, because its stack is not sent to the run. */
export async function executeTool(
  tool: Tool,
  { input, idempotencyKey, attempt, runId, tenant, correlationId, progress }: ToolRequest,
  { signal, emit, heartbeat }: CallControls,
  onThrow: (thrown: unknown) => void,
): Promise<ToolReply> {
  const ctx = {
    idempotencyKey,
    attempt,
    runId,
    tenant,
    correlationId,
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
    return { thrown: encodeThrown(thrown) ?? null };
  }
}

function replyWith(output: unknown): ToolReply {
  try {
    return { output: encodeToolResult(output) };
  } catch (thrown) {
    if (!(thrown instanceof UnsupportedValueError)) throw thrown;
    return { unsupportedOutput: { pointer: thrown.pointer, found: thrown.found } };
  }
}
