/** Brings the state in NATS to the current format. This is the second half of a migration, for directories that are in a cluster. */

import { ensureClusterJson } from '../../cluster/index.ts';
import {
  DATA_FORMAT,
  type Journal,
  type Log,
  type Result,
  success,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import { dialNats, keyText, type NatsAccess, nodeKeyOf } from '../../transport/index.ts';
import { readMarker, writeMarker } from './marker.ts';
import { runSteps, underLock } from './migrate.ts';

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
 * Fails with ARGUMENT_INVALID, NATS_FAILED, NATS_CREDENTIALS_UNUSABLE, STATE_UNAVAILABLE,
 * FILE_UNREADABLE or FILE_UNWRITABLE.
 */
export async function migrateClusterState(options: MigrateClusterOptions): Promise<Result<void>> {
  const { dataDir, cluster, access, replicas, log, journal, recovers } = options;
  const pending = pendingFormat(dataDir);
  if (!pending.ok) return pending;
  if (pending.value === DATA_FORMAT) return success(undefined);
  const reporting = { ports: realPorts, onProgress: (line: string) => log.warn(line) };
  return underLock(dataDir, reporting, async () => {
    const format = pendingFormat(dataDir);
    if (!format.ok) return format;
    const place = ensureClusterJson(dataDir, cluster, realPorts.random);
    if (!place.ok) return place;
    const secret = Buffer.from(place.value.secret, 'base64url');
    const nats = await dialNats({ ...access, name: 'migration', log, isSecond: true });
    if (!nats.ok) return nats;
    try {
      const { migrationsFrom } = await import('./migrations.ts');
      const key = keyText(nodeKeyOf(access.keySeed).publicKey);
      const context = {
        dataDir,
        nats: nats.value,
        cluster,
        key,
        secret,
        replicas,
        journal,
        recovers,
      };
      for (const { from, clusterSteps = [] } of migrationsFrom(format.value)) {
        const title = `migration of the cluster state to format ${from + 1}`;
        const done = await runSteps(title, clusterSteps, context, reporting);
        if (!done.ok) return done;
        const clusterFormat = from + 1 < DATA_FORMAT ? from + 1 : undefined;
        writeMarker(dataDir, { format: DATA_FORMAT, clusterFormat });
      }
      return success(undefined);
    } finally {
      await nats.value.close();
    }
  });
}

function pendingFormat(dataDir: string): Result<number> {
  const marker = readMarker(dataDir);
  return marker.ok ? success(marker.value?.clusterFormat ?? DATA_FORMAT) : marker;
}
