/** Runs: the node that carries them out, plans, and `execute`. */

export type { Confirmation, HaltWish } from '../sandbox/index.ts';
export { BILL_DAYS, type Bill } from './accounts/bills.ts';
export { type DisputeFile, readDispute, ruleOn } from './accounts/dispute-file.ts';
export type { Balance } from './accounts/node-accounts.ts';
export type { ActorMessage } from './actor-message.ts';
export type { StandingAlert } from './alerts.ts';
export { type ClusterPlace, isInCluster, placeOf, readPlace, urlToDial } from './cluster-state.ts';
export {
  afterLook,
  COHORTS_FILE,
  keepSeen,
  LOOK_EVERY_MS,
  openCohort,
  readCohorts,
  seatsTaken,
  type Watch,
} from './cohorts.ts';
export { refuseNewerData } from './data-format/marker.ts';
export { checkTarget, type ExecuteRequest } from './execute.ts';
export { rulesInForce } from './failure-rules.ts';
export {
  bodiesOf,
  checkQuestion,
  claimOf,
  EVENTS_MAX,
  HOPS_MAX,
  PEER_BODY_BYTES,
  PEER_PATH,
  type PeerAnswer,
  type PeerNews,
  type PeerQuestion,
  peerSubject,
} from './federation/messages.ts';
export { askPeer } from './federation/peer-line.ts';
export {
  type Federation,
  type FederationNow,
  PEER_KEY_FILE,
  PEERS_FILE,
  type Peer,
  parsePeers,
  readFederation,
  tenantOf,
  watchFederation,
} from './federation/peers-file.ts';
export { nameIn, skillsIn } from './federation/placement.ts';
export type { Forked, ForkRun } from './fork-run.ts';
export type { HaltAnswer, HaltReleased, HaltStatus } from './halt/node-halts.ts';
export { invite, memberListsOf } from './invitation.ts';
export { watchJournal } from './journal-health.ts';
export {
  groupDirOf,
  keepLastStart,
  type LastStart,
  lastingOf,
  nodeDirsIn,
  readLastStart,
} from './last-start.ts';
export { type AskModel, planByModel } from './model-planner.ts';
export { startNode } from './node.ts';
export type { NodeActivity } from './node-activity.ts';
export type { ActiveActor } from './node-actors.ts';
export {
  FAULT_LEASE_MS,
  FAULTS_BARRED_FILE,
  type FaultIntent,
  type FaultWish,
  type Reached,
} from './node-faults.ts';
export { inspectNodeKey, keySeedOf } from './node-key-file.ts';
export type { NodeOptions } from './node-options.ts';
export type { NodePorts } from './node-ports.ts';
export type { RegistryReport } from './node-skills.ts';
export { onceEach } from './node-traces.ts';
export { type Cluster, cannotInvite } from './open-cluster.ts';
export { openRegistry, skillsFolderOf } from './open-registry.ts';
export { type BackedUp, backUp, stoppedNodes } from './operator/backup.ts';
export { readCeiling } from './operator/ceiling-file.ts';
export { readClusterFile } from './operator/cluster-file.ts';
export {
  type CheckReport,
  type Diagnosis,
  type DoctorOptions,
  examine,
} from './operator/doctor/index.ts';
export { readEffects } from './operator/effects-file.ts';
export { type GateReport, type GateWorld, validate } from './operator/gates/index.ts';
export {
  GroupOperator,
  type GroupStatus,
  type RedeployRequest,
} from './operator/group-operator.ts';
export { equalNodes, type StartGroupOptions } from './operator/group-options.ts';
export {
  dataDirsIn,
  type Nuked,
  type NukePlan,
  nuke,
  planNuke,
  refuseInUse,
} from './operator/nuke/index.ts';
export {
  type OperatorReport,
  type ReportFiles,
  writeOperatorReport,
} from './operator/operator-report.ts';
export {
  causesIn,
  DAYS,
  type Ends,
  grafanaDashboard,
  levelOf,
  prometheusRules,
} from './operator/service-levels.ts';
export { type RunningGroup, startNodeGroup } from './operator/start-group.ts';
export {
  readTenants,
  type Tenant,
  TenantTerms,
} from './operator/tenants-file.ts';
export { checkPlan, mergeInput, readPlan, unreadInputWarning } from './plan-file.ts';
export { type Goal, planFor, unplannedWords } from './planner.ts';
export { type AuditEntry, decisionIn } from './policy/audit-log.ts';
export { type AuditSummary, addSummaries } from './policy/audit-summary.ts';
export {
  type ExplainQuery,
  type Explanation,
  type PolicyLine,
  passWithoutPeople,
} from './policy/explain.ts';
export type { PolicyView } from './policy/node-policy.ts';
export { checkPolicyFile, POLICY_FILE } from './policy/policy-file.ts';
export type { JournalQuery, Query, QueryAnswers } from './query.ts';
export { ACTORS_DOWN, DEGRADED } from './readiness.ts';
export type { Receipt } from './receipt.ts';
export { type RecordedCall, type RunRecording, readRecording } from './recording.ts';
export {
  type Difference,
  differences,
  firstDifference,
  isCutOff,
  Replay,
  type Replayed,
  tapeFileOf,
  whyNot,
} from './replay.ts';
export { type RetryRun, RunController } from './run-control.ts';
export { loadOf } from './run-gate.ts';
export type { RunFilter, RunState, RunSummary } from './run-index.ts';
export type { RunReport } from './run-report.ts';
export { NodeRuns } from './runs.ts';
export {
  addedCounts,
  asTheyAre,
  newestApprovals,
  newestLines,
  newestReport,
  newestRuns,
} from './runs-of-all.ts';
export { readSchedules, type Schedules, type ScheduleView } from './schedules.ts';
export { membershipOf, nodeOptionsOf } from './settings.ts';
export type { Forecast, ForecastStep, Span } from './simulate.ts';
export type { NodeStatus, SkeinNode } from './skein-node.ts';
export { askStoppedNode } from './stopped-node.ts';
export type { Stores } from './stores.ts';
export { nodeLine } from './way-in.ts';
