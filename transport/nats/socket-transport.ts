/**
 * The NATS client's `connect`, with a transport that releases its socket in every state.
 *
 * The transport of version 3.4 ignores `close` until the handshake is complete, and waits for a flush
 * before it drops a stale connection. A server that does not answer would therefore keep the process
 * alive. Version 3.5 fixes both, and replaces this file once the JetStream packages support it.
 */
import { once } from 'node:events';
import { createConnection, type Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import {
  errors,
  hasWsProtocol,
  type NatsConnection,
  NatsConnectionImpl,
  type NodeConnectionOptions,
  setTransportFactory,
} from '@nats-io/transport-node';
import { NodeTransport, nodeResolveHost } from '@nats-io/transport-node/lib/node_transport.js';

interface Address {
  readonly hostname: string;
  readonly port: number;
}

export interface ConnectOptions extends NodeConnectionOptions {
  /** Is told of each attempt in which a server refuses the credentials, including reconnects. */
  readonly onRefused?: (error: Error) => void;
}

export const isRefusal = (thrown: unknown): thrown is Error =>
  thrown instanceof errors.AuthorizationError ||
  thrown instanceof errors.UserAuthenticationExpiredError;

/** The options of closed connections. The client still dials for one that was closed during a DNS lookup. */
const closed = new WeakSet<object>();

/** The class is defined at the first connection, so that other commands do not load the client. */
let transportClass: typeof NodeTransport | undefined;

const defineTransport = (): typeof NodeTransport =>
  class extends NodeTransport {
    /** Destroying it also ends a TLS session on top of it. */
    #tcp: Socket | undefined;

    override async dial({ hostname: host, port }: Address): Promise<Socket> {
      if (closed.has(this.options)) throw new errors.ClosedConnectionError();
      this.#tcp = createConnection({ host, port, noDelay: true });
      // The client has no listener between two steps of a handshake, and notices the close instead.
      this.#tcp.on('error', () => undefined);
      await once(this.#tcp, 'connect');
      return this.#tcp;
    }

    override async tlsFirst(address: Address): Promise<TLSSocket> {
      this.socket = await this.dial(address);
      return super.tlsFirst(address);
    }

    override disconnect(): void {
      super.disconnect();
      this.#tcp?.destroy();
    }

    override discard(): void {
      super.discard();
      this.#tcp?.destroy();
    }

    override async close(error?: Error): Promise<void> {
      if (isRefusal(error)) (this.options as ConnectOptions).onRefused?.(error);
      await super.close(error);
      this.discard();
    }
  };

export async function connect(options: ConnectOptions): Promise<NatsConnection> {
  if (hasWsProtocol(options))
    throw errors.InvalidArgumentError.format('servers', 'must not be WebSocket URLs');
  transportClass ??= defineTransport();
  const Transport = transportClass;
  setTransportFactory({ factory: () => new Transport(), dnsResolveFn: nodeResolveHost });
  // The first connect ends when every server has failed and been dropped. A cluster advertises the
  // dropped ones again before it refuses the credentials, so the client would retry without end.
  const first = { ...options, ignoreClusterUpdates: true };
  const connection = (await NatsConnectionImpl.connect(first)) as NatsConnectionImpl;
  followClusterUpdates(connection);
  void connection.closed().then(() => closed.add(connection.options));
  return connection;
}

/** Adds the servers that have been advertised so far, and lets the client add later ones. */
function followClusterUpdates({ options, protocol }: NatsConnectionImpl): void {
  const { info, servers, transport } = protocol;
  options.ignoreClusterUpdates = false;
  if (info) servers.update(info, transport.isEncrypted());
  if (transport.isEncrypted()) servers.updateTLSName();
}
