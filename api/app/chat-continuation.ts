/**
 * After an approval or a tool of the browser, the AI SDK's client asks for the rest of its last message.
 * The run that answers emits only that rest, so the beginning comes from the run's input.
 */
import type { ChatChunk } from './chat-chunks.ts';

/** A UI message of the assistant. Its parts have a `type` and fields, as chunks do. */
export interface ContinuedMessage {
  readonly id: string;
  readonly metadata?: unknown;
  readonly parts: readonly ChatChunk[];
}

const isRecord = (value: unknown): value is Record<string, unknown> =>
  typeof value === 'object' && value !== null;

const isContinued = (message: unknown): message is ContinuedMessage =>
  isRecord(message) &&
  message.role === 'assistant' &&
  typeof message.id === 'string' &&
  Array.isArray(message.parts) &&
  message.parts.every((part) => isRecord(part) && typeof part.type === 'string');

const isMessage = (value: unknown): boolean =>
  isRecord(value) && (value.role === 'user' || value.role === 'assistant');
const lastOf = (value: unknown): unknown => (Array.isArray(value) ? value.at(-1) : value);
const isTool = ({ type }: ChatChunk): boolean =>
  type === 'dynamic-tool' || type.startsWith('tool-');

/** Returns whether a message has stopped at its tools, so that the model's answer is still missing. */
function endsWithTools({ parts }: ContinuedMessage): boolean {
  const step = parts.slice(parts.findLastIndex(({ type }) => type === 'step-start') + 1);
  return step.some((part) => isTool(part) && (!part.providerExecuted || part.approval));
}

/** Returns the message that a run continues. Its input, or a field of that, is the chat's messages or the last one. */
export function continuedMessageIn(input: unknown): ContinuedMessage | undefined {
  const fields = isRecord(input) && !Array.isArray(input) ? input : {};
  // The client names what it sends `message` or `messages`, and a single message is newer than a list.
  const sent = [input, fields.message, fields.messages].map(lastOf).find(isMessage);
  // A finished answer beside other input, such as a prompt, is the history before a new question.
  const isOnlyInput = Object.keys(fields).length <= 1;
  if (sent) return isContinued(sent) && (isOnlyInput || endsWithTools(sent)) ? sent : undefined;
  const single = Object.values(fields).filter(isMessage);
  if (single.some((message) => !isContinued(message))) return undefined;
  // Any other field may be the history before a new question, which ends with a finished answer.
  return [...single, ...Object.values(fields).map(lastOf)].filter(isContinued).find(endsWithTools);
}

/** Returns the chunks from which a client builds the message again. */
export function chunksOfMessage({ id, metadata, parts }: ContinuedMessage): readonly ChatChunk[] {
  return [
    { type: 'start', messageId: id, messageMetadata: metadata },
    ...parts.flatMap((part, at) => chunksOfPart(part, `${id}-${at}`)),
  ];
}

function chunksOfPart(part: ChatChunk, spareId: string): readonly ChatChunk[] {
  const { type, id = spareId, text, providerMetadata, citations } = part;
  if (type === 'step-start') return [{ type: 'start-step' }];
  if (isTool(part)) return chunksOfTool(part);
  if (type !== 'text' && type !== 'reasoning') return [part];
  return [
    { type: `${type}-start`, id },
    { type: `${type}-delta`, id, delta: text },
    { type: `${type}-end`, id, providerMetadata, citations },
  ];
}

function chunksOfTool(part: ChatChunk): readonly ChatChunk[] {
  const { type, state, toolCallId, input, providerExecuted, title, toolMetadata } = part;
  const isDynamic = type === 'dynamic-tool';
  const call = {
    toolCallId,
    toolName: isDynamic ? part.toolName : type.slice('tool-'.length),
    dynamic: isDynamic || undefined,
    providerExecuted,
    providerMetadata: part.callProviderMetadata,
    title,
    toolMetadata,
  };
  if (state === 'input-available') return [{ type: 'tool-input-available', ...call, input }];
  // `tool-input-available` would make the browser execute its tool a second time.
  const chunks: ChatChunk[] = [{ type: 'tool-input-start', ...call }];
  if (input !== undefined)
    chunks.push({ type: 'tool-input-delta', toolCallId, inputTextDelta: JSON.stringify(input) });
  if (isRecord(part.approval)) chunks.push(...chunksOfApproval(toolCallId, part.approval));
  const result = { toolCallId, providerExecuted, providerMetadata: part.resultProviderMetadata };
  const { output, preliminary, errorText } = part;
  if (state === 'output-available')
    chunks.push({ type: 'tool-output-available', ...result, output: output ?? null, preliminary });
  if (state === 'output-error') chunks.push({ type: 'tool-output-error', ...result, errorText });
  if (state === 'output-denied') chunks.push({ type: 'tool-output-denied', toolCallId });
  return chunks;
}

function chunksOfApproval(
  toolCallId: unknown,
  approval: Readonly<Record<string, unknown>>,
): readonly ChatChunk[] {
  const { id: approvalId, approved, reason, signature, isAutomatic, inputSchemaInput } = approval;
  const request = {
    type: 'tool-approval-request',
    toolCallId,
    approvalId,
    approvalDescriptor: approval.descriptor,
    reason: approval.requestReason,
    inputSchemaInput,
    isAutomatic,
    signature,
  };
  if (approved === undefined) return [request];
  return [request, { type: 'tool-approval-response', approvalId, approved, reason }];
}
