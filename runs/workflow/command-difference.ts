/** Describes how the command that workflow code issues in a replay differs from the recorded one. */
import { type Json, printable } from '../../contracts/index.ts';
import { firstDifference } from '../history/differences.ts';
import type { Command } from './guest-output.ts';

type Compared = Pick<Command, 'target' | 'input'>;

const PREVIEW_LENGTH = 120;

function preview(value: Json | undefined): string {
  const json = JSON.stringify(value) ?? 'nothing';
  return printable(
    json.length > PREVIEW_LENGTH ? `${json.slice(0, PREVIEW_LENGTH).toWellFormed()}…` : json,
  );
}

function described({ target, input }: Compared, pointer: string, part: Json | undefined): string {
  const untilMs: unknown =
    target === 'sleep' ? input : pointer === '/expiresAtMs' && target === 'callback' && part;
  const deadline = typeof untilMs === 'number' && new Date(untilMs).toJSON();
  if (deadline) return `a ${target === 'sleep' ? 'timer' : target} until ${deadline}`;
  return `${printable(target)} with ${preview(part)}${pointer && ` at ${printable(pointer.slice(0, 200).toWellFormed())}`}`;
}

/** Returns a phrase for each command. For two calls of one target, it names the first value that differs. */
export function contrast(issued: Compared, recorded: Compared): readonly [string, string] {
  const whole = { pointer: '', one: issued.input, other: recorded.input };
  const isSameTarget = issued.target === recorded.target;
  const difference = isSameTarget ? firstDifference(issued.input, recorded.input) : undefined;
  const { pointer, one, other } = difference ?? whole;
  // A digest covers the text of an input, and so the order of its keys.
  const note =
    isSameTarget && !difference
      ? ', with its keys in another order or as another kind of call'
      : '';
  return [`${described(issued, pointer, one)}${note}`, described(recorded, pointer, other)];
}
