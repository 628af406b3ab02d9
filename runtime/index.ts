/** A node: its options, supervision tree, startup, shutdown, status and feature host. */

export type { Confirmation, HaltRequest } from '../sandbox/index.ts';
export {
  type CredentialReport,
  CredentialReportSchema,
  KeyNamesSchema,
  type MembershipChange,
  MembershipChangeSchema,
  type RefusalReason,
} from './access/credential-records.ts';
export {
  isSessionId,
  type LoginSession,
  type SessionGrant,
  SessionGrantSchema,
  TokenHashSchema,
} from './access/sessions.ts';
export type { JoinedCluster } from './cluster/join-cluster.ts';
export { joinOrCreateCluster, memberEntryOf, readStoredCluster } from './cluster/join-cluster.ts';
export { NodeCluster } from './cluster/node-cluster.ts';
export { type Cluster, cannotInvite } from './cluster/open-cluster.ts';
export { WITNESS, witnessActor } from './cluster/witness-actor.ts';
export type { ApplyReport, ApplyRequest, ConfigChange } from './cluster-config/apply.ts';
export { CachedConfig, type FollowedItems } from './cluster-config/config-cache.ts';
export type { ConfigControl, ConfigView } from './cluster-config/config-control.ts';
export {
  type ConfigFiles,
  configFilesIn,
  FILE_SECTIONS,
  readConfigFile,
} from './cluster-config/config-files.ts';
export type { NodeReach } from './cluster-config/config-peers.ts';
export { misnamedFilesIn } from './cluster-config/misnamed-files.ts';
export { destinationsOf } from './cluster-config/secret-cipher.ts';
export {
  API_KEYS_FILE,
  type ApiKey,
  checkKeys,
  hasRole,
  KEYS_RECHECK_MS,
  REVOKED_KEYS_FILE,
  ROLES,
  type Role,
  readKeys,
  readRevokedKeys,
  ServesSchema,
} from './config-files/api-keys-file.ts';
export { readEffects } from './config-files/effects-file.ts';
export {
  type LoginRule,
  type LoginSettings,
  PERSON_NAME_MAX,
  readLoginFile,
  SESSION_MS,
} from './config-files/login-file.ts';
export { readCeiling } from './config-files/resource-limits-file.ts';
export { refuseInactive, TENANT_STATES } from './config-files/tenant-state.ts';
export {
  readTenants,
  TENANTS_FILE,
  type Tenant,
  TenantLimits,
  TenantSchema,
} from './config-files/tenants-file.ts';
export type { DeploymentReport } from './deployments/node-deployments.ts';
export type { VersionComparison } from './deployments/outcomes.ts';
export type { ErasureTarget } from './erasure/node-erasures.ts';
export type {
  AttachedFeature,
  FeatureContext,
  FeatureEntry,
  FeatureModule,
  Membership,
} from './features/feature.ts';
export { defineFeatureRoute, type FeatureRoute } from './features/feature.ts';
export type {
  Alert,
  AlertCulprit,
  BackedUp,
  Fact,
  IndexedDocument,
  NewFact,
  Recalled,
  RecallQuery,
  Receipt,
  ReceiptQuery,
  StandingAlert,
} from './features/feature-types.ts';
export type {
  AccountsApi,
  AlertsApi,
  MemoriesApi,
  NodeHooks,
  WorkersApi,
} from './features/hooks.ts';
export { joinGuardReader, standaloneHook } from './features/standalone-hooks.ts';
export type { HaltAnswer, HaltReleased, HaltStatus } from './halt/node-halts.ts';
export type { JobRequest, JobResults } from './jobs/run-jobs.ts';
export type { ClusterNode, MemberAnswer, MissingAnswer } from './members/cluster-nodes.ts';
export type { NamedMember } from './members/member-names.ts';
export type { MemberOverview } from './members/member-requests.ts';
export { directUrl, type NodeEndpoints, type OpenEndpoints } from './node-endpoints.ts';
export type { EffectSettings, NodeOptions } from './node-options.ts';
export { delegationTermsOf } from './node-options.ts';
export type { NodePorts } from './node-ports.ts';
export type { NodeSetup } from './node-setup.ts';
export type {
  ClusterIndicators,
  ClusterTenantWork,
  WorkCoverage,
} from './observability/cluster-work.ts';
export { workOf } from './observability/cluster-work.ts';
export { distinctAlerts } from './observability/distinct-alerts.ts';
export type { NodeActivity } from './observability/node-activity.ts';
export { INGESTION_SKILLS } from './observability/node-indicators.ts';
export { deduplicateSpans, SpanRecordSchema } from './observability/node-traces.ts';
export type { HotKey } from './observability/node-work.ts';
export { addOutcomes } from './observability/recent-outcomes.ts';
export { DISPATCH_SECONDS } from './observability/run-metrics.ts';
export { tracingOf, type WholeTrace } from './observability/whole-trace.ts';
export {
  type FailingRetry,
  fairlyLimited,
  INDICATOR_WINDOWS_MS,
  type RecentWork,
  type RunBacklog,
  type WorkReport,
} from './observability/work-report.ts';
export type { AuditEvent } from './policy/audit-operator.ts';
export { auditTo } from './policy/audit-operator.ts';
export {
  type ExplainQuery,
  type Explanation,
  type PolicyLine,
  policyToSkipApproval,
} from './policy/explain.ts';
export type { ApiCall, PolicyStatus, PolicyView } from './policy/node-policy.ts';
export type {
  ActiveActors,
  ActorTypes,
  ActorViewer,
  ClusterFailures,
} from './queries/actor-browser.ts';
export type { ActorPage } from './queries/actor-pages.ts';
export { type FailedRuns, failedRunsOf, listFailedSince } from './queries/failed-runs.ts';
export {
  type ExplainedTurns,
  explainTurns,
  failedTurnLines,
  failedTurnsIn,
} from './queries/failed-turns.ts';
export type { Forecast, ForecastStep } from './queries/forecast.ts';
export type { Percentiles, Span } from './queries/forecast-estimates.ts';
export type { JournalQuery, Query, QueryAnswers } from './queries/query.ts';
export { askStoppedNode } from './queries/stopped-node.ts';
export {
  ACTORS_DOWN,
  DEGRADED,
  isOutOfService,
  JOURNAL_UNWRITABLE,
  NATS_UNREACHABLE,
  STORAGE_FULL,
  withoutStorageFull,
} from './readiness.ts';
export { byIndexedName } from './run-aliases.ts';
export type { CodeOutcome, CodeTools, RunCodeOptions } from './services/code-options.ts';
export type { ActiveActor, LiveActor } from './services/durable-actors.ts';
export {
  FAULT_LEASE_MS,
  FAULTS_BARRED_FILE,
  type FaultIntent,
  type FaultRequest,
} from './services/fault-injection.ts';
export {
  FaultRequestSchema,
  type FaultTarget,
  ProbeRequestSchema,
  type ProbeResult,
  type ProcessFault,
  type RelayedAnswers,
  type RelayedRequest,
  RelaySchema,
  SELF_TIMED_MS_MAX,
  type TurnCount,
  type TurnCounts,
  type TurnsRequest,
  TurnsRequestSchema,
} from './services/fault-requests.ts';
export type { EventPoll, GatewayReport, SubscriptionReport } from './services/gateway-support.ts';
export type { RegistryReport } from './services/node-skills.ts';
export { openRegistry, SIGNERS_FILE } from './services/open-registry.ts';
export { PROCESS_FAULT_TEXT } from './services/process-faults.ts';
export { membershipOf, nodeOptionsOf } from './settings-to-options.ts';
export type { NodeStatus, SkeinNode } from './skein-node.ts';
export { startNodeWith } from './start-node.ts';
export type { TenantEntry } from './tenants/node-tenants.ts';
export { type TenantChange, TenantChangeSchema } from './tenants/tenant-changes.ts';
export { TENANT_ROLES, type TenantAccess } from './tenants/tenant-record.ts';
export { type TriggerRequest, TriggerRequestSchema } from './triggers/node-triggers.ts';
export type { AnyScheduleView } from './triggers/tenant-schedules.ts';
export { type DataFormats, upgradeWarnings } from './upgrade/data-formats.ts';
