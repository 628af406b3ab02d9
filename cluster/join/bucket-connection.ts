/** Opens a bucket without encryption, on a NATS connection that closes with it. */
import { BUCKETS, failure, type Result, type SharedState, success } from '../../contracts/index.ts';
import {
  type JetStreamStateOptions,
  openJetStreamState,
  streamExports,
} from '../../store/index.ts';
import { dialNats, type Nats, type NatsAccess } from '../../transport/index.ts';

/** The address of a cluster's buckets. */
export interface BucketAccess
  extends Pick<JetStreamStateOptions, 'cluster' | 'replicas' | 'timers' | 'log'> {
  readonly access: NatsAccess;
}

/** Opens the MEMBERS bucket, as a node does. Fails with NATS_FAILED or NATS_CREDENTIALS_UNUSABLE. */
export function connectToBucket(bucket: BucketAccess): Promise<Result<SharedState>> {
  const { cluster, replicas, timers, log } = bucket;
  return onOwnConnection(bucket, (nats) =>
    openJetStreamState({ nats, timers, log, cluster, name: BUCKETS.members, replicas }),
  );
}

/**
 * Opens a bucket for a command, which must neither create it nor change its replicas. Fails like
 * `connectToBucket`, or with ARGUMENT_INVALID.
 */
export function connectToExisting(
  bucket: BucketAccess,
  name: string,
): Promise<Result<SharedState>> {
  const { cluster, timers, log } = bucket;
  return onOwnConnection(bucket, async (nats) => {
    const config = await streamExports(nats).configOf(`KV_SKEIN_${cluster}_${name}`);
    if (!config.ok) return config;
    if (!config.value)
      return failure('ARGUMENT_INVALID', {
        argument: 'cluster',
        found: cluster,
        expected: `the name of a cluster that has been started on ${nats.url} (--cluster)`,
      });
    const replicas = config.value.num_replicas;
    return openJetStreamState({ nats, timers, log, cluster, name, replicas });
  });
}

async function onOwnConnection(
  { access, log }: BucketAccess,
  open: (nats: Nats) => Promise<Result<SharedState>>,
): Promise<Result<SharedState>> {
  const nats = await dialNats({ ...access, name: 'membership', log, isSecond: true });
  if (!nats.ok) return nats;
  const state = await open(nats.value);
  if (!state.ok) {
    await nats.value.close();
    return state;
  }
  return success({ ...state.value, close: () => state.value.close().then(nats.value.close) });
}
