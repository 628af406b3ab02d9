/** Checks the copies of the cluster's streams and the servers that hold them, and states what a power loss could cost. */
import { describeUnsafeServers, NATS_UPGRADE_ADVICE, readReplication } from '../../store/index.ts';
import { NATS_VERSIONS, serversOlderThan } from '../../transport/index.ts';
import { type Check, fail, ok, skipped, warn } from './check.ts';

export const replicasCheck: Check = {
  layer: 'replicas',
  needs: ['jetstream'],
  run: async ({ nats, cluster }) => {
    if (!nats) return skipped('nothing to check');
    const replication = await readReplication(nats, cluster);
    // A cluster without streams is about to replicate them.
    const unsafe = replication ? replication.unsafe : await describeUnsafeServers(nats);
    if (unsafe !== undefined) return fail(unsafe, `${NATS_UPGRADE_ADVICE}.`);
    if (!replication) return ok(`cluster ${cluster} has no streams yet`);
    const { configured, current, warnings, powerLoss } = replication;
    const copies = `${current} of ${configured ?? 'unknown'} in sync`;
    const found = [copies, ...warnings, powerLoss].join('; ');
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
        'Losing one NATS server loses data. Run three JetStream servers, and remove --replicas 1.',
      );
    const [old] =
      configured === 1 ? [] : await serversOlderThan(nats.connection, NATS_VERSIONS.supported);
    if (old)
      return warn(
        `${found}; nats-server ${old.version} at ${old.address} is not supported for replicated streams`,
        `${NATS_UPGRADE_ADVICE}.`,
      );
    return ok(found);
  },
};
