/**
 * The writes that a stream's leader has proposed while it has no quorum. Their writers get no answer.
 * Like nats-server 2.11, the leader rejects further writes to the same key as in flight.
 */

/** What becomes of the proposals when the stream has a quorum again. */
export type ProposalsEnd = 'commit' | 'discard';

export class SimulatedQuorum {
  /** Applies each proposal, by its key, in the order of arrival. */
  readonly #proposals = new Map<string, () => unknown>();
  readonly #losses = new Set<symbol>();

  get isLost(): boolean {
    return this.#losses.size > 0;
  }

  /** Returns a function that ends the loss. The last of overlapping losses decides the proposals. */
  lose(): (end: ProposalsEnd) => void {
    const loss = Symbol();
    this.#losses.add(loss);
    return (end) => {
      this.#losses.delete(loss);
      if (this.isLost) return;
      if (end === 'commit') for (const apply of this.#proposals.values()) apply();
      this.#proposals.clear();
    };
  }

  /** Returns false if another write to the key is in flight. */
  propose(key: string, apply: () => unknown): boolean {
    if (this.#proposals.has(key)) return false;
    this.#proposals.set(key, apply);
    return true;
  }

  /** Ends every loss, as a restart of the servers does. */
  reset(): void {
    this.#losses.clear();
    this.#proposals.clear();
  }
}
