/** Reads the calls of a connection from its WebSocket, within its tenant's limit for request bodies. */
import type { Duplex } from 'node:stream';
import type { WebSocket } from 'ws';
import type { BodyLimit } from '../../control/socket.ts';
import { Exchange } from '../request-limits.ts';
import type { CallSocket } from './connection-calls.ts';

/** The statuses of `close()`, of a page that unloads, and of a client that gives none. */
const LEFT: ReadonlySet<number> = new Set([1_000, 1_001, 1_005]);
/** A client that has not answered this many pings, which go with the heartbeats, counts as lost. */
const PINGS_MAX = 2;
/** Most calls are smaller, and need no entry in the limits. */
const UNCOUNTED_BYTES = 4_096;

export class WebSocketCalls {
  readonly #webSocket: WebSocket;
  readonly #socket: Duplex;
  #status: number | undefined;
  #pings = 0;

  constructor(webSocket: WebSocket, socket: Duplex) {
    this.#webSocket = webSocket;
    this.#socket = socket;
    // A client that is not authorised yet must not fill the gateway's memory.
    webSocket.pause();
    webSocket.once('close', (status) => {
      this.#status = status;
    });
  }

  /** Returns the socket of an authorised client. `limitOf` counts the bytes of one message until its exchange closes. */
  within(limitOf: (exchange: Exchange) => Pick<BodyLimit, 'take'>): CallSocket {
    const webSocket = this.#webSocket;
    return {
      listen: (onFrame, onFailure) => this.#listen(limitOf, onFrame, onFailure),
      setPaused: (isPaused) => (isPaused ? webSocket.pause() : webSocket.resume()),
      send: (json) => webSocket.send(json),
      checkAlive: () => this.#checkAlive(),
      hasLeft: () => LEFT.has(this.#status ?? 0),
    };
  }

  #checkAlive(): void {
    // The answers to pings are not read while calls wait.
    if (this.#webSocket.isPaused) this.#pings = 0;
    if (this.#pings++ < PINGS_MAX) this.#webSocket.ping();
    else this.#webSocket.terminate();
  }

  #listen(
    limitOf: (exchange: Exchange) => Pick<BodyLimit, 'take'>,
    ...[onFrame, onFailure]: Parameters<CallSocket['listen']>
  ): void {
    const webSocket = this.#webSocket;
    /** The message that is arriving, once it is large enough to count. */
    let large: { readonly exchange: Exchange; readonly limit: Pick<BodyLimit, 'take'> } | undefined;
    let bytes = 0;
    // The library reads a chunk first, and may then emit a message that has to take it along.
    this.#socket.prependListener('data', ({ length }: Buffer) => {
      this.#pings = 0;
      bytes += length;
      if (bytes <= UNCOUNTED_BYTES) return;
      const exchange = large?.exchange ?? new Exchange();
      large ??= { exchange, limit: limitOf(exchange) };
      const full = large.limit.take(bytes);
      bytes = 0;
      if (!full) return;
      webSocket.pause();
      onFailure(full);
    });
    webSocket.on('message', (data) => {
      const exchange = large?.exchange;
      [large, bytes] = [undefined, 0];
      onFrame({ text: String(data), release: () => exchange?.close() });
    });
    webSocket.once('close', () => large?.exchange.close());
    webSocket.resume();
  }
}
