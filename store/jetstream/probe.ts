/**
 * Tests JetStream in a small dedicated bucket: it creates a key, updates it by compare-and-set,
 * reads it, and checks that a stale write is rejected.
 */
import { DiscardPolicy, jetstream, jetstreamManager, StorageType } from '@nats-io/jetstream';
import { delay } from '@nats-io/transport-node';
import {
  BUCKETS,
  type Clock,
  failure,
  type Result,
  reasonOf,
  success,
  withDetails,
} from '../../contracts/index.ts';
import type { Nats } from '../../transport/index.ts';
import { writeIfLast } from './conditional-write.ts';
import { retryingDuringReloads } from './reloads.ts';
import { ensureStream, findStream, isElection } from './streams.ts';

export interface JetStreamProbe {
  readonly nats: Nats;
  readonly cluster: string;
  /** Distinguishes this probe's key from those of concurrent probes. */
  readonly tag: string;
  readonly clock: Clock;
  readonly timeoutMs?: number;
}

/** The measurements of a successful JetStream probe. */
export interface JetStreamProbeResult {
  /** The server's clock minus this machine's. It is positive when the server is ahead. */
  readonly skewMs: number;
  /** The error bound of `skewMs`. */
  readonly uncertaintyMs: number;
  readonly roundTripMs: number;
}

const BUCKET_BYTES = 64 * 1024;
const TRIES = 5;
/** An election takes up to 9 s. After a longer time, the servers probably have no majority. */
const ELECTION_MS = 10_000;
const RETRY_MS = 250;

/**
 * Runs the probe, and waits for one leader election. Fails with NATS_FAILED, naming the step that
 * failed. The details have `hasNoLeader` if the servers have elected none by then.
 */
export async function probeJetStream(probe: JetStreamProbe): Promise<Result<JetStreamProbeResult>> {
  const { tag, clock } = probe;
  const untilMs = clock.monotonicMs() + ELECTION_MS;
  for (let attempt = 1; ; attempt++) {
    const isLast = clock.monotonicMs() >= untilMs;
    // Each attempt has its own key, because an unanswered write may have been stored.
    const probed = await probeOnce({ ...probe, tag: `${tag}-${attempt}` });
    if (probed.ok || !('hasNoLeader' in probed.error.details) || isLast) return probed;
    await delay(RETRY_MS);
  }
}

async function probeOnce(probe: JetStreamProbe): Promise<Result<JetStreamProbeResult>> {
  const { nats, cluster, tag, clock, timeoutMs = 3_000 } = probe;
  const bucket = `SKEIN_${cluster}_${BUCKETS.probe}`;
  const stream = `KV_${bucket}`;
  const subject = `$KV.${bucket}.${tag}`;
  let step = 'JetStream';
  try {
    const connection = retryingDuringReloads(nats.connection);
    const js = jetstream(connection, { timeout: timeoutMs });
    const jsm = await jetstreamManager(connection, { timeout: timeoutMs, checkAPI: false });
    await jsm.getAccountInfo();
    step = 'creating a bucket';
    // This fails at once if the bucket has no leader, for which `ensureStream` would wait much longer.
    await findStream(jsm, stream);
    const bounds = {
      name: stream,
      subjects: [`$KV.${bucket}.>`],
      storage: StorageType.File,
      max_msgs_per_subject: 1,
      max_bytes: BUCKET_BYTES,
      // The oldest keys are dropped when the bucket is full.
      discard: DiscardPolicy.Old,
    };
    await ensureStream(jsm, bounds, undefined);
    step = 'compare-and-set';
    const put = (expected: number) => writeIfLast(js, { subject, body: 'probe', expected });
    let best: JetStreamProbeResult | undefined;
    let last = 0;
    for (let each = 0; each < TRIES; each++) {
      const sentAtMs = clock.wallMs();
      const written = await put(last);
      if (!written.isStored) return refuse('the server rejected a write with the latest revision');
      last = written.sequence;
      const answeredAtMs = clock.wallMs();
      const stored = await jsm.streams.getMessage(stream, { last_by_subj: subject });
      if (stored?.seq !== last) return refuse('a read did not return the latest write');
      const measured = measure(sentAtMs, answeredAtMs, stored.time.getTime());
      if (!best || measured.roundTripMs < best.roundTripMs) best = measured;
    }
    if ((await put(last - 1)).isStored || !best)
      return refuse('the server accepted a write with a stale revision');
    return success(best);
  } catch (thrown) {
    const refused = refuse(`${step}: ${reasonOf(thrown)}`);
    // Only a stream's leader receives writes, and the client reports a write that nobody receives as a disabled JetStream.
    const isUnreceived =
      step === 'compare-and-set' && Object(thrown).name === 'JetStreamNotEnabled';
    // A single server holds no elections.
    const hasNoLeader =
      Boolean(nats.connection.info?.cluster) && (isElection(thrown) || isUnreceived);
    return hasNoLeader ? withDetails(refused.error, { hasNoLeader }) : refused;
  }
}

const refuse = (reason: string) => failure('NATS_FAILED', { reason });

/**
 * Cristian's algorithm (1989): the server set its timestamp between request and reply, so half the
 * round trip bounds the error.
 */
function measure(
  sentAtMs: number,
  answeredAtMs: number,
  stampedAtMs: number,
): JetStreamProbeResult {
  const roundTripMs = answeredAtMs - sentAtMs;
  return {
    skewMs: stampedAtMs - (sentAtMs + answeredAtMs) / 2,
    // A Date truncates the timestamp to whole milliseconds.
    uncertaintyMs: roundTripMs / 2 + 1,
    roundTripMs,
  };
}
