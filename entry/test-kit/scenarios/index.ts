/** Simulates scenarios and runs them live, for the command line. `skein/testing` loads this only when a test needs it. */
export { explore, type Overrides, runSeed, settingsOf } from './explore.ts';
export { type LiveApplication, liveApplication } from './live/live-application.ts';
export { DEFAULT_FOR_MS, planOf } from './plan.ts';
export {
  describeFailure,
  type ScenarioFailure,
  type ScenarioReport,
  untilViolation,
} from './report.ts';
export { faultPhaseMs, scenario } from './scenario.ts';
export { shrink } from './shrink.ts';
export { type PreparedScenario, prepareScenario } from './simulation/prepared.ts';
export type { SeedOptions, SeedOutcome } from './simulation/simulate-seed.ts';
export type { Scenario } from './types.ts';
