/** The checks of a turn's output that its schema cannot express. The test kit applies them too. */
import {
  type Failure,
  failure,
  nearest,
  type SkillManifest,
  type TurnCause,
  type TurnOutput,
} from '../../contracts/index.ts';
import { printable } from '../../sandbox/index.ts';

/** Returns INPUT_INVALID or SKILL_OUTPUT_INVALID for a turn that stopped before its end. */
export function failureOfStopped(
  skill: string,
  { stopped }: TurnOutput,
  cause?: TurnCause,
): Failure | undefined {
  if (!stopped) return undefined;
  const unfinished = { pointer: '/stopped', found: 'no reason', expected: 'a finished turn' };
  const { pointer, found, expected } = stopped.input ?? stopped.output ?? unfinished;
  const mismatch = {
    pointer: printable(pointer, 200),
    found: printable(found, 200),
    expected: printable(expected, 300),
  };
  const of = cause?.kind === 'message' ? `${skill}.${cause.type}` : skill;
  return stopped.input
    ? failure('INPUT_INVALID', { of, ...mismatch })
    : failure('SKILL_OUTPUT_INVALID', { skill, ...mismatch });
}

/** Returns MESSAGE_UNHANDLED if the actor of a manifest has no such method. */
export function checkMethod(
  { name, version, actor: declared }: SkillManifest,
  actor: string,
  type: string,
): Failure | undefined {
  const { messages = {} } = declared ?? {};
  if (Object.hasOwn(messages, type)) return undefined;
  const near = nearest(type, Object.keys(messages));
  const behaviour = `${name}@${version}`;
  return failure('MESSAGE_UNHANDLED', { actor, type, behaviour, ...(near && { nearest: near }) });
}

/** Refuses a durable message to the actor's own kind that has no handler, and would be retried forever. */
export function checkOwnMessages(
  manifest: SkillManifest,
  { messages = [] }: TurnOutput,
): Failure | undefined {
  return messages
    .filter(({ kind }) => kind === manifest.name)
    .map(({ kind, key, type }) => checkMethod(manifest, `${kind} ${printable(key, 200)}`, type))
    .find((refused) => refused !== undefined);
}
