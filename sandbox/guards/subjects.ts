/** The texts that guards inspect. */
import { hash } from 'node:crypto';
import { type ActiveGuard, canonicalJson, type GuardInput } from '../../contracts/index.ts';

export type Subject = Pick<GuardInput, 'on' | 'text' | 'role' | 'tool' | 'before'>;

/** A text inside a request or an answer, which can be replaced there. */
export interface Part {
  readonly subject: Subject;
  readonly replace: (text: string) => void;
}

/** Returns whether a text is the arguments of a tool call, either new or in the history of a conversation. */
export const isArguments = ({ on, role, tool }: Subject): boolean =>
  on === 'call' || (role === 'assistant' && tool !== undefined);

export const inspects = ({ on }: ActiveGuard, subject: Pick<Subject, 'on'>): boolean =>
  on?.includes(subject.on) ?? true;

/** Returns undefined if the text is not JSON. */
export function parsedJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

export const digestOf = (value: unknown): string =>
  hash('sha256', canonicalJson(value), 'base64url').slice(0, 32);

/**
 * Returns the key under which the outcome for a subject is remembered. What a model has said returns in the next prompt,
 * perhaps in another spelling of its JSON, and has the same key there.
 */
export function memoKeyOf(subject: Subject, guards: readonly ActiveGuard[]): string {
  const { on, role = '', tool = '', text } = subject;
  const isSaid = on === 'answer' || on === 'call' || role === 'assistant';
  const content = (isArguments(subject) && parsedJson(text)) || text;
  return digestOf([guards, isSaid ? 'said' : `${on} ${role}`, tool, JSON.stringify(content)]);
}
