/**
 * The actors that execute skills: the skill pool, verification, delegation, node services, and the
 * virtual actors of packages.
 */

export type { CallExecutor } from './affinity/call-executor.ts';
export { type AffinityStatus, TenantAffinity } from './affinity/tenant-affinity.ts';
export type {
  DelegationGuard,
  DelegationGuards,
  Distrust,
  GuardedJob,
  Question,
  SignedResult,
  SpotCheckResult,
  Verifiers,
  WorkerAccount,
  WorkerIdentity,
} from './delegation/accounts-hook.ts';
export { WORKER_OPERATOR } from './delegation/accounts-hook.ts';
export { type DelegateArgs, delegateActor } from './delegation/delegate-actor.ts';
export { delegateOf } from './delegation/delegate-ref.ts';
export {
  checkedExecution,
  type DelegationCounts,
  startDelegationSpan,
  type WhyNotAllowed,
} from './delegation/delegation.ts';
export { delegatorActor } from './delegation/delegator-actor.ts';
export { NodeLossWatcher } from './delegation/node-loss-watcher.ts';
export { hasLabels } from './delegation/placement.ts';
export { checksOf, costOf, forSkill, type Quote, quoteOf } from './delegation/quote.ts';
export type { JobTerms, SignedTask, SkillName, Task } from './delegation/task.ts';
export { QuestionSchema, SignedTaskSchema, skillNameOf } from './delegation/task.ts';
export {
  answerMsOf,
  refusalByWorkers,
  type WorkerCall,
  type WorkerDelegation,
  type WorkerDelegations,
} from './delegation/workers-hook.ts';
export {
  type ActorMessage,
  checkIdentity,
  packArguments,
  readActorMessage,
} from './durable/actor-message.ts';
export { sandboxedTurns } from './durable/complete-turn.ts';
export { createsActor } from './durable/connection-turns.ts';
export { ActorWaits } from './durable/deadlock-detection.ts';
export {
  type DurableActorType,
  durableActorType,
  type KindOptions,
  type StateAdopter,
  stateAdoption,
  type TurnRunner,
} from './durable/durable-actor-type.ts';
export { causeOf } from './durable/envelope.ts';
export type { TurnDependencies } from './durable/execute-turn.ts';
export {
  type ActorCode,
  adoptState,
  convertState,
  describeActor,
  isTooLarge,
} from './durable/inspect-code.ts';
export { inspectionOfDurableActor } from './durable/inspection.ts';
export { turnMsOf } from './durable/pool-call.ts';
export { checkReadOnly, isReadOnly, markedCause } from './durable/read-only-turn.ts';
export { type RunMessage, runRequestsIn } from './durable/run-messages.ts';
export {
  type ActorName,
  type IsSharedKind,
  moduleKey,
  namesOfStored,
  SHARED_TYPE,
  splitActorKey,
  storedName,
} from './durable/stored-address.ts';
export { trustedAdopter, trustedTurns } from './durable/trusted-turn.ts';
export type { KindDependencies, TurnServices } from './durable/turn-calls.ts';
export { codeIdOf } from './durable/turn-input.ts';
export {
  actorName,
  checkMessages,
  checkMethod,
  failureOfStopped,
  failureOfUnfit,
  hasRichValues,
  readTurnOutput,
} from './durable/turn-output.ts';
export type {
  Caller as ActorCaller,
  CallingRun,
  DurableActorTurn,
  StoredActorState,
} from './durable/turn-request.ts';
export { announce } from './effects/at-most-once.ts';
export type { HostPermits, HostRequest, HostTicket } from './effects/effects-actor.ts';
export { effectsActor, linesActor } from './effects/effects-actor.ts';
export {
  type GuardedCaller,
  type GuardRequest,
  serveGuardRequest,
} from './effects/guard-requests.ts';
export { kvActor } from './effects/kv-actor.ts';
export {
  actualCostOf,
  FREE,
  type ModelCost,
  maxCompletionCost,
  maxEmbeddingCost,
  mergePrices,
  type Prices,
} from './effects/metered-effects.ts';
export { answerReads, type ReadableStorage } from './effects/storage-reads.ts';
export {
  ATTEMPT_MS,
  attemptMsOf,
  contextForSkill,
  type Execution,
  executionOf,
  failedExecution,
  failedWith,
  hashOf,
  type Invocation,
  isHeldInTime,
  type PeerAnswered,
} from './execution.ts';
export { askWithFaults, withTurnFaults } from './faults/actor-faults.ts';
export { ApplicationFaults, type ApplicationHit } from './faults/application-faults.ts';
export { withToolFaults } from './faults/tool-faults.ts';
export {
  type CallContract,
  type ContractTerms,
  contractOf,
  type Origin,
  resourcesOf,
} from './resource-contract.ts';
export type {
  CallOutput,
  Cost,
  Granted,
  ModelStreamed,
  OfAttempt,
  OfCall,
  TransientEvent,
} from './run-protocol.ts';
export type { Capacity } from './scheduler/model.ts';
export { reservedBytesFor } from './scheduler/residency.ts';
export { PARALLEL_HOSTS_PER_THREAD } from './scheduler/scale-out.ts';
export { hasSideEffects, isOnce, outsideCapabilitiesOf } from './side-effects.ts';
export { httpClientOf } from './skill/execute-call.ts';
export type { HostsStatus, Quarantine, SkillPoolArgs } from './skill/pool-state.ts';
export { SLOT_WAIT } from './skill/queued-call.ts';
export {
  BUSY_ACTORS_MAX,
  type ProfileRequest,
  sandboxKeeper,
  type ThreadActivity,
} from './skill/sandbox-manager.ts';
export {
  SANDBOX_KEEPER,
  type SandboxKeeperArgs,
  type SandboxStatus,
  type ThreadOrders,
} from './skill/sandbox-manager-module.ts';
export { processesOf, skillActor } from './skill/skill-actor.ts';
export { skillPoolActor } from './skill/skill-pool-actor.ts';
export { SKILL_ACTOR } from './skill/slots.ts';
export {
  CPU_ALLOWANCE_FACTOR,
  judge,
  outcomeOf,
  replicasOf,
  type Verdict,
  type Verification,
  verificationMs,
} from './verification/verification.ts';
export { verifierActor } from './verification/verifier-actor.ts';
export { VERIFIER_WORKER, verifierWorker } from './verification/verifier-worker.ts';
export { activationCall, reportsIn, type WorkflowProgram } from './workflow/activation-call.ts';
export { activationBytes, batchBytesOf, bytesInBatch } from './workflow/batch-size.ts';
export { HeartbeatWatch } from './workflow/heartbeat-watch.ts';
export {
  LocalCalls,
  type LocalCallsParts,
  type PlannedCall,
  type RunsSender,
} from './workflow/local-calls.ts';
export { PendingItems } from './workflow/pending-items.ts';
export { isToolName, TOOL_NAME, type ToolSet } from './workflow/tool-definitions.ts';
export {
  handedOver,
  isHandover,
  type LocalCall,
  missedHeartbeat,
  resultOfToolReply,
  type ToolSink,
  timedOut,
  toolRequestOf,
} from './workflow/tool-messages.ts';
export { readTools, ToolRegistry } from './workflow/tool-registry.ts';
export {
  WorkflowLanes,
  type WorkflowSandbox,
  type WorkflowSession,
} from './workflow/workflow-lanes.ts';
