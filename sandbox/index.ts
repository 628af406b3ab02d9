/**
 * The sandbox for untrusted skill code: host processes, isolates, limits, capabilities, policy and
 * the effect log.
 */

export type {
  ActorCall,
  Actors,
  Files,
  LogLine,
  Memories,
  MemoryCall,
  MemoryOwner,
} from './capabilities/backends.ts';
export { CALL_NAMES, CALLS, type CapabilityName, WAIT } from './capabilities/call-table.ts';
export { tracingOfCall } from './capabilities/capability.ts';
export {
  actionOf,
  askedGrants,
  effectiveGrants,
  type HostEffects,
  refuseCall,
} from './capabilities/dispatch.ts';
export {
  bodyBytesOf,
  encodedBytesOf,
  type HttpLimits,
  timeoutMsOf,
} from './capabilities/http-limits.ts';
export { keyValueSpace } from './capabilities/kv.ts';
export type { Demand, PartSink } from './capabilities/live-response.ts';
export type { ParserProcess } from './confinement/parser-process.ts';
export { type StartedParser, startParser } from './confinement/parser-starter.ts';
export { describePortableLevel, type SandboxLevel } from './confinement/sandbox-level.ts';
export { diagnostics, isInstance } from './diagnostics.ts';
export { addressRefusal } from './egress/addresses.ts';
export { grantedTarget } from './egress/egress.ts';
export { retryAfterMs } from './egress/retry-after.ts';
export type { FileRequest } from './files/file-request.ts';
export { parsePath } from './files/path-name.ts';
export { fileText } from './files/serve-file.ts';
export { type WorkspaceOwner, Workspaces } from './files/workspaces.ts';
export type {
  CallGuards,
  GuardDecision,
  GuardLink,
  GuardMemos,
  GuardRecord,
  GuardReply,
} from './guards/guard-link.ts';
export { type ActorTurnHandler, compileActorTurn } from './guest/actor-turn.ts';
export { GUEST_ENCODE } from './guest/encode.ts';
export { memoryClassOf, SHARED_HOST } from './hosts/host-limits.ts';
export type { HostAtWork, LeasedHost as HostProcess } from './hosts/host-process.ts';
export { endingOfSettlement, guestConfig } from './isolate/guest-messages.ts';
export { SKILL_FILE, scriptOf } from './isolate/module-as-script.ts';
export { HOST_IDLE_MS } from './isolate/run-limits.ts';
export {
  RUNTIME_FILE,
  RUNTIME_GLOBAL,
  RUNTIME_RESULT,
  runtimeFunction,
  runtimeIn,
} from './isolate/shared-runtime.ts';
export {
  activeOrders,
  expiredRecordIds,
  type HaltCheck,
  type HaltRecords,
  haltedError,
  isSame,
  mergeRecords,
  namesNode,
  orderCovering,
  withRecord,
} from './kill-switch/active-orders.ts';
export {
  type Confirmation,
  collectReceipts,
  HALTS,
  haltsActor,
} from './kill-switch/collect-acknowledgements.ts';
export { CONTROL_LEASE_MS, ControlChannel, unreadOrder } from './kill-switch/control-channel.ts';
export { describeScope } from './kill-switch/describe-scope.ts';
export {
  addStopped,
  type HaltReceipt,
  NOTHING_STOPPED,
  readReceipt,
  type Stopped,
  signReceipt,
} from './kill-switch/halt-acknowledgement.ts';
export { HaltFolder } from './kill-switch/halt-folder.ts';
export {
  DAMAGED,
  FORMAT_ORDER_PREFIX,
  FORMAT_ORDERS,
  HALT_ID,
  HALT_TEXT_MAX,
  type HaltOrder,
  type HaltRecord,
  type HaltScope,
  HaltScopeSchema,
  isFormatOrder,
  isOwnOrder,
  LEASE,
  OLDER_RELEASES_ORDER,
  readHaltRecord,
  signOrder,
  signRelease,
  verifyHaltRecord,
} from './kill-switch/halt-order.ts';
export { HaltableCalls } from './kill-switch/haltable-calls.ts';
export { type HaltRequest, KillSwitch } from './kill-switch/kill-switch.ts';
export { PlainRun } from './plain/plain-run.ts';
export { SkillCalls } from './plain/skill-calls.ts';
export {
  type ApprovalEvent,
  type ApprovalTerms,
  type Approver,
  approversNeeded,
  evaluateClaim,
  stateOf,
  type Vote,
  voteBytes,
} from './policy/approval.ts';
export { approvalActor } from './policy/approval-actor.ts';
export { APPROVERS_FILE, approvalTerms, approversIn } from './policy/approval-settings.ts';
export type { ApprovalView } from './policy/approval-store.ts';
export { auditActor } from './policy/audit-actor.ts';
export type { DecisionRecord } from './policy/audit-record.ts';
export type { AuditSummary } from './policy/audit-summary.ts';
export { addSummaries, summariseAudit } from './policy/audit-summary.ts';
export { AuditWindow, WINDOW_MS } from './policy/audit-window.ts';
export { PolicyEngine, shareEvaluations } from './policy/cedar-engine.ts';
export { grantsSource, ownPolicies } from './policy/grant-policies.ts';
export { listedApprovals } from './policy/pending-approval-limits.ts';
export { type PolicyInForce, type PolicyKind, policyActor } from './policy/policy-actor.ts';
export {
  type Clearance,
  clearAhead,
  flushAudit,
  type PolicyRefs,
  runPolicyOf,
  type SkillPolicy,
} from './policy/policy-agent.ts';
export {
  grantedRequest,
  guardedAction,
  guardedCall,
  guardedToolCall,
  toolCallRequest,
  WHOLE_RUN,
  withinDecision,
} from './policy/policy-check.ts';
export type { ActionFacts, AuditFact, RunPolicy } from './policy/policy-context.ts';
export { type CheckedPolicies, checkPolicies } from './policy/policy-file.ts';
export { grantsPolicy } from './policy/policy-for-tests.ts';
export {
  actionHash,
  type Decision,
  type PolicyRequest,
  type Principal,
  principalOf,
  refusal,
} from './policy/policy-request.ts';
export { type NamedPolicy, type PolicySource, policySource } from './policy/policy-source.ts';
export { readAuditArchive } from './policy/read-audit-archive.ts';
export type { AuditEntry, AuditFilter, Pause } from './policy/read-audit-log.ts';
export { decisionIn, newestEntries, newestMatches, readAudit } from './policy/read-audit-log.ts';
export {
  checkPolicyFile,
  isPolicyFile,
  POLICY_FILE,
  policyIn,
  readPolicyFile,
} from './policy/read-policy-file.ts';
export { storableAuditEvent } from './policy/storable-event.ts';
export { printable, printableLines } from './printable.ts';
export { commandDigest } from './protocol/command-digest.ts';
export { encodeFrame, FrameReader } from './protocol/frame-codec.ts';
export type {
  AnswerFrame,
  CallFrame,
  Ending,
  HostFrame,
  NodeFrame,
  RunFrame,
} from './protocol/frames.ts';
export { exceededBound } from './protocol/json-measure.ts';
export { parseSplitJson, textBytesOf } from './protocol/long-texts.ts';
export type { HeldExecution } from './run/call-hold.ts';
export { callRate } from './run/call-rate.ts';
export type { Checkpoint, CheckpointSink } from './run/checkpoints.ts';
export { DirectCall } from './run/direct-call.ts';
export {
  type EffectTape,
  hasSentNothing,
  isDelivered,
  isPart,
  revealsSecret,
  type TapedEffect,
} from './run/effect-log.ts';
export { explainDenial } from './run/explain-denial.ts';
export { BATCH_CALLS, isBatchable } from './run/hosted-batch.ts';
export { HostedRun } from './run/hosted-run.ts';
export { canResume, judgeDoubt } from './run/non-idempotent-calls.ts';
export { FetchHintSchema, judgeRepetition } from './run/repeated-requests.ts';
export { seedWords } from './run/run-frame.ts';
export type { RunQueue } from './run/run-queue.ts';
export {
  CALL_DEADLINE_PASSED,
  type HostCallBegun,
  type HostCallEvent,
  RUN_FINISHED,
  type RunReport,
  type RunRequest,
  type WarmUp,
  type Withheld,
} from './run/run-request.ts';
export { exitFailure, resultOfBatchedTurn } from './run/run-result.ts';
export type { BatchedTurn, BatchMember, RunEntry } from './run/schema-rules.ts';
export { callSiteOf, isAuthors, sourceOf, withoutMap } from './run/source-positions.ts';
export {
  insteadOf,
  MISSING_GLOBALS,
  strayErrorText,
  thrownDetails,
  thrownError,
  withSourcePositions,
} from './run/thrown-error.ts';
export { judgeInput, judgeOutput } from './run/validate-io.ts';
export { type Sandbox, type SandboxOptions, startSandbox } from './sandbox.ts';
export { type CallSecrets, withOwnSecrets } from './secrets/call-secrets.ts';
export { redactor, secretCharacters } from './secrets/redact.ts';
export { checkSecret, SECRET_NAME, type Secret } from './secrets/secret.ts';
export { SecretStore, type Secrets, secretsFor } from './secrets/secret-store.ts';
export {
  createSharedSecrets,
  type SharedSecrets,
  sharedSecretsOf,
} from './secrets/shared-secrets.ts';
export { SharedTenantSecrets } from './secrets/shared-tenant-secrets.ts';
export type { ServiceParts } from './services/endpoint.ts';
export { postJson, RateLimiter } from './services/endpoint.ts';
export { statusFailure } from './services/error-response.ts';
export type {
  Completion,
  Embedding,
  Models,
  TokenPrice,
  TokenUse,
} from './services/models.ts';
export type { Note, Notify } from './services/note.ts';
export { Notifier } from './services/notifier.ts';
export { type SandboxSettings, type Tier, tierOf } from './settings.ts';
