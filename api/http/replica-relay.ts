/** Relays the messages between a replica's WebSocket and a node. It passes on their bytes, and parses none. */
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import { TOOL_PROTOCOL } from '../../contracts/index.ts';
import { batchWrites } from '../control/batch-writes.ts';
import type { SocketExchange } from './extension.ts';

export interface ReplicaRelay {
  readonly replica: WebSocket;
  /** The connection that carries the WebSocket. */
  readonly socket: Duplex;
  /** The connection to the node, on which each message is a line. */
  readonly hub: Duplex;
  /** Whether the replica accepts several messages in one frame. */
  readonly acceptsLines: boolean;
}

const LINE_FEED = 0x0a;
const CARRIAGE_RETURN = 0x0d;
const AS_TEXT = { binary: false } as const;

/** Completes the handshake of a replica. `accepted` is not called if the request is invalid or the client has left. */
export async function acceptWebSocket(
  { request, socket, head }: Omit<SocketExchange, 'authenticate'>,
  accepted: (replica: WebSocket) => void,
): Promise<void> {
  const { WebSocketServer } = await import('ws');
  const settings = { noServer: true, clientTracking: false, autoPong: false };
  const server = new WebSocketServer({ ...settings, maxPayload: TOOL_PROTOCOL.messageBytes });
  server.handleUpgrade(request, socket, head, (replica) => {
    replica.on('error', () => socket.destroy());
    accepted(replica);
  });
}

export function relayReplica({ replica, socket, hub, acceptsLines }: ReplicaRelay): void {
  // Automatic pongs would pile up for a client that pings and never reads.
  replica.on('ping', (data) => socket.writableNeedDrain || replica.pong(data));
  replica.on('message', (message: Buffer) => {
    // In valid JSON, a line break is only white space.
    for (let at = message.indexOf(LINE_FEED); at >= 0; at = message.indexOf(LINE_FEED, at))
      message[at] = CARRIAGE_RETURN;
    batchWrites(hub);
    hub.write(message);
    if (!hub.write('\n')) replica.pause();
  });
  hub.on('drain', () => replica.resume());
  hub.once('close', () => socket.end(() => socket.destroy()));
  readWholeLines(hub, (lines) => {
    batchWrites(socket);
    for (let from = 0; from < lines.length;) {
      const end = acceptsLines ? lines.length - 1 : lines.indexOf(LINE_FEED, from);
      replica.send(lines.subarray(from, end), AS_TEXT);
      from = end + 1;
    }
  });
}

/** Passes on the bytes of a stream in parts that each end with a line feed. */
function readWholeLines(stream: Duplex, take: (lines: Buffer) => void): void {
  let unfinished: Buffer[] = [];
  stream.on('data', (chunk: Buffer) => {
    const end = chunk.lastIndexOf(LINE_FEED) + 1;
    if (end === 0) return void unfinished.push(chunk);
    const head = chunk.subarray(0, end);
    const lines = unfinished.length === 0 ? head : Buffer.concat([...unfinished, head]);
    unfinished = end < chunk.length ? [chunk.subarray(end)] : [];
    take(lines);
  });
}
