/**
 * Group commit: writes submitted in one event loop iteration, or during an fsync, share one
 * transaction and one fsync. Order is preserved. A rejected write (a conflict) does not affect the
 * others. A failed transaction fails all of its writes.
 */
import { type Result, reasonOf, type Timers } from '../../contracts/index.ts';
import { JOURNAL_BOUNDS } from '../journal/event-limits.ts';
import type { Transactions } from '../journal/event-store.ts';
import { unavailable } from './errors.ts';

export interface GroupCommit {
  /**
   * Runs `write` in the next transaction and settles once that is durable. Never rejects. Fails
   * with JOURNAL_UNAVAILABLE if the transaction fails, if too much is pending (`bytes` counts
   * towards the limit), after `close`, and permanently after a disk error.
   */
  readonly submit: <T>(bytes: number, write: () => Result<T>) => Promise<Result<T>>;
  /**
   * Rejects further writes and settles once the pending ones are committed, which is immediate if
   * the storage has no `flush`.
   */
  readonly close: () => Promise<void>;
}

interface Pending {
  readonly bytes: number;
  readonly write: () => Result<unknown>;
  readonly settle: (result: Result<unknown>) => void;
}

export interface GroupCommitOptions {
  readonly transactions: Transactions;
  readonly timers: Timers;
  /** Called inside the transaction, after its writes. */
  readonly beforeCommit: () => void;
  /** Called after the commit, when a power failure could still lose the transaction. */
  readonly committed: () => void;
  /** Called once the transaction is durable. */
  readonly flushed?: () => void;
  readonly rolledBack: () => void;
}

export function groupCommit(options: GroupCommitOptions): GroupCommit {
  const { transactions, timers, beforeCommit, committed, flushed, rolledBack } = options;
  let pending: Pending[] = [];
  let pendingBytes = 0;
  let scheduled = false;
  let refusal: string | undefined;
  let isClosed = false;
  /** The fsync in progress, if any. */
  let flushing: Promise<void> | undefined;

  const schedule = (): void => {
    if (scheduled) return;
    scheduled = true;
    timers.immediate(async () => {
      if (flushing) await flushing;
      scheduled = false;
      commitNext();
      if (pending.length > 0) schedule();
    });
  };
  const commitNext = (): void => {
    const batch = nextBatch(pending);
    if (batch.length === 0) return;
    pending = pending.slice(batch.length);
    for (const { bytes } of batch) pendingBytes -= bytes;
    const fail = (reason: string): void => {
      for (const { settle } of batch) settle(unavailable(reason));
    };
    if (refusal !== undefined) return fail(refusal);
    let results: readonly Result<unknown>[];
    try {
      transactions.begin();
      results = batch.map(({ write }) => write());
      beforeCommit();
      transactions.commit();
      committed();
    } catch (thrown) {
      abandon(thrown);
      return fail(reasonOf(thrown));
    }
    const succeed = (): void => {
      flushed?.();
      for (let at = 0; at < batch.length; at++) batch[at]?.settle(results[at] as Result<unknown>);
    };
    if (!transactions.flush) return succeed();
    flushing = transactions.flush().then(succeed, (thrown: unknown) => {
      refusal = `${reasonOf(thrown)}; restart the node to reopen the database`;
      rolledBack();
      fail(reasonOf(thrown));
    });
    void flushing.finally(() => {
      flushing = undefined;
    });
  };
  /**
   * After a disk error the content of the log is unknown, and a second fsync may report success for
   * pages that the first one lost. Writing therefore stops until the file is reopened and checked.
   */
  const abandon = (thrown: unknown): void => {
    rolledBack();
    try {
      if (!transactions.rollback(thrown))
        refusal = `${reasonOf(thrown)}; restart the node to reopen the database`;
    } catch (second) {
      refusal = `${reasonOf(thrown)}, then ${reasonOf(second)}; restart the node to reopen the database`;
    }
  };

  return {
    submit: <T>(bytes: number, write: () => Result<T>) => {
      const refused = refusal ?? (isClosed ? 'the database is closed' : undefined);
      if (refused !== undefined) return Promise.resolve(unavailable(refused));
      const { pendingWrites, pendingBytes: bytesMax } = JOURNAL_BOUNDS;
      if (pending.length >= pendingWrites || pendingBytes + bytes > bytesMax)
        return Promise.resolve(
          unavailable(`${pending.length} writes are already waiting to commit`),
        );
      pendingBytes += bytes;
      schedule();
      return new Promise<Result<T>>((resolve) => {
        pending.push({ bytes, write, settle: resolve as Pending['settle'] });
      });
    },
    close: async () => {
      isClosed = true;
      while (flushing || pending.length > 0) {
        if (flushing) await flushing;
        commitNext();
      }
    },
  };
}

/** Returns the writes for the next transaction: as many as the limits allow, and at least one. */
function nextBatch(pending: readonly Pending[]): readonly Pending[] {
  let bytes = 0;
  let length = 0;
  for (const next of pending) {
    bytes += next.bytes;
    if (length > 0 && bytes > JOURNAL_BOUNDS.transactionBytes) break;
    length += 1;
    if (length === JOURNAL_BOUNDS.transactionWrites) break;
  }
  return pending.slice(0, length);
}
