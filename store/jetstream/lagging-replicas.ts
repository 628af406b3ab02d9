/**
 * Keeps a trim from corrupting a replica that is behind. Such a replica copies the messages up to
 * the leader's last Raft snapshot, and replays the later writes. Older servers evaluate the condition
 * of each write again as they replay it. If a trim has deleted the message that a condition names,
 * the replica drops that write and all that follow, yet reports that it is current. When it is
 * elected, the stream rolls back.
 */
import { JetStreamApiError, type JetStreamManager, type PeerInfo } from '@nats-io/jetstream';
import { delay, millis, type NatsConnection } from '@nats-io/transport-node';
import { NATS_VERSIONS } from '../../contracts/index.ts';
import { mayHaveServerOlderThan } from '../../transport/index.ts';

/** A healthy replica of a busy stream is often one write behind. */
const RECHECK_AFTER_MS = [0, 10, 50];
/** A replica that is up answers a heartbeat every second. */
const SILENT_MS = 2_000;
/** A replica that is always behind must not stop the trims, because the stream would fill up. */
const CATCH_UP_POLLS = 50;
const POLL_MS = 100;

/** The leader reports 0 for a replica that it has never heard from. */
const isDown = ({ active }: PeerInfo): boolean => active === 0 || millis(active) > SILENT_MS;

/**
 * Resolves when the earlier messages of a subject can be deleted.
 * @throws the error of the NATS client.
 */
export async function protectLaggingReplicas(
  connection: NatsConnection,
  jsm: JetStreamManager,
  { stream, subject }: { readonly stream: string; readonly subject: string },
): Promise<void> {
  if (!connection.info?.cluster) return;
  if (!(await mayHaveServerOlderThan(connection, NATS_VERSIONS.safeCatchUp))) return;
  // A replica that was current once has every message that is about to be deleted.
  const current = new Set<string>();
  const lagging = async (): Promise<readonly PeerInfo[]> => {
    const replicas = (await jsm.streams.info(stream)).cluster?.replicas ?? [];
    for (const replica of replicas) if (replica.current) current.add(replica.name);
    return replicas.filter(({ name }) => !current.has(name));
  };
  for (const waitMs of RECHECK_AFTER_MS) {
    await delay(waitMs);
    if ((await lagging()).length === 0) return;
  }
  await causeRaftSnapshot(jsm, subject);
  // A replica that is up may still be copying the messages of the previous snapshot.
  for (let polls = 0; polls < CATCH_UP_POLLS && !(await lagging()).every(isDown); polls++)
    await delay(POLL_MS);
}

/** JetStream has no request for this, but every server takes a snapshot when it has rejected a write. */
async function causeRaftSnapshot(jsm: JetStreamManager, subject: string): Promise<void> {
  const never = { lastSequence: Number.MAX_SAFE_INTEGER };
  try {
    await jsm.jetstream().publish(subject, undefined, { expect: never });
  } catch (thrown) {
    if (!(thrown instanceof JetStreamApiError)) throw thrown;
  }
}
