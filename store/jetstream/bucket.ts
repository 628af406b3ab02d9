/**
 * Opens a bucket: a JetStream stream with the NATS key-value layout (`KV_<bucket>`, subjects
 * `$KV.<bucket>.<key>`, the `KV-Operation` header for deletes), so that `nats kv` can show it.
 * https://github.com/nats-io/nats-architecture-and-design/blob/main/adr/ADR-8.md
 */
import {
  DiscardPolicy,
  type JetStreamManager,
  RetentionPolicy,
  StorageType,
  type StreamConfig,
} from '@nats-io/jetstream';
import {
  BUCKETS,
  BUCKETS_WITHOUT_MARKERS,
  defaultStreamBytes,
  failure,
  isSafeName,
  LIMITS,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import { changesSubject } from '../../transport/index.ts';
import { newStreamLimits } from '../budget/new-stream-limits.ts';
import { ensureStream, ReplicasRefused } from './streams.ts';

export interface BucketOptions {
  readonly cluster: string;
  /**
   * Letters, digits and `-`. Excluding `_` ensures that each pair of cluster and name maps to a
   * distinct bucket.
   */
  readonly name: string;
  /**
   * The number of replicas, from 1 to 5. A minority of them may fail. Default: 3 if NATS can hold
   * them, otherwise 1.
   */
  readonly replicas?: number;
}

export interface Bucket {
  readonly stream: string;
  readonly maxBytes: number;
  /** The prefix of a key's subject. */
  readonly subjectPrefix: string;
  /** The prefix of the subjects on which the server republishes writes. */
  readonly changesPrefix: string;
  /**
   * Whether delete markers are removed too, which a bucket with ever new keys needs. JetStream never
   * allows that in a bucket that was created with `deny_delete`.
   */
  readonly removesDeleteMarkers: boolean;
  /** Whether its keys are listed in one request, which may include a key that was just deleted. */
  readonly listsSubjects: boolean;
}

export interface BucketSize {
  readonly valueBytes?: number;
  /** The size limit of a new bucket that the cluster's budget does not cover. */
  readonly bytes?: number;
  /** How many messages of a key JetStream keeps in a new bucket. With -1, Skein deletes the replaced ones. */
  readonly history?: number;
}

/** The last three have keys for each node, which are purged when it is removed. */
const DELETABLE = [...BUCKETS_WITHOUT_MARKERS, BUCKETS.actors, BUCKETS.members, BUCKETS.runs];
const HEAD_BYTES = 1_024;

/** Opens the bucket, creating it if necessary. Fails with ARGUMENT_INVALID or NATS_FAILED. */
export async function openBucket(
  jsm: JetStreamManager,
  options: BucketOptions,
  {
    valueBytes = LIMITS.stateValueBytes,
    bytes = defaultStreamBytes(options.name),
    history: max_msgs_per_subject = BUCKETS_WITHOUT_MARKERS.includes(options.name) ? -1 : 1,
  }: BucketSize = {},
): Promise<Result<Bucket>> {
  const { cluster, name, replicas } = options;
  if (!isSafeName(cluster) || cluster.includes('.'))
    return refuse('cluster', cluster, 'a name of letters, digits, "-" and "_"');
  if (!/^[A-Za-z0-9-]{1,64}$/.test(name))
    return refuse('name', name, 'up to 64 letters, digits and "-"');
  if (replicas !== undefined && (!Number.isInteger(replicas) || replicas < 1 || replicas > 5))
    return refuse('replicas', String(replicas), '1 to 5');
  const bucket = `SKEIN_${cluster}_${name}`;
  const stream = `KV_${bucket}`;
  const subjectPrefix = `$KV.${bucket}.`;
  const changesPrefix = `${changesSubject(cluster)}.${name}.`;
  const republish = { src: `${subjectPrefix}>`, dest: `${changesPrefix}>` };
  try {
    const wanted = { ...configOf(bucket, valueBytes), max_msgs_per_subject, republish };
    const limits = () => newStreamLimits(jsm, cluster, stream, bytes);
    const { config } = await ensureStream(jsm, wanted, replicas, limits);
    const { mirror, sources, max_msgs_per_subject: history, storage, max_bytes: maxBytes } = config;
    // A stream created by someone else could forward writes to a subject of their choice.
    const isPlain = config.republish?.dest === republish.dest && !mirror && !sources?.length;
    const hasOurHistory = history === 1 || (history < 0 && BUCKETS_WITHOUT_MARKERS.includes(name));
    const isOurs = hasOurHistory && storage === StorageType.File && isPlain;
    const traits = {
      removesDeleteMarkers: !config.deny_delete && BUCKETS_WITHOUT_MARKERS.includes(name),
      listsSubjects: name === BUCKETS.values,
    };
    if (isOurs) return success({ stream, maxBytes, subjectPrefix, changesPrefix, ...traits });
    return failure('NATS_FAILED', {
      reason: `bucket ${bucket} exists with a configuration that Skein did not create: expected history 1, file storage, republishing to ${republish.dest}, and no mirror or sources`,
    });
  } catch (thrown) {
    if (thrown instanceof ReplicasRefused)
      return failure('NATS_FAILED', {
        reason: `bucket ${bucket}: ${thrown.message}`,
        ...(thrown.isSingleServer && { layer: 'replicas' }),
      });
    return failure('NATS_FAILED', { reason: `bucket ${bucket}: ${reasonOf(thrown)}` });
  }
}

/** Direct reads are disabled because a follower replica may answer them with stale values. */
const configOf = (
  bucket: string,
  valueBytes: number,
): Partial<StreamConfig> & { name: string } => ({
  name: `KV_${bucket}`,
  subjects: [`$KV.${bucket}.>`],
  retention: RetentionPolicy.Limits,
  storage: StorageType.File,
  max_msg_size: valueBytes + HEAD_BYTES,
  discard: DiscardPolicy.New,
  // One message with a rollup header could empty the whole bucket.
  allow_rollup_hdrs: false,
  allow_direct: false,
  deny_delete: !DELETABLE.some((name) => bucket.endsWith(`_${name}`)),
  deny_purge: true,
});

const refuse = (argument: string, found: string, expected: string): Result<never> =>
  failure('ARGUMENT_INVALID', { argument, found: found.slice(0, 100), expected });

/** Whether a message with these headers is a delete marker. */
export const isDelete = (headers: { readonly get: (name: string) => string } | undefined) =>
  ['DEL', 'PURGE'].includes(headers?.get('KV-Operation') ?? '');
