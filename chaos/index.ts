/**
 * Faults, fault plans, live experiments, and the deterministic simulator that runs a whole cluster
 * on virtual time.
 */
export type { Checker, MakeChecker, Report } from './checkers/checker.ts';
export type { Fact } from './facts/fact.ts';
export {
  disablesNode,
  type FaultEnvironment,
  type MessageFault,
  type ScenarioControls,
} from './faults/fault.ts';
export { FAULTS } from './faults/fault-table.ts';
export { type LiveNode, plannedId } from './live/environment.ts';
export {
  Experiment,
  liveLayout,
  liveSchedule,
  scenarioOnly,
  simulatedOnly,
} from './live/experiment.ts';
export { COUNTERS, missedFaults } from './live/missed-faults.ts';
export {
  alertsIn,
  attributesOf,
  chartOf,
  describeRecovery,
  markdownOf,
  operationsIn,
  PHASES,
  statsOf,
  successRateOf,
  targetIn,
  worstRuns,
} from './live/report.ts';
export type { ExperimentReport } from './live/results.ts';
export type { RunEnd } from './live/run-load.ts';
export type { LiveScenario, ScenarioFindings } from './live/scenario.ts';
export {
  applicationFaultIn,
  type FaultPlan,
  loadProfile,
  type PlannedFault,
  profileNames,
  readFaultPlan,
} from './plans/fault-plan.ts';
export { type FaultRunner, runSchedule } from './plans/fault-runner.ts';
export {
  describeEvent,
  describeScope,
  type FaultEvent,
  type Layout,
  scheduleWith,
  scopeOf,
} from './plans/fault-schedule.ts';
export { Fleet } from './simulator/fleet.ts';
export {
  CLUSTER,
  type Machine,
  NodeProcess,
  type NodeProgram,
  threadNames,
} from './simulator/node-process.ts';
export { simulate } from './simulator/simulation.ts';
export { nodesOf, type SimulationOptions } from './simulator/simulation-options.ts';
export { minimize } from './sweep/minimize.ts';
export { type Shrunk, shrink } from './sweep/shrink.ts';
export {
  type FailedSeed,
  forEachSeed,
  runSeed,
  type SeedOptions,
  type SweepProgress,
  type SweepReport,
  sweep,
} from './sweep/sweep.ts';
export { sweepPool } from './sweep/sweep-pool.ts';
