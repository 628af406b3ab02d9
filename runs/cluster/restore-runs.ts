/**
 * Offers the runs in a node's journal to the owners of their partitions, which take what they lack.
 * This one mechanism brings in the runs of a node that joins a cluster or is upgraded, and repairs
 * the cluster after NATS has lost acknowledged writes or a whole stream.
 */
import type { Partitions } from '../../cluster/index.ts';
import {
  type Clock,
  type Journal,
  type JournalEvent,
  type Json,
  type Log,
  limitConcurrency,
  NO_USAGE,
  type Result,
  type RunId,
  type SkeinError,
  success,
} from '../../contracts/index.ts';
import type { RunIndex } from '../history/run-index.ts';
import type { RunSummary } from '../history/run-summary.ts';
import { spanEventsIn } from '../history/stored-traces.ts';
import { ownHistory } from './history-cache.ts';
import type { PartitionedJournal } from './partitioned-journal.ts';
import type { PeerCalls } from './peer-calls.ts';
import { OWNER_MS } from './peer-schemas.ts';
import type { CopyExtent, RunCopy } from './run-request-server.ts';
import type { RunRouter } from './run-router.ts';
import { referencesIn } from './run-values.ts';

export interface RestoreParts {
  readonly local: Journal;
  /** The index of the node's own journal. */
  readonly index: RunIndex;
  readonly history: PartitionedJournal;
  readonly partitions: Partitions;
  readonly router: RunRouter;
  readonly calls: PeerCalls;
  readonly clock: Clock;
  readonly log: Log;
  /** Deletes the journal's copies of the runs that have been erased. */
  readonly dropErased: () => Promise<Result<unknown>>;
  /** Set if the journal has lost its tail. An unfinished run that only this journal has then fails with it. */
  readonly damage?: SkeinError | undefined;
  /**
   * Set if the storage has had all runs of this journal. A run that it lacks, and that has not changed
   * since this time, counts as deleted by retention.
   */
  readonly deletedBeforeMs?: number | undefined;
}

interface OfferParts extends RestoreParts {
  /** Called for each unfinished run of which the cluster has everything that this node has. */
  readonly onUnfinished: (run: RunId) => void;
}

/** Which runs are offered: the unfinished ones, those that changed recently as well, or all. */
export type RestoreScope = 'unfinished' | 'recent' | 'all';

/** JetStream syncs its files every two minutes, so an older write survives a power failure. */
export const UNSYNCED_MS = 180_000;
const PAGE = 2_000;
const AT_ONCE = 32;
const PROGRESS_MS = 5_000;
/** Errors that concern one run, and would be the same on the next try. */
const PERMANENT: ReadonlySet<string> = new Set([
  'JOURNAL_CORRUPT',
  'CONTENT_DAMAGED',
  'ARGUMENT_INVALID',
  'RUN_NOT_FOUND',
]);

/** Offers runs, and returns how many the cluster took. Fails if some could not be offered. */
export async function restoreRuns(parts: OfferParts, scope: RestoreScope): Promise<Result<number>> {
  const { index, partitions, clock, log } = parts;
  const last = await index.lastChange();
  if (!last.ok) return last;
  const sinceMs = {
    all: -1,
    recent: Math.max(0, last.value - UNSYNCED_MS),
    unfinished: Number.POSITIVE_INFINITY,
  }[scope];
  const limited = limitConcurrency(AT_ONCE);
  let [offered, restored, reportedAtMs] = [0, 0, clock.monotonicMs()];
  let problem: Result<never> | undefined;
  for (let after: RunSummary | undefined; ;) {
    const page = await index.changedSince(sinceMs, after, PAGE);
    if (!page.ok) return page;
    after = page.value.at(-1);
    if (!after) return problem ?? success(restored);
    const groups = Map.groupBy(page.value, ({ runId }) => partitions.of(runId));
    for (const taken of await Promise.all(
      [...groups.values()].map((runs) => offer(parts, runs, limited)),
    )) {
      if (taken.ok) restored += taken.value;
      // One unreachable blob store must not hold back the other runs.
      else if (taken.error.code === 'STORE_UNAVAILABLE') problem = taken;
      else return taken;
    }
    offered += page.value.length;
    if (clock.monotonicMs() - reportedAtMs < PROGRESS_MS) continue;
    reportedAtMs = clock.monotonicMs();
    log.warn("copying this node's runs to the cluster", { checked: offered, copied: restored });
  }
}

/** Offers runs of one partition. */
async function offer(
  parts: OfferParts,
  runs: readonly RunSummary[],
  limited: ReturnType<typeof limitConcurrency>,
): Promise<Result<number>> {
  const { local, log, onUnfinished, deletedBeforeMs = 0 } = parts;
  const extents: CopyExtent[] = [];
  for (const { runId: run, elapsedMs, changedAtMs } of runs) {
    const own = elapsedMs === null ? await ownHistory(local, run) : undefined;
    const mayBeDeleted = changedAtMs < deletedBeforeMs;
    if (!own) extents.push({ run, changedAtMs, mayBeDeleted });
    else if (own.ok && own.value.length > 0)
      extents.push({ run, length: own.value.length, mayBeDeleted });
  }
  const [first] = extents;
  const lacking = first
    ? await callOwner<readonly RunId[]>(parts, first.run, 'lacking', extents)
    : success([]);
  if (!lacking.ok) return lacking;
  const wanted = new Set(Array.isArray(lacking.value) ? lacking.value : []);
  // An erasure is recorded before its runs are deleted, so by now it explains why the owner lacks them.
  const dropped = wanted.size > 0 ? await parts.dropErased() : undefined;
  if (dropped?.ok === false) return dropped;
  const results = await Promise.all(
    runs.map(async (run): Promise<Result<boolean>> => {
      const sent = wanted.has(run.runId) ? await limited(() => send(parts, run)) : success(false);
      if (!sent.ok && !PERMANENT.has(sent.error.code)) return sent;
      if (!sent.ok)
        log.error('run could not be copied to the cluster', { run: run.runId, error: sent.error });
      else if (run.elapsedMs === null) onUnfinished(run.runId);
      return success(sent.ok && sent.value);
    }),
  );
  return (
    results.find((result) => !result.ok) ??
    success(results.filter((result) => result.ok && result.value).length)
  );
}

async function send(parts: RestoreParts, summary: RunSummary): Promise<Result<boolean>> {
  const { local, history, damage } = parts;
  const { runId: run, correlationId, elapsedMs } = summary;
  const own = await ownHistory(local, run);
  if (!own.ok || own.value.length === 0) return own.ok ? success(false) : own;
  const events =
    damage && elapsedMs === null ? [...own.value, failedBy(damage, summary)] : own.value;
  const referenced = referencesIn(events);
  const values: Record<string, string> = {};
  for (const hash of referenced.values) {
    const text = await history.values.localText(hash);
    if (!text.ok) return text;
    if (text.value !== undefined) values[hash] = text.value;
  }
  for (const hash of referenced.packages) {
    const shared = await history.values.sharePackage(hash);
    if (!shared.ok) return shared;
  }
  const copy: RunCopy = { run, events, values, spans: await spanEventsIn(local, correlationId) };
  return callOwner<boolean>(parts, run, 'restore', copy);
}

function failedBy(error: SkeinError, { runId, correlationId }: RunSummary): JournalEvent {
  const outcome = {
    ok: false,
    error,
    runId,
    correlationId,
    attempts: 0,
    usage: NO_USAGE,
    elapsedMs: 0,
  };
  return { type: 'run.completed', body: { outcome } as unknown as Json };
}

const callOwner = <T>(
  { router, calls }: RestoreParts,
  run: RunId,
  method: string,
  request: unknown,
): Promise<Result<T>> =>
  router.atOwner({
    key: run,
    send: (owner) => calls.call<T>(owner, method, request, OWNER_MS),
    isRepeatable: true,
    isWriting: () => true,
  });
