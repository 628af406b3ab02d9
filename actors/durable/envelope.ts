/** The messages that reach the virtual actor of a durable actor, and the turns that they cause. */
import type {
  CallerContext,
  ConnectionFacts,
  ConnectionOpening,
  DisconnectReason,
  Json,
  TraceHeaders,
  TurnCause,
} from '../../contracts/index.ts';
import type { Caller } from './turn-request.ts';

/** The envelope of every message to such an actor. The skill's own message type is inside. */
export interface DurableActorMessage {
  readonly type: string;
  readonly payload?: Json | undefined;
  readonly idempotencyKey?: string;
  /** Release 454d930a sends and reads the caller's trace only here. */
  readonly callerTrace?: TraceHeaders;
  /** The context of the client whose call has led to this message. */
  readonly context?: CallerContext;
  /** The address of the actor whose turn waits for the reply. Earlier releases do not send it. */
  readonly from?: string;
  /** Set if a run or an actor makes the call. Earlier releases do not send it. */
  readonly caller?: Caller;
  /** Who makes the call or opens the connection, as an API key or a token has stated it. */
  readonly identity?: Json;
  /** Set if the call has arrived on a connection. */
  readonly connectionId?: string;
  /** Makes this a request for a connection, and no call. */
  readonly opening?: ConnectionOpening & Pick<ConnectionFacts, 'connectedAtMs'>;
  /** Makes this the end of a connection. The actor's partition stores such a message (connection-rows.ts). */
  readonly disconnected?: {
    readonly connection: ConnectionFacts;
    readonly reason: DisconnectReason;
  };
}

/** Returns the cause of a message's turn. That of a call records whether the payload was omitted. */
export function causeOf(message: DurableActorMessage): TurnCause {
  const { type, payload, identity, connectionId, opening, disconnected } = message;
  if (disconnected) return { kind: 'connection', name: 'onDisconnect', ...disconnected };
  const caller = identity === undefined ? undefined : { identity };
  if (opening) {
    const connection = { id: opening.id, connectedAtMs: opening.connectedAtMs, ...caller };
    return { kind: 'connection', name: 'onConnect', connection };
  }
  return {
    kind: 'message',
    type,
    payload: payload ?? null,
    ...(payload === undefined && { isOmitted: true }),
    ...caller,
    ...(connectionId !== undefined && { connectionId }),
  };
}
