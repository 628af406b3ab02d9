/**
 * Reads a node's audit log, the `audit` stream of its journal, and verifies the hash chain along
 * the way.
 */

import { AUDIT_STREAM, failure, type Json, type Result, success } from '../../contracts/index.ts';
import type { JournalReader } from '../../store/index.ts';
import type { DecisionRecord } from './audit-window.ts';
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
  /** Selects denials only. */
  readonly denied?: boolean;
  /** Selects the records of one decision ID. */
  readonly decision?: string;
  /** How many of the latest records to return, from 1 to 1,000. Defaults to 100. */
  readonly limit?: number;
}

/** One record of the audit log. */
export interface AuditEntry {
  /** The position in the log, starting at 1, without gaps. */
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

const LIMIT_MAX = 1_000;

/**
 * Returns matching records, oldest first. Fails with ARGUMENT_INVALID or a journal error, including
 * JOURNAL_CORRUPT.
 */
export async function readAudit(
  journal: Pick<JournalReader, 'read'>,
  filter: AuditFilter,
  pause: Pause = async () => undefined,
): Promise<Result<readonly AuditEntry[]>> {
  const { limit = 100 } = filter;
  if (!Number.isInteger(limit) || limit < 1 || limit > LIMIT_MAX) {
    const expected = `an integer from 1 to ${LIMIT_MAX}`;
    return failure('ARGUMENT_INVALID', { argument: 'limit', found: String(limit), expected });
  }
  const found: AuditEntry[] = [];
  for (let after = 0; ; ) {
    const page = await journal.read(AUDIT_STREAM, { afterStreamSequence: after });
    if (!page.ok) return page;
    for (const { streamSequence: sequence, atMs, type, body, hash } of page.value) {
      after = sequence;
      if (!isWanted({ type, body, atMs }, filter)) continue;
      found.push({ sequence, atMs, type, body, hash });
      if (found.length > limit) found.shift();
    }
    if (page.value.length === 0) return success(found);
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

function isWanted(
  entry: Pick<AuditEntry, 'type' | 'body' | 'atMs'>,
  { sinceMs = 0, untilMs = Infinity, skill, tenant, denied = false, decision }: AuditFilter,
): boolean {
  if (entry.atMs < sinceMs || entry.atMs >= untilMs) return false;
  if (denied && !DENIALS.includes(entry.type)) return false;
  const record = decisionIn(entry);
  if (decision !== undefined && record?.decision !== decision) return false;
  const { principal } = (record?.request ?? Object(entry.body)) as Partial<PolicyRequest>;
  if (tenant !== undefined && principal?.tenant !== tenant) return false;
  return skill === undefined || principal?.name === skill;
}
