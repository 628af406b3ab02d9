/**
 * Moves the connection of a replica from a gateway's process to its node's, so that calls and results cross one
 * process boundary instead of two. The gateway has admitted the replica, and still ends the connection when its key
 * is revoked. The connections therefore do not outlive the gateway.
 */
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type { SocketChannel } from '../../contracts/index.ts';
import type { SocketExchange } from './extension.ts';
import { acceptWebSocket, relayReplica } from './replica-relay.ts';

/** What the gateway has decided about a replica. */
export interface AdmittedReplica {
  /** The query with which a gateway would open the replica's stream to the node. */
  readonly grant: string;
  readonly acceptsLines: boolean;
}

interface Opening extends AdmittedReplica {
  readonly headers: IncomingHttpHeaders;
}

/**
 * `socket` carries the socket. Node sends the next message only after it has closed the sender's copy, so from `open`
 * on the gateway cannot read bytes that are meant for the node. Either side sends `close`.
 */
type Handover = { readonly id: number } & (
  | { readonly type: 'socket' | 'close' }
  | ({ readonly type: 'open' } & Opening)
);

/** Returns false for a connection that must stay in this process. */
export type HandOver = (exchange: SocketExchange, replica: AdmittedReplica) => boolean;

const isHandshake = ([name]: readonly [string, unknown]): boolean =>
  name === 'upgrade' || name.startsWith('sec-websocket-');

/** The state of a TLS session cannot leave its process, and neither can bytes that have been read. */
const isMovable = ({ socket, head }: SocketExchange): boolean =>
  socket instanceof Socket &&
  !(socket instanceof TLSSocket) &&
  head.length + socket.readableLength === 0 &&
  socket.readable;

/** The gateway's end. It keeps the object of each socket, whose `close` event still stands for the connection. */
export function handOverThrough(channel: SocketChannel): HandOver {
  const sockets = new Map<number, Duplex>();
  let ids = 0;
  const send = (message: Handover, socket?: Duplex): void => channel.send(message, socket);
  channel.onMessage((message) => sockets.get((message as Handover).id)?.destroy());
  return (exchange, replica) => {
    if (!isMovable(exchange)) return false;
    const { socket, request } = exchange;
    const id = ++ids;
    sockets.set(id, socket);
    socket.once('close', () => {
      sockets.delete(id);
      send({ type: 'close', id });
    });
    const headers = Object.fromEntries(Object.entries(request.headers).filter(isHandshake));
    send({ type: 'socket', id }, socket);
    send({ type: 'open', id, headers, ...replica });
    return true;
  };
}

/** The node's end. `openHub` connects a replica with that grant to the node. */
export function takeOverReplicas(channel: SocketChannel, openHub: (grant: string) => Duplex): void {
  const sockets = new Map<number, Duplex>();
  const sendClose = (id: number): void => channel.send({ type: 'close', id } satisfies Handover);
  const keep = (id: number, socket: Duplex): void => {
    sockets.set(id, socket);
    socket.on('error', () => socket.destroy());
    socket.once('close', () => {
      sockets.delete(id);
      sendClose(id);
    });
  };
  const open = async (socket: Duplex, { headers, grant, acceptsLines }: Opening): Promise<void> => {
    const request = { method: 'GET', headers } as IncomingMessage;
    await acceptWebSocket({ request, socket, head: Buffer.alloc(0) }, (replica) => {
      const hub = openHub(grant);
      socket.once('close', () => hub.end());
      relayReplica({ replica, socket, hub, acceptsLines });
    });
  };
  channel.onMessage((given, received) => {
    const message = given as Handover;
    const socket = sockets.get(message.id);
    if (received) keep(message.id, received as Duplex);
    else if (message.type !== 'open') socket?.destroy();
    // The socket is missing if its client has left meanwhile, or if this process has no free file descriptor.
    else if (socket) void open(socket, message);
    else sendClose(message.id);
  });
  channel.onClose(() => {
    for (const socket of sockets.values()) socket.destroy();
  });
}
