/**
 * Connects with TLS to either kind of server. Most send INFO in plain text and then expect the TLS
 * handshake. One with `handshake_first` (nats-server 2.10.4 and later) is silent until the handshake.
 */
import { delay, errors, type NatsConnection } from '@nats-io/transport-node';
import { reasonOf } from '../../contracts/index.ts';
import { type ConnectOptions, connect } from './socket-transport.ts';

/** The server lists that expect the handshake first. Only their first connection waits to find out. */
const handshakeFirstServers = new Set<string>();

/** Like the client's `connect`, but detects the order of the handshake if `options.tls` is set. */
export async function connectInEitherOrder(options: ConnectOptions): Promise<NatsConnection> {
  if (!options.tls) return connect(options);
  // The client's own wait for the first connection would try only one order.
  for (;;) {
    try {
      return await detectOrder({ ...options, waitOnFirstConnect: false });
    } catch (thrown) {
      if (!options.waitOnFirstConnect) throw thrown;
    }
    await delay(options.reconnectDelayHandler?.());
  }
}

async function detectOrder(options: ConnectOptions): Promise<NatsConnection> {
  const servers = String(options.servers);
  const attempt = async (handshakeFirst: boolean): Promise<NatsConnection> => {
    const connection = await connect({ ...options, tls: { ...options.tls, handshakeFirst } });
    if (handshakeFirst) handshakeFirstServers.add(servers);
    else handshakeFirstServers.delete(servers);
    return connection;
  };
  const expected = handshakeFirstServers.has(servers);
  try {
    return await attempt(expected);
  } catch (first) {
    if (!suggestsOtherOrder(first, expected)) throw first;
    return attempt(!expected).catch((second: unknown) => {
      throw suggestsOtherOrder(second, !expected) ? first : second;
    });
  }
}

/**
 * An early handshake reads INFO as a malformed TLS record. A late one waits for INFO until the client
 * times out, or until the server does and closes the connection, which the client reports without a cause.
 */
const suggestsOtherOrder = (thrown: unknown, handshakeFirst: boolean): boolean =>
  handshakeFirst
    ? /WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/.test(String(Object(thrown).code))
    : thrown instanceof errors.TimeoutError || /undefined error/.test(reasonOf(thrown));
