/** Workflow runs: plans, the engine that executes them, their event histories, and their place in a cluster. */

export {
  type AccessRules,
  DIFFERENCE_ADVICE,
  describeDifference,
  describeDifferences,
  LIMITS_RULE,
  type RuleDifference,
  secretRule,
} from './cluster/access-rules.ts';
export type { RuleSources } from './cluster/cluster-rules.ts';
export type { ClusterRuns } from './cluster/cluster-runs.ts';
export type { RunQuery } from './cluster/merge-results.ts';
export {
  mergeLines,
  newestApprovals,
  newestReport,
  newestRuns,
  sumCounts,
  withoutStaleMatches,
} from './cluster/merge-results.ts';
export { PartitionedRuns, type PartitionStatus } from './cluster/partitioned-runs.ts';
export { isResult } from './cluster/peer-calls.ts';
export { type NodeApprovals, restoreApprovals, runOf } from './engine/calls/approval-waits.ts';
export { seedAfter, taskOf } from './engine/calls/call-identity.ts';
export type { FailureRule } from './engine/calls/failure-rules.ts';
export { isCallFailureCode } from './engine/calls/failure-rules.ts';
export {
  FAILURE_RULES_FILE,
  failureRules,
  readFailureRules,
  rulesInForce,
} from './engine/calls/failure-rules-file.ts';
export type { Forward, ForwardReply, RemoteSteps } from './engine/calls/remote-protocol.ts';
export { forkIdForKey } from './engine/control/idempotent-fork-retry.ts';
export type {
  FoundCallback,
  RetryRun,
  RunControl,
  Upgraded,
} from './engine/control/run-control.ts';
export { RunController } from './engine/control/run-controller.ts';
export { NodeRuns } from './engine/node-runs.ts';
export { skillsOf, toolsOf } from './engine/plans/plan-agent-loop.ts';
export { itemsOf, readsFiles } from './engine/plans/step-items.ts';
export { undoName } from './engine/run/compensation.ts';
export type { RunDefinition, WorkflowParts } from './engine/run/run-args.ts';
export { BUDGET_UNITS } from './engine/run/run-budget.ts';
export { readStartBy, refuseBeforeUpgrade } from './engine/run/start-deadline.ts';
export type { RunCounter } from './engine/run-handles.ts';
export type { WorkCounter } from './engine/scheduling/work-counter.ts';
export { loadOf, RunGate } from './engine/start/admission.ts';
export type { DeploymentLookup, StartRouting } from './engine/start/deployment-lookup.ts';
export { findByName } from './engine/start/deployment-lookup.ts';
export {
  IdempotentStarts,
  requestDigest,
  runIdForKey,
  withIdempotencyKeys,
} from './engine/start/idempotent-start.ts';
export type { ExecuteRequest, PrepareParts } from './engine/start/prepare-run.ts';
export { checkTarget, prepare } from './engine/start/prepare-run.ts';
export { withQuotaWaits } from './engine/start/quota-waits.ts';
export { CodeTargetSchema, readRequest } from './engine/start/run-request.ts';
export { isConcurrencyRefusal, rateDelayMs } from './engine/start/tenant-quotas.ts';
export { refuseUnlisted, refuseUnlistedSkills } from './engine/start/unlisted-skills.ts';
export { eraseRuns, type RunTarget } from './erasure/erase-runs.ts';
export { type ErasedRun, RunEraser } from './erasure/run-eraser.ts';
export { FlowControl } from './flow/flow-control.ts';
export { GATE_KIND } from './flow/gate-actor.ts';
export { NodeGuards } from './guards/node-guards.ts';
export { type Difference, differences, firstDifference } from './history/differences.ts';
export type { RunEvent, RunStarted } from './history/events.ts';
export { isTransient } from './history/events.ts';
export type { Forked, ForkRun } from './history/fork-run.ts';
export { outcomeOf, readRun } from './history/load-run.ts';
export { METERED_TEXTS, meteredIn } from './history/metered-events.ts';
export type { RecordedCall, RunRecording } from './history/recording.ts';
export { calleeOf, isPackageCall, readRecording, recordingOf } from './history/recording.ts';
export type { Replayed } from './history/replay.ts';
export {
  isCutOff,
  Replay,
  tapeFileOf,
  whyNotReplayable,
} from './history/replay.ts';
export {
  type ReplayedWorkflow,
  replayWorkflow,
  UpgradeChecker,
} from './history/replay-workflow.ts';
export type { KeepSettings } from './history/retention.ts';
export { periodsOf, Retention } from './history/retention.ts';
export { RunIndex } from './history/run-index.ts';
export type { CallRecord, RunRecord } from './history/run-record.ts';
export { recordOf } from './history/run-record.ts';
export type { BudgetReport, CurrentWaits, ReportOptions, RunReport } from './history/run-report.ts';
export { reportRun } from './history/run-report.ts';
export { type SelectedState, shownStateOf, withPlainStates } from './history/run-states.ts';
export {
  BUCKETS_MAX,
  percentileOf,
  type RunStatisticsQuery,
  type RunTotals,
  sumTotals,
} from './history/run-statistics.ts';
export type {
  ListPosition,
  RunFilter,
  RunOrder,
  RunSelection,
  RunState,
  RunSummary,
} from './history/run-summary.ts';
export type { RunTable } from './history/run-table.ts';
export { MIDWAY_MARK } from './history/run-table.ts';
export {
  describeUsage,
  JOURNAL_ADVICE,
  JOURNAL_RATIOS,
  STORAGE_ADVICE,
  STORAGE_RATIOS,
  type StorageUsage,
  storageLevelOf,
} from './history/storage-usage.ts';
export {
  exportedUntil,
  StoredTraces,
  spansIn,
  TRACE_ENDED,
  TRACE_PROGRESSED,
  traceIn,
} from './history/stored-traces.ts';
export { ValueMover } from './history/value-mover.ts';
export type { RecordedStep, RecordedWorkflow } from './history/workflow-recording.ts';
export { type JobTotals, NO_TOTALS, resultOfAction, withResults } from './jobs/job-results.ts';
export { type JobTarget, selectionFor, selectRuns } from './jobs/select-runs.ts';
export { CallLimiter, type CallLimiterParts } from './limits/call-limiter.ts';
export { PERMITS_KIND, PermitCounters } from './limits/counter-actor.ts';
export { currentWaitsOf } from './limits/current-waits.ts';
export type { Dependency } from './limits/dependency.ts';
export { DependencyControl, type DependencyStatus } from './limits/dependency-control.ts';
export { NodeHostPermits } from './limits/host-permits.ts';
export { newCounterState, PermitCounter } from './limits/permit-counter.ts';
export type { CounterRows } from './limits/start-times.ts';
export { referencesOf } from './plan/conditions.ts';
export {
  checkPlan,
  mergeInput,
  missingInputProblem,
  readPlan,
  unreadInputWarning,
} from './plan/plan-file.ts';
export { dependenciesOf } from './plan/plan-graph.ts';
export { planFor, rulePlanner } from './plan/planner.ts';
export { referencesIn, resolveReferences, stepOf } from './plan/references.ts';
export type { PeerRules } from './plan/remote-steps.ts';
export { nameIn, ofPeer, serves, skillsIn } from './plan/remote-steps.ts';
export { analysePlan } from './plan/static-analysis.ts';
export { deliverFromActor } from './requests/actor-requests.ts';
export type { RunDeliveries } from './requests/delivery.ts';
export {
  callRunOperation,
  RUN_OPERATIONS,
  type RunAction,
  type RunActionAnswer,
  type RunActionBody,
  type RunOperation,
} from './requests/run-operations.ts';
export { isDelay } from './requests/send-request.ts';
export { deliverWaitNotice } from './requests/wait-notices.ts';
export { followStream } from './streams/follow-stream.ts';
export {
  type ReadStream,
  type StreamPage,
  type StreamPoll,
  StreamPollSchema,
} from './streams/stream-page.ts';
export { type ConnectedReplica, ConnectedTools } from './tools/connected-tools.ts';
export type { ReplicaGrant } from './tools/replica-hub.ts';
export { refusalOfReplica } from './tools/replica-messages.ts';
export { ambiguityOf, timesWarning } from './triggers/cron.ts';
export type { Schedule, Schedules, ScheduleView } from './triggers/cron-schedules.ts';
export { checkSchedule, readSchedules, ScheduledRuns } from './triggers/cron-schedules.ts';
export type { RepeatRule } from './triggers/delivery-log.ts';
export {
  type AcceptedEvent,
  EVENTS_KIND,
  type EventSeries,
  eventsActor,
  startSubscribers,
} from './triggers/events-actor.ts';
export { refuseMisspeltEvent } from './triggers/misspelt-events.ts';
export { lastRunView } from './triggers/occurrences.ts';
export { packPayload } from './triggers/packed-payload.ts';
export { schedulesActor } from './triggers/schedules-actor.ts';
export { type LoadedSchedule, refuseSchedule, startTimeOf } from './triggers/tenant-schedule.ts';
export {
  type EventDelivery,
  refuseLabels,
  START_MS,
  type Subscriber,
  type TriggerParts,
} from './triggers/triggered-start.ts';
export { EventMatcher, emptyMatcher } from './triggers/waits/event-matcher.ts';
export { outlineOf } from './triggers/waits/filters.ts';
export {
  type EventFromCode,
  isWaitNotice,
  type KeptErasure,
  type RunEvents,
  type WaitAnswer,
  type WaitRelease,
  type WaitRequest,
} from './triggers/waits/messages.ts';
export { CALLBACK_PATH } from './workflow/callbacks.ts';
export { answerCallback, callbackAt } from './workflow/complete-callback.ts';
export { BUSINESS_KEY_LABEL, FIRST_LABEL, PARENT_LABEL } from './workflow/definition.ts';
export { DeployedTools } from './workflow/deployed-tools.ts';
export { finalOutcome } from './workflow/follow-continuations.ts';
export { type IntendedRun, refusesInput } from './workflow/input-check.ts';
export { isUnanswered, UPDATE_TIMEOUT_MS_MAX } from './workflow/updates.ts';
