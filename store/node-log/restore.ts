/**
 * Makes a journal stream continue its copy in the node's log. If the two have diverged, because the
 * node wrote before it could restore, the log comes first: it holds what was acknowledged. Every
 * step can be repeated after a crash.
 */
import { type Journal, type RecordedEvent, valueIn } from '../../contracts/index.ts';
import { contentOf, type NodeRecords } from './log-cache.ts';
import { kindOf } from './node-streams.ts';

export interface RestoredStream {
  /** How many events the log has. The journal's stream now starts with them. */
  readonly length: number;
  /** How many of those the journal lacked. */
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

/** Ends at a gap, which a log has if records were deleted from the store. */
async function* eventsOf(source: Source, stream: string, after = 0): AsyncGenerator<RecordedEvent> {
  for (let last = after; ; ) {
    const range = { afterStreamSequence: last, limit: PAGE_EVENTS };
    const page = valueIn(await source.read(stream, range));
    if (page.length === 0) return;
    for (const event of page) {
      if (event.streamSequence !== ++last) return;
      yield event;
    }
  }
}

/** Appends events with their original times, and returns their number. */
async function copy(
  journal: Journal,
  stream: string,
  events: AsyncIterable<RecordedEvent>,
  isWanted: (event: RecordedEvent) => boolean = () => true,
): Promise<number> {
  const pending: ReturnType<Journal['append']>[] = [];
  const settle = async () => (await Promise.all(pending.splice(0))).map(valueIn);
  let [count, bytes] = [0, 0];
  for await (const event of events) {
    if (!isWanted(event)) continue;
    const { type, body, atMs } = event;
    pending.push(journal.append(stream, [{ type, body }], { atMs }));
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
  return copy(journal, to[0], eventsOf(journal, ...from), isNew);
}

/** @throws SkeinException with a journal error */
export async function restoreStream(
  journal: Journal,
  log: NodeRecords,
  stream: string,
): Promise<RestoredStream> {
  const aside = `displaced/${stream}`;
  const local = eventsOf(journal, stream);
  let [length, common, hasDiverged] = [0, 0, false];
  for await (const event of eventsOf(log, stream)) {
    if (common < length++) continue;
    const { value: own } = await local.next();
    if (own && contentOf(own) === contentOf(event)) common++;
    else hasDiverged = own !== undefined;
  }
  const moved = hasDiverged ? await copyOnce(journal, [stream, common], [aside, 0]) : 0;
  if (hasDiverged) valueIn(await journal.forget([stream]));
  await copy(journal, stream, eventsOf(log, stream, hasDiverged ? 0 : common));
  const isMerged = kindOf(stream) === 'records';
  if (isMerged && valueIn(await journal.read(aside, { limit: 1 })).length > 0) {
    await copyOnce(journal, [aside, 0], [stream, length]);
    valueIn(await journal.forget([aside]));
  }
  const hasGap =
    valueIn(await log.read(stream, { afterStreamSequence: length, limit: 1 })).length > 0;
  return { length, restored: length - common, displaced: isMerged ? 0 : moved, hasGap };
}
