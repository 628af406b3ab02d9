/** Run receipts: signed statements of what a run did, in a log that other nodes cosign. */
import type { FeatureModule } from '../../runtime/index.ts';
import { type IssuerParts, receiptAsExecutor, receiptOf } from './issuer.ts';
import { openLog } from './run-receipt.ts';
import { Witnesses } from './witnesses.ts';

export const feature: FeatureModule = {
  attach: ({ node, options: { dataDir }, ports, key, journal, membership, runIndex, local }) => {
    const witnesses = new Witnesses({
      system: node.system,
      members: () => membership?.members() ?? [],
      key,
      clock: ports.clock,
      dataDir,
    });
    const issuer: IssuerParts = {
      system: node.system,
      isMember: (id) => membership?.members().some((each) => each.node === id) === true,
      owned: { journal, runs: runIndex },
      cached: local,
      signer: { dataDir, witnesses },
    };
    return {
      hooks: {
        receipts: {
          receiptOf: (query) => receiptOf(query, issuer),
          receiptAsExecutor: (request) => receiptAsExecutor(request, issuer),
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
