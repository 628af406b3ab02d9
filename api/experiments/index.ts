/** Chaos experiments on running nodes, shared by the CLI and the HTTP API. */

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
