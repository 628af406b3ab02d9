/**
 * Divides the resident memory of a host process among its compartments. The kernel reports one figure for the process.
 * Only one compartment executes at a time, so a change belongs to the one that executed last, unless a collection caused it.
 */

export class MemoryShare {
  readonly #processBytes: () => number;
  /** How much of the process belongs to other compartments. */
  #foreignBytes = 0;
  /** The size of the process when another compartment took over. */
  #leftAtBytes: number | undefined;
  /** The size of the process when the compartment first executed. */
  #freshBytes: number | undefined;

  constructor(processBytes: () => number) {
    this.#processBytes = processBytes;
  }

  /** Executes a collection of all heaps, and credits what it frees to the shares in proportion to their growth. */
  static collect(shares: readonly MemoryShare[], collect: () => void): void {
    const [first] = shares;
    if (!first) return collect();
    const before = shares.map((share) => ({
      share,
      bytes: share.bytes(),
      // The 1 avoids a division by zero if none has grown.
      weight: Math.max(1, share.grownBytes()),
    }));
    const beforeBytes = first.#processBytes();
    collect();
    const afterBytes = first.#processBytes();
    const totalWeight = before.reduce((sum, { weight }) => sum + weight, 0);
    for (const { share, bytes, weight } of before) {
      share.#foreignBytes =
        afterBytes - bytes + ((beforeBytes - afterBytes) * weight) / totalWeight;
      share.#leftAtBytes &&= afterBytes;
    }
  }

  /** Returns the size of the process without the growth of other compartments. */
  bytes(): number {
    return (this.#leftAtBytes ?? this.#processBytes()) - this.#foreignBytes;
  }

  /** Returns how much the share has grown since the compartment first executed. */
  grownBytes(): number {
    return this.#freshBytes === undefined ? 0 : this.bytes() - this.#freshBytes;
  }

  /** Notes that the compartment executes next. */
  enter(): void {
    this.#freshBytes ??= this.bytes();
    if (this.#leftAtBytes === undefined) return;
    this.#foreignBytes += this.#processBytes() - this.#leftAtBytes;
    this.#leftAtBytes = undefined;
  }

  /** Notes that another compartment executes next. */
  leave(): void {
    this.#leftAtBytes ??= this.#processBytes();
  }
}
