/**
 * Generates the idempotency keys of starts that have no ID. A key decides the run's partition, and only the writes of one
 * partition can share a record of the cluster's log. Consecutive starts therefore take turns among the nodes, and
 * those of one node stay in one of its partitions for a while. Every key is random, and is used once.
 */
import { partitionOf, runIdForKey } from '../../contracts/runs/run-address.ts';
import type { ReachedNode } from '../client/socket-protocol.ts';

const RUNS_PER_PARTITION = 32;

export const newIdempotencyKey = (): string => `auto-${crypto.randomUUID()}`;

/** The keys of one tenant, for one assignment of the partitions. */
export class StartKeys {
  readonly #tenant: string;
  readonly #nodes: readonly ReachedNode[];
  /** The keys that were drawn while another partition was wanted, by partition. */
  readonly #spare: readonly string[][];
  /** The offset keeps short-lived applications from all using the same partitions. */
  #starts = Math.floor(Math.random() * 2 ** 20);

  /** Returns undefined unless the nodes own all of several partitions, because the others would get no runs. */
  static of(tenant: string, listed: readonly ReachedNode[]): StartKeys | undefined {
    const nodes = listed.filter(({ owned }) => owned.length > 0);
    const all = new Set(nodes.flatMap(({ owned }) => owned));
    const { size } = all;
    const isWhole =
      size > 1 &&
      nodes.every(({ count }) => count === size) &&
      [...all].every((each) => each >= 0 && each < size);
    return isWhole ? new StartKeys(tenant, nodes, size) : undefined;
  }

  private constructor(tenant: string, nodes: readonly ReachedNode[], count: number) {
    this.#tenant = tenant;
    this.#nodes = nodes;
    this.#spare = Array.from({ length: count }, () => []);
  }

  next(): string {
    const at = this.#starts++;
    const { owned } = this.#nodes[at % this.#nodes.length] as ReachedNode;
    const round = Math.floor(at / this.#nodes.length / RUNS_PER_PARTITION);
    const wanted = owned[round % owned.length] as number;
    for (;;) {
      const found = this.#spare[wanted]?.pop();
      if (found !== undefined) return found;
      const key = newIdempotencyKey();
      const spare = this.#spare[partitionOf(runIdForKey(this.#tenant, key), this.#spare.length)];
      if (spare && spare.length < RUNS_PER_PARTITION) spare.push(key);
    }
  }
}
