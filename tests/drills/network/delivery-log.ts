/**
 * Tracks the messages that a machine received from each peer: their count, order, duplicates and
 * arrival times.
 */
import type { Received } from './commands.ts';
import { nowMs } from './now.ts';

interface PeerCounts {
  count: number;
  last: number;
  repeated: number;
  missing: number;
  workedTwice: number;
  readonly worked: Set<number>;
}

interface Wait {
  readonly sinceMs: number;
  readonly open: Set<string>;
  readonly heardMs: Record<string, number>;
  readonly settle: (heardMs: Readonly<Record<string, number>>) => void;
}

export class DeliveryLog {
  readonly #peers = new Map<string, PeerCounts>();
  readonly #waits = new Set<Wait>();

  took(from: string, n: number, sentMs: number): void {
    const counts = this.#of(from);
    counts.count++;
    if (n <= counts.last) counts.repeated++;
    else counts.missing += n - counts.last - 1;
    counts.last = Math.max(counts.last, n);
    for (const wait of this.#waits) {
      if (sentMs < wait.sinceMs || !wait.open.delete(from)) continue;
      wait.heardMs[from] = nowMs();
      if (wait.open.size > 0) continue;
      this.#waits.delete(wait);
      wait.settle(wait.heardMs);
    }
  }

  /** @returns the number, as proof that the ask was processed */
  worked(from: string, n: number): number {
    const counts = this.#of(from);
    if (counts.worked.has(n)) counts.workedTwice++;
    counts.worked.add(n);
    return n;
  }

  hasWorked(from: string, n: number): boolean {
    return this.#of(from).worked.has(n);
  }

  /** Resolves when a message sent after `sinceMs` has arrived from every peer. */
  heardSince(sinceMs: number, peers: readonly string[]): Promise<Readonly<Record<string, number>>> {
    return new Promise((settle) => {
      this.#waits.add({ sinceMs, open: new Set(peers), heardMs: {}, settle });
    });
  }

  report(): Readonly<Record<string, Received>> {
    return Object.fromEntries(
      [...this.#peers].map(([from, { worked, ...rest }]) => [
        from,
        { ...rest, worked: worked.size },
      ]),
    );
  }

  #of(from: string): PeerCounts {
    const known = this.#peers.get(from);
    if (known) return known;
    const counts = {
      count: 0,
      last: 0,
      repeated: 0,
      missing: 0,
      workedTwice: 0,
      worked: new Set<number>(),
    };
    this.#peers.set(from, counts);
    return counts;
  }
}
