/**
 * Ends the stored connections of one partition whose sockets are gone. A gateway reports the sockets that it holds, and
 * one that stops reporting loses all of them. Neither needs an active actor, or a write while nothing changes.
 */
import {
  CONNECTION_REPORT_MS,
  type ConnectionReport,
  type DisconnectReason,
  type EndedSocket,
  type Ports,
  SkeinException,
  type TimerHandle,
} from '../../../contracts/index.ts';
import type { Row } from '../../../store/index.ts';
import type { ActorPartition } from '../storage/actor-partition.ts';
import { FIELD } from '../storage/fields.ts';
import { connectionsIn, disconnectionRows, type StoredConnection } from './connection-rows.ts';

const SWEEP_MS = CONNECTION_REPORT_MS / 2;
/** A lease outlasts two missed reports. It counts sweeps and not time, so that a stall of this node does not end it. */
const LEASE_SWEEPS = 7;

export class ConnectionLeases {
  readonly #partition: ActorPartition;
  readonly #ports: Pick<Ports, 'clock' | 'timers'>;
  /** The sweeps since the last report, by actor and gateway. */
  readonly #leases = new Map<string, Map<string, number>>();
  #sweep: TimerHandle | undefined;

  constructor(partition: ActorPartition, ports: Pick<Ports, 'clock' | 'timers'>) {
    this.#partition = partition;
    this.#ports = ports;
  }

  committed(rows: readonly Row[]): void {
    for (const [key, field, value] of rows)
      if (value !== null && field.startsWith(FIELD.connection)) this.#renew(key, gatewayIn(value));
  }

  /** Starts the lease of a stored connection, which an earlier owner may have accepted. */
  found(key: string, value: string | undefined): void {
    const gateway = value && gatewayIn(value);
    if (gateway && !this.#leases.get(key)?.has(gateway)) this.#renew(key, gateway);
  }

  /** Returns the open sockets of the report that carry no open connection. */
  report({ gateway, lastSocket, actors }: ConnectionReport): readonly EndedSocket[] {
    const ended: EndedSocket[] = [];
    for (const { key, open, left } of actors) {
      const [unmatched, hasLeft] = [new Set(open), new Set(left)];
      for (const connection of this.#connectionsOf(key, gateway)) {
        const { socket, closeReason } = connection;
        if (!unmatched.delete(socket) && socket <= lastSocket)
          this.#end(key, connection, hasLeft.has(socket) ? 'left' : 'lost');
        else if (closeReason !== undefined) ended.push({ socket, closeReason });
      }
      if (open.length > unmatched.size) this.#renew(key, gateway);
      for (const socket of unmatched) ended.push({ socket });
    }
    return ended;
  }

  close(): void {
    this.#sweep?.cancel();
  }

  #connectionsOf(key: string, gateway: string): readonly StoredConnection[] {
    return [...connectionsIn(this.#partition.view(key)).filter((each) => each.gateway === gateway)];
  }

  /** A failed write closes the partition, and its next owner finds the connection again. */
  #end(key: string, connection: StoredConnection, reason: DisconnectReason): void {
    const nowMs = Math.floor(this.#ports.clock.wallMs());
    void this.#partition.commit(disconnectionRows(key, connection, reason, nowMs));
  }

  #renew(key: string, gateway: string): void {
    this.#leases.getOrInsertComputed(key, () => new Map()).set(gateway, 0);
    this.#sweepLater();
  }

  #sweepLater(): void {
    this.#sweep ??= this.#ports.timers.after(SWEEP_MS, () => {
      this.#sweep = undefined;
      try {
        // While this node's own lease is in doubt, no report can reach it.
        if (this.#partition.isHeld) this.#expire();
      } catch (thrown) {
        if (!(thrown instanceof SkeinException)) throw thrown;
        this.#partition.close(thrown.error);
      }
      if (this.#leases.size > 0 && !this.#partition.failure) this.#sweepLater();
    });
  }

  #expire(): void {
    for (const [key, gateways] of this.#leases) {
      for (const [gateway, sweeps] of gateways) {
        gateways.set(gateway, sweeps + 1);
        if (sweeps + 1 < LEASE_SWEEPS) continue;
        gateways.delete(gateway);
        for (const each of this.#connectionsOf(key, gateway)) this.#end(key, each, 'lost');
      }
      if (gateways.size === 0) this.#leases.delete(key);
    }
  }
}

const gatewayIn = (value: string): string => (JSON.parse(value) as StoredConnection).gateway;
