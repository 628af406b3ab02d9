/** Checks that JetStream is enabled and supports the operations that shared state needs. */
import { probeJetStream } from '../../store/index.ts';
import { type Check, fail, ok, skipped } from './check.ts';

export const jetStreamCheck: Check = {
  layer: 'jetstream',
  needs: ['subjects'],
  run: async (context) => {
    const { nats, info, cluster, random, ports } = context;
    if (!nats) return skipped('nothing to check');
    if (info?.hasJetStream === false)
      return fail(
        'JetStream is disabled',
        "Enable it in the server's configuration: jetstream { store_dir: … }.",
      );
    const tag = Buffer.from(random.bytes(6)).toString('hex');
    const probed = await probeJetStream({ nats, cluster, tag, clock: ports.clock });
    if (!probed.ok)
      return fail(
        `the JetStream test failed: ${(probed.error.details as { reason: string }).reason}`,
        'hasNoLeader' in probed.error.details
          ? 'JetStream has no leader. Check that a majority of the NATS servers is running, and that they reach each other.'
          : "Check the server's log. The account may lack JetStream, storage space or permission to create streams.",
      );
    context.probed = probed.value;
    return ok(
      `create, compare-and-set and read of a key succeeded, ${Math.round(probed.value.roundTripMs)} ms each`,
    );
  },
};
