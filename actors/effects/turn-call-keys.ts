/**
 * Derives the idempotency keys with which one execution of a turn calls other actors, and decides whether the next execution may
 * use them again. A turn that was only interrupted must not repeat its calls. A turn that has given up needs new replies: it may
 * have undone its calls, or have thrown because of a reply.
 */
import { hash } from 'node:crypto';
import { generatedKey } from '../../cluster/index.ts';
import {
  awaitsCode,
  type Failure,
  type Json,
  mayBeProcessed,
  type Result,
  type SkeinError,
  withDetails,
} from '../../contracts/index.ts';
import type { ActorCall } from '../../sandbox/index.ts';

/** The pool cancels a turn whose caller has left while it waited for a sandbox. */
const REFUSALS: ReadonlySet<string> = new Set([
  'TENANT_SUSPENDED',
  'HALTED',
  'SKILL_NOT_FOUND',
  'RUN_CANCELLED',
]);

/** Returns whether a turn has failed, and was not merely refused or cut off. */
export const isFinal = (error: SkeinError): boolean =>
  !error.retryable && !REFUSALS.has(error.code);

/** After such an error, the caller of a turn repeats it unasked. */
const isTemporary = (error: SkeinError): boolean =>
  !isFinal(error) || mayBeProcessed(error) || awaitsCode(error) || error.code === 'ACTOR_PAUSED';

const receiverOf = ({ kind, key }: ActorCall): string => JSON.stringify([kind, key]);
const contentOf = ({ kind, key, message, body }: ActorCall): string =>
  hash('sha256', JSON.stringify([kind, key, message, body]));

export class TurnCallKeys {
  readonly #attemptId: string;
  /** The actors that the turn may have changed. */
  readonly #receivers = new Set<string>();
  readonly #failedCalls = new Set<string>();
  #hasTemporaryFailure = false;
  #hasCompensated = false;

  constructor(attemptId = '') {
    this.#attemptId = attemptId;
  }

  /**
   * Sends a call with its key. `callId` is the same in every repeat of the turn. The repeat may start from another state and send
   * something else, which is then a new call.
   */
  async send(
    call: ActorCall,
    callId: string,
    deliver: (keyed: ActorCall) => Promise<Result<Json>>,
  ): Promise<Result<Json>> {
    const [receiver, content] = [receiverOf(call), contentOf(call)];
    const isRetry = this.#failedCalls.has(content);
    if (this.#hasTemporaryFailure && this.#receivers.has(receiver) && !isRetry)
      this.#hasCompensated = true;
    const turnKey = generatedKey(hash('sha256', `${callId} ${this.#attemptId} ${content}`));
    const answer = await deliver({ ...call, turnKey });
    if (answer.ok || mayBeProcessed(answer.error)) this.#receivers.add(receiver);
    if (!answer.ok) this.#failedCalls.add(content);
    return answer;
  }

  /** Notes the failure of any host call, such as an HTTP request. */
  noteFailure(error: SkeinError): void {
    this.#hasTemporaryFailure ||= isTemporary(error);
  }

  /** Marks the turn's failure if its next execution needs new keys. `takeVerdict` removes the mark. */
  judge(failed: Failure): Failure {
    const { error } = failed;
    const isOwnError = error.code === 'SKILL_THREW' && !this.#hasTemporaryFailure;
    const hasGivenUp = !isTemporary(error) || isOwnError || this.#hasCompensated;
    return hasGivenUp && this.#receivers.size > 0
      ? withDetails(error, { needsNewKeys: true })
      : failed;
  }
}

/** Separates the mark of `judge` from a failure. It says nothing about a turn that has called this one. */
export function takeVerdict(judged: Failure): readonly [failed: Failure, needsNewKeys: boolean] {
  const { needsNewKeys, ...details } = Object(judged.error.details);
  return needsNewKeys
    ? [{ ok: false, error: { ...judged.error, details } }, true]
    : [judged, false];
}
