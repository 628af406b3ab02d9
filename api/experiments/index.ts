/** Chaos experiments on running nodes, shared by the CLI and the HTTP API. */

export {
  faultProfiles,
  isBarred,
  liveNodes,
  type PreparedExperiment,
  prepareExperiment,
} from './prepare-experiment.ts';
export {
  readReport,
  reportName,
  reportsIn,
  runExperiment,
} from './run-experiment.ts';
export { stopFaults } from './stop-faults.ts';
