/**
 * Reads a node's audit log, the `audit` stream of its journal, and verifies the hash chain along
 * the way.
 */

import {
  AUDIT_STREAM,
  AUDIT_TRIMMED,
  type AuditTrim,
  failure,
  type Json,
  type RecordedEvent,
  type Result,
  resultOf,
  success,
  valueIn,
} from '../../contracts/index.ts';
import type { JournalReader } from '../../store/index.ts';
import type { DecisionRecord } from './audit-record.ts';
import type { PolicyRequest } from './policy-request.ts';

/** Selects records from the audit log. */
export interface AuditFilter {
  /** The inclusive start, in milliseconds since the Unix epoch. */
  readonly sinceMs?: number;
  /** The exclusive end. */
  readonly untilMs?: number;
  readonly skill?: string;
  /** Selects records about this tenant. */
  readonly tenant?: string;
  /** With `tenant`, also selects the changes of its settings, keys and secrets, its erasures and its halt orders. */
  readonly withChanges?: boolean;
  /** Selects denials only. */
  readonly denied?: boolean;
  /** Selects the records of one decision ID. */
  readonly decision?: string;
  /** How many of the latest records to return, from 1 to 1,000. Defaults to 100. */
  readonly limit?: number;
}

/** One record of the audit log. */
export interface AuditEntry {
  /** The position in the log, starting at 1, without gaps. Retention does not change it. */
  readonly sequence: number;
  readonly atMs: number;
  readonly type: string;
  readonly body: Json;
  /** The journal's chain hash at this record. */
  readonly hash: string;
  /** The node that wrote the record, if it was read from that node's replicated log. */
  readonly node?: string;
}

/** Yields between pages so that reading a long log does not block the node. */
export type Pause = () => Promise<void>;

/** A node's journal, or with `node` the replicated log of another node. */
export type AuditSource = Pick<JournalReader, 'read'> & { readonly node?: string };

const LIMIT_MAX = 1_000;
const PAGE = 1_000;
/** A longer log is read from its end, and only as far as the query needs. */
const SCANNED_MAX = 10_000;
/** Records are in the order of their times, unless the clock was set back. */
const CLOCK_SLACK_MS = 60_000;

const entryOf = ({ streamSequence, atMs, type, body, hash }: RecordedEvent): AuditEntry => ({
  sequence: streamSequence,
  atMs,
  type,
  body,
  hash,
});

/** Visits every record. Fails with JOURNAL_CORRUPT if a journal lacks records that retention did not delete. */
export async function scanAudit(
  source: AuditSource,
  pause: Pause,
  visit: (entry: AuditEntry) => void,
): Promise<Result<void>> {
  let [after, missingTo, trimmedTo, position] = [0, 0, 0, 0];
  for (; ; await pause()) {
    const page = await source.read(AUDIT_STREAM, { afterStreamSequence: after });
    if (!page.ok) return page;
    if (page.value.length === 0) break;
    for (const event of page.value) {
      const { streamSequence: sequence } = event;
      if (sequence > after + 1) [missingTo, position] = [sequence - 1, event.sequence];
      after = sequence;
      const trim = trimIn(event);
      if (trim && trim.node === undefined) trimmedTo = Math.max(trimmedTo, trim.upTo);
      visit(entryOf(event));
    }
  }
  // The log of a node that is gone is accounted for by the node that has trimmed it.
  if (missingTo <= trimmedTo || source.node !== undefined) return success(undefined);
  const reason = `audit records ${trimmedTo + 1} to ${missingTo} are missing, and retention did not delete them`;
  return failure('JOURNAL_CORRUPT', { file: 'journal', sequence: position, reason });
}

/** Returns the deletion that an audit entry records, or undefined for other entry types. */
export const trimIn = ({ type, body }: Pick<AuditEntry, 'type' | 'body'>): AuditTrim | undefined =>
  type === AUDIT_TRIMMED ? (body as AuditTrim) : undefined;

/**
 * Returns matching records, oldest first. Fails with ARGUMENT_INVALID or a journal error, including
 * JOURNAL_CORRUPT.
 */
export async function readAudit(
  journal: AuditSource,
  filter: AuditFilter,
  pause: Pause = async () => undefined,
): Promise<Result<readonly AuditEntry[]>> {
  return resultOf(async () => {
    const limit = limitOf(filter);
    const [start, end] = await extentOf(journal);
    if (end - start > SCANNED_MAX)
      return (await newestMatches(pagesBack(journal, [start, end], pause), filter)).entries;
    const found: AuditEntry[] = [];
    const keep = (entry: AuditEntry): void => {
      if (isWanted(entry, filter) && found.push(entry) > limit) found.shift();
    };
    valueIn(await scanAudit(journal, pause, keep));
    return found;
  });
}

function limitOf({ limit = 100 }: AuditFilter): number {
  if (Number.isInteger(limit) && limit >= 1 && limit <= LIMIT_MAX) return limit;
  const expected = `an integer from 1 to ${LIMIT_MAX}`;
  return valueIn(
    failure('ARGUMENT_INVALID', { argument: 'limit', found: String(limit), expected }),
  );
}

/**
 * Searches pages that go back in time. `isComplete` is set if earlier pages could not change the answer.
 * @throws SkeinException with ARGUMENT_INVALID, or what `pages` throws
 */
export async function newestMatches(
  pages: AsyncIterable<readonly RecordedEvent[]>,
  filter: AuditFilter,
): Promise<{ readonly entries: readonly AuditEntry[]; readonly isComplete: boolean }> {
  const limit = limitOf(filter);
  const oldestMs = (filter.sinceMs ?? 0) - CLOCK_SLACK_MS;
  let entries: readonly AuditEntry[] = [];
  for await (const page of pages) {
    const found = page.filter((event) => isWanted(event, filter)).map(entryOf);
    entries = [...found, ...entries].slice(-limit);
    const isPast = page.length > 0 && page.every(({ atMs }) => atMs < oldestMs);
    if (entries.length === limit || isPast) return { entries, isComplete: true };
  }
  return { entries, isComplete: false };
}

/** The sequence before a log's first record, and one at most a page after its last. */
type Extent = readonly [start: number, end: number];

async function extentOf(source: AuditSource): Promise<Extent> {
  const firstAfter = async (afterStreamSequence: number): Promise<number | undefined> =>
    valueIn(await source.read(AUDIT_STREAM, { afterStreamSequence, limit: 1 }))[0]?.streamSequence;
  const start = ((await firstAfter(0)) ?? 1) - 1;
  let step = PAGE;
  while (await firstAfter(start + step)) step *= 2;
  let end = start + step;
  for (step /= 2; step >= PAGE; step /= 2) if (!(await firstAfter(end - step))) end -= step;
  return [start, end];
}

async function* pagesBack(
  source: AuditSource,
  [start, end]: Extent,
  pause: Pause,
): AsyncGenerator<readonly RecordedEvent[]> {
  for (let upTo = end; upTo > start; upTo -= PAGE) {
    const page = await source.read(AUDIT_STREAM, { afterStreamSequence: upTo - PAGE, limit: PAGE });
    yield valueIn(page).filter(({ streamSequence }) => streamSequence <= upTo);
    await pause();
  }
}

/** Merges the records of several nodes by time, and keeps the latest. */
export function newestEntries(
  lists: readonly (readonly AuditEntry[])[],
  limit = 100,
): readonly AuditEntry[] {
  // A single log keeps its own order, even if the clock was set back.
  const all = lists.length > 1 ? lists.flat().sort((a, b) => a.atMs - b.atMs) : lists.flat();
  return all.slice(-limit);
}

/** Returns the decision in an audit entry, or undefined for other entry types. */
export const decisionIn = ({ type, body }: Pick<AuditEntry, 'type' | 'body'>) =>
  type === 'policy.denied' || type === 'policy.permitted'
    ? (body as unknown as DecisionRecord)
    : undefined;

const DENIALS: readonly string[] = [
  'policy.denied',
  'policy.denied-more',
  'approval.denied',
  'work.refused',
];

export function isWanted(
  entry: Pick<AuditEntry, 'type' | 'body' | 'atMs'>,
  filter: AuditFilter,
): boolean {
  const { sinceMs = 0, untilMs = Infinity, skill, tenant, denied = false, decision } = filter;
  if (entry.atMs < sinceMs || entry.atMs >= untilMs) return false;
  if (denied && !DENIALS.includes(entry.type)) return false;
  const record = decisionIn(entry);
  if (decision !== undefined && record?.decision !== decision) return false;
  const facts: Partial<PolicyRequest> & { tenant?: string } = record?.request ?? Object(entry.body);
  const { principal } = facts;
  const owner = principal ?? (filter.withChanges ? facts : undefined);
  if (tenant !== undefined && owner?.tenant !== tenant) return false;
  return skill === undefined || principal?.name === skill;
}
