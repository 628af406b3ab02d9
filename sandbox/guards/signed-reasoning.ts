/**
 * A provider signs a model's reasoning, and rejects a conversation in which the reasoning no longer matches its signature.
 * A rewrite therefore voids the signature, and such reasoning is left out when it returns in a request.
 */
import { type Fields, listOf } from './fields.ts';

/** It travels with the conversation, so any node recognises the reasoning without a record of the rewrite. */
const VOID = 'rewritten-by-a-guard';
const LISTS = ['content', 'thinking_blocks', 'reasoning_details'];
const REASONING_TYPE = /thinking|^reasoning\./;

/** Does nothing to a block that is not signed. */
export function voidSignature(block: Fields): void {
  if (block.signature) block.signature = VOID;
}

/**
 * Removes the reasoning of a message if any of it has been rewritten, because a provider accepts all of it or none.
 * Returns whether that has left the message without content.
 */
export function dropRewrittenReasoning(message: Fields): boolean {
  if (!LISTS.some((name) => listOf(message[name]).some(({ signature }) => signature === VOID)))
    return false;
  delete message.thinking_blocks;
  delete message.reasoning_details;
  if (!Array.isArray(message.content)) return false;
  const kept = listOf(message.content).filter(({ type }) => !REASONING_TYPE.test(String(type)));
  message.content = kept;
  return kept.length === 0 && !message.tool_calls;
}
