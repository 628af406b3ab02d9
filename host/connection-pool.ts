/** Keeps the connections of finished requests for further requests of the same tenant to the same origin. */
import type { Socket } from 'node:net';
import { setImmediate } from 'node:timers/promises';

/** An open connection to a server. */
export interface Pooled {
  readonly socket: Socket;
  /** The checked addresses that it may lead to. There are none if only the proxy knows the address. */
  readonly addresses: readonly string[];
}

interface Idle<Connection> {
  readonly connection: Connection;
  /** Until then, on the monotonic clock, the server is not expected to close it. */
  readonly reliableUntilMs: number;
  readonly remove: () => void;
}

const IDLE_MS = 4_000;
const IDLE_MS_MAX = 60_000;
/** Servers that do not announce their timeout wait for at least twice as long. */
const RELIABLE_MS = 1_000;
/** A request must arrive before the timeout that the server has announced. */
const MARGIN_MS = 1_000;
const IDLE_PER_KEY = 64;
const KEYS_MAX = 1_000;
/** An idle connection has nothing to receive. Data would be taken for the next response. */
const ENDING_EVENTS = ['data', 'end', 'close'] as const;

export class ConnectionPool<Connection extends Pooled> {
  readonly #idle = new Map<string, Idle<Connection>[]>();

  /**
   * Returns a connection to one of the addresses that were checked for this request. A request that cannot
   * be repeated gets only a reliable one, because it would be in doubt if the server closed that just then.
   */
  async take(
    key: string,
    checked: readonly string[],
    isRepeatable: boolean,
  ): Promise<Connection | undefined> {
    if (!this.#idle.has(key)) return undefined;
    // A whole turn of the event loop notices the connections that were closed while it was busy.
    await setImmediate();
    await setImmediate();
    const found = this.#idle
      .get(key)
      ?.findLast(
        ({ connection: { addresses, socket }, reliableUntilMs }) =>
          socket.writable &&
          (isRepeatable || performance.now() < reliableUntilMs) &&
          addresses.every((address) => checked.includes(address)) &&
          (addresses.length > 0 || checked.length === 0),
      );
    found?.remove();
    found?.connection.socket.ref();
    return found?.connection;
  }

  /** Keeps or closes a connection. `keepAlive` is that header of its last response. */
  put(key: string, connection: Connection, keepAlive: string): void {
    const { socket } = connection;
    const seconds = /\btimeout=(\d+)/i.exec(keepAlive)?.[1];
    const idleMs = seconds ? Math.min(1_000 * Number(seconds) - MARGIN_MS, IDLE_MS_MAX) : IDLE_MS;
    const all = this.#idle.get(key) ?? [];
    if (idleMs <= 0 || all.length >= IDLE_PER_KEY || this.#idle.size >= KEYS_MAX)
      return void socket.destroy();
    const close = (): void => {
      remove();
      socket.destroy();
    };
    const remove = (): void => {
      clearTimeout(timer);
      for (const event of ENDING_EVENTS) socket.off(event, close);
      all.splice(all.indexOf(idle), 1);
      if (all.length === 0) this.#idle.delete(key);
    };
    const timer = setTimeout(close, idleMs).unref();
    const reliableUntilMs = performance.now() + (seconds ? idleMs : RELIABLE_MS);
    const idle = { connection, reliableUntilMs, remove };
    for (const event of ENDING_EVENTS) socket.on(event, close);
    socket.unref().resume();
    all.push(idle);
    this.#idle.set(key, all);
  }
}
