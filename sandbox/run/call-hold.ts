/**
 * Stops a skill at a host call that needs approval, or that an outage prevents.
 * The skill never sees that error, because its
 * `catch` and `finally` blocks would undo work that it relies on when it resumes. Calls that are
 * already being served finish first, so that the effect log has the result of everything performed.
 */
import {
  isOutage,
  isOutageBeforeEffect,
  type Json,
  type Result,
  type SkeinError,
} from '../../contracts/index.ts';
import { WAIT } from '../capabilities/call-table.ts';
import type { HostCall, TapedEffect } from './effect-log.ts';

/** What an execution had done when it was held for approval, or at its last checkpoint. */
export interface HeldExecution {
  /** Its answered host calls, in delivery order. */
  readonly effects: readonly TapedEffect[];
  /** The size of the log lines that it has written. */
  readonly logBytes: number;
}

/** Returns whether a failed host call is made again later, instead of being answered with its error. */
export const mustWait = (call: HostCall, error: SkeinError): boolean =>
  error.code === 'APPROVAL_REQUIRED' ||
  isOutageBeforeEffect(error) ||
  (isOutage(error) && isRepeatable(call, error));

/** Returns whether a call can be repeated only if its receiver recognises the repeat. */
export const needsWriter = ({
  name,
  args: [, , options],
}: Pick<HostCall, 'name' | 'args'>): boolean =>
  name === 'actor.ask' ||
  (name === 'kv.set' && typeof options === 'object' && options !== null && 'revision' in options);

function isRepeatable(call: HostCall, error: SkeinError): boolean {
  if (needsWriter(call)) return 'isRepeatRecognised' in (error.details ?? {});
  const { name } = call;
  return name.startsWith('kv.') || name === 'memory.recall' || name === 'memory.forget';
}

export class CallHold {
  /** The first call that has to wait. */
  held: { readonly seq: number; readonly error: SkeinError } | undefined;
  readonly #serving = new Set<number>();

  /** Returns whether a call may be served. A timer is not awaited, because it has no effect. */
  admit({ seq, name }: HostCall): boolean {
    if (this.held) return false;
    if (name !== WAIT) this.#serving.add(seq);
    return true;
  }

  /** Notes the result of a call, and returns whether the skill may receive it. */
  passes(call: HostCall, result: Result<Json>): boolean {
    const { seq } = call;
    this.#serving.delete(seq);
    if (result.ok || !mustWait(call, result.error)) return true;
    this.held ??= { seq, error: result.error };
    return false;
  }

  /** The error with which the execution ends, once no call is being served. */
  get ending(): SkeinError | undefined {
    return this.#serving.size === 0 ? this.held?.error : undefined;
  }
}
