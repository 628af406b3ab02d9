/**
 * Whether the journal takes what it is given. A node that cannot record is given no work, and would never learn that there is room
 * again: so it tries once a second, and the record of that try says from when to when nothing was written.
 */
import type { Clock, Journal, JournalEvent, Timers } from '../../contracts/index.ts';

const AGAIN_MS = 1_000;

export interface WatchedJournal {
  readonly journal: Journal;
  /** Why the last write failed; undefined: it did not. */
  readonly problem: () => string | undefined;
}

/** Notices when a journal takes nothing any more, and when it does again. */
export function watchJournal(
  journal: Journal,
  { clock, timers }: { readonly clock: Clock; readonly timers: Timers },
): WatchedJournal {
  let trouble: { readonly reason: string; readonly sinceMs: number } | undefined;
  let isClosed = false;
  const append: Journal['append'] = async (...args) => {
    const appended = await journal.append(...args);
    if (appended.ok) trouble = undefined;
    else if (appended.error.code === 'JOURNAL_UNAVAILABLE' && !trouble && !isClosed) {
      const { reason } = appended.error.details as { readonly reason: string };
      trouble = { reason, sinceMs: clock.wallMs() };
      timers.after(AGAIN_MS, again);
    }
    return appended;
  };
  const again = async (): Promise<void> => {
    if (!trouble || isClosed) return;
    const { reason, sinceMs } = trouble;
    const untilMs = clock.wallMs();
    const back = { type: 'journal.back', body: { reason, sinceMs, untilMs } };
    const appended = await journal.append('journal', [back]);
    if (appended.ok) trouble = undefined;
    else timers.after(AGAIN_MS, again);
  };
  const close = (): Promise<void> => {
    isClosed = true;
    return journal.close();
  };
  return { journal: { ...journal, append, close }, problem: () => trouble?.reason };
}

const DAMAGE = 'damage';

/**
 * What the journal has lost, until it is seen to: the node may end before, and its next life finds nothing wrong. `found`: at this opening. Undefined:
 * nothing is lost.
 */
export async function damageIn(journal: Journal, found?: string): Promise<string | undefined> {
  const past = await journal.read(DAMAGE);
  const last = past.ok ? past.value.at(-1) : undefined;
  const { reason } = Object(last?.body) as { readonly reason?: string };
  if (found !== undefined && reason === undefined) await say(journal, { reason: found });
  return found ?? reason;
}

/** Nothing goes on any more that the journal may have forgotten. */
export const settleDamage = (journal: Journal): Promise<unknown> => say(journal, null);

const say = (journal: Journal, body: JournalEvent['body']): Promise<unknown> =>
  journal.append(DAMAGE, [{ type: body === null ? 'damage.settled' : 'damage.found', body }]);
