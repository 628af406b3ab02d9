/**
 * Lifeguard's dynamic suspicion timeout (Dadgar, Phillips, Currey 2018, IV-B). It starts long and
 * shrinks with each independent confirmation.
 */
import type { NodeId } from '../../contracts/index.ts';

export interface SuspicionLimits {
  readonly minMs: number;
  readonly maxMs: number;
  /** The number of confirmations that reduces the timeout to `minMs`. */
  readonly confirmations: number;
}

/** Caps the confirmations at the number of members other than the suspect and its first accuser. */
export const confirmationsFor = (members: number, wanted: number): number =>
  Math.max(0, Math.min(wanted, members - 2));

const CONFIRMATIONS = 2;
const FACTOR = 4;
const SPREAD = 4;
/** The number of members that must declare a node dead before others accept it without waiting. */
export const MOURNERS = 2;

/** Returns the timeout bounds for a cluster size and a protocol period. */
export function suspicionLimits(members: number, probeMs: number): SuspicionLimits {
  const minMs = FACTOR * Math.max(1, Math.log10(members)) * probeMs;
  const confirmations = confirmationsFor(members, CONFIRMATIONS);
  return { minMs, maxMs: SPREAD * minMs, confirmations };
}

export function suspicionMs(
  { minMs, maxMs, confirmations }: SuspicionLimits,
  heard: number,
): number {
  if (confirmations === 0) return minMs;
  const share = Math.log(heard + 1) / Math.log(confirmations + 1);
  return Math.max(minMs, maxMs - (maxMs - minMs) * share);
}

export class Suspicion {
  #startMs: number;
  readonly #limits: SuspicionLimits;
  /** The members that suspect it. The first does not count as a confirmation. */
  readonly #voices: Set<NodeId>;
  /** The members whose timeout has expired and that have declared it dead. */
  readonly #mourners = new Set<NodeId>();
  readonly #askMs: number;
  #askAtMs: number;

  /**
   * `probeMs` is the interval at which this node probes the suspect, or Infinity if it does not.
   */
  constructor(
    by: NodeId,
    startMs: number,
    limits: SuspicionLimits,
    askMs = Number.POSITIVE_INFINITY,
  ) {
    this.#startMs = startMs;
    this.#askMs = askMs;
    this.#askAtMs = startMs + askMs;
    this.#limits = limits;
    this.#voices = new Set([by]);
  }

  get deadlineMs(): number {
    return this.#startMs + suspicionMs(this.#limits, this.#voices.size - 1);
  }

  get askAtMs(): number {
    return this.#askAtMs;
  }

  asked(nowMs: number): void {
    this.#askAtMs = nowMs + this.#askMs;
  }

  postpone(byMs: number): void {
    this.#startMs += byMs;
  }

  /** Returns whether a claim is from a new author and can still affect the outcome. */
  needs(by: NodeId, status: 'suspect' | 'dead'): boolean {
    if (status === 'dead') return !this.#mourners.has(by);
    return this.#voices.size <= this.#limits.confirmations && !this.#voices.has(by);
  }

  /**
   * Records a declaration of death, and returns whether there are now enough. One mistaken or
   * malicious node is not enough.
   */
  mourn(by: NodeId): boolean {
    this.#mourners.add(by);
    return this.#mourners.size >= MOURNERS;
  }

  /** Records a confirmation. Returns false if it was redundant. */
  confirm(by: NodeId): boolean {
    if (!this.needs(by, 'suspect')) return false;
    this.#voices.add(by);
    return true;
  }
}
