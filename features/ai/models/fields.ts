/** Selects fields of the objects that model providers and their clients exchange. */
import type { Fields } from './provider.ts';

/** The fields that OpenAI defines for a message or a tool call, and that its clients add. */
const STANDARD: ReadonlySet<string> = new Set([
  ...['role', 'content', 'name', 'refusal', 'annotations', 'audio', 'parsed'],
  ...['tool_calls', 'function_call', 'id', 'index', 'type', 'function'],
]);

/** Leaves out the fields that are null or undefined. */
export const withoutUnset = (fields: Fields): Fields =>
  Object.fromEntries(
    Object.entries(fields).filter(([, value]) => value !== undefined && value !== null),
  );

/**
 * Returns what a provider has added to a message or a tool call, such as `reasoning_content` or a
 * thought signature, or undefined if there is nothing.
 */
export function extraFields(value: unknown): Fields | undefined {
  const all = Object.entries(withoutUnset(Object(value)));
  const extra = all.filter(([name]) => !STANDARD.has(name));
  return extra.length > 0 ? Object.fromEntries(extra) : undefined;
}
