/** Brings the state in NATS to the current format. This is the second half of a migration, for directories that are in a cluster. */

import { ensureClusterJson } from '../../../cluster/index.ts';
import {
  DATA_FORMAT,
  type Journal,
  type Log,
  type Result,
  type SkeinError,
  sleep,
  success,
} from '../../../contracts/index.ts';
import { realPorts } from '../../../host/index.ts';
import { dialNats, keyText, type NatsAccess, nodeKeyOf } from '../../../transport/index.ts';
import { isInterimFormat } from './cluster-format.ts';
import {
  DEFERRABLE_FORMAT,
  type FormatMarker,
  pendingFormat,
  readMarker,
  writeMarker,
} from './marker.ts';
import { runSteps, underLock } from './migrate.ts';
import type { ClusterContext } from './migration.ts';

/** A server that has just started, or is busy, may fail a request. Without the fence, an older release could join. */
const FENCE_TRIES = 3;
const FENCE_RETRY_MS = 250;

export interface MigrateClusterOptions {
  readonly dataDir: string;
  readonly cluster: string;
  /** Includes the key with which the directory is a member. */
  readonly access: NatsAccess & { readonly keySeed: Uint8Array };
  readonly replicas: number | undefined;
  readonly log: Log;
  /** The journal of a single node, which is open already. */
  readonly journal: Journal | undefined;
  /** Whether a damaged journal of a group may be quarantined. */
  readonly recovers: boolean;
}

/**
 * Converts the state of an early format. For a later one, it only checks which releases are running.
 * Fails with ARGUMENT_INVALID, CLUSTER_NOT_UPGRADED, NATS_FAILED, NATS_CREDENTIALS_UNUSABLE, STATE_UNAVAILABLE,
 * FILE_UNREADABLE or FILE_UNWRITABLE.
 */
export async function prepareClusterState(
  options: MigrateClusterOptions,
): Promise<Result<unknown>> {
  const pending = pendingFormat(options.dataDir);
  if (!pending.ok || pending.value === DATA_FORMAT) return pending;
  if (pending.value < DEFERRABLE_FORMAT) return migrateClusterState(options);
  const checked = await withRetries('checkOtherReleases', options);
  // A node that keeps its format can start while JetStream is unavailable, as at any restart.
  const mayWait = !checked.ok && isInterimFormat(pending.value) && !isOtherFormat(checked.error);
  return mayWait ? success(undefined) : checked;
}

/**
 * Halts the older releases in the cluster, once a node is certain to start. Fails as `prepareClusterState` does.
 * @param isBehind the cluster is known to have an earlier format, whatever the directory says
 */
export async function commitClusterFormat(
  options: MigrateClusterOptions,
  isBehind = false,
): Promise<Result<void>> {
  const { dataDir } = options;
  const marker = readMarker(dataDir);
  if (!marker.ok) return marker;
  const { format, clusterFormat = format, needsFence = isBehind } = marker.value ?? {};
  if (!needsFence || clusterFormat !== DATA_FORMAT) return migrateClusterState(options);
  const fenced = await withRetries('fenceOlderReleases', options);
  if (fenced.ok) return mark(dataDir, { format: DATA_FORMAT });
  const { error } = fenced;
  if (isOtherFormat(error)) return fenced;
  options.log.warn('the data format of the other nodes could not be checked', { error });
  return success(undefined);
}

const mark = (dataDir: string, marker: FormatMarker): Promise<Result<void>> =>
  underLock(dataDir, { ports: realPorts }, async () => success(writeMarker(dataDir, marker)));

async function migrateClusterState(options: MigrateClusterOptions): Promise<Result<void>> {
  const { dataDir, log } = options;
  const pending = pendingFormat(dataDir);
  if (!pending.ok) return pending;
  if (pending.value === DATA_FORMAT) return success(undefined);
  const reporting = { ports: realPorts, onProgress: (line: string) => log.warn(line) };
  return underLock(dataDir, reporting, async () => {
    const format = pendingFormat(dataDir);
    if (!format.ok) return format;
    return withCluster(options, async (context) => {
      const { migrationsFrom } = await import('./migrations.ts');
      for (const { from, clusterSteps = [] } of migrationsFrom(format.value)) {
        const title = `migration of the cluster state to format ${from + 1}`;
        const done = await runSteps(title, clusterSteps, context, reporting);
        if (!done.ok) return done;
        const clusterFormat = from + 1 < DATA_FORMAT ? from + 1 : undefined;
        writeMarker(dataDir, { format: DATA_FORMAT, clusterFormat });
      }
      return success(undefined);
    });
  });
}

/**
 * Checks the releases in a cluster that a new directory enters, which has nothing to migrate. Fails
 * with CLUSTER_NOT_UPGRADED or DATA_TOO_NEW. The node itself handles an unavailable JetStream.
 */
export async function checkClusterFormat(options: MigrateClusterOptions): Promise<Result<void>> {
  const pending = pendingFormat(options.dataDir);
  if (!pending.ok) return pending;
  if (pending.value !== DATA_FORMAT) return success(undefined);
  const checked = await withRetries('checkOtherReleases', options);
  if (!checked.ok && isOtherFormat(checked.error)) return checked;
  return mark(options.dataDir, { format: DATA_FORMAT, needsFence: true });
}

async function withRetries(
  name: 'checkOtherReleases' | 'fenceOlderReleases',
  options: MigrateClusterOptions,
): Promise<Result<unknown>> {
  const steps = await import('./fence-older-releases.ts');
  const ignore = (): void => undefined;
  return withCluster(options, async (context) => {
    const step = { ...context, ports: realPorts, progress: ignore, notice: ignore };
    for (let tries = 1; ; tries++) {
      const result = await steps[name](step);
      if (result.ok || isOtherFormat(result.error) || tries === FENCE_TRIES) return result;
      await sleep(realPorts.timers, FENCE_RETRY_MS);
    }
  });
}

const isOtherFormat = ({ code }: SkeinError): boolean =>
  code === 'CLUSTER_NOT_UPGRADED' || code === 'DATA_TOO_NEW';

async function withCluster<T>(
  { dataDir, cluster, access, replicas, log, journal, recovers }: MigrateClusterOptions,
  work: (context: Omit<ClusterContext, 'ports' | 'progress' | 'notice'>) => Promise<Result<T>>,
): Promise<Result<T>> {
  const place = ensureClusterJson(dataDir, cluster, realPorts.random);
  if (!place.ok) return place;
  const secret = Buffer.from(place.value.secret, 'base64url');
  const nats = await dialNats({ ...access, name: 'migration', log, isSecond: true });
  if (!nats.ok) return nats;
  try {
    const signer = nodeKeyOf(access.keySeed);
    return await work({
      dataDir,
      nats: nats.value,
      cluster,
      key: keyText(signer.publicKey),
      signer,
      secret,
      replicas,
      journal,
      recovers,
    });
  } finally {
    await nats.value.close();
  }
}
