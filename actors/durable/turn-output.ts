/** The checks of a turn's output. The test kit applies them too. */
import {
  awaitingCode,
  checker,
  type DeploymentVersion,
  type Failure,
  failure,
  formatDeployment,
  isPacked,
  nearest,
  type Result,
  type SkillManifest,
  type TurnCause,
  type TurnOutput,
} from '../../contracts/index.ts';
import { TurnOutputSchema } from '../../contracts/schemas.ts';
import { printable } from '../../sandbox/index.ts';

const checkShape = checker(TurnOutputSchema);

/** Names an actor as its callers do. Its address can have an internal type and its tenant. */
export const actorName = (kind: string, key: string): string => `${kind}/${printable(key, 200)}`;

/** Checks the shape of what a turn has returned. Fails with SKILL_OUTPUT_INVALID. */
export function readTurnOutput(skill: string, returned: unknown): Result<TurnOutput> {
  const output = checkShape(returned);
  return output.ok ? output : failure('SKILL_OUTPUT_INVALID', { skill, ...output.mismatch });
}

/**
 * Returns MESSAGE_UNHANDLED or VIRTUAL_STATE_INVALID if the code has no handler for the turn's reminder, or cannot read the
 * state. Other code may be able to, so the work waits.
 */
export function failureOfUnfit(
  key: string,
  { name, version }: SkillManifest,
  { stopped }: TurnOutput,
  cause: TurnCause,
): Failure | undefined {
  if (!stopped) return undefined;
  const [actor, behaviour] = [actorName(name, key), `${name}@${version}`];
  if (stopped.hasNoHandler && cause.kind === 'reminder')
    return failure('MESSAGE_UNHANDLED', { actor, type: `reminder ${cause.name}`, behaviour });
  if (!stopped.isStateTooNew) return undefined;
  const reason = `it was written by a later version of ${name} than the one that this node runs, and no stored version can read it`;
  return awaitingCode(failure('VIRTUAL_STATE_INVALID', { actor, reason }).error);
}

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
  const handler =
    cause?.kind === 'message' ? cause.type : cause?.kind === 'connection' && cause.name;
  const of = handler ? `${skill}.${handler}` : skill;
  return stopped.input
    ? failure('INPUT_INVALID', { of, ...mismatch })
    : failure('SKILL_OUTPUT_INVALID', { skill, ...mismatch });
}

/** Returns whether a turn returns, stores or sends a value that is more than JSON. */
export function hasRichValues(output: TurnOutput): boolean {
  const { state, reply, writes = [], events = [], messages = [], reminders } = output;
  const payloads = [...events, ...messages, ...reminders].map(
    (each) => 'payload' in each && each.payload,
  );
  return [state, reply, ...writes.map(({ value }) => value), ...payloads].some(isPacked);
}

/** Returns MESSAGE_UNHANDLED if the actor of a manifest has no such method. */
export function checkMethod(
  { name, version, actor: declared }: SkillManifest,
  key: string,
  type: string,
  deployment?: DeploymentVersion,
): Failure | undefined {
  const { messages = {} } = declared ?? {};
  if (Object.hasOwn(messages, type)) return undefined;
  const near = nearest(type, Object.keys(messages));
  const [actor, behaviour] = [actorName(name, key), `${name}@${version}`];
  const details = { actor, type, behaviour, ...(near && { nearest: near }) };
  // The version in the manifest of a deployed actor is generated, and means nothing to its author.
  const shown = deployment ? formatDeployment(deployment) : version;
  const message = `actor ${actor} has no method ${printable(type, 200)} in version ${shown}${near ? `; did you mean ${near}?` : ''}`;
  return { ok: false, error: { ...failure('MESSAGE_UNHANDLED', details).error, message } };
}

/** Skein's own actor types. `defineDurableActor` reserves the same names. */
const INTERNAL_KINDS: ReadonlySet<string> = new Set([
  'schedule',
  'workflow-gate',
  'skein-call-permits',
]);

/** Refuses a durable message that would be retried forever: one to an internal type, or to the actor's own kind without a handler. */
export function checkMessages(
  manifest: SkillManifest,
  { messages = [] }: TurnOutput,
  deployment?: DeploymentVersion,
): Failure | undefined {
  const internal = messages.find(({ kind }) => INTERNAL_KINDS.has(kind));
  if (internal) return failure('SKILL_NOT_FOUND', { skill: internal.kind, isActor: true });
  return messages
    .filter(({ kind }) => kind === manifest.name)
    .map(({ key, type }) => checkMethod(manifest, key, type, deployment))
    .find((refused) => refused !== undefined);
}
