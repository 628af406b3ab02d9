/**
 * The lowest layer: schemas, errors, IDs, limits and interfaces. It has no side effects and imports
 * no other folder.
 */

export type {
  ActorEvent,
  ActorEventPage,
  ActorInspection,
  ActorListing,
  ActorTypeListing,
  StorageRange,
  VirtualStorage,
} from './actors/actor-data.ts';
export type {
  ActorRepair,
  FailingWork,
  FailingWorkId,
  FailingWorkList,
  RepairResult,
} from './actors/actor-repair.ts';
export { type Address, formatAddress, parseAddress } from './actors/address.ts';
export {
  ACTOR_ERASED,
  type ActorSockets,
  type ClientEvent,
  type ClientEventBatch,
  CONNECTION_REPORT_MS,
  type ConnectionFacts,
  type ConnectionOpening,
  type ConnectionReport,
  type ConnectionSocket,
  connectionEnded,
  connectionNameOf,
  type DisconnectReason,
  type EndedSocket,
  type OpenedConnection,
  type PolledPage,
  type TransientEvent,
  type TransientMessage,
} from './actors/connections.ts';
export type {
  ActorDeclaration,
  ActorShape,
  InspectionCause,
  StorageRead,
  TurnCause,
  TurnInput,
  TurnOutput,
} from './actors/durable-actor.ts';
export {
  type Directive,
  describeExit,
  describeSandboxExit,
  describeThreadExit,
  type ExitReason,
  type SandboxExit,
  type StartCounts,
} from './actors/supervision.ts';
export {
  isSystemActor,
  PEER_ACTORS,
  SERVICE_ACTORS,
  SYSTEM_ACTOR_NAMES,
} from './actors/system-actors.ts';
export { type FailedTurns, type RecentTurn, turnsAfter } from './actors/turn-views.ts';
export type { ApplicationFault, FaultScope } from './cluster/application-faults.ts';
export { applicationHitName, DETAIL_PREFIX, serviceHitName } from './cluster/fault-hits.ts';
export { isInScope, matchesScope, SCOPE_NAMES } from './cluster/fault-scope.ts';
export type { ActiveFaults, FaultHits, KillFault, ServiceFault, Toxic } from './cluster/faults.ts';
export { findMember, suffixedName } from './cluster/member-name.ts';
export { NATS_UPGRADE_ADVICE, NATS_VERSIONS } from './cluster/nats-versions.ts';
export {
  defaultStreamBytes,
  STREAM_BYTES,
  STREAM_KEYS,
  type StreamKey,
  streamKeyOf,
} from './cluster/stream-sizes.ts';
export type { AgentProfile } from './config/agent-profile.ts';
export { cleanupIntervalOf } from './config/cleanup-interval.ts';
export type { EffectsFile, LlmModel, NotifyChannel } from './config/effects-file.ts';
export {
  aliasConflict,
  groupSettingsOf,
  LEGACY_GROUP_NAMES,
  LEGACY_NODE_NAMES,
  type LegacyGroupOptions,
  type LegacyNodeFields,
  LIMIT_SETTINGS,
  nodeSettingsOf,
  withLegacyFields,
} from './config/legacy-forms.ts';
export type { CapabilityGrants, Ceiling, ResourceLimits } from './config/resource-limits.ts';
export {
  commandLineOf,
  flagOf,
  type Kind,
  LABEL,
  type LogLevel,
  lacksStoreCredentials,
  omitStoreCredentials,
  S3_URL,
  type SandboxLevelSetting,
  type Scope,
  type SettingName,
  type Settings,
  schemasOf,
  settingNames,
  settingOf,
  settingsIn,
  settingsOf,
  shownStore,
  timeSpan,
  timeSpanOrNone,
  variableOf,
  wholeNumber,
} from './config/settings.ts';
export type { Price, Terms } from './config/terms-file.ts';
export { adviceFor, requesterOf } from './errors/advice.ts';
export type { CodeProblem } from './errors/code-errors.ts';
export { ERROR_TABLE, type ErrorCode, type ErrorDetails } from './errors/error-table.ts';
export {
  errorOf,
  failure,
  reasonOf,
  reasonWithCauses,
  resultOf,
  SkeinException,
  skeinError,
  valueIn,
} from './errors/errors.ts';
export { type HostWait, hostWaitError, hostWaitIn } from './errors/host-waits.ts';
export type { Quota, TenantCapacity } from './errors/http-errors.ts';
export { assertNever, invariant } from './errors/invariant.ts';
export type { LedgerRule } from './errors/ledger-errors.ts';
export { maskedMessage } from './errors/masked-message.ts';
export {
  awaitingCode,
  awaitsCode,
  isInDoubt,
  isOutage,
  isOutageBeforeEffect,
  isUnsafeToRepeat,
  lostTrackOf,
  mayBeProcessed,
  mayHaveStarted,
  NO_HOST,
  outageBeforeEffect,
  unconfirmedStart,
  unsafeToRepeat,
  withDetails,
} from './errors/outages.ts';
export {
  type AttemptUsage,
  addUsage,
  type Failure,
  type Json,
  NO_USAGE,
  type OutcomeFacts,
  type Result,
  type SkeinError,
  type StructuredOutcome,
  type Success,
  success,
  type Usage,
  whyFailed,
} from './errors/outcome.ts';
export { describeRunState } from './errors/run-errors.ts';
export { sourcePositionOf, stackOf } from './errors/stack-of.ts';
export { tenantOverload } from './errors/tenant-overload.ts';
export { thrownText } from './errors/thrown-text.ts';
export { encodeThrown, THROWN_LENGTH_MAX } from './errors/thrown-values.ts';
export { stackIn, toolStackOf } from './errors/tool-stack.ts';
export { thrownValueOf } from './errors/workflow-errors.ts';
export { CATALOG_PARTS, FAILURE_CATALOG } from './failures/catalog.ts';
export { type CatalogEntry, type KnownFailure, RETRY_ADVICE } from './failures/catalog-entry.ts';
export { catalogEntryOf, type Diagnosis, diagnosisOf } from './failures/diagnosis.ts';
export { GROUPINGS, type Grouping, groupFailures, otherWordings } from './failures/grouping.ts';
export { thrownStatusOf } from './failures/http-status.ts';
export { MAST_MODES } from './failures/mast.ts';
export { PLAYBOOK, type TriageLabel } from './failures/playbook.ts';
export { TRIAGE } from './failures/triage.ts';
export {
  type CorrelationId,
  DEFAULT_TENANT,
  EPOCHS_PER_INCARNATION,
  firstEpochOf,
  isCorrelationId,
  isGeneratedName,
  isRunId,
  isSafeName,
  MAIN_THREAD,
  type NodeId,
  newCorrelationId,
  newNodeId,
  newRunId,
  type RunId,
  type TenantId,
  type ThreadName,
} from './ids.ts';
export type { KeyValueSpaces } from './interfaces/journal.ts';
export {
  APPROVAL_STREAM,
  type AppendReceipt,
  AUDIT_STREAM,
  AUDIT_TRIMMED,
  type AuditTrim,
  DATA_FORMAT,
  type Durability,
  isTrimmable,
  type Journal,
  type JournalEvent,
  type JournalPage,
  type KeyValue,
  type KeyValueEntry,
  OLDEST_WRITABLE_FORMAT,
  type PutOptions,
  type RecordedEvent,
  type TrimmableStream,
} from './interfaces/journal.ts';
export {
  type ClusterLogs,
  LOG_STREAMS,
  type LogRecord,
  type LogStore,
  type LogUsage,
  type Replication,
  recordBytesOf,
} from './interfaces/log-store.ts';
export {
  CALLER_EMBEDDER,
  type DocumentMetadata,
  type MemoryBackend,
  type MemoryCollection,
  type MemoryEntry,
  type MemoryFilter,
  type MemoryVector,
  type StoredMemoryEntry,
} from './interfaces/memory-backend.ts';
export type {
  Goal,
  Planner,
  PlannerMessage,
  PlanningContext,
  PlanningRequest,
  Proposal,
  SkillExperience,
} from './interfaces/planner.ts';
export type {
  ByteStream,
  Clock,
  FramePort,
  Log,
  PacketBus,
  Ports,
  ProcessExit,
  Processes,
  ProcessHandle,
  ProcessorTimes,
  ProcessSpec,
  Random,
  SocketChannel,
  StreamAddress,
  StreamListener,
  Streams,
  ThreadExit,
  ThreadHandle,
  Threads,
  TimerHandle,
  Timers,
  WhileAway,
} from './interfaces/ports.ts';
export { SEARCH_MODES } from './interfaces/search-modes.ts';
export {
  BUCKETS,
  BUCKETS_WITHOUT_MARKERS,
  PACKAGES_BUCKET,
  type SharedState,
  type StateChange,
  type StateEntry,
  type StateWrite,
} from './interfaces/shared-state.ts';
export { sharedStateOver, type WriteRequest } from './interfaces/state-requests.ts';
export { LIMITS } from './limits.ts';
export {
  type CallLimits,
  type CallOutcome,
  describeCallWait,
  flawOfLimits,
  limitsIn,
  periodMsOf,
  WAIT_REASONS,
  type WaitReason,
} from './runs/call-limits.ts';
export { type CallerContext, claimedByTenant, contextForTool } from './runs/caller-context.ts';
export {
  CALLER_ID_LABEL,
  CALLER_ID_LENGTH_MAX,
  CALLER_ID_RULE,
  isCallerId,
} from './runs/caller-id.ts';
export type { CodeBudget, CodeLimits } from './runs/code-limits.ts';
export {
  CODE_AWAITED,
  CODE_LABEL,
  CODE_LOGS_QUERY,
  type CodeInput,
  type CodeLog,
  codePositionIn,
} from './runs/code-protocol.ts';
export { NOTICE_SENDER, noticeSignal, stepOfNotice } from './runs/event-notices.ts';
export {
  describeEventFilter,
  EVENT_CURSORS_MAX,
  EVENT_WAIT,
  type EventCursors,
  type EventFilter,
  type EventMatch,
  type EventWaitOptions,
  filterKeyOf,
  type ReceivedEvent,
  SEEN_EVENTS_MAX,
} from './runs/event-waits.ts';
export type { GoalOptions, GoalOutcome, PlannedGoal, PlanningReport } from './runs/goal.ts';
export { checkIdempotencyKey, generatedKey, keyReused } from './runs/idempotency.ts';
export type { Budget, Plan, Retry, Step, StepPlace, Verify } from './runs/plan.ts';
export { partitionOf, runIdForKey } from './runs/run-address.ts';
export { cursorAfter, parseCursor, type RunPosition } from './runs/run-cursor.ts';
export {
  FILTER_STATES,
  type FilterState,
  isJobFinished,
  JOB_ACTIONS,
  JOB_OUTCOMES,
  JOB_RATE,
  JOB_STATES,
  type JobAction,
  type JobReport,
  type JobResult,
  SKIP_REASONS,
  STATES_OF_ACTION,
} from './runs/run-jobs.ts';
export type { StreamEvent, StreamSource } from './runs/run-stream.ts';
export { isSameResult } from './runs/same-result.ts';
export { shownItemOf } from './runs/stream-display.ts';
export {
  decodeStreamEvent,
  positionBefore,
  STREAM_FROM_RULE,
  type StreamOptions,
  sourceOf,
  withoutAbandoned,
} from './runs/stream-reading.ts';
export {
  type FromReplica,
  type ItemBatch,
  type ReplicaHello,
  type ServedTool,
  TOOL_PROTOCOL,
  type ToolProgress,
  type ToolReply,
  type ToolRequest,
  type ToReplica,
} from './runs/tool-protocol.ts';
export { encodeToolResult } from './runs/tool-results.ts';
export type {
  Activation,
  ActivationBatch,
  ActivationReport,
  BatchReport,
  Behaviour,
  CallbackTicket,
  CallSite,
  CommandKind,
  EmittedItems,
  FlowGate,
  WorkflowEnding,
  WorkflowGuest,
  WorkflowHost,
  WorkflowInput,
  WorkflowStatus,
} from './runs/workflow-protocol.ts';
export {
  CURRENT_BEHAVIOUR,
  FIRST_BEHAVIOUR,
  PATCHES_MAX,
  sortsKeys,
  WARNING_LENGTH_MAX,
  WARNINGS_MAX,
} from './runs/workflow-protocol.ts';
export { onAbortDuring } from './scheduling/abort.ts';
export { KeyedMutex, limitConcurrency, RequestCoalescer } from './scheduling/concurrency.ts';
export { keepNewest } from './scheduling/keep-newest.ts';
export { RateWindows, rateWindowOf } from './scheduling/rate-windows.ts';
export { sleep, within } from './scheduling/timeout.ts';
export { TokenBucket } from './scheduling/token-bucket.ts';
export { BUILT_IN_HASHES, equivalentHashes, isBuiltInHash } from './skills/built-in-hashes.ts';
export {
  type FetchHint,
  type FetchTerms,
  hasIdempotencyKey,
  isEventType,
  isSafeMethod,
  type Repetition,
  type ResponsePart,
} from './skills/fetch-protocol.ts';
export type {
  Guard,
  GuardInput,
  GuardPoint,
  GuardSettings,
  GuardVerdict,
} from './skills/guard-types.ts';
export {
  type ActiveGuard,
  GUARD_POINTS,
  guardSettingsOf,
  hasGuards,
  joinGuards,
} from './skills/guards.ts';
export type {
  Capabilities,
  ResourceContract,
  SkillManifest,
  SkillPackage,
} from './skills/manifest.ts';
export {
  type BuildSettings,
  type BuiltDeployment,
  DEPLOYMENT_LABEL,
  DEPLOYMENT_PART_LENGTH,
  DEPLOYMENT_VERSION,
  type DeploymentImpact,
  type DeploymentPart,
  type DeploymentResult,
  type DeploymentSummary,
  type DeploymentVersion,
  formatDeployment,
  formatFailureRate,
  formatShare,
  IMPACT_KINDS,
  type Outcomes,
  type PackageDeployment,
  parseDeployment,
  type RemovalOptions,
  type RemovalResult,
  type SourceFiles,
  TOOL_ACCESS,
  type ToolAccess,
  type VersionOutcomes,
  withOutcomes,
} from './tenants/deployment.ts';
export {
  ERASURE_STATES,
  type ErasureRemainder,
  type ErasureReport,
  REMAINDER_KINDS,
} from './tenants/erasure.ts';
export {
  type ActorFailingEvent,
  FAILED_TENANT_LABEL,
  FAILURE_EVENTS,
  HANDLES_FAILURE_LABEL,
  isFailureEvent,
  type RunFailedEvent,
} from './tenants/failure-events.ts';
export {
  addMetered,
  METERS,
  type MeterBatch,
  type MeterEntry,
  type Metered,
  type MeterReading,
  positionAfter,
} from './tenants/metering.ts';
export type { Offers } from './tenants/offers.ts';
export {
  EVENT_ID_LABEL,
  EVENT_LABEL,
  EVENT_NAME,
  EVENT_NAME_CHARACTERS,
  type EventRun,
  eventIn,
  headerLabels,
  type PublishedEvent,
  type RunEventOrigin,
  TRIGGER_ID,
  TRIGGER_ID_RULE,
  WEBHOOK_PATH,
  type WebhookDelivery,
} from './tenants/triggers.ts';
export { counted } from './text/counted.ts';
export { jsonWithoutCredentials, withoutCredentials } from './text/credentials.ts';
export { type DecodedText, decodeText, encodingOf, firstInvalidByte } from './text/decode-text.ts';
export { markdownText, xmlText } from './text/markup.ts';
export { afterReasoning, codeBlocksIn, withoutCodeBlocks } from './text/model-reply.ts';
export { nearest } from './text/nearest.ts';
export { escapeLoneSurrogates, printable } from './text/printable.ts';
export { characterAt, pointerTo, positionAt } from './text/text-position.ts';
export { activeTrace, keepingMark } from './tracing/active-trace.ts';
export { eventChainLength, withChainedEvent } from './tracing/event-chain.ts';
export { handlesFailure, markedAsHandler } from './tracing/failure-mark.ts';
export { type IdSource, idSourceOf } from './tracing/id-source.ts';
export type { TraceContext, TraceHeaders } from './tracing/trace-context.ts';
export {
  causedBy,
  isSampledByCaller,
  isTraceHeaders,
  outgoingHeaders,
  readTraceHeaders,
  traceparentFields,
} from './tracing/trace-headers.ts';
export {
  afterHop,
  afterTrace,
  callerOrLink,
  endsTrace,
  TRACE_HOPS_MAX,
  withoutHops,
} from './tracing/trace-hops.ts';
export {
  inTraceOfCaller,
  isInTrace,
  logIdsOf,
  type TracedWork,
  traceIdOf,
  traceKeyOf,
} from './tracing/trace-ids.ts';
export { withCallerTrace } from './tracing/with-caller-trace.ts';
export { type Checked, checker, closed, fits, type Mismatch, preview } from './validation/check.ts';
export {
  assertKnownOptions,
  knownOptions,
  type OptionCheck,
  type OptionNames,
  optionsOfEach,
  optionsOfSchema,
  SETTING_OPTIONS,
  unknownOption,
} from './validation/known-options.ts';
export { mapSubschemas, type SchemaObject } from './validation/subschemas.ts';
export { isPacked, packValue, unpackValue } from './values/actor-values.ts';
export {
  canonicalJson,
  checkedCanonicalJson,
  checkedJson,
  hasSortedKeys,
  withSortedKeys,
} from './values/canonical-json.ts';
export {
  dropEncoded,
  EncodedJson,
  encodedJsonOf,
  jsonEndingWith,
  keepEncoded,
} from './values/encoded-json.ts';
export { isExactNumber, parseKeepingDigits, parseVerbatim } from './values/exact-number.ts';
export {
  encodeBody,
  isFormType,
  isJsonType,
  parseBody,
  parseJsonBody,
  refuseTooComplex,
} from './values/http-body.ts';
export { parseForm, refuseUndecodable } from './values/parse-form.ts';
export {
  INVALID_JSON,
  jsonArgumentError,
  parseForeignJson,
  parseJson,
  parseLeniently,
} from './values/parse-json.ts';
export { estimateBytes, type PlainCopy, plainCopy } from './values/plain-copy.ts';
export { plainJsonText } from './values/plain-json.ts';
export { RefusedPart } from './values/refused-part.ts';
export {
  decodeValue,
  encodeValue,
  UnsupportedValueError,
  VALUE_TAG,
} from './values/rich-values.ts';
export { formatSize, MIB } from './values/size.ts';
export { parseTimestamp, roundedMs, TIMESTAMP_EXPECTED } from './values/timestamp.ts';
export { trimmedValue } from './values/trimmed-value.ts';
