/** Derives the idempotency key with which an actor's turn calls another actor. */
import { hash } from 'node:crypto';
import { generatedKey } from '../../cluster/index.ts';
import type { ActorCall } from '../../sandbox/index.ts';

/**
 * `callId` is the same in every repeat of the turn. The repeat may start from another state and send something else,
 * which is then a new call.
 */
export const keyOfTurnCall = (
  { kind, key, message, body }: ActorCall,
  callId: string,
  attemptId = '',
): string =>
  generatedKey(hash('sha256', JSON.stringify([callId, attemptId, kind, key, message, body])));
