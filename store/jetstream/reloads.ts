/**
 * While nats-server reloads its accounts, it answers JetStream requests with "no responders". A managed
 * server reloads whenever the members change. Such a request has reached no stream, so a retry is safe.
 */
import { delay, errors, type NatsConnection } from '@nats-io/transport-node';

/** A reload takes milliseconds. The sum is also how long it takes to report that JetStream is disabled. */
const RETRY_WAITS_MS = [2, 5, 10, 20, 50, 100, 200, 400];
const API_PREFIX = '$JS.API.';

const wrappers = new WeakMap<NatsConnection, NatsConnection>();

/**
 * Returns a connection that retries requests without responders. A connection to a NATS cluster is
 * returned unchanged: there this answer also signals an election, which outlasts these retries.
 */
export function retryingDuringReloads(connection: NatsConnection): NatsConnection {
  if (connection.info?.cluster) return connection;
  const wrapper = wrappers.get(connection) ?? wrap(connection);
  wrappers.set(connection, wrapper);
  return wrapper;
}

function wrap(connection: NatsConnection): NatsConnection {
  /** The latest write to each subject, while it is in flight. */
  const latestWrites = new Map<string, symbol>();
  const request: NatsConnection['request'] = async (subject, ...rest) => {
    const id = Symbol();
    const isWrite = !subject.startsWith(API_PREFIX);
    if (isWrite) latestWrites.set(subject, id);
    try {
      for (const waitMs of RETRY_WAITS_MS) {
        try {
          return await connection.request(subject, ...rest);
        } catch (thrown) {
          if (!(thrown instanceof errors.RequestError && thrown.isNoResponders())) throw thrown;
          await delay(waitMs);
          // A retry would overwrite the later write.
          if (isWrite && latestWrites.get(subject) !== id) throw thrown;
        }
      }
      return await connection.request(subject, ...rest);
    } finally {
      if (latestWrites.get(subject) === id) latestWrites.delete(subject);
    }
  };
  return Object.assign(Object.create(connection), { request });
}
