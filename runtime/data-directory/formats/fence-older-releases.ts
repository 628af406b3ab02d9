/**
 * Keeps a release out of a cluster whose data format it cannot write. An older release that restarts
 * reads no format number from NATS, but it obeys halt orders before it hosts anything. The fence is
 * therefore an order that only older releases obey.
 */
import { readClusterPlace } from '../../../cluster/index.ts';
import {
  DATA_FORMAT,
  failure,
  type Json,
  OLDEST_WRITABLE_FORMAT,
  type Result,
  type SharedState,
  sleep,
  success,
} from '../../../contracts/index.ts';
import {
  FORMAT_ORDERS,
  HaltFolder,
  OLDER_RELEASES_ORDER,
  signOrder,
} from '../../../sandbox/index.ts';
import { liftHistoryLimits } from '../../../store/index.ts';
import { nodeDirsIn } from '../last-start.ts';
import {
  FINALISED_KEY,
  isInterimFormat,
  readClusterFormat,
  readReleases,
} from './cluster-format.ts';
import { openBucket } from './format-1/shared-state.ts';
import { pendingFormat } from './marker.ts';
import type { ClusterContext, DiskContext, Migration, StepContext } from './migration.ts';

/** A node renews its lease every second, and the others expire it after this time. */
const LEASE_MS = 4_000;
const POLL_MS = 250;
const REASON = `DATA_TOO_NEW: this cluster has data format ${DATA_FORMAT}, which this release cannot read. Upgrade this node, and do not release this order`;

/** The steps of a migration that only has to keep older releases away. */
export const FENCE_STEPS: Pick<Migration, 'diskSteps' | 'clusterSteps'> = {
  diskSteps: [{ name: 'remove the halt order for older releases', run: removeFence }],
  clusterSteps: [
    {
      name: 'check that no node runs an older release, and keep such nodes out',
      run: fenceOlderReleases,
    },
  ],
};

/** A node that was started with its old release in an upgraded cluster has stored the order. */
async function removeFence({ dataDir }: DiskContext) {
  for (const dir of nodeDirsIn(dataDir))
    for (const order of FORMAT_ORDERS) new HaltFolder(dir).forget(order);
  return success(undefined);
}

/** Fails with CLUSTER_NOT_UPGRADED, DATA_TOO_NEW, NATS_FAILED or STATE_UNAVAILABLE. */
export async function checkOtherReleases(context: ClusterContext): Promise<Result<unknown>> {
  const format = await knownClusterFormat(context);
  if (!format.ok) return format;
  const own = pendingFormat(context.dataDir);
  if (!own.ok) return own;
  if (isInterimFormat(format.value) && own.value !== format.value)
    return failure('CLUSTER_NOT_UPGRADED', {
      node: context.signer.id,
      format: format.value,
      known: own.value,
      isUnfinalised: true,
    });
  const isShared = format.value >= OLDEST_WRITABLE_FORMAT;
  return refuseOlderNodes(context, isShared ? OLDEST_WRITABLE_FORMAT : DATA_FORMAT);
}

/** Fails with DATA_TOO_NEW, NATS_FAILED or STATE_UNAVAILABLE. */
async function knownClusterFormat(context: ClusterContext): Promise<Result<number>> {
  const halts = await openBucket('halts', context);
  if (!halts.ok) return halts;
  const format = await readClusterFormat(halts.value).finally(() => halts.value.close());
  if (!format.ok || format.value <= DATA_FORMAT) return format;
  const file = `the cluster ${context.cluster}`;
  return failure('DATA_TOO_NEW', { file, format: format.value, known: DATA_FORMAT });
}

/** Makes this release's format that of the cluster. Fails as `checkOtherReleases` does. */
export async function fenceOlderReleases(context: ClusterContext): Promise<Result<unknown>> {
  const format = await knownClusterFormat(context);
  if (!format.ok) return format;
  // A node of the previous release that has started since the finalisation is halted already.
  const oldest = format.value === DATA_FORMAT ? OLDEST_WRITABLE_FORMAT : DATA_FORMAT;
  const stopped = await refuseOlderNodes(context, oldest);
  if (!stopped.ok) return stopped;
  const halts = await openBucket('halts', context);
  if (!halts.ok) return halts;
  const id = OLDER_RELEASES_ORDER;
  const atMs = Math.floor(context.ports.clock.wallMs());
  const order = signOrder(
    { id, scope: { kind: 'all' }, reach: 'cluster', reason: REASON, by: 'the upgrade', atMs },
    context.signer,
  );
  const record = { id, order, release: null } as unknown as Json;
  const fenced = await halts.value.put(FINALISED_KEY, record).finally(() => halts.value.close());
  if (fenced.ok) await upgradeBuckets(context);
  return fenced;
}

/** Members may not change the streams of a managed server, whose keeper does this instead. */
async function upgradeBuckets({ dataDir, nats, cluster, notice }: ClusterContext): Promise<void> {
  const place = readClusterPlace(dataDir);
  if (!place.ok || place.value?.nats === undefined) return;
  const lifted = await liftHistoryLimits(nats, cluster);
  if (!lifted.ok) notice(lifted.error.message);
}

async function refuseOlderNodes(context: ClusterContext, oldest: number): Promise<Result<void>> {
  const runs = await openBucket('runs', context);
  if (!runs.ok) return runs;
  return refuseOlderLeases(runs.value, oldest, context).finally(() => runs.value.close());
}

/**
 * Fails if a node whose release has a format below `oldest` renews its lease. A node that was killed leaves its lease
 * behind, so this can take as long as a lease lasts.
 */
async function refuseOlderLeases(
  state: SharedState,
  oldest: number,
  { ports, progress }: Pick<StepContext, 'ports' | 'progress'>,
): Promise<Result<void>> {
  const endMs = ports.clock.monotonicMs() + LEASE_MS;
  const firstSeen = new Map<string, number>();
  for (;;) {
    const isLastLook = ports.clock.monotonicMs() >= endMs;
    const releases = await readReleases(state);
    if (!releases.ok) return releases;
    const older = releases.value.filter(({ format }) => format < oldest);
    for (const { node, format, revision } of older) {
      if ((firstSeen.get(node) ?? revision) !== revision)
        return failure('CLUSTER_NOT_UPGRADED', { node, format, known: DATA_FORMAT });
      firstSeen.set(node, revision);
    }
    if (older.length === 0 || isLastLook) return success(undefined);
    progress('checking that the nodes of the older release have stopped');
    await sleep(ports.timers, POLL_MS);
  }
}
