/** The checks of a turn's output that its schema cannot express. The test kit applies them too. */
import {
  type Failure,
  failure,
  type SkillManifest,
  type TurnOutput,
} from '../../contracts/index.ts';
import { printable } from '../../sandbox/index.ts';

/** Returns INPUT_INVALID or SKILL_OUTPUT_INVALID for a turn that stopped before its end. */
export function failureOfStopped(skill: string, { stopped }: TurnOutput): Failure | undefined {
  if (!stopped) return undefined;
  const unfinished = { pointer: '/stopped', found: 'no reason', expected: 'a finished turn' };
  const { pointer, found, expected } = stopped.input ?? stopped.output ?? unfinished;
  const mismatch = {
    pointer: printable(pointer, 200),
    found: printable(found, 200),
    expected: printable(expected, 300),
  };
  return stopped.input
    ? failure('INPUT_INVALID', { of: skill, ...mismatch })
    : failure('SKILL_OUTPUT_INVALID', { skill, ...mismatch });
}

/** Refuses a durable message to the actor's own kind that has no handler, and would be retried forever. */
export function checkOwnMessages(
  { name, version, actor }: SkillManifest,
  { messages = [] }: TurnOutput,
): Failure | undefined {
  const unknown = messages.find(
    ({ kind, type }) => kind === name && !Object.hasOwn(actor?.messages ?? {}, type),
  );
  if (!unknown) return undefined;
  return failure('MESSAGE_UNHANDLED', {
    actor: `${name} ${printable(unknown.key, 200)}`,
    type: unknown.type,
    behaviour: `${name}@${version}`,
  });
}
