/** Keeps the copy of a run in a node's journal equal to the history in its partition. */
import {
  canonicalJson,
  failure,
  type Journal,
  type JournalEvent,
  type Result,
  success,
} from '../../contracts/index.ts';
import { readRun } from '../history/load-run.ts';
import { runStream } from '../history/run-log.ts';
import { type CatalogRow, timeOf } from './catalog-row.ts';
import type { StoredHistory } from './history-items.ts';
import type { RunValues } from './run-values.ts';

const EVENTS_PER_APPEND = 50;

/** Earlier releases copied events without their effect logs, so those are not compared. */
function identityOf({ type, body }: JournalEvent): string {
  const { atMs: _, tape: __, ...rest } = Object(body) as Readonly<Record<string, never>>;
  return `${type} ${canonicalJson(rest)}`;
}

/** Returns whether one history is the beginning of another, or all of it. */
export const isPrefix = (start: readonly JournalEvent[], whole: readonly JournalEvent[]): boolean =>
  start.length <= whole.length &&
  start.every((event, at) => identityOf(event) === identityOf(whole[at] as JournalEvent));

/**
 * Reads a run from the node's own journal, with each event's time in its body. It leaves out what an
 * earlier release recorded about moves between nodes.
 */
export async function ownHistory(
  local: Journal,
  run: string,
): Promise<Result<readonly JournalEvent[]>> {
  const all = await readRun(local, run);
  if (!all.ok) return all;
  const from = all.value.findLastIndex(({ type }) => type === 'run.started');
  const events = (from < 0 ? [] : all.value.slice(from)).filter(({ type }) => type !== 'run.moved');
  return success(
    events.map((event) => ({
      type: event.type,
      body: { ...(event.body as object), atMs: timeOf(event, event.atMs) },
    })),
  );
}

/** Returns whether the journal's copy ends exactly where the run does. It reads at most two events. */
export async function isCached(local: Journal, run: string, row: CatalogRow): Promise<boolean> {
  const end = await local.read(runStream(run), { afterStreamSequence: row.length - 1, limit: 2 });
  const [last, more] = end.ok ? end.value : [];
  return last !== undefined && more === undefined && timeOf(last, last.atMs) === row.last;
}

/** Makes the journal's copy equal to the stored history. Fails as the journal or the cluster does. */
export async function fillCache(
  { local, values }: { readonly local: Journal; readonly values: RunValues },
  run: string,
  { events, value }: StoredHistory,
): Promise<Result<void>> {
  const stream = runStream(run);
  const own = await readRun(local, run);
  const kept = own.ok && isPrefix(own.value, events) ? own.value.length : undefined;
  const fetched = await values.fetchAll(events.slice(kept), value);
  if (!fetched.ok) return fetched;
  const cleared = kept === undefined ? await local.forget([stream]) : undefined;
  if (cleared?.ok === false) return cleared;
  for (let at = kept ?? 0; at < events.length; at += EVENTS_PER_APPEND) {
    const some = events.slice(at, at + EVENTS_PER_APPEND);
    const appended = await local.append(stream, some, { expectedStreamSequence: at });
    if (!appended.ok) return appended;
  }
  return success(undefined);
}

/** The failure for a run of which the cluster has lost a part, and no node has restored it yet. */
export const incompleteHistory = (run: string): Result<never> =>
  failure('JOURNAL_UNAVAILABLE', {
    reason: `NATS has lost a part of the history of ${run}. It is restored when a node that has a copy starts`,
  });
