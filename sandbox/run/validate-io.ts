/**
 * Validates a run's input and output against its schema rules. It runs in the host process, so it
 * imports no node code.
 */

import type { Json } from '../../contracts/index.ts';
import type { Ending, RunFrame } from '../protocol/frames.ts';
import { checkAuthorSchema, type SchemaVerdict } from './author-schema.ts';
import type { SchemaRule } from './schema-rules.ts';

/** Returns the first verdict other than `fits`, if there is one. */
export function checkRules(rules: readonly SchemaRule[], value: unknown): SchemaVerdict {
  for (const { at, pointer, schema, unless } of rules) {
    if (unless !== undefined && Object.hasOwn(Object(value), unless)) continue;
    const part = at.reduce((whole, key) => Reflect.get(Object(whole), key), value);
    const verdict = checkAuthorSchema(schema, part);
    if (verdict.kind === 'fits') continue;
    if (verdict.kind === 'unusable') return verdict;
    return { ...verdict, pointer: `${pointer}${verdict.pointer}` };
  }
  return { kind: 'fits' };
}

/** Returns the ending for invalid input, or undefined if the run may start. */
export function judgeInput({
  rules,
  input,
}: Pick<RunFrame, 'rules' | 'input'>): Ending | undefined {
  const verdict = checkRules(rules.input, input);
  if (verdict.kind === 'fits') return undefined;
  if (verdict.kind === 'differs') return { ...verdict, kind: 'input-invalid' };
  return { kind: 'refused', reason: `the input schema: ${verdict.reason}` };
}

/** Returns the ending of a run that produced this JSON output. */
export function judgeOutput(
  { rules, resources }: Pick<RunFrame, 'rules' | 'resources'>,
  json: string,
): Ending {
  if (Buffer.byteLength(json) > resources.outputBytes)
    return { kind: 'output-too-large', unit: 'bytes' };
  const value = JSON.parse(json) as Json;
  const verdict = checkRules(rules.output, value);
  if (verdict.kind === 'fits') return { kind: 'value', value };
  if (verdict.kind === 'differs') return { ...verdict, kind: 'output-invalid' };
  return { kind: 'refused', reason: `the output schema: ${verdict.reason}` };
}
