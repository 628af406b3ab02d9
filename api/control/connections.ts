/**
 * Bounds the connections that a process opens to a control socket. Node accepts one connection per turn
 * of its event loop. With one for each waiting run, a busy node's queue would take many seconds, and the
 * operator's commands would wait at its end. Concurrent requests therefore share a few sockets.
 */
import { type ClientRequestArgs, request } from 'node:http';
import { connect, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { realPorts } from '../../host/index.ts';
import { Multiplexer } from './multiplexer.ts';
import { MULTIPLEX_PATH } from './protocol.ts';

/** This many concurrent requests get a socket of their own. */
const DEDICATED_MAX = 4;
/** A busy node fills the buffer of a socket only once per turn, so one would limit its output. */
const SHARED_SOCKETS = 4;
/** How long a process that has refused to multiplex, as one of an earlier release does, is not asked again. */
const REFUSED_MS = 5_000;

/**
 * Without a server name, Node derives one with a regular expression that takes longer than the
 * request.
 */
const TLS = { servername: '' };

/** Returns undefined if the upgrade is rejected. */
export function upgradeConnection(socketPath: string, path: string): Promise<Socket | undefined> {
  const { promise, resolve } = Promise.withResolvers<Socket | undefined>();
  const headers = { connection: 'Upgrade', upgrade: 'skein' };
  const upgrade = request({ socketPath, path, headers, ...TLS });
  upgrade.once('upgrade', (_answer, socket, head) => {
    if (head.length > 0) socket.unshift(head);
    resolve(socket);
  });
  upgrade.once('error', () => resolve(undefined));
  upgrade.once('response', (response) => {
    response.resume();
    resolve(undefined);
  });
  upgrade.end();
  return promise;
}

const pools = new Map<string, ConnectionPool>();

/** The connections of this process to one control socket. */
export class ConnectionPool {
  readonly #socketPath: string;
  readonly #shared = new Map<number, Promise<Multiplexer | undefined>>();
  #dedicated = 0;
  #turns = 0;
  #refusedUntilMs = 0;

  static of(socketPath: string): ConnectionPool {
    return pools.getOrInsertComputed(socketPath, () => new ConnectionPool(socketPath));
  }

  private constructor(socketPath: string) {
    this.#socketPath = socketPath;
  }

  /** Calls `exchange` with the options that connect one HTTP request. */
  use<T>(exchange: (options: ClientRequestArgs) => Promise<T>): Promise<T> {
    if (this.#dedicated >= DEDICATED_MAX && realPorts.clock.monotonicMs() >= this.#refusedUntilMs)
      return exchange({
        createConnection: (_options, connected) =>
          void this.#connect().then((connection) => connected(null, connection)),
      });
    this.#dedicated++;
    return exchange({ socketPath: this.#socketPath, ...TLS }).finally(() => this.#dedicated--);
  }

  async #connect(): Promise<Duplex> {
    const slot = this.#turns++ % SHARED_SOCKETS;
    const opening = this.#shared.get(slot) ?? this.#open(slot);
    this.#shared.set(slot, opening);
    const shared = await opening;
    return shared?.isOpen ? shared.connect() : connect(this.#socketPath);
  }

  async #open(slot: number): Promise<Multiplexer | undefined> {
    const socket = await upgradeConnection(this.#socketPath, MULTIPLEX_PATH);
    if (socket) return new Multiplexer(socket.once('close', () => this.#shared.delete(slot)));
    this.#shared.delete(slot);
    this.#refusedUntilMs = realPorts.clock.monotonicMs() + REFUSED_MS;
    return undefined;
  }
}
