/** What a node has asked others to pay, to hold their books against. Any member can name a price, so only so many are kept, for so long. */
import { type Clock, type Journal, type Result, success } from '../../contracts/index.ts';
import type { Claim } from './ledger/claims.ts';

/** What a node has asked to be paid for a job. */
export type Bill = Pick<Claim, 'keeper' | 'job' | 'node' | 'cost' | 'atMs'>;

/** For so many days bills are kept. */
export const BILL_DAYS = 45;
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
      // It may have done nothing for a year.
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

  /** Of one day, a page after so many. Failures: those of the journal. */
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
