/** The kinds of actor a node runs: skills, their pool, runs, verification, the key-value store. */

export {
  type Distrust,
  type Evidence,
  Jobs,
  type Question,
} from '../features/accounts/jobs.ts';
export { Audits, findOut } from '../features/accounts/spot-checks.ts';
export { type DelegateArgs, delegateActor } from './delegation/delegate-actor.ts';
export type { DelegationCounts } from './delegation/delegation.ts';
export { delegatorActor } from './delegation/delegator-actor.ts';
export { costOf, type Quote, quoteOf } from './delegation/quote.ts';
export { QuestionSchema } from './delegation/task.ts';
export { effectsActor, linesActor } from './effects/effects-actor.ts';
export { kvActor } from './effects/kv-actor.ts';
export { FREE, type ModelCost, mostOf, mostOfTexts, usedBy } from './effects/metered-effects.ts';
export type { Execution, Invocation } from './execution.ts';
export {
  ATTEMPT_MS,
  executionOf,
  failedWith,
  hashOf,
  type PeerAnswered,
  revealsSecret,
} from './execution.ts';
export type { ActorMessage } from './module/actor-message.ts';
export { readActorMessage } from './module/actor-message.ts';
export { ActorWaits } from './module/deadlock-detection.ts';
export { type ModuleKind, moduleKey, moduleKind } from './module/module-kind.ts';
export type { TurnWorld } from './module/module-turn.ts';
export {
  type CallContract,
  type ContractTerms,
  contractOf,
  type Origin,
  resourcesOf,
} from './resources.ts';
export type { Cost, Granted, OfAttempt, OfCall, Passing } from './run-protocol.ts';
export { isOnce, reachesOut } from './side-effects.ts';
export { type Quarantine, type SkillPoolArgs } from './skill/pool-state.ts';
export {
  BUSY_ACTORS_MAX,
  type ProfileWish,
  sandboxKeeper,
  type ThreadActivity,
} from './skill/sandbox-keeper.ts';
export {
  SANDBOX_KEEPER,
  type SandboxKeeperArgs,
  type SandboxStatus,
  type ThreadOrders,
} from './skill/sandbox-keeper-module.ts';
export { httpClientOf, processesOf, skillActor } from './skill/skill-actor.ts';
export { SLOT_WAIT, skillPoolActor } from './skill/skill-pool-actor.ts';
export { SKILL_ACTOR } from './skill/slot-assignment.ts';
export type { Verdict } from './verification/verification.ts';
export {
  judge,
  replicasOf,
  type Verification,
  verificationMs,
} from './verification/verification.ts';
export { verifierActor } from './verification/verifier-actor.ts';
export { VERIFIER_WORKER, verifierWorker } from './verification/verifier-worker.ts';
