/** Wraps a caller's message for the virtual actor of a durable actor. */
import type { ActorCaller, ActorMessage } from '../../actors/index.ts';
import { isPacked, outgoingHeaders } from '../../contracts/index.ts';

type Message = Omit<ActorMessage, 'skill' | 'key'>;

/** The parts of a message that nodes of release 454d930a would ignore or misread, by the name of their argument. */
export const ADDITIONS = {
  connection: 'a connection',
  identity: 'an identity',
  payload: 'a value such as a Date',
  context: 'a context',
} as const;

/** Returns the first of those that a message has. */
export function additionIn(message: Message): keyof typeof ADDITIONS | undefined {
  if (message.opening || message.connectionId !== undefined) return 'connection';
  if (message.identity !== undefined) return 'identity';
  if (isPacked(message.payload)) return 'payload';
  return message.context && 'context';
}

export const envelopeOf = (
  { type, payload, idempotencyKey, callerTrace, context, identity, connectionId, opening }: Message,
  { from, caller }: { readonly from: string | undefined; readonly caller: ActorCaller | undefined },
  nowMs: number,
): object => ({
  type,
  ...(payload !== undefined && { payload }),
  ...(idempotencyKey !== undefined && { idempotencyKey }),
  ...(callerTrace && { callerTrace: outgoingHeaders(callerTrace) }),
  ...(context && { context }),
  ...(identity !== undefined && { identity }),
  ...(connectionId !== undefined && { connectionId }),
  ...(opening && { opening: { ...opening, connectedAtMs: Math.floor(nowMs) } }),
  ...(from && { from }),
  ...(caller && { caller }),
});
