import { counted } from '../../contracts/index.ts';
import { failed, pass, skip, type ValidationCheck } from '../../ops/index.ts';
import { readFederation } from './peers-file.ts';

export const checks: readonly ValidationCheck[] = [
  {
    id: 'peers',
    run: async ({ dataDir }) => {
      const read = readFederation(dataDir);
      if (!read.ok) return failed(read.error);
      if (!read.value) return skip('no peer clusters are configured');
      return pass(
        `${counted(read.value.peers.length, 'peer cluster is', 'peer clusters are')} configured`,
      );
    },
  },
];
