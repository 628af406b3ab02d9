/**
 * Makes a journal stream continue its copy in the node's log. If the two have diverged, because the
 * node wrote before it could restore, the log comes first: it holds what was acknowledged. Every
 * step can be repeated after a crash.
 */
import {
  AUDIT_STREAM,
  AUDIT_TRIMMED,
  type AuditTrim,
  isTrimmable,
  type Journal,
  type RecordedEvent,
  valueIn,
} from '../../contracts/index.ts';
import { contentOf, type NodeRecords } from './log-cache.ts';
import { kindOf } from './node-streams.ts';

export interface RestoredStream {
  /** The sequence of the log's last event. The journal's stream now agrees with the log up to it. */
  readonly length: number;
  /** How many events the journal lacked. */
  readonly restored: number;
  /** How many local events contradict the log, and are now in the stream `displaced/<name>`. */
  readonly displaced: number;
  /** Whether the log has more events after a gap. They cannot be restored. */
  readonly hasGap: boolean;
}

type Source = Pick<Journal, 'read'>;

const PAGE_EVENTS = 1_000;
/** Well within the journal's limit on pending appends. */
const PENDING_BYTES = 8 * 1024 * 1024;

/** Returns the sequence before a stream's first event. */
async function startOf(source: Source, stream: string): Promise<number> {
  if (!isTrimmable(stream)) return 0;
  const [first] = valueIn(await source.read(stream, { limit: 1 }));
  return first ? first.streamSequence - 1 : 0;
}

/** Ends at a gap, which a log has if records were deleted from the store. */
async function* eventsOf(source: Source, stream: string, after = 0): AsyncGenerator<RecordedEvent> {
  for (let last = after; ;) {
    const range = { afterStreamSequence: last, limit: PAGE_EVENTS };
    const page = valueIn(await source.read(stream, range));
    if (page.length === 0) return;
    for (const event of page) {
      if (event.streamSequence !== ++last) return;
      yield event;
    }
  }
}

interface CopyOptions {
  readonly isWanted?: (event: RecordedEvent) => boolean;
  /** Where the stream starts if it is empty. */
  readonly startAfter?: number;
}

/** Appends events with their original times, and returns their number. */
async function copy(
  journal: Journal,
  stream: string,
  events: AsyncIterable<RecordedEvent>,
  { isWanted = () => true, startAfter = 0 }: CopyOptions,
): Promise<number> {
  const pending: ReturnType<Journal['append']>[] = [];
  const settle = async () => (await Promise.all(pending.splice(0))).map(valueIn);
  let [count, bytes] = [0, 0];
  for await (const event of events) {
    if (!isWanted(event)) continue;
    const { type, body, atMs } = event;
    pending.push(journal.append(stream, [{ type, body }], { atMs, startAfter }));
    count++;
    bytes += JSON.stringify(body).length;
    if (pending.length < PAGE_EVENTS && bytes < PENDING_BYTES) continue;
    await settle();
    bytes = 0;
  }
  await settle();
  return count;
}

/** Copies the events of `from` that an interrupted attempt has not already copied to `to`. */
async function copyOnce(
  journal: Journal,
  from: readonly [stream: string, after: number],
  to: readonly [stream: string, after: number],
): Promise<number> {
  const present = new Set<string>();
  for await (const event of eventsOf(journal, ...to)) present.add(contentOf(event));
  const isNew = (event: RecordedEvent): boolean => !present.has(contentOf(event));
  return copy(journal, to[0], eventsOf(journal, ...from), { isWanted: isNew });
}

/** Finds the log's last sequence, the last that the journal shares, and where the journal departs from the log. */
async function compare(journal: Journal, log: Source, stream: string, logStart: number) {
  const ownStart = await startOf(journal, stream);
  const from = Math.max(ownStart, logStart);
  const local = eventsOf(journal, stream, from);
  let [length, common] = [from, from];
  for await (const event of eventsOf(log, stream, from)) {
    if (common < length++) continue;
    const { value: own } = await local.next();
    if (own && contentOf(own) === contentOf(event)) common++;
  }
  // Without a shared event, nothing shows that the journal's earlier ones precede those of the log.
  const after = common > from ? common : ownStart;
  const rest = valueIn(await journal.read(stream, { afterStreamSequence: after, limit: 1 }));
  return { length, common, divergedAfter: common < length && rest.length > 0 ? after : undefined };
}

/** Accounts for the audit log's missing start. If another node has trimmed it, only that node's log says so. */
async function recordStart(journal: Journal, upTo: number, after: number): Promise<void> {
  for await (const { type, body } of eventsOf(journal, AUDIT_STREAM, after))
    if (type === AUDIT_TRIMMED && (body as AuditTrim).upTo === upTo) return;
  const body: AuditTrim = { from: 1, upTo };
  valueIn(await journal.append(AUDIT_STREAM, [{ type: AUDIT_TRIMMED, body }]));
}

/** @throws SkeinException with a journal error */
export async function restoreStream(
  journal: Journal,
  log: NodeRecords,
  stream: string,
): Promise<RestoredStream> {
  const aside = `displaced/${stream}`;
  const startAfter = await startOf(log, stream);
  const { length, common, divergedAfter } = await compare(journal, log, stream, startAfter);
  const hasDiverged = divergedAfter !== undefined;
  const moved = hasDiverged ? await copyOnce(journal, [stream, divergedAfter], [aside, 0]) : 0;
  if (hasDiverged) valueIn(await journal.forget([stream]));
  const missing = eventsOf(log, stream, hasDiverged ? startAfter : common);
  await copy(journal, stream, missing, { startAfter });
  if (stream === AUDIT_STREAM && startAfter > 0) await recordStart(journal, startAfter, length);
  const isMerged = kindOf(stream) === 'records';
  if (isMerged && valueIn(await journal.read(aside, { limit: 1 })).length > 0) {
    await copyOnce(journal, [aside, 0], [stream, length]);
    valueIn(await journal.forget([aside]));
  }
  const hasGap =
    valueIn(await log.read(stream, { afterStreamSequence: length, limit: 1 })).length > 0;
  return { length, restored: length - common, displaced: isMerged ? 0 : moved, hasGap };
}
