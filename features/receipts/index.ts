/** Run receipts: signed statements of what a run did, in a log that other nodes cosign. */
import type { FeatureModule } from '../../runtime/index.ts';
import { openLog, receiptOf } from './run-receipt.ts';
import { Witnesses } from './witnesses.ts';

export const feature: FeatureModule = {
  attach: ({ node, options: { dataDir }, ports, key, journal, membership, runIndex }) => {
    const witnesses = new Witnesses({
      system: node.system,
      members: () => membership?.members() ?? [],
      key,
      clock: ports.clock,
      dataDir,
    });
    return {
      hooks: {
        receipts: {
          receiptOf: (query) => receiptOf(query, { journal, runs: runIndex, dataDir, witnesses }),
          prove: (hash) => {
            const log = openLog(dataDir, key);
            return log.ok ? log.value.prove(hash) : log;
          },
          cosign: (request) => witnesses.cosignCheckpoint(request),
        },
      },
    };
  },
};
