/** The texts that guards inspect. */
import { hash } from 'node:crypto';
import { type ActiveGuard, canonicalJson, type GuardInput } from '../../contracts/index.ts';
import type { Fields } from './fields.ts';
import { parsedJson } from './json-texts.ts';

export interface Subject extends Pick<GuardInput, 'on' | 'text' | 'role' | 'tool' | 'before'> {
  /** The text is JSON that a rewrite must keep valid, or a piece of a streamed answer in JSON. */
  readonly json?: 'whole' | 'piece';
}

export type About = Omit<Subject, 'text'>;

/** A text inside a request or an answer, which can be replaced there. */
export interface Part {
  readonly subject: Subject;
  readonly replace: (text: string) => void;
}

/** Returns nothing if the field does not hold a text. */
export function partsOfField(holder: Fields, name: string, about: About): readonly Part[] {
  const value = holder[name];
  if (typeof value !== 'string') return [];
  const replace = (text: string): void => {
    holder[name] = text;
  };
  return [{ subject: { ...about, text: value }, replace }];
}

/** Returns whether a text is the arguments of a tool call, either new or in the history of a conversation. */
export const isArguments = ({ on, role, tool }: Subject): boolean =>
  on === 'call' || (role === 'assistant' && tool !== undefined);

export const inspects = ({ on }: ActiveGuard, subject: Pick<Subject, 'on'>): boolean =>
  on?.includes(subject.on) ?? true;

export const digestOf = (value: unknown): string =>
  hash('sha256', canonicalJson(value), 'base64url').slice(0, 32);

/**
 * Returns the key under which the outcome for a subject is remembered. What a model has said returns in the next prompt,
 * perhaps in another spelling of its JSON, and has the same key there. A guard may decide differently for each model.
 */
export function memoKeyOf(subject: Subject, guards: readonly ActiveGuard[], model: string): string {
  const { on, role = '', tool = '', text, json = '' } = subject;
  const isSaid = on === 'answer' || on === 'call' || role === 'assistant';
  const content = (isArguments(subject) && parsedJson(text)) || text;
  const kind = isSaid ? 'said' : `${on} ${role} ${json}`;
  return digestOf([guards, model, kind, tool, JSON.stringify(content)]);
}
