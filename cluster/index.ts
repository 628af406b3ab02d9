/** Cluster formation: joining, membership, key ownership and virtual actors. */

export { isTransfer, receiveText, sendText, type Transfer } from './chunked-transfer.ts';
export { hasKeyOf, KeyRecords, keyIdOf, type RotationStage } from './data-key/key-record.ts';
export { FollowedKeys, readKeyRing } from './data-key/key-ring.ts';
export { readRotationProgress } from './data-key/rotation-leader.ts';
export { type Credentials, readCredentials, writeCredentials } from './join/admission-file.ts';
export { type BucketAccess, connectToBucket, connectToExisting } from './join/bucket-connection.ts';
export type { ClusterJson, ClusterState, SharedBucket } from './join/cluster-file.ts';
export {
  CLUSTER_JSON,
  ensureClusterJson,
  isInCluster,
  openClusterState,
  readClusterJson,
  readClusterPlace,
  urlToDial,
  writeClusterJson,
} from './join/cluster-file.ts';
export { openClusterLogs } from './join/cluster-logs.ts';
export { ALL_HEAD, ClusterMembers } from './join/cluster-members.ts';
export {
  claimCluster,
  hasUnrecordedCluster,
  notAMember,
  readClusterRecord,
  secretIdOf,
} from './join/cluster-record.ts';
export { type EmbeddedNatsOptions, startEmbeddedNats } from './join/embedded-nats.ts';
export { Incarnation } from './join/incarnation.ts';
export type { Invitation } from './join/invitation.ts';
export {
  ALL_MEMBERS,
  changeList,
  invite,
  machineName,
  memberListsOf,
  OWN_HEAD,
  OWN_LIST,
  readInvitation,
  ticketOf,
} from './join/invitation.ts';
export type { Applicant, JoinGuard, JoinRefusal, ReadJoinGuard } from './join/join-guard.ts';
export {
  hasJoinSecret,
  type JoinSecretSource,
  type JoinSecrets,
  joinSecretFlagOf,
  newJoinSecret,
  readJoinSecret,
} from './join/join-secret.ts';
export { Admission, admissionKeyOf } from './join/join-secret-documents.ts';
export { type MasterKeySource, useMasterKey } from './join/master-key.ts';
export { MembershipCheck } from './join/membership-check.ts';
export { followReport, type MembershipReport } from './join/membership-report.ts';
export { rewrapKeys } from './join/rewrap-keys.ts';
export { joinWithSecret, unlock, WRONG_SECRET } from './join/secret-join.ts';
export { reserveStorage, type StorageSizes } from './join/storage-settings.ts';
export type { TrustedKeysOptions } from './join/trusted-keys.ts';
export { listTrustedKeys } from './join/trusted-keys.ts';
export {
  fetchList,
  isPublishable,
  MemberLists,
  membersBy,
  readSigned,
  signed,
} from './member-lists.ts';
export { epochOf, Gossip, gossipSubject } from './membership/gossip.ts';
export type { GossipReport } from './membership/gossip-control.ts';
export {
  isGone,
  type MemberFacts,
  type MemberReport,
  type MemberStatus,
} from './membership/member.ts';
export { GOSSIP_HEAP_MIB, GOSSIP_MAIN_URL, Members } from './membership/members.ts';
export type { NodeLabels } from './membership/node-labels.ts';
export type { PeerHealthReport } from './membership/peer-health.ts';
export { PRESENCE_PREFIX, Presence } from './membership/presence.ts';
export { runGossipThread } from './membership/run-gossip-thread.ts';
export { statementSignerOf } from './membership/statement.ts';
export { type ActorNames, NameRegistry } from './names/actor-names.ts';
export type { AuditSink, CarriedRecord } from './partitions/audit-outbox.ts';
export type { Catalog } from './partitions/catalog.ts';
export type { Standing } from './partitions/isolation.ts';
export { LAYOUT_KEY, type Layout, readLayout } from './partitions/layout.ts';
export type { Partition } from './partitions/partition.ts';
export { partitionOf, runIdInPartition } from './partitions/partition-keys.ts';
export { Partitions, type PartitionWork } from './partitions/partitions.ts';
export type { NodeLease } from './partitions/run-lease.ts';
export { LEASE_PREFIX } from './partitions/run-lease.ts';
export type { IndexRow } from './partitions/segments.ts';
export type { KeyWrite } from './partitions/tail.ts';
export { candidatesAmong } from './placement/candidates.ts';
export {
  acceptTerms,
  DEFAULT_TERMS,
  type LeaseTerms,
} from './placement/lease-terms.ts';
export { type Candidate, place, weightUnderLoad } from './placement/rendezvous.ts';
export type { ActorListOptions, ActorQueries } from './virtual-actors/actor-queries.ts';
export { snapshotActorState } from './virtual-actors/actor-record.ts';
export type { TurnObserver, VirtualActorStatistics } from './virtual-actors/actor-statistics.ts';
export type { Census, CensusGroup } from './virtual-actors/census.ts';
export {
  handlerName,
  OTHER_CAUSES,
  TURN_FAILED,
  type TurnFailure,
} from './virtual-actors/failure-log.ts';
export { type FailureNotice, isFailureNotice } from './virtual-actors/failure-notice.ts';
export type { FencingToken } from './virtual-actors/fencing-token.ts';
export type { LocalMailbox } from './virtual-actors/live-actor.ts';
export {
  addReceipt,
  generatedKey,
  type KeyedMessage,
  keyedMessage,
  type MessageReceipt,
  moveReceipts,
  replyToRepeat,
} from './virtual-actors/message-receipts.ts';
export { moveActors } from './virtual-actors/move-actors.ts';
export { RUNS_KIND } from './virtual-actors/outbox.ts';
export { ACTORS_FILE } from './virtual-actors/placement/open-placement.ts';
export { earliest, type Reminder, withoutFired, withReminder } from './virtual-actors/reminders.ts';
export type { TurnListener, TurnReport } from './virtual-actors/turn-report.ts';
export {
  type ApiUse,
  type Exposure,
  formOf,
  INTERNAL_ACCESS,
  PACKAGE_ACCESS,
  readAccess,
  refuseUnexposed,
  type TypeAccess,
} from './virtual-actors/type-access.ts';
export {
  defineVirtualActor,
  type FiredReminder,
  type HandleOf,
  type ReminderTime,
  type VirtualActorDefinition,
  type VirtualContext,
  type VirtualHandle,
  type VirtualHandlers,
} from './virtual-actors/virtual-actor.ts';
export {
  VIRTUAL_TERMS,
  VirtualActors,
  type VirtualActorsOptions,
} from './virtual-actors/virtual-actors.ts';
export {
  formatVirtualAddress,
  KEY_BYTES_MAX,
  parseVirtualAddress,
} from './virtual-actors/virtual-address.ts';
