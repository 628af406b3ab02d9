/**
 * The cases in which an actor does not process a message. An ask then fails, and a tell becomes a
 * dead letter.
 */

import { reasonOf, type SkeinError, skeinError } from '../contracts/index.ts';
import type { Cell } from './cell.ts';
import { displayAddress } from './display-address.ts';
import type { Envelope } from './envelope.ts';
import { ACCEPTED, type SendResult } from './send.ts';

/** Handles a full mailbox. `block-sender` delays the sender's next turn until there is space. */
export function overflow(cell: Cell, envelope: Envelope, sender: Cell | undefined): SendResult {
  let resume: (() => void) | undefined;
  const outcome = cell.mailbox.overflowing(envelope, () => resume?.());
  cell.wake();
  if (outcome.kind === 'parked') {
    const admitted = new Promise<void>((resolve) => {
      resume = () => {
        sender?.unblock();
        resolve();
      };
    });
    sender?.block();
    return { kind: 'blocked', admitted };
  }
  const { capacity, overflow: policy } = cell.mailbox;
  cell.system.counters.mailboxOverflows++;
  const error = skeinError('MAILBOX_FULL', { actor: displayAddress(cell.ref), capacity, policy });
  cell.system.undelivered(outcome.dropped, error);
  return outcome.kind === 'refused' ? { kind: 'refused', error } : ACCEPTED;
}

export function refuseStopped(cell: Cell, envelope: Envelope): SendResult {
  const error = skeinError('ACTOR_STOPPED', { actor: displayAddress(cell.ref) });
  cell.system.undelivered(envelope, error);
  return { kind: 'refused', error };
}

/**
 * Drops a message whose deadline has passed.
 * @returns whether it was dropped
 */
export function isExpired(cell: Cell, envelope: Envelope, deadlineMs: number): boolean {
  const lateMs = cell.system.clock.monotonicMs() - deadlineMs;
  if (lateMs < 0) return false;
  const error = skeinError('DEADLINE_EXPIRED', { actor: displayAddress(cell.ref), lateMs });
  cell.system.undelivered(envelope, error);
  return true;
}

export function refuseUnhandled(cell: Cell, envelope: Envelope): void {
  const facts = { actor: displayAddress(cell.ref), type: envelope.type, behaviour: cell.behaviour };
  cell.system.undelivered(envelope, skeinError('MESSAGE_UNHANDLED', facts));
}

/** @returns whether the actor's `refuseRemote` refused a message from another node. A check that throws refuses it too. */
export function isRefusedRemote(cell: Cell, state: unknown, envelope: Envelope): boolean {
  const { fromNode: node, type, payload } = envelope;
  const refuseRemote = cell.definition?.refuseRemote;
  if (node === undefined || refuseRemote === undefined) return false;
  const actor = displayAddress(cell.ref);
  let error: SkeinError | undefined;
  try {
    error = refuseRemote(state, { node, type, payload }, cell.context);
  } catch (thrown) {
    error = skeinError('MESSAGE_INVALID', { actor, type, reason: reasonOf(thrown) });
  }
  if (error === undefined) return false;
  cell.system.log.warn('refused a message from another node', { actor, from: node, type, error });
  cell.system.undelivered(envelope, error);
  return true;
}
