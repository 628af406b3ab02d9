/**
 * The test kit, with which users test their actors and skills deterministically on virtual time.
 */
export { TestCluster, type TestClusterOptions, testCluster } from './cluster.ts';
export { ExpectationFailed } from './expectation.ts';
export { exploreSeeds, SeedFailed, type SeedRange, type SeedReport } from './explore-seeds.ts';
export type { FakeRequest, FakeResponse, SkillFakes } from './fake-effects.ts';
export type { FakeSecret, FakeServices } from './fake-services.ts';
export type { DelayRange, LinkFaults } from './fault-links.ts';
export { checkMemoryBackend } from './memory-backend-check.ts';
export {
  type ModelAsked,
  type ModelRequest,
  type ModelResponse,
  type ModelSays,
  type ModelServer,
  startModelServer,
} from './model-server.ts';
export { checkPlanner, type PlannerCheckOptions } from './planner-check.ts';
export { Probe, type ProbedMessage, type ProbeOptions, probe } from './probe.ts';
export { ReplayDiffered, replaySkill, replayTape } from './replay-skill.ts';
export type { ScenarioFailure, ScenarioReport } from './scenarios/report.ts';
export { scenario } from './scenarios/scenario.ts';
export { ScenarioFailed, type ScenarioTest, testScenario } from './scenarios/test-scenario.ts';
export type {
  Invariant,
  Scenario,
  ScenarioApp,
  ScenarioClient,
  ScenarioCode,
  ScenarioProbe,
} from './scenarios/types.ts';
export type { SkillHandler } from './skill-host.ts';
export type { SkillRecording, SkillRun } from './skill-run.ts';
export {
  type ActorTest,
  type ActorTestOptions,
  type ActorTurn,
  type DurableActorTest,
  type FiredTurn,
  type SentMessage,
  type TestCallOptions,
  type TestConnection,
  testActor,
} from './test-actor.ts';
export type { TestNode } from './test-node.ts';
export { type SkillTest, testSkill, type WrittenGrants } from './test-skill.ts';
export { type TestSystem, type TestSystemOptions, testSystem } from './test-system.ts';
export { settled, type WaitOptions } from './waiting.ts';
export { testWorkflow } from './workflows/test-workflow.ts';
export type {
  FakeCall,
  FakeCallContext,
  PublishedByWorkflow,
  PublishInTest,
  RunningWorkflow,
  WorkflowCall,
  WorkflowRun,
  WorkflowTest,
} from './workflows/test-workflow-types.ts';
export type {
  TypedRunningWorkflow,
  TypedWorkflowRun,
  TypedWorkflowTest,
} from './workflows/typed-workflow-test.ts';
