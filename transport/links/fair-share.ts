/**
 * Backpressure for a link whose receiver is falling behind. Up to a quarter of the backlog limit,
 * every message is admitted. Up to half, messages are admitted and counted per sender. Above half,
 * only senders that have used at most an equal share are admitted. Above the limit, none are. A
 * flooding sender is therefore rejected first, which leaves capacity for the others.
 */
import { LIMITS } from '../../contracts/index.ts';

const COUNTED_BYTES = LIMITS.linkBacklogBytes / 4;
const SHARED_BYTES = LIMITS.linkBacklogBytes / 2;
/** The most senders that are tracked. With more than this, no single sender causes the backlog. */
const SENDERS_MAX = 10_000;

export class FairShare {
  readonly #counts = new Map<unknown, number>();
  #total = 0;

  /**
   * Returns whether the message is admitted, and counts it if so. `sender` is any value that
   * identifies the sender, or undefined for code outside an actor.
   */
  admits(sender: unknown, backlogBytes: number): boolean {
    if (backlogBytes <= COUNTED_BYTES) {
      if (this.#total > 0) this.#reset();
      return true;
    }
    if (backlogBytes > LIMITS.linkBacklogBytes) return false;
    const count = this.#counts.get(sender) ?? 0;
    if (backlogBytes > SHARED_BYTES && count * this.#counts.size > this.#total) return false;
    if (this.#counts.size < SENDERS_MAX || count > 0) this.#counts.set(sender, count + 1);
    this.#total++;
    return true;
  }

  #reset(): void {
    this.#counts.clear();
    this.#total = 0;
  }
}
