/** The rules of a read-only method. The test kit applies them too. */
import {
  type Failure,
  failure,
  type SkillManifest,
  type TurnCause,
  type TurnOutput,
} from '../../contracts/index.ts';

/** The parts of a turn's output that change nothing. Any other part is refused. */
const HARMLESS: ReadonlySet<string> = new Set([
  'reply',
  'state',
  'stateVersion',
  'fields',
  'passivate',
  'stopped',
  'transient',
]);
const CHANGES: Readonly<Record<string, string>> = {
  isStateChanged: 'change the state',
  writes: 'write to the storage',
  events: 'publish an event',
  reminders: 'set or cancel a reminder',
  runs: 'start, signal or cancel a run',
  erase: 'erase the actor',
  closes: 'close a connection',
};

/** Returns whether a turn calls a method that the manifest declares as read-only. */
export const isReadOnly = ({ actor }: SkillManifest, cause: TurnCause): boolean =>
  cause.kind === 'message' && actor?.messages[cause.type]?.readOnly === true;

/** Returns the cause of a turn as the code that executes it gets it. */
export const markedCause = (manifest: SkillManifest, cause: TurnCause): TurnCause =>
  cause.kind === 'message' && isReadOnly(manifest, cause) ? { ...cause, isReadOnly: true } : cause;

/** Returns ACTOR_READ_ONLY if a read-only method has tried to change anything. */
export function checkReadOnly(
  manifest: SkillManifest,
  cause: TurnCause,
  output: TurnOutput,
): Failure | undefined {
  if (cause.kind !== 'message' || !isReadOnly(manifest, cause)) return undefined;
  for (const [part, value] of Object.entries(output)) {
    const isUsed = Array.isArray(value) ? value.length > 0 : Boolean(value);
    if (!isUsed || HARMLESS.has(part)) continue;
    const change = CHANGES[part] ?? 'send a message';
    return failure('ACTOR_READ_ONLY', { actor: manifest.name, method: cause.type, change });
  }
  return undefined;
}
