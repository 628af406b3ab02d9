/**
 * Records what this node has billed other nodes, for reconciliation with their ledgers. Any member
 * can name a price, so the number of bills and their retention are limited.
 */
import { type Clock, type Journal, type Result, success } from '../../contracts/index.ts';
import { BILL_DAYS } from '../../store/index.ts';
import type { Claim } from './ledger/claims.ts';

/** The amount that a node has billed for a job. */
export type Bill = Pick<Claim, 'keeper' | 'job' | 'node' | 'cost' | 'atMs'>;

const BILLS_A_DAY = 100_000;
const DAY_MS = 86_400_000;

export class Bills {
  readonly #journal: Journal;
  readonly #clock: Clock;
  #today = { stream: '', count: 0 };

  constructor(journal: Journal, clock: Clock) {
    this.#journal = journal;
    this.#clock = clock;
  }

  async keep({ keeper, job, node, cost, atMs }: Claim): Promise<void> {
    const stream = this.#streamOf(0);
    if (stream !== this.#today.stream) {
      this.#today = { stream, count: 0 };
      // Deletes a year of expired streams, because the node may have been idle for that long.
      void this.#journal.forget(
        Array.from({ length: 365 }, (_, at) => this.#streamOf(BILL_DAYS + at)),
      );
    }
    const today = this.#today;
    if (today.count >= BILLS_A_DAY) return;
    const kept = await this.#journal.append(stream, [
      { type: 'billed', body: { keeper, job, node, cost, atMs } },
    ]);
    if (kept.ok) today.count = kept.value.lastStreamSequence;
  }

  /**
   * Returns a page of one day's bills, starting after sequence number `after`. Fails as the journal
   * does.
   */
  async page(of: {
    readonly daysAgo: number;
    readonly after: number;
  }): Promise<Result<readonly Bill[]>> {
    const page = await this.#journal.read(this.#streamOf(of.daysAgo), {
      afterStreamSequence: of.after,
    });
    return page.ok ? success(page.value.map(({ body }) => body as Bill)) : page;
  }

  #streamOf(daysAgo: number): string {
    return `bills/${Math.floor(this.#clock.wallMs() / DAY_MS) - daysAgo}`;
  }
}
