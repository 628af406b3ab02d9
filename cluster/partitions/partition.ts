/**
 * One partition while this node owns it: a durable map from keys to a summary and a list of items.
 * Writes are batched into the log. Snapshots fold them into segments, after which the log is trimmed.
 * An instance lasts for one period of ownership.
 */
import {
  type ClusterLogs,
  failure,
  type Log,
  type MeterBatch,
  type MeterEntry,
  type Ports,
  type Result,
  recordBytesOf,
  sleep,
  success,
} from '../../contracts/index.ts';
import { LogObjects } from '../../store/index.ts';
import {
  type AuditMembers,
  AuditOutbox,
  type AuditSink,
  type CarriedRecord,
} from './audit-outbox.ts';
import type { Catalog } from './catalog.ts';
import { LogMeter } from './log-meter.ts';
import { Orphans } from './orphans.ts';
import { PartitionLog } from './partition-log.ts';
import { type IndexRow, objectsOf, SEGMENT_BYTES, Segments } from './segments.ts';
import { EMPTY_MANIFEST, type Manifest, type Snapshot, writeSnapshot } from './snapshot.ts';
import { decodeWrite, type KeyWrite, type StoredWrite, type TailEntry } from './tail.ts';
import { membersOf, WriteQueue } from './write-queue.ts';

export interface PartitionParts {
  readonly node: string;
  readonly logs: ClusterLogs;
  readonly catalog: Catalog;
  readonly ports: Ports;
  readonly log: Log;
  readonly audit: AuditSink;
  /** The length of the log, in bytes, at which a snapshot is taken. It bounds the time of a takeover. */
  readonly snapshotBytes?: number | undefined;
  /** Called once if another node has claimed the partition, or the store has lost some of its data. */
  readonly onFenced: () => void;
  /** Called when acknowledged data turns out to be missing from the cluster's storage. */
  readonly onDataLoss: (what: string) => void;
}

interface RecordBody extends AuditMembers {
  readonly writes: readonly StoredWrite[];
  readonly snapshot: Manifest;
  readonly usage: readonly MeterEntry[];
}

/** What one record, and one deletion, add to the length of the log beyond their bytes. */
const RECORD_COST = 1_024;
const DELETE_COST = 4_096;
/**
 * A snapshot is taken at least this often. That frees the space of deleted keys, and moves the start
 * of the stream forward, without which JetStream has to track every trimmed record.
 */
const SNAPSHOT_EVERY_MS = 600_000;
/** A key that was written this recently is likely to change again. */
const RECENT_MS = 2_000;
const SNAPSHOT_RETRY_MS = 5_000;
/** The number of segment indexes that are fetched together. */
const LOAD_AT_ONCE = 32;
/** A stream leader that has just been elected can miss an object for a moment. */
const MISSING_TRIES = 3;
const MISSING_RETRY_MS = 500;
/** A manifest lists one unused object per this many bytes of a record. The others are deleted from memory alone. */
const BYTES_PER_LISTED_OBJECT = 256;
const SUSPECTS_MAX = 4_000;

/** A partition that this node owns. */
export class Partition {
  readonly number: number;
  /** Stores data that is too large for an item. */
  readonly objects: LogObjects;
  readonly #parts: PartitionParts;
  readonly #log: PartitionLog;
  readonly #segments: Segments;
  /** Tells the partition's objects from those of others. */
  readonly #prefix: string;
  readonly #orphans: Orphans;
  readonly #meter: LogMeter;
  readonly #outbox: AuditOutbox;
  /** The log has records that the snapshot includes, but that the ledger or the audit log may lack. */
  #isTrimDue = false;
  /** The key of each object that no write in the log refers to yet. */
  readonly #uploads = new Map<string, string>();
  readonly #tail = new Map<string, TailEntry>();
  #manifest: Manifest = EMPTY_MANIFEST;
  /** The sequence of the last record whose writes are in the tail. */
  #applied = 0;
  #tailCost = 0;
  #largestBytes = 0;
  #writtenAtMs = 0;
  #snapshotAtMs = 0;
  #notBeforeMs = 0;
  readonly #queue = new WriteQueue();
  #flushing: Promise<void> | undefined;
  #snapshotting: Promise<void> | undefined;
  #isOpen = true;
  /** How often the store may have lost writes, and that count when the segments were last checked. */
  #doubts = 0;
  #checkedDoubts = 0;
  /** The log may hold deleted keys until it is trimmed up to the first of these sequences. */
  #deletedUpTo = 0;
  #trimmedUpTo = 0;

  constructor(number: number, parts: PartitionParts) {
    this.number = number;
    this.#parts = parts;
    this.objects = new LogObjects(parts.logs.data);
    this.#log = new PartitionLog(parts.logs.partitions, number, parts.ports);
    this.#segments = new Segments(this.objects, parts.ports.random);
    this.#meter = new LogMeter(parts.log);
    this.#outbox = new AuditOutbox({
      sink: parts.audit,
      timers: parts.ports.timers,
      recordProgress: () => {
        this.#flushing ??= this.#flush();
      },
    });
    this.#prefix = `p${number}.`;
    this.#orphans = new Orphans({
      data: parts.logs.data,
      clock: parts.ports.clock,
      prefixes: [...objectsOf(this.#prefix), `value.${this.#prefix}`],
      inUse: () => this.#objectsInUse(),
      isOwner: async () => (await this.verify()) && this.#isOpen,
    });
  }

  /** False once the partition has been given up or taken over. */
  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** The size limit of one item. Larger data belongs in an object. */
  get itemBytes(): number {
    return this.#recordBytes / 2;
  }

  get #recordBytes(): number {
    return recordBytesOf(this.#parts.logs.partitions);
  }

  /** Why writes are waiting, if the log does not accept them at the moment. */
  get problem(): string | undefined {
    return this.#log.problem;
  }

  /** Claims the partition and brings the catalog up to date. Fails with PARTITION_MOVED or STATE_UNAVAILABLE. */
  async load(): Promise<Result<void>> {
    const { node, ports, onDataLoss } = this.#parts;
    const records = await this.#log.claim<RecordBody>(node);
    if (!records.ok) return records;
    // A power failure can keep a trim and lose the snapshot before it, which leaves no trace in the log.
    if (records.value.length === 0 && this.#parts.catalog.hasKeys(this.number))
      onDataLoss(`the log of partition ${this.number}`);
    this.#manifest =
      records.value.findLast(({ body }) => body.snapshot)?.body.snapshot ?? EMPTY_MANIFEST;
    const listed = this.#manifest.segments.length;
    const loaded = await this.#loadSegments();
    if (!loaded.ok) return loaded;
    let hasLost = this.#manifest.segments.length < listed;
    let previous = this.#manifest.upTo;
    this.#meter.position = this.#manifest.metered ?? 0;
    for (const { sequence, bytes, body } of records.value) {
      this.#meter.add(sequence, body.usage);
      if (sequence <= this.#manifest.upTo) continue;
      if (body.after !== previous) {
        hasLost = true;
        onDataLoss(`a record before sequence ${sequence} of partition ${this.number}`);
      }
      previous = sequence;
      this.#apply((body.writes ?? []).map(decodeWrite), bytes);
    }
    this.#outbox.inherit(records.value);
    this.#applied = this.#log.sequence;
    if (records.value.length > 0) this.#deletedUpTo = this.#applied;
    if (hasLost) {
      const suspects = new Set([...(this.#manifest.suspects ?? []), ...this.#tail.keys()]);
      this.#manifest = { ...this.#manifest, suspects: [...suspects].slice(-SUSPECTS_MAX) };
    }
    // The offset spreads the periodic snapshots of a node's partitions over time.
    this.#snapshotAtMs =
      ports.clock.monotonicMs() + SNAPSHOT_EVERY_MS * (0.5 + ports.random.next() / 2);
    return success(undefined);
  }

  /**
   * Appends a write to the log, and calls `done` once the log and the catalog have it. Writes keep
   * their order, and wait while the log is unavailable. Fails only with PARTITION_MOVED, in which case
   * the next owner may or may not have the write.
   */
  write(write: KeyWrite, done: (result: Result<void>) => void): void {
    if (!this.#isOpen) return done(this.moved());
    this.#queue.add(write, done);
    this.#flushing ??= this.#flush();
  }

  /** Makes an audit record durable no later than the next write, and then delivers it to the audit log. */
  carry(record: CarriedRecord): void {
    this.#queue.addAudit(record);
  }

  /** Returns a name for an object that a write of `key` is going to list. The key must have no dots. */
  newObjectName(key: string): string {
    const name = this.#segments.newName(`value.${this.#prefix}${key}.`);
    this.#uploads.set(name, key);
    return name;
  }

  /** Returns a key's items, or undefined if it has none. Fails with PARTITION_MOVED or STATE_UNAVAILABLE. */
  async read(key: string): Promise<Result<readonly string[] | undefined>> {
    while (this.#isOpen) {
      const { segment, writes } = this.#entryOf(key);
      const deletedAt = writes.findLastIndex(({ summary }) => summary === null);
      const newer = writes.slice(deletedAt + 1).flatMap(({ item }) => item ?? []);
      if (segment === undefined || deletedAt >= 0)
        return success(newer.length > 0 ? newer : undefined);
      const older = await this.#readSegment(segment, () => this.#segments.readItems(segment, key));
      if (!older.ok) return older;
      if (older.value) return success([...older.value, ...newer]);
      // Otherwise a snapshot has replaced the segment meanwhile.
      if (this.#isOpen && this.#manifest.segments.includes(segment)) return success(undefined);
    }
    return this.moved();
  }

  /** Returns whether a key may lack items that its summary counts, because the store has lost data. */
  isSuspect(key: string): boolean {
    return this.#manifest.suspects?.includes(key) === true;
  }

  /** Notes that the store may have lost acknowledged writes. No snapshot is taken until `verify` succeeds. */
  distrust(): void {
    this.#doubts++;
    this.#log.distrust();
  }

  /**
   * Checks that no other node has claimed the partition and, after `distrust`, that its latest
   * segments exist. The partition closes if not. Returns false if that is unknown.
   */
  async verify(): Promise<boolean> {
    const doubts = this.#doubts;
    if (!(await this.#verifyLog())) return false;
    if (this.#checkedDoubts !== doubts && this.#isOpen) {
      const missing = await this.#missingSegments();
      if (!missing.ok) return false;
      if (missing.value.some((each) => this.#manifest.segments.includes(each))) this.#fence();
      this.#checkedDoubts = doubts;
    }
    return this.#doubts === doubts;
  }

  /** Takes a snapshot if the log is long enough or the last snapshot is old. */
  snapshotIfDue(): void {
    const { snapshotBytes = SEGMENT_BYTES, ports } = this.#parts;
    const nowMs = ports.clock.monotonicMs();
    // A very long history is rewritten only after the log has grown by a part of its size.
    const limit = Math.max(snapshotBytes, this.#largestBytes / 2);
    // Keys that are still changing would have to be written again, so a pause is worth waiting for.
    const isLong = this.#tailCost >= (nowMs - this.#writtenAtMs < RECENT_MS ? 2 * limit : limit);
    if (this.#checkedDoubts !== this.#doubts) return;
    if (nowMs >= this.#notBeforeMs && (isLong || nowMs >= this.#snapshotAtMs)) void this.snapshot();
  }

  /** Makes the next periodic snapshot due within a time, if it is not already. */
  snapshotWithin(delayMs: number): void {
    this.#snapshotAtMs = Math.min(
      this.#snapshotAtMs,
      this.#parts.ports.clock.monotonicMs() + delayMs,
    );
  }

  /** Takes a snapshot, or joins the one in progress. A failure is logged, and retried later. */
  snapshot(): Promise<void> {
    this.#snapshotting ??= this.#takeSnapshot().finally(() => {
      this.#snapshotting = undefined;
    });
    return this.#snapshotting;
  }

  /** Removes the deleted keys from the store now. Returns false if that must be tried again. */
  async purge(): Promise<boolean> {
    const upTo = this.#deletedUpTo;
    const isPurged = (): boolean =>
      this.#trimmedUpTo >= upTo && this.#manifest.garbage.length === 0;
    await this.#snapshotting;
    if (!isPurged() && this.#isOpen && this.#checkedDoubts === this.#doubts) await this.snapshot();
    return isPurged();
  }

  /** Returns the usage that the ledger may lack. The log keeps its records until they are confirmed. */
  meterBatch(): MeterBatch {
    const pending = this.#meter.pending();
    const confirm = async (): Promise<void> => {
      pending.confirm();
      if (this.#isTrimDue && (await this.verify()) && this.#isOpen) await this.#trim();
    };
    return { source: `runs ${this.number}`, entries: pending.entries, confirm };
  }

  /** Settles when all queued writes have been answered and no snapshot is in progress. */
  async settled(): Promise<void> {
    while (this.#flushing || this.#snapshotting) await (this.#flushing ?? this.#snapshotting);
  }

  /** Stops using the partition. Writes that are still queued fail. */
  close(): void {
    this.#isOpen = false;
    this.#log.close();
    this.#outbox.close();
  }

  /** Returns the failure of an operation that needs this partition after it has closed. */
  moved(): Result<never> {
    return failure('PARTITION_MOVED', { partition: this.number });
  }

  async #verifyLog(): Promise<boolean> {
    const current = await this.#log.isCurrent();
    if (current.ok && !current.value) this.#fence();
    return current.ok;
  }

  /** A store loses its latest writes, and the manifest lists the segments in the order of their writing. */
  async #missingSegments(): Promise<Result<readonly string[]>> {
    const missing: string[] = [];
    for (const segment of this.#manifest.segments.toReversed()) {
      const found = await this.#segments.has(segment);
      if (!found.ok) return found;
      if (found.value) break;
      missing.push(segment);
    }
    return success(missing);
  }

  #fence(): void {
    if (!this.#isOpen) return;
    this.close();
    this.#parts.onFenced();
  }

  #entryOf(key: string): TailEntry {
    return this.#tail.get(key) ?? { segment: this.#parts.catalog.segmentOf(key), writes: [] };
  }

  #apply(writes: readonly KeyWrite[], bytes: number): void {
    this.#tailCost += bytes + RECORD_COST;
    this.#writtenAtMs = this.#parts.ports.clock.monotonicMs();
    for (const write of writes) {
      const entry = this.#entryOf(write.key);
      entry.writes.push(write);
      entry.writtenAtMs = this.#writtenAtMs;
      this.#tail.set(write.key, entry);
      this.#parts.catalog.put(this.number, write.key, write.summary, entry.segment);
      for (const name of write.objects ?? []) this.#uploads.delete(name);
      if (write.summary === null) this.#tailCost += DELETE_COST;
    }
  }

  async #flush(): Promise<void> {
    do {
      // Writes of the same event loop iteration, and those that arrive during an append, share a record.
      await new Promise<void>((go) => this.#parts.ports.timers.immediate(go));
      const next = this.#queue.take(this.#recordBytes);
      const { writes: batch, bytes } = next;
      const usage = batch.flatMap(({ write }) =>
        write.usage ? [this.#meter.entryOf(write.usage)] : [],
      );
      const appended = await this.#log.append(membersOf(next, usage, this.#outbox.takeProgress()));
      if (!appended.ok) this.#fence();
      else if (this.#isOpen) {
        this.#apply(
          batch.map(({ write }) => write),
          bytes,
        );
        this.#applied = appended.value;
        this.#meter.add(appended.value, usage);
        this.#outbox.add(
          appended.value,
          next.audit.map(({ record }) => record),
        );
        if (batch.some(({ write }) => write.summary === null)) this.#deletedUpTo = appended.value;
      }
      for (const { done } of batch) done(appended.ok ? success(undefined) : appended);
      if (this.#isOpen) this.snapshotIfDue();
    } while (!this.#queue.isEmpty);
    this.#flushing = undefined;
  }

  async #loadSegments(): Promise<Result<void>> {
    const { catalog } = this.#parts;
    // The catalog may have the keys of a segment that the store has lost.
    const missing = await this.#missingSegments();
    if (!missing.ok) return missing;
    if (!this.#isOpen) return this.moved();
    const stored = this.#manifest.segments.filter((segment) => !missing.value.includes(segment));
    const intact = catalog.retain(this.number, stored);
    const lacking = this.#manifest.segments.filter((segment) => !intact.has(segment));
    for (let at = 0; at < lacking.length; at += LOAD_AT_ONCE) {
      const indexes = new Map<string, readonly IndexRow[]>();
      const reads = lacking.slice(at, at + LOAD_AT_ONCE).map(async (segment) => {
        const rows = await this.#readSegment(segment, () => this.#segments.readIndex(segment));
        if (rows.ok && rows.value) indexes.set(segment, rows.value);
        else if (rows.ok) this.#forgetSegment(segment);
        return rows;
      });
      const failed = (await Promise.all(reads)).find((rows) => !rows.ok);
      if (failed) return failed;
      if (!this.#isOpen) return this.moved();
      catalog.addSegments(this.number, indexes);
    }
    return success(undefined);
  }

  /** Leaves a lost segment out of the next snapshot, so that its loss is reported only until then. */
  #forgetSegment(lost: string): void {
    const { segments, small } = this.#manifest;
    const left = segments.filter((segment) => segment !== lost);
    this.#manifest = {
      ...this.#manifest,
      segments: left,
      small: small === lost ? undefined : small,
    };
  }

  /** Reads from a segment, and reports a data loss if it stays missing while the manifest lists it. */
  async #readSegment<T>(
    segment: string,
    read: () => Promise<Result<T | undefined>>,
  ): Promise<Result<T | undefined>> {
    for (let tries = 1; ; tries++) {
      const found = await read();
      if (!found.ok || found.value !== undefined) return found;
      // A later owner deletes the segments that it has replaced.
      const isVerified = await this.#verifyLog();
      if (!this.#isOpen || !isVerified) return this.moved();
      if (!this.#manifest.segments.includes(segment)) return found;
      if (tries < MISSING_TRIES) await sleep(this.#parts.ports.timers, MISSING_RETRY_MS);
      else {
        this.#parts.onDataLoss(`segment ${segment} of partition ${this.number}`);
        return found;
      }
    }
  }

  async #takeSnapshot(): Promise<void> {
    const { ports, log } = this.#parts;
    const tail = new Map<string, TailEntry>();
    for (const [key, { segment, writes }] of this.#tail)
      tail.set(key, { segment, writes: [...writes] });
    const cost = this.#tailCost;
    const recentSinceMs = ports.clock.monotonicMs() - RECENT_MS;
    const doubts = this.#checkedDoubts;
    const written: string[] = [];
    const unused: string[] = [];
    const snapshot = await writeSnapshot({
      before: this.#manifest,
      tail,
      upTo: this.#applied,
      isRecent: (key) => (this.#tail.get(key)?.writtenAtMs ?? -Infinity) > recentSinceMs,
      segments: this.#segments,
      prefix: this.#prefix,
      read: (segment) => this.#readSegment(segment, () => this.#segments.readEntries(segment)),
      onSegment: (segment) => written.push(segment),
      onUnused: (object) => unused.push(object),
    });
    if (!snapshot.ok)
      log.debug('snapshot failed', { partition: this.number, error: snapshot.error });
    // While in doubt, the log may have lost a deletion, so the objects of deleted keys stay.
    if (!this.#isOpen || this.#doubts !== doubts) return this.#discard(written);
    if (!snapshot.ok) return this.#discard(written, unused);
    const { manifest } = snapshot.value;
    const committed = await this.#commit(manifest);
    if (!committed.ok || !this.#isOpen) return this.#fence();
    // The new segments may have been lost while the commit waited. The previous snapshot is still whole.
    if (this.#doubts !== doubts)
      return (await this.#commit(this.#manifest)).ok ? this.#discard(written) : this.#fence();
    this.#adopt(snapshot.value, tail);
    this.#applied = Math.max(this.#applied, committed.value);
    this.#tailCost -= cost;
    this.#snapshotAtMs = ports.clock.monotonicMs() + SNAPSHOT_EVERY_MS;
    await this.#trim();
    await this.#collectGarbage();
    await this.#orphans.collect();
  }

  /** If this fails, the next snapshot trims these records too. */
  async #trim(): Promise<void> {
    const delivered = Math.min(this.#meter.confirmedUpTo, this.#outbox.deliveredUpTo);
    const upTo = Math.min(this.#manifest.upTo, delivered);
    this.#isTrimDue = upTo < this.#manifest.upTo;
    if ((await this.#log.trim(upTo)).ok) this.#trimmedUpTo = Math.max(this.#trimmedUpTo, upTo);
  }

  /** An object is named after its segment or its key. No segment may be in the making. */
  #objectsInUse(): (id: string) => boolean {
    const segments = new Set(this.#manifest.segments);
    const keys = new Set([...this.#tail.keys(), ...this.#uploads.values()]);
    return (id) =>
      segments.has(this.#prefix + id) ||
      keys.has(id) ||
      this.#parts.catalog.segmentOf(id) !== undefined;
  }

  #commit(manifest: Manifest): Promise<Result<number>> {
    const garbage = manifest.garbage.slice(0, this.#recordBytes / BYTES_PER_LISTED_OBJECT);
    const listed = { ...manifest, garbage, metered: this.#meter.position };
    return this.#log.append(`"snapshot":${JSON.stringify(listed)}`);
  }

  /** Deletes the segments of a snapshot that is not used, and the `unused` objects. */
  #discard(segments: readonly string[], unused: readonly string[] = []): Promise<void> {
    this.#notBeforeMs = this.#parts.ports.clock.monotonicMs() + SNAPSHOT_RETRY_MS;
    const garbage = [...this.#manifest.garbage, ...segments.flatMap(objectsOf), ...unused];
    this.#manifest = { ...this.#manifest, garbage };
    return this.#collectGarbage();
  }

  /** Switches to a committed snapshot. Writes that arrived while it was taken stay in the tail. */
  #adopt(
    { manifest, removed, added, largestBytes }: Snapshot,
    included: ReadonlyMap<string, TailEntry>,
  ): void {
    for (const [key, { writes }] of included) {
      const entry = this.#tail.get(key);
      entry?.writes.splice(0, writes.length);
      if (entry?.writes.length === 0) this.#tail.delete(key);
      else if (entry) entry.segment = undefined;
    }
    const placed = added.map(({ segment, keys }) => {
      const changed = keys.flatMap((key) => this.#tail.get(key) ?? []);
      for (const entry of changed) entry.segment = segment;
      return { segment, keys, isIntact: changed.length === 0 };
    });
    this.#manifest = manifest;
    this.#largestBytes = largestBytes;
    this.#parts.catalog.replaceSegments(this.number, removed, placed);
  }

  async #collectGarbage(): Promise<void> {
    const { garbage } = this.#manifest;
    let count = 0;
    for (const name of garbage) {
      if (!(await this.objects.remove(name)).ok) break;
      count++;
    }
    this.#manifest = { ...this.#manifest, garbage: garbage.slice(count) };
  }
}
