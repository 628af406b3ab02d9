import type { SkeinError } from './outcome.ts';

/** A skill that runs without the sandbox has frames with the paths of the node's machine. */
const MACHINE_FRAME = /\n\s+at (?:.*[ (])?(?:file:|node:|\/|[A-Z]:\\).*/g;

/** Returns the stack of an error that a skill, an actor, a workflow or a tool has thrown, in a form that its tenant may read. */
export function stackOf({ details }: SkeinError): string | undefined {
  const stack: unknown = details && Reflect.get(details, 'stack');
  return typeof stack === 'string' ? stack.replace(MACHINE_FRAME, '') : undefined;
}

/** Returns where such an error was thrown, such as `tools.ts:12:5`. */
export function sourcePositionOf({ details }: SkeinError): string | undefined {
  const at: unknown = details && Reflect.get(details, 'at');
  return typeof at === 'string' ? at : undefined;
}
