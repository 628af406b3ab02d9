/** Chaos experiments on running nodes, shared by the CLI and the HTTP API. */

export { liveNodes } from './live-nodes.ts';
export {
  type FaultProfile,
  faultProfiles,
  type PreparedExperiment,
  prepareExperiment,
} from './prepare-experiment.ts';
export {
  type ExperimentOptions,
  readReport,
  reportName,
  reportsIn,
  runExperiment,
} from './run-experiment.ts';
export { isBarred, stopFaults } from './stop-faults.ts';
