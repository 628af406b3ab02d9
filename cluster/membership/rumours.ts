/**
 * Queues membership updates for piggybacking, like memberlist's transmit-limited queue. It keeps
 * the newest update per member, sends the least transmitted first, and drops each after a limited
 * number of transmissions.
 */
import type { NodeId } from '../../contracts/index.ts';
import type { Statement } from './statement.ts';

interface Rumour {
  readonly node: NodeId;
  readonly said: readonly Statement[];
  told: number;
}

/**
 * The retransmit multiplier. It suffices to reach every member with high probability (SWIM, 4.1),
 * with a margin for consecutive messages to the same member.
 */
const TELL_FACTOR = 4;

/** An update is dropped after this many matching digests. */
const AGREEMENTS = 3;

export const timesToTell = (members: number): number =>
  TELL_FACTOR * (1 + Math.ceil(Math.log10(members + 1)));

export class Rumours {
  readonly #rumours = new Map<NodeId, Rumour>();

  /** Queues an update. All of its statements must be about `node`. */
  add(node: NodeId, said: readonly Statement[]): void {
    this.#rumours.set(node, { node, said, told: 0 });
  }

  /**
   * Records a matching digest, which suggests that the queued updates have already spread, and
   * sends them less often (feedback, Demers et al. 1987). Digests do not cover suspicions, so those
   * are unaffected.
   */
  agreed(members: number): void {
    const limit = timesToTell(members);
    for (const rumour of this.#rumours.values()) {
      if (rumour.said.some(({ status }) => status === 'suspect')) continue;
      rumour.told += Math.ceil(limit / AGREEMENTS);
      if (rumour.told >= limit) this.#rumours.delete(rumour.node);
    }
  }

  /**
   * Returns updates for at most `count` members. An update about `to` always goes first, and
   * updates that `to` authored are left out.
   */
  take(count: number, members: number, to?: NodeId): readonly Statement[] {
    if (this.#rumours.size === 0) return [];
    const limit = timesToTell(members);
    const order = [...this.#rumours.values()]
      .filter(({ said }) => !isNewsOf(said, to))
      .sort((a, b) => a.told - b.told);
    const urgent = order.find(({ node }) => node === to);
    const chosen = urgent ? [urgent, ...order.filter((each) => each !== urgent)] : order;
    return chosen.slice(0, count).flatMap((rumour) => {
      if (++rumour.told >= limit) this.#rumours.delete(rumour.node);
      return rumour.said;
    });
  }
}

/**
 * Returns whether `node` authored an update. If the update has claims, only their authors count.
 */
function isNewsOf(said: readonly Statement[], node: NodeId | undefined): boolean {
  const claims = said.filter(({ kind }) => kind === 'claim');
  const news = claims.length > 0 ? claims : said;
  return news.some((each) => (each.kind === 'claim' ? each.by : each.node) === node);
}
