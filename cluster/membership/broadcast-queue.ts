/**
 * Queues membership updates for piggybacking, like memberlist's transmit-limited queue. It keeps
 * the newest update per member, sends the least transmitted first, and drops each after a limited
 * number of transmissions.
 */
import type { NodeId } from '../../contracts/index.ts';
import type { Statement } from './statement.ts';

interface QueuedUpdate {
  readonly node: NodeId;
  readonly statements: readonly Statement[];
  transmissions: number;
}

/**
 * The retransmit multiplier. It suffices to reach every member with high probability (SWIM, 4.1),
 * with a margin for consecutive messages to the same member.
 */
const RETRANSMIT_MULTIPLIER = 4;

/** An update is dropped after this many matching digests. */
const AGREEMENTS = 3;

export const retransmitLimit = (members: number): number =>
  RETRANSMIT_MULTIPLIER * (1 + Math.ceil(Math.log10(members + 1)));

export class BroadcastQueue {
  readonly #updates = new Map<NodeId, QueuedUpdate>();

  /** Queues an update. All of its statements must be about `node`. */
  add(node: NodeId, statements: readonly Statement[]): void {
    this.#updates.set(node, { node, statements, transmissions: 0 });
  }

  /**
   * Records a matching digest, which suggests that the queued updates have already spread, and
   * sends them less often (feedback, Demers et al. 1987). Digests do not cover suspicions, so those
   * are unaffected.
   */
  agreed(members: number): void {
    const limit = retransmitLimit(members);
    for (const update of this.#updates.values()) {
      if (update.statements.some(({ status }) => status === 'suspect')) continue;
      update.transmissions += Math.ceil(limit / AGREEMENTS);
      if (update.transmissions >= limit) this.#updates.delete(update.node);
    }
  }

  /**
   * Returns updates for at most `count` members. An update about `to` always goes first, and
   * updates that `to` authored are left out.
   */
  take(count: number, members: number, to?: NodeId): readonly Statement[] {
    if (this.#updates.size === 0) return [];
    const limit = retransmitLimit(members);
    const order = [...this.#updates.values()]
      .filter(({ statements }) => !isAuthoredBy(statements, to))
      .sort((a, b) => a.transmissions - b.transmissions);
    const urgent = order.find(({ node }) => node === to);
    const chosen = urgent ? [urgent, ...order.filter((each) => each !== urgent)] : order;
    return chosen.slice(0, count).flatMap((update) => {
      if (++update.transmissions >= limit) this.#updates.delete(update.node);
      return update.statements;
    });
  }
}

/**
 * Returns whether `node` authored an update. If the update has claims, only their authors count.
 */
function isAuthoredBy(statements: readonly Statement[], node: NodeId | undefined): boolean {
  const claims = statements.filter(({ kind }) => kind === 'claim');
  const decisive = claims.length > 0 ? claims : statements;
  return decisive.some((each) => (each.kind === 'claim' ? each.by : each.node) === node);
}
