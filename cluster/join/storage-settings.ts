/** Applies `--cluster-storage` and `--stream-storage` to the streams of a cluster. */
import { formatSize, type Log, MIB, STREAM_KEYS } from '../../contracts/index.ts';
import { applyStorageBudget, type StreamLimits } from '../../store/index.ts';
import { dialNats, type NatsAccess } from '../../transport/index.ts';

/** The sizes that an operator has set. */
export interface StorageSizes {
  /** The size limit of the retained runs. */
  readonly storageMiB?: number | undefined;
  /** The size limits of single streams. */
  readonly streamStorageMiB?: Readonly<Record<string, number>> | undefined;
}

const ATTEMPTS = 3;

/** Returns the sizes in bytes. */
export function chosenLimits({ storageMiB, streamStorageMiB }: StorageSizes): StreamLimits {
  const sizes: Record<string, number | undefined> = { data: storageMiB, ...streamStorageMiB };
  return Object.fromEntries(
    STREAM_KEYS.flatMap((key) => (sizes[key] === undefined ? [] : [[key, sizes[key] * MIB]])),
  );
}

/** Divides the storage before anything else creates a stream. Whoever opens one reports a failure. */
export async function reserveStorage(
  access: NatsAccess,
  cluster: string,
  options: StorageSizes & { readonly replicas?: number | undefined; readonly log: Log },
): Promise<void> {
  const { replicas, log } = options;
  const nats = await dialNats({ ...access, name: 'storage', log, isSecond: true });
  if (!nats.ok) return;
  const budget = { nats: nats.value, cluster, replicas, chosen: chosenLimits(options) };
  for (let attempt = 1; attempt <= ATTEMPTS; attempt++) {
    const applied = await applyStorageBudget(budget);
    if (applied.ok) break;
    log.debug('storage was not reserved', { error: applied.error });
  }
  await nats.value.close();
}

/** Logs each size that differs from the limit in effect. */
export function warnIfNotApplied(sizes: StorageSizes, limits: StreamLimits, log: Log): void {
  const chosen = chosenLimits(sizes);
  for (const stream of STREAM_KEYS) {
    const [wanted, limit] = [chosen[stream], limits[stream]];
    if (wanted === undefined || limit === undefined || wanted === limit) continue;
    const flag = sizes.streamStorageMiB?.[stream] ? '--stream-storage' : '--cluster-storage';
    log.warn(`${flag} was not applied`, {
      stream,
      wanted: formatSize(wanted),
      limit: limit < 0 ? 'none' : formatSize(limit),
      reason:
        limit < 0 || limit > wanted
          ? 'the limit of an existing cluster is never lowered'
          : 'NATS cannot reserve that much (see its max_file_store), or this node may not change its streams',
    });
  }
}
