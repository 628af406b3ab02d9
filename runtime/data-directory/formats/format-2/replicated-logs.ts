/**
 * Reads the replicated run histories of format 2 from the RUNS bucket.
 *
 *     log.<home>.<slot>.<position>   an entry of one run's log; later runs reused the slots of finished ones
 *     home.<node>                    marks a node that has run in the cluster
 *     package.<hash>.<part>          a skill package that runs reference
 */
import { createHash } from 'node:crypto';
import {
  canonicalJson,
  failure,
  type JournalEvent,
  type Json,
  type NodeId,
  type Result,
  type RunId,
  type SharedState,
  success,
} from '../../../../contracts/index.ts';

/** A frame, or a part of one. */
interface Entry {
  readonly run: RunId;
  /** Tells this log from others that have used the slot. */
  readonly log: string;
  /** The log's sequence number on its home node. */
  readonly number: number;
  readonly part: number;
  readonly by: NodeId;
  /** A part of the JSON text of a `Frame`. */
  readonly text: string;
  /** The text continues in the next entry. */
  readonly isCut: boolean;
  /** Set only if the frame changes whether the run has finished. */
  readonly isOver?: boolean;
  /** The digest of all events so far. Set on the last part of a frame. */
  readonly digest?: string;
}

/** A batch of a run's events, with the values that they reference. */
export interface Frame {
  readonly events: readonly JournalEvent[];
  readonly values: readonly Json[];
}

/** A summary of one run's log. */
export interface ReplicatedLog {
  readonly run: RunId;
  readonly log: string;
  /** The keys of its entries without the position. */
  readonly prefix: string;
  readonly length: number;
  /** The node that wrote the last entry. */
  readonly by: NodeId;
  readonly isOver: boolean;
  readonly digest: string;
  readonly number: number;
  readonly revision: number;
}

type SeenEntry = Omit<Entry, 'text'> & { readonly revision: number };

/** Extends a digest by one event. Logs carry no effect logs, and each node set its own timestamps. */
export function digestWith(digest: string, { type, body }: JournalEvent): string {
  const { tape: _, ...replicated } = Object(body) as { readonly tape?: Json };
  const event = canonicalJson({ type, ...replicated, atMs: 0 });
  return createHash('sha256').update(digest).update(event).digest('base64url').slice(0, 22);
}

/** Returns the latest log of each run. Fails with STATE_UNAVAILABLE. */
export async function readLogs(
  state: SharedState,
  progress: (detail: string) => void,
): Promise<Result<ReadonlyMap<RunId, ReplicatedLog>>> {
  const entries = await readEntries(state, progress);
  if (!entries.ok) return entries;
  const logs = [...entries.value.keys()]
    .filter((key) => key.endsWith('.0'))
    .map((key) => summarize(key.slice(0, -1), entries.value))
    // A writer that died within the first frame has replicated nothing.
    .filter(({ digest }) => digest !== '');
  const latest = new Map<RunId, ReplicatedLog>();
  for (const log of logs) {
    const other = latest.get(log.run);
    if (!other || isLater(log, other)) latest.set(log.run, log);
  }
  return success(latest);
}

/** A retry starts a new log, on whichever node it was requested. */
const isLater = (log: ReplicatedLog, other: ReplicatedLog): boolean =>
  log.prefix.split('.')[1] === other.prefix.split('.')[1]
    ? log.number > other.number
    : log.revision > other.revision;

async function readEntries(
  state: SharedState,
  progress: (detail: string) => void,
): Promise<Result<ReadonlyMap<string, SeenEntry>>> {
  const entries = new Map<string, SeenEntry>();
  const { promise: read, resolve } = Promise.withResolvers<Result<typeof entries>>();
  const watched = state.watch('log.', (change) => {
    if (change.kind === 'caught-up') resolve(success(entries));
    if (change.kind === 'lost') resolve(unavailable(change.reason));
    if (change.kind === 'deleted') entries.delete(change.key);
    if (change.kind !== 'entry') return;
    const { text: _, ...facts } = change.value as unknown as Entry;
    entries.set(change.key, { ...facts, revision: change.revision });
    progress(`${entries.size} entries of replicated logs`);
  });
  return watched.ok ? read.finally(watched.value) : watched;
}

function summarize(prefix: string, entries: ReadonlyMap<string, SeenEntry>): ReplicatedLog {
  const first = entries.get(`${prefix}0`) as SeenEntry;
  let [last, length, isOver, digest] = [first, 0, false, ''];
  for (let entry: SeenEntry | undefined = first; entry?.log === first.log;) {
    last = entry;
    isOver = entry.isOver ?? isOver;
    digest = entry.digest ?? digest;
    entry = entries.get(`${prefix}${++length}`);
  }
  const { run, log, number } = first;
  return { run, log, prefix, length, by: last.by, isOver, digest, number, revision: last.revision };
}

/** Fails with STATE_UNAVAILABLE. */
export async function readFrames(
  state: SharedState,
  { run, log, prefix, length }: ReplicatedLog,
): Promise<Result<readonly Frame[]>> {
  const frames: Frame[] = [];
  let text = '';
  for (let at = 0; at < length; at++) {
    const found = await state.get(`${prefix}${at}`);
    if (!found.ok) return found;
    const entry = found.value?.value as Entry | null | undefined;
    if (entry?.log !== log) return unavailable(`the log of ${run} changed while it was read`);
    // A writer may have died between the parts of a frame. The next frame then starts again at part 0.
    text = entry.part === 0 ? entry.text : text + entry.text;
    if (!entry.isCut) frames.push(JSON.parse(text) as Frame);
  }
  return success(frames);
}

/** Returns undefined for a package that was never replicated. Fails with STATE_UNAVAILABLE. */
export async function readPackage(
  state: SharedState,
  hash: string,
): Promise<Result<Json | undefined>> {
  const texts: string[] = [];
  for (let parts = 1; texts.length < parts;) {
    const found = await state.get(`package.${hash}.${texts.length}`);
    if (!found.ok) return found;
    const part = found.value?.value as
      | { readonly text: string; readonly parts: number }
      | undefined;
    if (!part) return success(undefined);
    texts.push(part.text);
    parts = part.parts;
  }
  return success(JSON.parse(texts.join('')) as Json);
}

const unavailable = (reason: string): Result<never> =>
  failure('STATE_UNAVAILABLE', { operation: 'read', key: 'log.', reason, mayHaveHappened: false });
