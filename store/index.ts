/**
 * Persistent storage: the journal, the key-value store, shared state, objects and content-addressed
 * values.
 */

export { memoryActorDatabase, openActorTable } from './actors/actor-file.ts';
export { ActorTable } from './actors/actor-table.ts';
export type { DueRow, FieldRange, PartitionRows, Row, RowCursor } from './actors/partition-rows.ts';
export { copyStreams } from './backup/copy-streams.ts';
export { FREEZE_MS, freezeDatabases, thawDatabases } from './backup/frozen-databases.ts';
export { type LastBackup, readLastBackup, writeLastBackup } from './backup/last-backup.ts';
export { isMessageBlock, liveMessageReader } from './backup/live-messages.ts';
export { livePagesOf } from './backup/live-pages.ts';
export { type LoggedPages, readLoggedPages } from './backup/logged-pages.ts';
export type { StreamSource } from './backup/restore-stream.ts';
export { type RestoreStreamsOptions, restoreStreams } from './backup/restore-streams.ts';
export type { StreamMessage } from './backup/stream-messages.ts';
export { StreamReader } from './backup/stream-reader.ts';
export type { StreamLimits } from './budget/divide-storage.ts';
export { applyStorageBudget } from './budget/storage-budget.ts';
export type { BlobStore, Content } from './content/blob-store.ts';
export { partsOf, textOfEvents } from './content/content-parts.ts';
export {
  Contents,
  FRESH_MS,
  hashesIn,
  loadValue,
  readContentText,
  type StoredValue,
  valuesIn,
} from './content/contents.ts';
export { OffloadedValues } from './content/offloaded-blobs.ts';
export {
  type Inspection,
  inspectActors,
  inspectJournal,
  inspectKeyValue,
  inspectState,
  isInUse,
  journalOrigin,
} from './inspect.ts';
export { liftHistoryLimits } from './jetstream/history-limit.ts';
export { type JetStreamProbeResult, probeJetStream } from './jetstream/probe.ts';
export { ReplicaMonitor } from './jetstream/replica-monitor.ts';
export { type Replication, readReplication } from './jetstream/replication-report.ts';
export {
  readStreamExport,
  type StreamExport,
  type StreamExports,
  streamExports,
} from './jetstream/stream-export.ts';
export { DEFAULT_REPLICAS, findStream, isNoStorage } from './jetstream/streams.ts';
export { describeUnsafeServers } from './jetstream/unsafe-servers.ts';
export { WRITE_IN_FLIGHT } from './jetstream/write-errors.ts';
export { BusyFollower } from './journal/busy-follower.ts';
export type { Damage } from './journal/chain-verifier.ts';
export type { JournalReader } from './journal/durable-journal.ts';
export { durableJournal } from './journal/durable-journal.ts';
export { tombstoneText } from './journal/event-codec.ts';
export { acceptAppend } from './journal/event-limits.ts';
export type { EventStore } from './journal/event-store.ts';
export type { ChainHead } from './journal/hash-chain.ts';
export { GENESIS } from './journal/hash-chain.ts';
export { headRecord, parseHeadRecord } from './journal/head-file.ts';
export type { IntegrityResult } from './journal/integrity-check.ts';
export { checkIntegrity } from './journal/integrity-check.ts';
export { resolveDamage, unresolvedDamage, watchJournal } from './journal/journal-health.ts';
export { memoryJournal } from './journal/memory-journal.ts';
export { openSqliteJournal, type SqliteJournal } from './journal/sqlite-journal.ts';
export { openStoppedJournal } from './journal/stopped-journal.ts';
export { changeValue } from './kv/change-value.ts';
export { readKeyValueFile, type StoredKeyValue } from './kv/key-value-file.ts';
export { tenantOfSpace } from './kv/key-value-rules.ts';
export { memoryKeyValue } from './kv/memory-key-value.ts';
export { SharedKeyValue } from './kv/shared-key-value.ts';
export { openSqliteKeyValue, type SqliteKeyValue } from './kv/sqlite-key-value.ts';
export { type JetStreamLogOptions, openJetStreamLog } from './log/jetstream-log.ts';
export { LogObjects } from './log/log-objects.ts';
export { LogStream, type LogTransport, memoryLogStore } from './log/memory-logs.ts';
export { ObjectCollector } from './log/object-collector.ts';
export { readRecords } from './log/read-records.ts';
export { stateLogStore } from './log/state-log.ts';
export { describeLoss, gatedLogs, gatedState, STATE_LOST } from './loss/loss-gate.ts';
export { LossMonitor } from './loss/loss-monitor.ts';
export { readStorageRecord } from './loss/read-storage-record.ts';
export {
  acceptStreams,
  RESTORE_UNFINISHED,
  readLoss,
  recordBackup,
} from './loss/storage-record.ts';
export { MARKS_FILE, MarksFile } from './loss/stream-marks.ts';
export { isDataLost, NOT_LOADED } from './loss/verdict.ts';
export { merkleNode, sha256 } from './merkle.ts';
export { type ArchivedFile, AuditArchive } from './node-log/audit-archive.ts';
export { AuditRetention } from './node-log/audit-retention.ts';
export { streamHead } from './node-log/batches.ts';
export type { NodeRecords } from './node-log/log-cache.ts';
export { NodeLog, type NodeLogParts } from './node-log/node-log.ts';
export { BILL_DAYS } from './node-log/node-streams.ts';
export { openJetStreamObjects } from './objects/jetstream-objects.ts';
export { blobStoreObjects, memoryObjects, type Objects } from './objects/objects.ts';
export { type ReencryptionProgress, reencryptStreams } from './rotation/reencrypt-streams.ts';
export { Compactor } from './sqlite/compactor.ts';
export { copyDatabase, headOfSnapshot } from './sqlite/copy-database.ts';
export { setEarlierLayout, syncFolder, writeFileDurably } from './sqlite/database-file.ts';
export { unavailable } from './sqlite/errors.ts';
export { failedDatabaseIn } from './sqlite/failed-databases.ts';
export { tryLock } from './sqlite/file-lock.ts';
export { limitClause } from './sqlite/limit.ts';
export { writerOf } from './sqlite/open-databases.ts';
export { rewriteDatabases } from './sqlite/rewrite-databases.ts';
export { openView } from './sqlite/view-file.ts';
export { type JetStreamStateOptions, openJetStreamState } from './state/jetstream-state.ts';
export { memoryState } from './state/memory-state.ts';
export { type DataKeys, keyNumberOf, SealedValues } from './state/sealed-values.ts';
export { openSqliteState } from './state/sqlite-state.ts';
export type { BucketWrite } from './state/state-bucket.ts';
export { changeOf, StateBucket } from './state/state-bucket.ts';
