/**
 * Group commit: writes asked for in one turn of the event loop, or while the disk is busy with earlier ones, share one transaction, hence one
 * fsync. A write that is refused (a conflict) leaves the others alone; a transaction that fails takes all of its writes with it, and every caller
 * learns so. Order is kept.
 */
import { type Result, reasonOf, type Timers } from '../../contracts/index.ts';
import { JOURNAL_BOUNDS } from '../journal/event-limits.ts';
import type { Transactions } from '../journal/event-store.ts';
import { unavailable } from './errors.ts';

export interface GroupCommit {
  /**
   * Runs `write` inside the next transaction and settles once that is on the disk. JOURNAL_UNAVAILABLE when the transaction
   * fails, when too much is pending (`bytes` is counted against it), after `close`, and for good after an error of the disk.
   * Never rejects.
   */
  readonly submit: <T>(bytes: number, write: () => Result<T>) => Promise<Result<T>>;
  /** Refuses from now on, and settles when what is pending is committed; at once where commits need no `flush`. */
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
  /** Inside the transaction, after its writes. */
  readonly beforeCommit: () => void;
  /** The storage has it; a loss of power may still take it. */
  readonly committed: () => void;
  /** It is on the disk. */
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
  /** The last transaction is on its way to the disk. */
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
      refusal = `${reasonOf(thrown)}; open it again`;
      rolledBack();
      fail(reasonOf(thrown));
    });
    void flushing.finally(() => {
      flushing = undefined;
    });
  };
  /**
   * After an error of the disk it is not known what the log holds, and a second fsync may report success for pages that
   * the first one lost. So nothing more is written; opening again judges what is really there.
   */
  const abandon = (thrown: unknown): void => {
    rolledBack();
    try {
      if (!transactions.rollback(thrown)) refusal = `${reasonOf(thrown)}; open it again`;
    } catch (second) {
      refusal = `${reasonOf(thrown)}, then ${reasonOf(second)}; open it again`;
    }
  };

  return {
    submit: <T>(bytes: number, write: () => Result<T>) => {
      const refused = refusal ?? (isClosed ? 'it is closed' : undefined);
      if (refused !== undefined) return Promise.resolve(unavailable(refused));
      const { pendingWrites, pendingBytes: bytesMax } = JOURNAL_BOUNDS;
      if (pending.length >= pendingWrites || pendingBytes + bytes > bytesMax)
        return Promise.resolve(unavailable(`${pending.length} writes wait for their commit`));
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

/** The writes of the next transaction: as many as its bounds allow, and at least one. */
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
