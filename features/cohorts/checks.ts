import { failed, pass, skip, type ValidationCheck } from '../../ops/index.ts';
import { COHORTS_FILE, readCohorts } from './cohorts.ts';

export const checks: readonly ValidationCheck[] = [
  {
    id: 'cohorts',
    run: async ({ dataDir }) => {
      const read = readCohorts(dataDir);
      if (!read.ok) return failed(read.error);
      return read.value ? pass(`${COHORTS_FILE} is valid`) : skip('no cohorts are configured');
    },
  },
];
