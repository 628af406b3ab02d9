/**
 * Detects deadlocks between the virtual actors of packages. A deadlock would otherwise show only as
 * a timeout, so all nodes are searched for a cycle as soon as a reply is slow. The cycle is then
 * logged, and named in the error of the caller that times out.
 */

import Type from 'typebox';
import { parseVirtualAddress } from '../../cluster/index.ts';
import {
  checker,
  DEFAULT_TENANT,
  failure,
  type Json,
  type NodeId,
  type Result,
} from '../../contracts/index.ts';
import {
  type ActorSystem,
  defineActor,
  describeDeadlock,
  findDeadlocks,
  type RefOf,
} from '../../kernel/index.ts';
import { treeOf } from '../../supervisor/index.ts';

export interface ActorWaitsParts {
  readonly system: ActorSystem;
  /** Returns the members of the cluster. */
  readonly members: () => readonly { readonly node: NodeId }[];
}

/** An edge in the wait-for graph. */
type Edge = readonly [from: string, to: string];

const WAITS = 'waits';
/** A reply that takes this long triggers a search, which is repeated at the same interval. */
const SEARCH_MS = 1_000;
const PAIRS_MAX = 1_000;
const address = Type.String({ maxLength: 4_096 });
const checkPairs = checker(Type.Array(Type.Tuple([address, address]), { maxItems: PAIRS_MAX }));

const waitsActor = defineActor({
  kind: 'waits',
  initial: (pairs: () => readonly Edge[]) => pairs,
  receive: { list: (pairs) => pairs() },
});

/** Tracks which actors are waiting for which. */
export class ActorWaits {
  readonly #parts: ActorWaitsParts;
  readonly #open = new Set<Edge>();
  #cycles: readonly (readonly string[])[] = [];
  #isSearchScheduled = false;

  constructor(parts: ActorWaitsParts) {
    this.#parts = parts;
    treeOf(parts.system).start('peers', WAITS, waitsActor, () => this.list());
  }

  list(): readonly Edge[] {
    return [...this.#open].slice(0, PAIRS_MAX);
  }

  /** Tracks an ask and returns its result. ASK_TIMEOUT becomes DEADLOCK if a cycle caused it. */
  async during(from: string, to: string, asked: Promise<Result<Json>>): Promise<Result<Json>> {
    const pair: Edge = [from, to];
    this.#open.add(pair);
    this.#scheduleSearch();
    const answer = await asked;
    this.#open.delete(pair);
    if (answer.ok || answer.error.code !== 'ASK_TIMEOUT') return answer;
    const ring = this.#cycles.find((each) => each.includes(from) && each.includes(to));
    return ring ? failure('DEADLOCK', { actors: readable(ring) }) : answer;
  }

  #scheduleSearch(): void {
    if (this.#isSearchScheduled) return;
    this.#isSearchScheduled = true;
    const before = this.list();
    this.#parts.system.timers.after(SEARCH_MS, async () => {
      const isSlow = before.some((pair) => this.#open.has(pair));
      if (isSlow) await this.#search();
      this.#isSearchScheduled = false;
      if (this.#open.size > 0) this.#scheduleSearch();
    });
  }

  async #search(): Promise<void> {
    const { system, members } = this.#parts;
    const others = members().filter(({ node }) => node !== system.node);
    const pairs = [
      this.list(),
      ...(await Promise.all(others.map(({ node }) => this.#listOf(node)))),
    ];
    const waits = Map.groupBy(pairs.flat(), ([from]) => from);
    const known = new Set(this.#cycles.map(readable));
    this.#cycles = findDeadlocks(
      new Map([...waits].map(([from, all]) => [from, all.map(([, to]) => to)])),
    );
    for (const ring of this.#cycles.map(readable)) {
      if (!known.has(ring)) system.log.warn('actor deadlock detected', { ring });
    }
  }

  async #listOf(node: NodeId): Promise<readonly Edge[]> {
    const { system } = this.#parts;
    const ref = system.refAt(`skein://${node}/main/root/${WAITS}`);
    if (!ref.ok) return [];
    const waits = ref.value as RefOf<typeof waitsActor>;
    const answer = await system.ask(waits, 'list', undefined, { timeoutMs: SEARCH_MS });
    const checked = answer.kind === 'answered' ? checkPairs(answer.value) : undefined;
    return checked?.ok ? (checked.value as readonly Edge[]) : [];
  }
}

/**
 * Formats a cycle as `cart ada waits for order 7, which waits …`, with names as `skein actors ask`
 * takes them.
 */
const readable = (ring: readonly string[]): string => describeDeadlock(ring.map(nameOf));

function nameOf(address: string): string {
  const parsed = parseVirtualAddress(address);
  if (!parsed.ok) return address;
  const { kind, key } = parsed.value;
  const own = `${DEFAULT_TENANT}/`;
  return `${kind} ${key.startsWith(own) ? key.slice(own.length) : key}`;
}
