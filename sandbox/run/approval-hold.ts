/**
 * Stops a skill at a host call that needs approval. The skill never sees that error, because its
 * `catch` and `finally` blocks would undo work that it relies on when it resumes. Calls that are
 * already being served finish first, so that the effect log has the result of everything performed.
 */
import type { Json, Result, SkeinError } from '../../contracts/index.ts';
import { WAIT } from '../capabilities/call-table.ts';
import type { HostCall, TapedEffect } from './effect-log.ts';

/** What an execution had done when it was held for approval, or at its last checkpoint. */
export interface HeldExecution {
  /** Its answered host calls, in delivery order. */
  readonly effects: readonly TapedEffect[];
  /** The size of the log lines that it has written. */
  readonly logBytes: number;
}

export class ApprovalHold {
  /** The first call that needed approval. */
  held: { readonly seq: number; readonly error: SkeinError } | undefined;
  readonly #serving = new Set<number>();

  /** Returns whether a call may be served. A timer is not awaited, because it has no effect. */
  admit({ seq, name }: HostCall): boolean {
    if (this.held) return false;
    if (name !== WAIT) this.#serving.add(seq);
    return true;
  }

  /** Notes the result of a call, and returns whether the skill may receive it. */
  passes(seq: number, result: Result<Json>): boolean {
    this.#serving.delete(seq);
    if (result.ok || result.error.code !== 'APPROVAL_REQUIRED') return true;
    this.held ??= { seq, error: result.error };
    return false;
  }

  /** The error with which the execution ends, once no call is being served. */
  get ending(): SkeinError | undefined {
    return this.#serving.size === 0 ? this.held?.error : undefined;
  }
}
