/** Checks the copies of the cluster's streams and the servers that hold them, and states what a power loss could cost. */

import { NATS_UPGRADE_ADVICE, NATS_VERSIONS } from '../../contracts/index.ts';
import { describeUnsafeServers, readReplication } from '../../store/index.ts';
import { serversOlderThan } from '../../transport/index.ts';
import { type Check, fail, ok, skipped, warn } from './check.ts';

const UPGRADE = `${NATS_UPGRADE_ADVICE}.`;

export const replicasCheck: Check = {
  layer: 'replicas',
  needs: ['jetstream'],
  run: async ({ nats, cluster }) => {
    if (!nats) return skipped('nothing to check');
    const replication = await readReplication(nats, cluster);
    if (!replication) {
      // The streams will be replicated when they are created.
      const unsafe = await describeUnsafeServers(nats);
      return unsafe ? fail(unsafe, UPGRADE) : ok(`cluster ${cluster} has no streams yet`);
    }
    const { configured, current, warnings, powerLoss, unsafe } = replication;
    const copies = `${current} of ${configured ?? 'unknown'} in sync`;
    const found = [copies, ...warnings, unsafe ?? powerLoss].join('; ');
    if (unsafe) return fail(found, UPGRADE);
    if (current === 0)
      return fail(
        found,
        'Start the NATS servers that are down. A stream needs a majority of its replicas.',
      );
    if (warnings.length > 0)
      return warn(
        found,
        'Start the NATS servers that are down, or check their logs. Replicas catch up by themselves.',
      );
    if (configured === 1 && nats.connection.info?.cluster)
      return warn(
        found,
        'Losing one NATS server loses data. Run three JetStream servers, and remove --replicas 1. If three are running, restart them one at a time.',
      );
    const [old] =
      configured === 1 ? [] : await serversOlderThan(nats.connection, NATS_VERSIONS.supported);
    if (old)
      return warn(
        `${found}; nats-server ${old.version} at ${old.address} is not supported for replicated streams`,
        UPGRADE,
      );
    return ok(found);
  },
};
