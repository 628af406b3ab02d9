/** Connects a command directly to the NATS of a cluster, from its flags and its data directory. */
import { readClusterPlace } from '../../cluster/index.ts';
import { failure, type Result, type Settings, success } from '../../contracts/index.ts';
import { realClock } from '../../host/index.ts';
import { inspectNodeKey } from '../../runtime/data-directory/index.ts';
import { silentLog } from '../../telemetry/index.ts';
import { dialNats, type Nats } from '../../transport/index.ts';

export type NatsFlags = Pick<Settings, 'cluster' | 'nats' | 'natsCreds' | 'natsCa'>;

export interface ClusterAccess {
  readonly nats: Nats;
  readonly cluster: string;
}

/**
 * Flags take precedence over `cluster.json`, and that over `managedUrl`. Returns undefined if none of
 * them names a NATS. Fails with ARGUMENT_INVALID, or a file or NATS error.
 */
export async function dialCluster(
  dataDir: string,
  flags: NatsFlags,
  managedUrl?: string,
): Promise<Result<ClusterAccess | undefined>> {
  const stored = readClusterPlace(dataDir);
  if (!stored.ok) return stored;
  const place = stored.value;
  const url = flags.nats ?? place?.nats ?? managedUrl;
  if (url === undefined) return success(undefined);
  if (place && flags.cluster !== undefined && flags.cluster !== place.cluster)
    return failure('ARGUMENT_INVALID', {
      argument: '--cluster',
      found: flags.cluster,
      expected: `${place.cluster} or no name, because ${dataDir} belongs to that cluster`,
    });
  const key = inspectNodeKey(dataDir);
  if (!key.ok) return key;
  const nats = await dialNats({
    url,
    credsFile: flags.natsCreds ?? place?.natsCreds,
    caFile: flags.natsCa ?? place?.natsCa,
    keySeed: key.value?.seed,
    name: 'skein command',
    log: silentLog(realClock),
  });
  const cluster = flags.cluster ?? place?.cluster ?? 'default';
  return nats.ok ? success({ nats: nats.value, cluster }) : nats;
}
