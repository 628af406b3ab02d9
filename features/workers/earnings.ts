/**
 * Adds up what workers have earned and staked. Each member pays from a ledger of its own, so every
 * member is asked. A hub sends the sums to its workers, which cannot ask for anything.
 */
import type { WorkerAccount } from '../../actors/index.ts';
import type { NodeId, TimerHandle, Timers } from '../../contracts/index.ts';
import type { Statement } from './protocol.ts';

/** Reads one member's ledger. Returns undefined if the member does not answer. */
export type ReadAccounts = (
  workers: readonly NodeId[],
) => Promise<readonly WorkerAccount[] | undefined>;

/** The most workers that one request may name. */
export const ACCOUNTS_PER_REQUEST = 1_000;

/** Returns a statement for each worker, in the same order. */
export async function statementsOf(
  workers: readonly NodeId[],
  ledgers: readonly ReadAccounts[],
): Promise<readonly Statement[]> {
  const statements: Statement[] = [];
  for (let start = 0; start < workers.length; start += ACCOUNTS_PER_REQUEST) {
    const some = workers.slice(start, start + ACCOUNTS_PER_REQUEST);
    const answers = await Promise.all(ledgers.map((read) => read(some)));
    const read = answers.filter((answer) => answer !== undefined);
    const unreadLedgers = ledgers.length - read.length;
    for (const at of some.keys()) {
      const accounts = read.flatMap((answer) => answer[at] ?? []);
      const sumOf = (field: 'earned' | 'stake'): string =>
        `${accounts.reduce((sum, account) => sum + BigInt(account[field]), 0n)}`;
      const wrongIn = [...new Set(accounts.flatMap((account) => account.wrongIn))].sort();
      statements.push({ earned: sumOf('earned'), stake: sumOf('stake'), wrongIn, unreadLedgers });
    }
  }
  return statements;
}

/** After a call, its payment is usually posted within this time. */
const AFTER_CALL_MS = 2_000;
/** Deposits, payouts and fines change an account without a call. */
const IDLE_MS = 30_000;

/** Calls `send` soon after workers were active, and now and then for as long as it returns true. */
export class StatementTimer {
  readonly #timers: Timers;
  readonly #send: () => Promise<boolean>;
  #next: { readonly timer: TimerHandle; readonly delayMs: number } | undefined;
  /** Rounds run one after another, so that an older statement never overtakes a newer one. */
  #round: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(timers: Timers, send: () => Promise<boolean>) {
    this.#timers = timers;
    this.#send = send;
  }

  soon(): void {
    this.#within(AFTER_CALL_MS);
  }

  close(): void {
    this.#isClosed = true;
    this.#next?.timer.cancel();
  }

  #within(delayMs: number): void {
    if (this.#isClosed || (this.#next && this.#next.delayMs <= delayMs)) return;
    this.#next?.timer.cancel();
    const timer = this.#timers.after(delayMs, () => {
      this.#round = this.#round.then(async () => {
        this.#next = undefined;
        if (await this.#send()) this.#within(IDLE_MS);
      });
    });
    this.#next = { timer, delayMs };
  }
}
