/**
 * Tracks whether the journal is writable. A node with an unwritable journal gets no work, so it
 * would never notice a recovery. It therefore tries a write every second, and that event records
 * the start and end of the outage.
 */
import type { Clock, Journal, JournalEvent, Timers } from '../../contracts/index.ts';

const RETRY_MS = 1_000;

export interface WatchedJournal {
  readonly journal: Journal;
  /** Returns why the last write failed, or undefined if it succeeded. */
  readonly problem: () => string | undefined;
}

/** Wraps a journal to detect when it stops accepting writes and when it recovers. */
export function watchJournal(
  journal: Journal,
  { clock, timers }: { readonly clock: Clock; readonly timers: Timers },
): WatchedJournal {
  let outage: { readonly reason: string; readonly sinceMs: number } | undefined;
  let isClosed = false;
  const append: Journal['append'] = async (...args) => {
    const appended = await journal.append(...args);
    if (appended.ok) outage = undefined;
    else if (appended.error.code === 'JOURNAL_UNAVAILABLE' && !outage && !isClosed) {
      const { reason } = appended.error.details as { readonly reason: string };
      outage = { reason, sinceMs: clock.wallMs() };
      timers.after(RETRY_MS, retry);
    }
    return appended;
  };
  const retry = async (): Promise<void> => {
    if (!outage || isClosed) return;
    const { reason, sinceMs } = outage;
    const untilMs = clock.wallMs();
    const back = { type: 'journal.back', body: { reason, sinceMs, untilMs } };
    const appended = await journal.append('journal', [back]);
    if (appended.ok) outage = undefined;
    else timers.after(RETRY_MS, retry);
  };
  const close = (): Promise<void> => {
    isClosed = true;
    return journal.close();
  };
  return { journal: { ...journal, append, close }, problem: () => outage?.reason };
}

const DAMAGE = 'damage';

/**
 * Records newly `found` damage and returns the reason for any unresolved damage. The record is
 * needed because the node may restart before it has handled the loss, and the repaired journal then
 * looks intact.
 */
export async function unresolvedDamage(
  journal: Journal,
  found?: string,
): Promise<string | undefined> {
  const past = await journal.read(DAMAGE);
  const last = past.ok ? past.value.at(-1) : undefined;
  const { reason } = Object(last?.body) as { readonly reason?: string };
  if (found !== undefined && reason === undefined) await recordDamage(journal, { reason: found });
  return found ?? reason;
}

/** Marks the damage as resolved: no work that the journal may have lost is still in progress. */
export const resolveDamage = (journal: Journal): Promise<unknown> => recordDamage(journal, null);

const recordDamage = (journal: Journal, body: JournalEvent['body']): Promise<unknown> =>
  journal.append(DAMAGE, [{ type: body === null ? 'damage.settled' : 'damage.found', body }]);
