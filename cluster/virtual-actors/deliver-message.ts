/** Passes a message to an actor that is active on this node. */

import type { SkeinError } from '../../contracts/index.ts';
import type { ActorRef, AskResult } from '../../kernel/index.ts';
import type { Ticket } from './backlog.ts';
import type { LiveActor } from './live-actor.ts';
import { notHere, type VirtualAnswer } from './virtual-actor.ts';

/** A message that has arrived at this node. */
export interface LocalMessage extends Omit<Ticket, 'refuse'> {
  /** Asks the activation, with the sender's trace and deadline. */
  readonly send: (ref: ActorRef, type: string, ticket: Ticket) => Promise<AskResult<VirtualAnswer>>;
}

/** Errors that a retry on another node cannot fix. */
const NON_RETRYABLE_CODES: ReadonlySet<string> = new Set(['MESSAGE_INVALID', 'DEADLINE_EXPIRED']);

/** Returns the actor's answer, or ACTOR_OVERLOADED as soon as its backlog outlasts the message's timeout. */
export function deliverMessage(
  live: LiveActor,
  { type, payload, deadlineMs, once, idempotencyKey, origin, send }: LocalMessage,
): Promise<VirtualAnswer> {
  const { ref, backlog } = live;
  const { promise, resolve } = Promise.withResolvers<VirtualAnswer>();
  const refuse = (error: SkeinError): void => resolve({ kind: 'refused', error });
  const ticket: Ticket = { type, payload, deadlineMs, once, idempotencyKey, origin, refuse };
  if (!backlog.add(ticket)) return promise;
  live.workBegan();
  void send(ref, live.mailboxType(type), ticket).then((result) => {
    backlog.take(ticket);
    live.workEnded();
    resolve(answerOf(result));
  });
  return promise;
}

/** A message that was certainly not processed may be tried on another node. */
function answerOf(result: AskResult<VirtualAnswer>): VirtualAnswer {
  if (result.kind === 'answered') return result.value;
  if (result.kind === 'unknown') return { kind: 'unknown', error: result.error };
  const { error } = result;
  if (error.code === 'MAILBOX_FULL')
    return { kind: 'not-here', reason: error.message, isFull: true };
  return NON_RETRYABLE_CODES.has(error.code) ? { kind: 'refused', error } : notHere(error.message);
}
