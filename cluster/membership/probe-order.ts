/**
 * Chooses the next probe target: the member that has been silent the longest. Like SWIM's
 * round-robin order (4.3) this covers every member, and it reaches a failed one first.
 */
import type { NodeId, Random } from '../../contracts/index.ts';
import type { MemberStatus } from './member.ts';

/** The probe that is awaiting its ack. */
export interface Probe {
  readonly target: NodeId;
  readonly seq: number;
  readonly answerByMs: number;
  readonly endMs: number;
  /** The members asked for an indirect probe. `nacks` holds those that have sent a nack. */
  asked: readonly NodeId[];
  readonly nacks: Set<NodeId>;
  isIndirect: boolean;
}

export class ProbeOrder {
  readonly #random: Random;
  /** When each member was last heard from or probed. Ties are broken randomly. */
  readonly #atMs = new Map<NodeId, number>();
  readonly #next = new Set<NodeId>();

  constructor(random: Random) {
    this.#random = random;
  }

  /** Records that the member was probed or sent a message. */
  heard(node: NodeId, nowMs: number): void {
    this.#atMs.set(node, nowMs);
  }

  /** Queues a member to be probed ahead of all others. */
  addNext(node: NodeId): void {
    this.#next.add(node);
  }

  delete(node: NodeId): void {
    this.#atMs.delete(node);
    this.#next.delete(node);
  }

  /**
   * Returns the next target, if any. A suspect is chosen only through `addNext`, because its
   * suspicion probes it anyway.
   */
  take(
    all: Iterable<NodeId>,
    statusOf: (node: NodeId) => MemberStatus | undefined,
    nowMs: number,
  ): NodeId | undefined {
    const chosen = this.#urgent(statusOf) ?? this.#silentLongest(all, statusOf);
    if (chosen !== undefined) this.heard(chosen, nowMs);
    return chosen;
  }

  #urgent(statusOf: (node: NodeId) => MemberStatus | undefined): NodeId | undefined {
    for (const node of this.#next) {
      this.#next.delete(node);
      const status = statusOf(node);
      if (status === 'alive' || status === 'suspect') return node;
    }
    return undefined;
  }

  #silentLongest(
    all: Iterable<NodeId>,
    statusOf: (node: NodeId) => MemberStatus | undefined,
  ): NodeId | undefined {
    let [chosen, chosenMs, equals]: [NodeId | undefined, number, number] = [undefined, 0, 0];
    for (const node of all) {
      const atMs = this.#atMs.get(node) ?? Number.NEGATIVE_INFINITY;
      if (chosen !== undefined && atMs > chosenMs) continue;
      if (statusOf(node) !== 'alive') continue;
      equals = chosen !== undefined && atMs === chosenMs ? equals + 1 : 1;
      // Reservoir sampling gives each tied member the same probability.
      if (equals > 1 && this.#random.next() * equals >= 1) continue;
      [chosen, chosenMs] = [node, atMs];
    }
    return chosen;
  }
}
