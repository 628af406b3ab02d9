/** Cohorts: a cluster that admits new nodes in stages, each after the last has proved healthy. */
import { memberListsOf } from '../../cluster/index.ts';
import { success } from '../../contracts/index.ts';
import type { FeatureModule } from '../../runtime/index.ts';
import {
  afterApplicant,
  asksForDevice,
  judgeApplicant,
  judgeWorkers,
  readCohorts,
  saveProgress,
  seatsTaken,
} from './cohorts.ts';

export const feature: FeatureModule = {
  readJoinGuard: (dataDir) => {
    const read = readCohorts(dataDir);
    if (!read.ok) return read;
    const cohorts = read.value;
    if (!cohorts) return success(undefined);
    return success({
      asks: asksForDevice(cohorts.file) ? 'device' : 'nodes',
      judge: (applicant, members) => judgeApplicant(applicant, cohorts, members),
      judgeWorkers: (places) => {
        const { own, all } = memberListsOf(dataDir);
        return judgeWorkers(places, cohorts, seatsTaken(own, all));
      },
      record: (applicant, refusal, { own }) =>
        saveProgress(dataDir, afterApplicant(cohorts.seen, applicant, { refusal, own })),
    });
  },
};
