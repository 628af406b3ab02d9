/** Finds, compares and changes the copies of runs in the journals of format 2. Every change is one atomic append. */
import {
  type Clock,
  type Journal,
  type JournalEvent,
  type Json,
  type NodeId,
  type RecordedEvent,
  type Result,
  type RunId,
  type SharedState,
  success,
} from '../../../../contracts/index.ts';
import { readRun, recordOf } from '../../../../runs/index.ts';
import { Contents, hashesIn } from '../../../../store/index.ts';
import { digestWith, type ReplicatedLog, readFrames, readPackage } from './replicated-logs.ts';

export interface NodeJournal {
  readonly node: NodeId;
  readonly journal: Journal;
}

/** What one pass over a journal shows about a run. */
export interface CopyFacts {
  /** The run was started or retried on this node, so only this node could reuse the slot of its log. */
  isHome: boolean;
  /** The node that executed the run last. */
  executor: NodeId;
  /** `copied`: the run finished on another node. That node has the effect logs, which were not replicated. */
  end: 'none' | 'copied';
}

const STREAM_PREFIX = 'run/';

/** An event that was copied from a log carries its original time in its body. */
const isCopied = ({ body }: JournalEvent): boolean => Object(body).atMs !== undefined;

/** Returns the copies that may be stale. Those that have finished on this node are left out, to bound the memory. */
export async function scanJournal(
  { node, journal }: NodeJournal,
  report: Readonly<Record<'progress' | 'notice', (text: string) => void>>,
): Promise<Result<ReadonlyMap<RunId, CopyFacts>>> {
  const copies = new Map<RunId, CopyFacts>();
  for (let sequence = 0; ;) {
    const page = await journal.follow(STREAM_PREFIX, sequence);
    if (!page.ok) {
      const { code, details, message } = page.error;
      const { sequence: damaged = 0 } = details as { readonly sequence?: number };
      if (code !== 'JOURNAL_CORRUPT' || damaged <= sequence) return page;
      report.notice(`${node}: skipped a damaged event: ${message}`);
      sequence = damaged;
      continue;
    }
    if (page.value.sequence <= sequence) return success(copies);
    for (const event of page.value.events) note(copies, event, node);
    sequence = page.value.sequence;
    report.progress(`${node}: ${sequence} events of the journal`);
  }
}

function note(copies: Map<RunId, CopyFacts>, event: RecordedEvent, self: NodeId): void {
  const run = event.stream.slice(STREAM_PREFIX.length) as RunId;
  const { node = self } = Object(event.body) as { readonly node?: NodeId };
  const known = copies.get(run);
  const isOwn = !isCopied(event);
  const reopens =
    event.type === 'run.retried' || (event.type === 'run.undoing' && known?.end !== 'none');
  if (event.type === 'run.started')
    copies.set(run, { isHome: isOwn || node === self, executor: node, end: 'none' });
  else if (reopens)
    copies.set(run, {
      isHome: isOwn || known?.isHome === true,
      executor: known?.executor ?? self,
      end: 'none',
    });
  else if (event.type === 'run.completed' && isOwn) copies.delete(run);
  else if (event.type === 'run.completed' && known) known.end = 'copied';
  else if (event.type === 'run.resumed' && known) known.executor = node;
}

/** One journal's copy of a run, compared with the run's log. */
export interface Copy extends NodeJournal {
  readonly run: RunId;
  /** The events from the last `run.started`. Earlier ones belong to a superseded copy. */
  readonly history: readonly RecordedEvent[];
  readonly streamLength: number;
  readonly isMoved: boolean;
  /** The events after the end of the log. Undefined unless the copy contains the whole log. */
  readonly tail: readonly RecordedEvent[] | undefined;
}

export async function readCopy(
  { node, journal }: NodeJournal,
  run: RunId,
  log: ReplicatedLog | undefined,
): Promise<Result<Copy>> {
  const events = await readRun(journal, run);
  if (!events.ok) return events;
  const start = events.value.findLastIndex(({ type }) => type === 'run.started');
  const history = events.value.slice(Math.max(0, start));
  let digest = '';
  const end = history.findIndex((event) => {
    digest = digestWith(digest, event);
    return digest === log?.digest;
  });
  return success({
    node,
    journal,
    run,
    history,
    streamLength: events.value.length,
    isMoved: history.at(-1)?.type === 'run.moved',
    tail: end < 0 ? undefined : history.slice(end + 1),
  });
}

/** Returns whether a copy has anything after the end of the log, other than changes of ownership. */
export const extendsLog = ({ tail = [] }: Copy): boolean =>
  tail.some(({ type }) => !['run.resumed', 'run.parked', 'run.moved'].includes(type));

const append = (copy: Copy, events: readonly JournalEvent[]): Promise<Result<unknown>> =>
  copy.journal.append(`${STREAM_PREFIX}${copy.run}`, events, {
    expectedStreamSequence: copy.streamLength,
  });

/** Keeps a copy from being offered to the cluster. */
export const markMoved = (copy: Copy): Promise<Result<unknown>> =>
  append(copy, [{ type: 'run.moved', body: {} }]);

/** Makes a copy hold at least the whole log, and not end with `run.moved`. */
export async function makeCurrent(
  copy: Copy,
  log: ReplicatedLog,
  state: SharedState,
  clock: Clock,
): Promise<Result<unknown>> {
  if (copy.tail && !copy.isMoved) return success(undefined);
  // The run was retried after the log had ended, and then continued on another node.
  if (log.isOver && extendsLog(copy)) return success(undefined);
  const record = copy.tail && recordOf(copy.history);
  if (record && !record.outcome) {
    const body = { node: copy.node, ...(record.paused ? { isPaused: true } : {}) };
    return append(copy, [{ type: 'run.resumed', body }]);
  }
  const frames = await readFrames(state, log);
  if (!frames.ok) return frames;
  const events = frames.value.flatMap((frame) => frame.events);
  const values = frames.value.flatMap((frame) => frame.values);
  for (const hash of new Set(events.flatMap(({ body }) => packagesIn(body)))) {
    const found = await readPackage(state, hash);
    if (!found.ok) return found;
    if (found.value !== undefined) values.push(found.value);
  }
  const contents = new Contents(copy.journal, clock);
  for (const value of values) {
    const written = await contents.store(value).written;
    if (written?.ok === false) return written;
  }
  return append(copy, events);
}

function packagesIn(body: Json): readonly string[] {
  const { packages = [], skills = [] } = Object(body) as Readonly<Record<string, Json>>;
  return hashesIn([packages, Object.values(Object(skills) as Record<string, Json>)]);
}

/** Names the signals and the cancellation that a stale copy has accepted and its log lacks. */
export async function missedCommands(
  copy: Copy,
  log: ReplicatedLog,
  state: SharedState,
): Promise<Result<readonly string[]>> {
  const commands = copy.history.flatMap((event) => {
    const { name, outcome } = Object(event.body);
    if (event.type === 'run.signalled') return { event, said: `the signal ${name}` };
    const isCancelled = event.type === 'run.completed' && outcome?.error?.code === 'RUN_CANCELLED';
    return isCancelled ? { event, said: 'a cancellation' } : [];
  });
  if (commands.length === 0 || copy.tail) return success([]);
  const frames = await readFrames(state, log);
  if (!frames.ok) return frames;
  const replicated = new Set(
    frames.value.flatMap(({ events }) => events.map((event) => digestWith('', event))),
  );
  return success(
    commands.filter(({ event }) => !replicated.has(digestWith('', event))).map(({ said }) => said),
  );
}
