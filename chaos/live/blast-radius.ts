/**
 * Keeps a live experiment within its blast radius. The schedule assumes that a killed node is back
 * when its fault ends, but a real one is down until it has been restarted and reaches the others.
 */
import { type FaultEvent, nodesIn } from '../plans/fault-schedule.ts';

const ENDS_PROCESS: ReadonlySet<string> = new Set(['crash-node', 'stop-node']);
/** A node keeps working for a moment after it has been told to exit. */
const EXIT_MS = 1_000;

/** Nodes have the names of a plan, such as `n-1`. */
export class BlastRadius {
  /** The faults that were refused. */
  readonly skipped = new Set<FaultEvent>();
  readonly #nodesMax: number;
  /** The nodes that are down, and from when a probe shows that they have returned. */
  readonly #down = new Map<string, number>();

  constructor(nodesMax = Number.POSITIVE_INFINITY) {
    this.#nodesMax = nodesMax;
  }

  /** Returns whether a fault may start now. */
  admits(event: FaultEvent, nowMs: number): boolean {
    const targets = nodesIn(event.target);
    if (new Set([...this.#down.keys(), ...targets]).size > this.#nodesMax) {
      this.skipped.add(event);
      return false;
    }
    if (ENDS_PROCESS.has(event.fault))
      for (const node of targets) this.#down.set(node, nowMs + Math.max(event.forMs, EXIT_MS));
    return true;
  }

  /** Records that a node has reached another with a probe that it sent at this time. */
  returned(node: string, sentAtMs: number): void {
    if (sentAtMs >= (this.#down.get(node) ?? 0)) this.#down.delete(node);
  }
}
