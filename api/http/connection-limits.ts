/**
 * Limits the connections of a server. One that is dropped tells its client nothing, so a server accepts
 * many more than it keeps alive: a flood gets its answers, and then leaves the capacity to others.
 *
 * A client could also open connections and send nothing. A full server therefore makes room for a new connection by
 * closing one of the address that has the most without a valid credential.
 */
import type { Server } from 'node:http';
import type { Socket } from 'node:net';
import { networkOf, normalAddress } from './client-address.ts';

const KEPT_ALIVE_MAX = 4_000;
const CONNECTIONS_MAX = 12_000;

type Peer = Pick<Socket, 'remoteAddress' | 'remotePort'>;
const networkAt = ({ remoteAddress }: Peer): string =>
  networkOf(normalAddress(remoteAddress) ?? '');
/** A request over TLS has another socket object than its connection, with the same peer. */
const nameOf = ({ remoteAddress, remotePort }: Peer): string => `${remoteAddress} ${remotePort}`;

export class ConnectionLimits {
  readonly #open = new Set<Socket>();
  /** Subscriptions to actors and the connections of workers and replicas have limits of their own. */
  #longLived = 0;
  /** The connections that have not had a valid credential, by network and oldest first. */
  readonly #anonymous = new Map<string, Map<string, Socket>>();
  readonly #authenticated = new WeakSet<Peer>();

  constructor(server: Server) {
    server.on('connection', (socket) => this.#accept(socket));
    server.prependListener('request', (_, response) => {
      if (this.#count > KEPT_ALIVE_MAX) response.setHeader('connection', 'close');
    });
  }

  setLongLived(count: number): void {
    this.#longLived = count;
  }

  /** Notes that a request of this connection had a valid credential. */
  authenticated(socket: Peer): void {
    if (this.#authenticated.has(socket)) return;
    this.#authenticated.add(socket);
    this.#removeAnonymous(networkAt(socket), nameOf(socket));
  }

  get #count(): number {
    return this.#open.size - this.#longLived;
  }

  #accept(socket: Socket): void {
    const [network, name] = [networkAt(socket), nameOf(socket)];
    if (this.#count >= CONNECTIONS_MAX && !this.#evictFor(network)) return void socket.destroy();
    this.#open.add(socket);
    this.#anonymous.getOrInsertComputed(network, () => new Map()).set(name, socket);
    socket.once('close', () => {
      if (this.#open.delete(socket)) this.#removeAnonymous(network, name);
    });
  }

  /** Returns false if no other network has more anonymous connections than this one would. */
  #evictFor(network: string): boolean {
    let [largest, count] = [network, (this.#anonymous.get(network)?.size ?? 0) + 1];
    for (const [other, { size }] of this.#anonymous)
      if (size > count) [largest, count] = [other, size];
    const [oldest] = (largest !== network && this.#anonymous.get(largest)) || [];
    if (!oldest) return false;
    const [name, socket] = oldest;
    this.#open.delete(socket);
    this.#removeAnonymous(largest, name);
    socket.destroy();
    return true;
  }

  #removeAnonymous(network: string, name: string): void {
    const sockets = this.#anonymous.get(network);
    if (sockets?.delete(name) && sockets.size === 0) this.#anonymous.delete(network);
  }
}
