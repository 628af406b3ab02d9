/**
 * Keeps the failures of turns whose callers had stopped waiting. A failed turn stores no receipt, so that its key can be
 * used again. A client that has timed out repeats its call unasked, however, which must not repeat the turn's effects.
 */
import type { VirtualContext } from '../../cluster/index.ts';
import { type Failure, keepNewest } from '../../contracts/index.ts';

type Caller = Pick<VirtualContext, 'clock' | 'deadlineMs'>;

const KEPT_MS = 60_000;
const FAILURES_MAX = 1_000;
/** A reply needs some time to reach its caller. */
const REPLY_MS = 100;

const hasLeft = ({ clock, deadlineMs = Infinity }: Caller): boolean =>
  clock.monotonicMs() + REPLY_MS >= deadlineMs;

export class UnheardFailures {
  /** By the task of the turn, which names the actor, the key and the message. */
  readonly #failures = new Map<string, { readonly failed: Failure; readonly untilMs: number }>();

  /** Keeps a failure if its caller will not get it. */
  add(task: string, failed: Failure, caller: Caller): void {
    if (!hasLeft(caller)) return;
    const untilMs = caller.clock.monotonicMs() + KEPT_MS;
    keepNewest(this.#failures, task, { failed, untilMs }, FAILURES_MAX);
  }

  /** Returns the failure for a repeat of its message. Once a caller has heard it, the next repeat is processed. */
  take(task: string, caller: Caller): Failure | undefined {
    const kept = this.#failures.get(task);
    if (!kept) return undefined;
    const isExpired = caller.clock.monotonicMs() >= kept.untilMs;
    if (isExpired || !hasLeft(caller)) this.#failures.delete(task);
    return isExpired ? undefined : kept.failed;
  }
}
