/** Upgrades the buckets whose keys leave no delete markers. `ReplacedValues` tells why they need it. */
import {
  BUCKETS_WITHOUT_MARKERS,
  failure,
  type Result,
  reasonOf,
  success,
} from '../../contracts/index.ts';
import type { Nats } from '../../transport/index.ts';
import { managerOf } from './replication-report.ts';
import { findStream } from './streams.ts';

/**
 * Stops JetStream from dropping the replaced values of these buckets itself. Releases up to data format 4
 * then refuse to open them. Fails with NATS_FAILED.
 */
export async function liftHistoryLimits(nats: Nats, cluster: string): Promise<Result<void>> {
  try {
    const jsm = await managerOf(nats);
    for (const name of BUCKETS_WITHOUT_MARKERS) {
      const config = (await findStream(jsm, `KV_SKEIN_${cluster}_${name}`))?.config;
      if (config?.max_msgs_per_subject === 1 && !config.deny_delete)
        await jsm.streams.update(config.name, { max_msgs_per_subject: -1 });
    }
    return success(undefined);
  } catch (thrown) {
    return failure('NATS_FAILED', { reason: `upgrading the buckets: ${reasonOf(thrown)}` });
  }
}
