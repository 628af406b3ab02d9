/**
 * Deletes the expired records of a node's logs. Any node can do that, because a batch stays valid
 * wherever it is copied. Every step can be repeated after a crash.
 */
import {
  type LogRecord,
  type LogStore,
  type RecordedEvent,
  valueIn,
} from '../../contracts/index.ts';
import type { NodeKey } from '../../transport/index.ts';
import { LogObjects } from '../log/log-objects.ts';
import { appendBatch, type Batch, logOf, objectIn, readBatch, signBatch } from './batches.ts';
import { closedAtMs, SECTIONS, type Section, sectionOf } from './node-streams.ts';

export interface TrimOptions {
  readonly store: LogStore;
  /** The key of the node that trims. */
  readonly key: NodeKey;
  /** The node whose logs are trimmed. */
  readonly node: string;
  /** Events expire if their retention period started before this time. */
  readonly beforeMs: number;
  /** Keeps the audit records from this sequence on, whatever their age. */
  readonly keptFrom?: number;
  /** Receives audit records before they are deleted, and rejects to keep them. */
  readonly onExpired?: (events: readonly RecordedEvent[]) => Promise<void>;
}

interface Expired {
  readonly record: LogRecord;
  readonly batch: Batch | undefined;
}

/** The compressed size of the records that one trim deletes, which bounds the memory. */
const BYTES_AT_ONCE = 2 * 1024 * 1024;

/** @throws SkeinException with an error of the store, or what `onExpired` throws */
export async function trimLogs(options: TrimOptions): Promise<void> {
  for (const section of SECTIONS) while (await trimSome(options, section));
}

/** Returns whether more records may have expired. */
async function trimSome(options: TrimOptions, section: Section): Promise<boolean> {
  const { store, node, onExpired } = options;
  const expired: Expired[] = [];
  let [bytes, isMore] = [0, false];
  for await (const { record, batch } of expiredIn(options, section)) {
    try {
      if (batch && section === 'node') await moveLasting(options, batch);
    } catch (thrown) {
      // A full store has room for the copy once the records before it are gone.
      if (expired.length === 0) throw thrown;
      isMore = true;
      break;
    }
    expired.push({ record, batch });
    bytes += batch?.signed.byteLength ?? record.bytes?.byteLength ?? 0;
    isMore = bytes >= BYTES_AT_ONCE;
    if (isMore) break;
  }
  const last = expired.at(-1)?.record;
  if (!last) return false;
  if (section === 'node')
    await onExpired?.(expired.flatMap(({ batch }) => eventsIn(batch, 'node')));
  valueIn(await store.trim(logOf(node, section), last.sequence + 1));
  // Members may trim these logs, but not delete single records.
  const objects = new LogObjects({ ...store, remove: (log, at) => store.trim(log, at + 1) });
  for (const object of expired.flatMap(({ record }) => objectIn(record) ?? []))
    valueIn(await objects.remove(object));
  return isMore;
}

const eventsIn = (batch: Batch | undefined, section: Section): readonly RecordedEvent[] =>
  batch?.events.filter(({ stream }) => sectionOf(stream) === section) ?? [];

async function* expiredIn(options: TrimOptions, section: Section): AsyncGenerator<Expired> {
  const { store, key, node, beforeMs, keptFrom = Infinity } = options;
  const log = logOf(node, section);
  const isKept = (event: RecordedEvent): boolean =>
    closedAtMs(event) >= beforeMs || (section === 'node' && event.streamSequence >= keptFrom);
  // A running node appends after its last record.
  const isWritten = node === key.id && section === 'node';
  const end = (valueIn(await store.last(log))?.sequence ?? 0) - (isWritten ? 1 : 0);
  for (let after = 0; after < end;) {
    const record = valueIn(await store.next(log, after));
    if (!record || record.sequence > end) return;
    const batch = valueIn(await readBatch(store, node, record));
    if (eventsIn(batch, section).some(isKept)) return;
    yield { record, batch };
    after = record.sequence;
  }
}

/** Copies a batch's other events to their sections. Only the node itself can split its batch. */
async function moveLasting({ store, key, node }: TrimOptions, batch: Batch): Promise<void> {
  for (const section of SECTIONS) {
    const events = eventsIn(batch, section);
    if (section === 'node' || events.length === 0) continue;
    const signed = node === key.id ? signBatch(key, { ...batch, events }) : batch.signed;
    const log = logOf(node, section);
    const last = valueIn(await store.last(log));
    valueIn(await appendBatch(store, log, signed, last?.sequence ?? 0));
  }
}
