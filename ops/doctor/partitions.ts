/** Checks that every partition of runs and actors has an owner, and that the cluster's storage has space for new runs. */
import { describeUsage, STORAGE_ADVICE, storageLevelOf } from '../../runs/index.ts';
import { type Check, fail, ok, skipped, warn } from './check.ts';

export const partitionsCheck: Check = {
  layer: 'partitions',
  needs: [],
  run: async ({ status, asked = [], probeActors }) => {
    const views = [status, ...asked.map((node) => node.status)].flatMap(
      (each) => each?.partitions ?? [],
    );
    // A node that is cut off is reported by the check of the running node.
    const view = views.find(({ count, outage }) => count > 0 && outage === null) ?? views[0];
    if (!view) return skipped('no clustered node is running');
    const { count, owners, unowned, storage, outage } = view;
    if (outage !== null || count === 0)
      return fail(
        `the partitions are unavailable: ${outage ?? 'the node has not connected to them yet'}`,
        'Restore NATS and a majority of its JetStream servers. See `skein runbook nats-away`.',
      );
    const nodes = Object.keys(owners).length;
    const owned = `${count - unowned.length} of ${count} are owned, by ${nodes} ${nodes === 1 ? 'node' : 'nodes'}`;
    const found = storage ? `${owned}; storage: ${describeUsage(storage)}` : owned;
    const level = storageLevelOf(storage);
    if (level === 'full') return fail(`${found}, so new runs are refused`, `${STORAGE_ADVICE}.`);
    if (unowned.length > 0)
      return warn(
        found,
        'This is normal for some seconds after a node starts or fails. If `skein status --wait 1m` fails, check the logs of the nodes.',
      );
    const actors = await probeActors?.();
    if (actors?.ok === false)
      return warn(
        `${found}; an actor partition cannot be read: ${actors.error.message}`,
        'This is normal while the nodes are halted, and for some seconds after a node starts or fails. Otherwise check the logs of the nodes.',
      );
    return level === 'ok' ? ok(found) : warn(found, `${STORAGE_ADVICE}.`);
  },
};
