/** Turns a subscription into a connection: the actor learns of it, and its socket carries calls and transient events too. */
import { hash } from 'node:crypto';
import { type ActorMessage, moduleKey } from '../../../actors/index.ts';
import {
  type ClientEventBatch,
  canonicalJson,
  connectionEnded,
  type Failure,
  type OpenedConnection,
  type Result,
  type TimerHandle,
} from '../../../contracts/index.ts';
import type { BroadcastFrame } from '../../client/connections/protocol.ts';
import type { Caller } from '../api-keys.ts';
import { ClientEvents } from './client-events.ts';
import { readFrame } from './client-frames.ts';
import {
  type CallAttempt,
  type CallSocket,
  ConnectionCalls,
  type ConnectionCallsParts,
} from './connection-calls.ts';
import type { HeldSockets } from './held-sockets.ts';

/** What a client asks for. */
export interface ConnectionTarget {
  readonly kind: string;
  readonly key: string;
  readonly after: number | undefined;
  /** The client's secret, with which it resumes the connection on another socket. */
  readonly connection: string;
  /** Set by a client that resumes: the position of its last transient event. */
  readonly since: number | undefined;
}

/** The message that opens a connection, or one of its calls. */
export type ConnectionMessage = Partial<CallAttempt> &
  Pick<ActorMessage, 'type' | 'opening' | 'connectionId'>;

export interface ConnectionRequest {
  readonly caller: Caller;
  /** Fails if the caller has lost its access since the connection was opened. */
  readonly reauthenticate: () => Promise<Failure | undefined>;
  readonly target: ConnectionTarget;
  readonly socket: CallSocket;
  /** Passes on the transient events of the client. */
  readonly relay: (batch: ClientEventBatch) => Promise<unknown>;
  /** Sends a message to the actor, after the checks that a call by HTTP gets. */
  readonly ask: (
    message: ConnectionMessage,
  ) => Promise<Result<unknown> & { readonly correlationId?: string }>;
}

/** The delivery of events to a connection. */
export interface ConnectionDelivery extends Pick<ConnectionCallsParts, 'awaitReader' | 'end'> {
  /** Resolves when the connection has ended, with the reason if there is one. */
  readonly run: (start: {
    readonly id: string;
    readonly after: number | undefined;
    readonly since: number;
    readonly clientEvents: readonly string[];
  }) => Promise<Failure | undefined>;
}

const CLOSING_MS = 2_000;
const isClosedByActor = ({ error }: Failure): boolean =>
  error.code === 'CONNECTION_CLOSED' && !error.retryable;

const NAME_LENGTH = 16;
const NONCE_LENGTH = 8;
const hashOf = (text: string, length: number): string =>
  hash('sha256', text, 'base64url').slice(0, length);

/** Serves a connection until its socket ends, and returns the failure that has ended it, if one has. */
export async function serveConnection(
  { caller, reauthenticate, target, socket, ask, relay }: ConnectionRequest,
  delivery: ConnectionDelivery,
  sockets: HeldSockets,
  ports: ConnectionCallsParts['ports'],
): Promise<Failure | undefined> {
  const { kind, key } = target;
  const held = sockets.hold({ kind, key: moduleKey(caller.tenant, key) });
  // Other clients may learn the ID, but cannot derive the secret. Another identity cannot use it.
  const name = hashOf(
    canonicalJson([target.connection, caller.scope?.identity ?? null]),
    NAME_LENGTH,
  );
  const nonce = hashOf(`${held.gateway} ${held.socket}`, NONCE_LENGTH);
  const opening = { id: `${name}.${nonce}`, gateway: held.gateway, socket: held.socket };
  let closing: TimerHandle | undefined;
  let isFinal = false;
  try {
    const opened = await ask({ type: 'onConnect', opening });
    if (!opened.ok) return opened;
    const { id, ...start } = opened.value as OpenedConnection;
    const { awaitReader } = delivery;
    // A report or a call can learn of a close before the events that precede it have arrived. Those end the delivery themselves.
    const end = (why: Failure): void => {
      if (isClosedByActor(why)) closing ??= ports.timers.after(CLOSING_MS, () => delivery.end(why));
      else delivery.end(why);
    };
    held.onEnded((reason) => end(connectionEnded(`${kind}/${key}`, reason)));
    const call = async (attempt: CallAttempt) =>
      (await reauthenticate()) ?? ask({ ...attempt, connectionId: id });
    const calls = new ConnectionCalls({ socket, ports, awaitReader, end, ask: call });
    const clientEvents = (start.clientEvents ?? []).filter(
      (type) => caller.scope?.methods?.includes(type) ?? true,
    );
    const broadcasts = new ClientEvents(
      clientEvents,
      async (events) => (await reauthenticate()) ?? relay({ from: id, events }),
    );
    socket.listen(({ text, release }) => {
      const frame = readFrame(text);
      if (frame.ok && 'id' in frame.value) return calls.add(frame.value, release);
      release();
      const refused = frame.ok ? broadcasts.add(frame.value as BroadcastFrame) : frame;
      if (refused) end(refused);
    }, end);
    // A client that resumes without a sequence wants only new events, because the first ones may have expired.
    const after = target.after ?? (target.since === undefined ? start.after : undefined);
    const failed = await delivery.run({
      id,
      after,
      since: Math.max(start.since, target.since ?? 0),
      clientEvents,
    });
    isFinal = failed !== undefined && isClosedByActor(failed);
    const finished = calls.finish();
    if (socket.hasLeft()) await finished;
    return failed;
  } finally {
    closing?.cancel();
    held.release(socket.hasLeft() || isFinal);
  }
}
