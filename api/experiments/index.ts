/** Experiments with faults on nodes that run, for commands and for the front door. */

export {
  faultProfiles,
  isBarred,
  liveNodes,
  type ReadyExperiment,
  readyExperiment,
} from './prepare-experiment.ts';
export {
  carryOut,
  readReport,
  reportName,
  reportsIn,
} from './run-experiment.ts';
export { stopFaults } from './stop-faults.ts';
