/**
 * Limits the connections of a server. One that is dropped tells its client nothing, so a server accepts
 * many more than it keeps alive: a flood gets its answers, and then leaves the capacity to others.
 */
import type { Server } from 'node:http';

const KEPT_ALIVE_MAX = 4_000;
const CONNECTIONS_MAX = 12_000;

export class ConnectionLimits {
  readonly #server: Server;
  #open = 0;
  /** Subscriptions to actors and the connections of workers and replicas have limits of their own. */
  #longLived = 0;

  constructor(server: Server) {
    this.#server = server;
    server.maxConnections = CONNECTIONS_MAX;
    server.on('connection', (socket) => {
      this.#open++;
      socket.once('close', () => this.#open--);
    });
    server.prependListener('request', (_, response) => {
      if (this.#open - this.#longLived > KEPT_ALIVE_MAX) response.setHeader('connection', 'close');
    });
  }

  setLongLived(count: number): void {
    this.#longLived = count;
    this.#server.maxConnections = CONNECTIONS_MAX + count;
  }
}
