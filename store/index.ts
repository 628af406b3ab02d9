/** What outlives a process: journal, key-value, shared state, values by their hash, memories, books. */

export type { Damage } from './chain-verifier.ts';
export type { BlobStore, Content } from './content/blob-store.ts';
export {
  Contents,
  FRESH_MS,
  hashesIn,
  loadValue,
  partsOf,
  type StoredValue,
  textIn,
  valuesIn,
} from './content/contents.ts';
export { MovedValues } from './content/moved-values.ts';
export { copyDatabase } from './copy-database.ts';
export { syncFolder, writeFileDurably } from './database-file.ts';
export type { JournalReading } from './durable-journal.ts';
export { durableJournal } from './durable-journal.ts';
export { forgottenText } from './event-codec.ts';
export type { EventStore } from './event-store.ts';
export { tryLock } from './file-lock.ts';
export type { ChainHead } from './hash-chain.ts';
export { GENESIS } from './hash-chain.ts';
export { headRecord, parseHeadRecord } from './head-file.ts';
export {
  type Inspection,
  inspectJournal,
  inspectKeyValue,
  inspectState,
  isInUse,
  journalOrigin,
} from './inspect.ts';
export { openJetStreamObjects } from './jetstream-objects.ts';
export { type JetStreamProbed, probeJetStream } from './jetstream-probe.ts';
export { type JetStreamStateOptions, openJetStreamState } from './jetstream-state.ts';
export { damageIn, settleDamage, watchJournal } from './journal-health.ts';
export type { Judgement } from './judgement.ts';
export { judge } from './judgement.ts';
export { readKeyValueFile, type StoredKeyValue } from './key-value-file.ts';
export { memoryJournal } from './memory-journal.ts';
export { memoryKeyValue } from './memory-key-value.ts';
export { memoryState } from './memory-state.ts';
export { memoryObjects, type Objects, objectsIn } from './objects.ts';
export { SealedValues } from './sealed-values.ts';
export { SharedKeyValue } from './shared-key-value.ts';
export { unavailable } from './sqlite-errors.ts';
export { openSqliteJournal, type SqliteJournal } from './sqlite-journal.ts';
export { openSqliteKeyValue, type SqliteKeyValue } from './sqlite-key-value.ts';
export { openSqliteState } from './sqlite-state.ts';
export type { BucketWrite } from './state-bucket.ts';
export { changeOf, StateBucket } from './state-bucket.ts';
export { openStoppedJournal } from './stopped-journal.ts';
export {
  readStreamExport,
  type StreamExport,
  type StreamExports,
  streamExports,
} from './stream-export.ts';
export { openView } from './view-file.ts';
