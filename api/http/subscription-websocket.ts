/**
 * Serves subscriptions to actors and runs over WebSockets. A browser cannot read the status of a refused
 * handshake, so the handshake always succeeds and an error follows as a message.
 */
import type { IncomingMessage } from 'node:http';
import type { Duplex } from 'node:stream';
import type { WebSocket, WebSocketServer } from 'ws';
import { errorOf, type Failure, type Timers } from '../../contracts/index.ts';
import { CALL_FRAME_BYTES } from '../client/connections/protocol.ts';
import { WEBSOCKET_PROTOCOL } from '../client/protocol.ts';
import { WebSocketCalls } from './connections/websocket-calls.ts';
import { problemOf } from './responses.ts';
import type { Subscriber } from './subscription-delivery.ts';
import { CLOSE_GRACE_MS } from './subscription-sse.ts';

/** A close code is this plus the HTTP status of the error. */
const CLOSE_CODE_BASE = 4_000;
const NORMAL_CLOSURE = 1_000;
/** A subscriber that has no connection has nothing to send. */
const MESSAGE_BYTES = 1_024;

/** Authorises and serves one subscription, and returns the failure that ends it. */
export type Subscribe = (
  request: IncomingMessage,
  subscriber: Subscriber,
  /** Set if the request asks for a connection. */
  calls: WebSocketCalls | undefined,
) => Promise<Failure | undefined>;

export class WebSocketSubscriptions {
  readonly #subscribe: Subscribe;
  readonly #timers: Timers;
  /** The HTTP server no longer manages an upgraded socket, but would wait for it to close. */
  readonly #sockets = new Set<Duplex>();
  /** The servers by the size of the messages that they accept. */
  readonly #servers = new Map<number, Promise<WebSocketServer>>();

  constructor(subscribe: Subscribe, timers: Timers) {
    this.#subscribe = subscribe;
    this.#timers = timers;
  }

  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    socket.on('error', () => socket.destroy());
    const isConnection = URL.parse(request.url ?? '', 'http://skein')?.searchParams.has(
      'connection',
    );
    this.#servers
      .getOrInsertComputed(isConnection ? CALL_FRAME_BYTES : MESSAGE_BYTES, createServer)
      .then((server) =>
        server.handleUpgrade(request, socket, head, (webSocket) => {
          const calls = isConnection ? new WebSocketCalls(webSocket, socket) : undefined;
          void this.#serve(request, socket, webSocket, calls);
        }),
      )
      .catch(() => socket.destroy());
  }

  close(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  async #serve(
    request: IncomingMessage,
    socket: Duplex,
    webSocket: WebSocket,
    calls: WebSocketCalls | undefined,
  ): Promise<void> {
    const closed = new AbortController();
    webSocket.once('close', () => closed.abort(null));
    webSocket.on('error', () => webSocket.terminate());
    // Automatic pongs would pile up for a client that pings and never reads.
    webSocket.on('ping', (data) => socket.writableNeedDrain || webSocket.pong(data));
    const subscriber: Subscriber = {
      signal: closed.signal,
      sendEvent: (_, json) => webSocket.send(json),
      sendHeartbeat: (after, last) => webSocket.send(JSON.stringify({ after, last })),
      sendEnd: (end) => {
        webSocket.send(JSON.stringify({ end }));
        webSocket.close(NORMAL_CLOSURE);
      },
      isBlocked: () => socket.writableNeedDrain,
      drained: () => new Promise((resolve) => socket.once('drain', resolve)),
      destroy: () => webSocket.terminate(),
    };
    const error = await this.#subscribe(request, subscriber, calls).then(
      (failed) => failed?.error,
      errorOf,
    );
    if (!error || closed.signal.aborted) return;
    const problem = problemOf(error);
    webSocket.send(JSON.stringify({ error: problem }));
    webSocket.close(CLOSE_CODE_BASE + problem.status, problem.code);
    const timer = this.#timers.after(CLOSE_GRACE_MS, subscriber.destroy);
    webSocket.once('close', () => timer.cancel());
  }
}

/** The library is loaded by the first WebSocket, because most gateways and commands have none. */
async function createServer(maxPayload: number): Promise<WebSocketServer> {
  const { WebSocketServer } = await import('ws');
  return new WebSocketServer({
    noServer: true,
    clientTracking: false,
    autoPong: false,
    maxPayload,
    // The other offer is the credential, which must not be echoed.
    handleProtocols: (offers) => offers.has(WEBSOCKET_PROTOCOL) && WEBSOCKET_PROTOCOL,
  });
}
