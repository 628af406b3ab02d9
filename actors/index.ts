/** The kinds of actor a node runs: skills, their pool, runs, verification, the key-value store. */

export { planChunks, readChunk } from './chunks.ts';
export { comparisonsOf, conditionFault, referencesOf } from './conditions.ts';
export { Audits, findOut } from './delegation/audits.ts';
export { type DelegateArgs, delegateActor } from './delegation/delegate-actor.ts';
export type { DelegationCounts } from './delegation/delegation.ts';
export { delegatorActor } from './delegation/delegator-actor.ts';
export {
  type Distrust,
  type Evidence,
  Jobs,
  type Question,
} from './delegation/jobs.ts';
export { costOf, type Quote, quoteOf } from './delegation/quote.ts';
export { QuestionSchema } from './delegation/task.ts';
export { effectsActor, linesActor } from './effects-actor.ts';
export type { Execution, Invocation } from './execution.ts';
export { HeldOutputs } from './held-outputs.ts';
export { kvActor } from './kv-actor.ts';
export { FREE, type ModelCost, mostOf, mostOfTexts, usedBy } from './metered-effects.ts';
export { type ModuleKind, moduleKey, moduleKind } from './module/module-kind.ts';
export type { TurnWorld } from './module/module-turn.ts';
export { circleIn, dependenciesOf } from './plan-graph.ts';
export {
  referenceFault,
  referencesIn,
  resolveReferences,
  type Scope,
  stepOf,
} from './references.ts';
export {
  type CallContract,
  type ContractTerms,
  contractOf,
  type Origin,
  resourcesOf,
} from './resources.ts';
export { hashOf, isOnce, isOwnHalt, reachesOut, seedOf } from './run/attempt.ts';
export type { PeerAnswered } from './run/events.ts';
export {
  isPassing,
  type Passing,
  type RunEvent,
  type RunStarted,
} from './run/events.ts';
export {
  type FailureRule,
  FailureRulesSchema,
  isOfCalls,
  mistakeInRules,
} from './run/failure-rules.ts';
export type { Forward, Heard, Peers } from './run/forwarding.ts';
export { revealsSecret, tellApprovals } from './run/judged.ts';
export { type CallRecord, type RunRecord, recordOf, waitsIn } from './run/record.ts';
export { runActor } from './run/run-actor.ts';
export type { RunArgs, RunDefinition, RunEnd, RunParts } from './run/run-args.ts';
export { RunLog, runStream } from './run/run-log.ts';
export { spansOfRun } from './run/run-trace.ts';
export { chunksOf, type Item, itemsOf, readItem, readsFiles } from './run/step-items.ts';
export { ambiguousTool, givenTo, skillsOf, toolsOf } from './run/turns.ts';
export { isUndo, outputsOf, toUndo, undoName, undoOf } from './run/undo.ts';
export type { Wait } from './run/waits.ts';
export {
  BUSY_ACTORS_MAX,
  type ProfileWish,
  sandboxKeeper,
  type ThreadActivity,
} from './sandbox-keeper.ts';
export {
  SANDBOX_KEEPER,
  type SandboxKeeperArgs,
  type SandboxStatus,
  type ThreadOrders,
} from './sandbox-keeper-module.ts';
export { httpClientOf, processesOf, skillActor } from './skill-actor.ts';
export {
  type Quarantine,
  SKILL_ACTOR,
  type SkillPoolArgs,
  SLOT_WAIT,
  skillPoolActor,
} from './skill-pool-actor.ts';
export { judge, type Verification } from './verification.ts';
export { verifierActor } from './verifier-actor.ts';
export { VERIFIER_WORKER, verifierWorker } from './verifier-worker.ts';
