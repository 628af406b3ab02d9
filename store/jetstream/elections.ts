/**
 * A request to a stream without a leader is never answered. Its timeout would add up to 2 s to every
 * step of a failover, so such a request times out as soon as NATS announces the new leader.
 */
import { delay, errors, type NatsConnection } from '@nats-io/transport-node';

const LEADER_ELECTED = '$JS.EVENT.ADVISORY.STREAM.LEADER_ELECTED.';
/** The new leader may have received a request just before it announced itself. */
const ANSWER_MS = 200;

/** Reads of a stream, writes to a bucket, and appends to a log. */
const READ = /^\$JS\.API\.STREAM\.(?:INFO|MSG\.GET)\.(.+)$/;
const BUCKET_WRITE = /^\$KV\.([^.]+)\./;
const APPEND = /^skein\.([^.]+)\.logs\.([^.]+)\./;

interface Pending {
  readonly subject: string;
  readonly reject: (error: Error) => void;
}

const wrappers = new WeakMap<NatsConnection, NatsConnection>();

/** Returns the connection for JetStream's clients. A single server holds no elections. */
export function watchingElections(connection: NatsConnection): NatsConnection {
  if (!connection.info?.cluster) return connection;
  const wrapper = wrappers.get(connection) ?? wrap(connection);
  wrappers.set(connection, wrapper);
  return wrapper;
}

function wrap(connection: NatsConnection): NatsConnection {
  const pending = new Set<Pending>();
  const onElected = async (stream: string): Promise<void> => {
    const sentBefore = [...pending].filter(({ subject }) => streamOf(subject) === stream);
    await delay(ANSWER_MS);
    for (const { reject } of sentBefore) reject(new errors.TimeoutError());
  };
  let isSubscribed = false;
  /** An election outlasts a timeout. Waiting for one spares healthy clusters the permission to subscribe. */
  const onTimeout = (): void => {
    if (isSubscribed || connection.isClosed() || connection.isDraining()) return;
    isSubscribed = true;
    connection.subscribe(`${LEADER_ELECTED}*`, {
      callback: (error, message) => {
        if (error === null) void onElected(message.subject.slice(LEADER_ELECTED.length));
      },
    });
  };
  const request: NatsConnection['request'] = (subject, ...rest) =>
    new Promise((resolve, reject) => {
      const sent = { subject, reject };
      pending.add(sent);
      connection
        .request(subject, ...rest)
        .then(resolve, (thrown: Error) => {
          if (thrown instanceof errors.TimeoutError) onTimeout();
          reject(thrown);
        })
        .finally(() => pending.delete(sent));
    });
  return Object.assign(Object.create(connection), { request });
}

function streamOf(subject: string): string | undefined {
  const [, bucket] = BUCKET_WRITE.exec(subject) ?? [];
  if (bucket !== undefined) return `KV_${bucket}`;
  const [, cluster, log] = APPEND.exec(subject) ?? [];
  return log === undefined ? READ.exec(subject)?.[1] : `SKEIN_${cluster}_${log}`;
}
