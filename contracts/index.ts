/**
 * The lowest layer: schemas, errors, IDs, limits and interfaces. It has no side effects and imports
 * no other folder.
 */

export { onAbortDuring } from './abort.ts';
export type {
  ActorEvent,
  ActorEventPage,
  ActorInspection,
  ActorListing,
  ActorTypeListing,
  StorageRange,
  VirtualStorage,
} from './actor-data.ts';
export type {
  ActorDeclaration,
  StorageRead,
  TurnCause,
  TurnInput,
  TurnOutput,
} from './actor-module.ts';
export { type Address, formatAddress, parseAddress } from './address.ts';
export { adviceFor, requesterOf } from './advice.ts';
export type { AgentProfile } from './agent-profile.ts';
export { BUILT_IN_HASHES, equivalentHashes, isBuiltInHash } from './built-in-hashes.ts';
export { CALLER_ID_LABEL, CALLER_ID_LENGTH_MAX, CALLER_ID_RULE, isCallerId } from './caller-id.ts';
export {
  canonicalJson,
  checkedCanonicalJson,
  checkedJson,
  hasSortedKeys,
  withSortedKeys,
} from './canonical-json.ts';
export type { CapabilityGrants, Ceiling, ResourceLimits } from './ceiling.ts';
export { type Checked, checker, closed, fits, type Mismatch, preview } from './check.ts';
export { cleanupIntervalOf } from './cleanup-interval.ts';
export type { CodeProblem } from './code-errors.ts';
export type { CodeBudget, CodeLimits } from './code-limits.ts';
export {
  CODE_AWAITED,
  CODE_LABEL,
  CODE_LOGS_QUERY,
  type CodeInput,
  type CodeLog,
  codePositionIn,
} from './code-protocol.ts';
export { KeyedMutex, limitConcurrency, RequestCoalescer } from './concurrency.ts';
export { counted } from './counted.ts';
export { jsonWithoutCredentials, withoutCredentials } from './credentials.ts';
export { type DecodedText, decodeText, encodingOf, firstInvalidByte } from './decode-text.ts';
export {
  type BuiltDeployment,
  DEPLOYMENT_LABEL,
  type DeploymentSummary,
  type DeploymentVersion,
  formatDeployment,
  type PackageDeployment,
  parseDeployment,
  type SourceFiles,
  TOOL_ACCESS,
  type ToolAccess,
} from './deployment.ts';
export type { EffectsFile, LlmModel, NotifyChannel } from './effects-file.ts';
export {
  dropEncoded,
  EncodedJson,
  encodedJsonOf,
  jsonEndingWith,
  keepEncoded,
} from './encoded-json.ts';
export {
  ERASURE_STATES,
  type ErasureRemainder,
  type ErasureReport,
  REMAINDER_KINDS,
} from './erasure.ts';
export { ERROR_TABLE, type ErrorCode, type ErrorDetails } from './error-table.ts';
export {
  errorOf,
  failure,
  reasonOf,
  reasonWithCauses,
  resultOf,
  SkeinException,
  skeinError,
  valueIn,
} from './errors.ts';
export { isExactNumber, parseKeepingDigits } from './exact-number.ts';
export type { ActiveFaults, FaultHits, KillFault, ServiceFault, Toxic } from './faults.ts';
export {
  type FetchHint,
  type FetchTerms,
  hasIdempotencyKey,
  isEventType,
  isSafeMethod,
  type Repetition,
  type ResponsePart,
} from './fetch-protocol.ts';
export type { GoalOptions, GoalOutcome, PlannedGoal, PlanningReport } from './goal.ts';
export type { Quota } from './http-errors.ts';
export { checkIdempotencyKey, generatedKey, keyReused } from './idempotency.ts';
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
export { assertNever, invariant } from './invariant.ts';
export type { KeyValueSpaces } from './journal.ts';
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
  type PutOptions,
  type RecordedEvent,
  type TrimmableStream,
} from './journal.ts';
export { keepNewest } from './keep-newest.ts';
export {
  assertKnownOptions,
  knownOptions,
  type OptionCheck,
  type OptionNames,
  optionsOfEach,
  optionsOfSchema,
  SETTING_OPTIONS,
  unknownOption,
} from './known-options.ts';
export type { LedgerRule } from './ledger-errors.ts';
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
} from './legacy-forms.ts';
export { LIMITS } from './limits.ts';
export {
  type ClusterLogs,
  LOG_STREAMS,
  type LogRecord,
  type LogStore,
  type LogUsage,
  type Replication,
  recordBytesOf,
} from './log-store.ts';
export { markdownText, xmlText } from './markup.ts';
export { findMember, suffixedName } from './member-name.ts';
export {
  CALLER_EMBEDDER,
  type DocumentMetadata,
  type MemoryBackend,
  type MemoryCollection,
  type MemoryEntry,
  type MemoryFilter,
  type MemoryVector,
  type StoredMemoryEntry,
} from './memory-backend.ts';
export {
  addMetered,
  METERS,
  type MeterBatch,
  type MeterEntry,
  type Metered,
  type MeterReading,
  positionAfter,
} from './metering.ts';
export { afterReasoning, codeBlocksIn, withoutCodeBlocks } from './model-reply.ts';
export { NATS_UPGRADE_ADVICE, NATS_VERSIONS } from './nats-versions.ts';
export { nearest } from './nearest.ts';
export type { Offers } from './offers.ts';
export {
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
} from './outages.ts';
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
} from './outcome.ts';
export { parseForm, refuseUndecodable } from './parse-form.ts';
export {
  INVALID_JSON,
  jsonArgumentError,
  parseForeignJson,
  parseJson,
  parseLeniently,
} from './parse-json.ts';
export { estimateBytes, type PlainCopy, plainCopy } from './plain-copy.ts';
export type { Budget, Plan, Retry, Step, StepPlace, Verify } from './plan.ts';
export type {
  Goal,
  Planner,
  PlannerMessage,
  PlanningContext,
  PlanningRequest,
  Proposal,
  SkillExperience,
} from './planner.ts';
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
  StreamAddress,
  StreamListener,
  Streams,
  ThreadExit,
  ThreadHandle,
  Threads,
  TimerHandle,
  Timers,
  WhileAway,
} from './ports.ts';
export { escapeLoneSurrogates, printable } from './printable.ts';
export { RateWindows, rateWindowOf } from './rate-windows.ts';
export { RefusedPart } from './refused-part.ts';
export {
  decodeValue,
  encodeValue,
  UnsupportedValueError,
  VALUE_TAG,
} from './rich-values.ts';
export { cursorAfter, parseCursor, type RunPosition } from './run-cursor.ts';
export type { StreamEvent, StreamSource } from './run-stream.ts';
export { isSameResult } from './same-result.ts';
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
} from './settings.ts';
export {
  BUCKETS,
  BUCKETS_WITHOUT_MARKERS,
  PACKAGES_BUCKET,
  type SharedState,
  type StateChange,
  type StateEntry,
  type StateWrite,
} from './shared-state.ts';
export { formatSize, MIB } from './size.ts';
export type { Capabilities, ResourceContract, SkillManifest, SkillPackage } from './skill.ts';
export { sharedStateOver, type WriteRequest } from './state-requests.ts';
export { shownItemOf } from './stream-display.ts';
export {
  decodeStreamEvent,
  positionBefore,
  STREAM_FROM_RULE,
  type StreamOptions,
  sourceOf,
  withoutAbandoned,
} from './stream-reading.ts';
export {
  defaultStreamBytes,
  STREAM_BYTES,
  STREAM_KEYS,
  type StreamKey,
  streamKeyOf,
} from './stream-sizes.ts';
export { mapSubschemas, type SchemaObject } from './subschemas.ts';
export {
  type Directive,
  describeExit,
  describeSandboxExit,
  describeThreadExit,
  type ExitReason,
  type SandboxExit,
} from './supervision.ts';
export { isSystemActor, PEER_ACTORS, SERVICE_ACTORS, SYSTEM_ACTOR_NAMES } from './system-actors.ts';
export type { Price, Terms } from './terms-file.ts';
export { characterAt, pointerTo, positionAt } from './text-position.ts';
export { thrownText } from './thrown-text.ts';
export { encodeThrown, THROWN_LENGTH_MAX } from './thrown-values.ts';
export { sleep, within } from './timeout.ts';
export { parseTimestamp, TIMESTAMP_EXPECTED } from './timestamp.ts';
export { TokenBucket } from './token-bucket.ts';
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
} from './tool-protocol.ts';
export { encodeToolResult } from './tool-results.ts';
export type { TraceContext } from './trace-context.ts';
export {
  readTraceHeaders,
  type TraceHeaders,
  traceHeadersOf,
  traceparentFields,
} from './trace-headers.ts';
export {
  EVENT_ID_LABEL,
  EVENT_LABEL,
  EVENT_NAME,
  type EventRun,
  type PublishedEvent,
  TRIGGER_ID,
  TRIGGER_ID_RULE,
  WEBHOOK_PATH,
} from './triggers.ts';
export { trimmedValue } from './trimmed-value.ts';
export { thrownValueOf } from './workflow-errors.ts';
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
} from './workflow-protocol.ts';
export {
  CURRENT_BEHAVIOUR,
  FIRST_BEHAVIOUR,
  PATCHES_MAX,
  sortsKeys,
  WARNING_LENGTH_MAX,
  WARNINGS_MAX,
} from './workflow-protocol.ts';
