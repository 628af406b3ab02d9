/**
 * Actors of packages that wait for each other. Nothing is run for such a ring before somebody has waited for too long, so it is looked for as soon as an
 * answer takes a while, over all nodes: the log names it then, and so does the failure of whoever gives up.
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
  describeRing,
  type RefOf,
  ringsIn,
} from '../../kernel/index.ts';
import { treeOf } from '../../supervisor/index.ts';

export interface ActorWaitsParts {
  readonly system: ActorSystem;
  /** Whoever is in the cluster. */
  readonly members: () => readonly { readonly node: NodeId }[];
}

/** Who waits for whom. */
type Pair = readonly [from: string, to: string];

const WAITS = 'waits';
/** An answer that takes as long is worth a look; and then another as often. */
const LOOK_MS = 1_000;
const PAIRS_MAX = 1_000;
const address = Type.String({ maxLength: 4_096 });
const checkPairs = checker(Type.Array(Type.Tuple([address, address]), { maxItems: PAIRS_MAX }));

const waitsActor = defineActor({
  kind: 'waits',
  initial: (pairs: () => readonly Pair[]) => pairs,
  receive: { list: (pairs) => pairs() },
});

/** Follows who waits for whom. */
export class ActorWaits {
  readonly #parts: ActorWaitsParts;
  readonly #open = new Set<Pair>();
  #rings: readonly (readonly string[])[] = [];
  #isLooking = false;

  constructor(parts: ActorWaitsParts) {
    this.#parts = parts;
    treeOf(parts.system).start('peers', WAITS, waitsActor, () => this.list());
  }

  list(): readonly Pair[] {
    return [...this.#open].slice(0, PAIRS_MAX);
  }

  /** The same answer; ASK_TIMEOUT becomes DEADLOCK when a ring was the reason. */
  async during(from: string, to: string, asked: Promise<Result<Json>>): Promise<Result<Json>> {
    const pair: Pair = [from, to];
    this.#open.add(pair);
    this.#lookLater();
    const answer = await asked;
    this.#open.delete(pair);
    if (answer.ok || answer.error.code !== 'ASK_TIMEOUT') return answer;
    const ring = this.#rings.find((each) => each.includes(from) && each.includes(to));
    return ring ? failure('DEADLOCK', { actors: readable(ring) }) : answer;
  }

  #lookLater(): void {
    if (this.#isLooking) return;
    this.#isLooking = true;
    const before = this.list();
    this.#parts.system.timers.after(LOOK_MS, async () => {
      const isSlow = before.some((pair) => this.#open.has(pair));
      if (isSlow) await this.#look();
      this.#isLooking = false;
      if (this.#open.size > 0) this.#lookLater();
    });
  }

  async #look(): Promise<void> {
    const { system, members } = this.#parts;
    const others = members().filter(({ node }) => node !== system.node);
    const pairs = [
      this.list(),
      ...(await Promise.all(others.map(({ node }) => this.#listOf(node)))),
    ];
    const waits = Map.groupBy(pairs.flat(), ([from]) => from);
    const known = new Set(this.#rings.map(readable));
    this.#rings = ringsIn(
      new Map([...waits].map(([from, all]) => [from, all.map(([, to]) => to)])),
    );
    for (const ring of this.#rings.map(readable)) {
      if (!known.has(ring)) system.log.warn('actors wait for each other', { ring });
    }
  }

  async #listOf(node: NodeId): Promise<readonly Pair[]> {
    const { system } = this.#parts;
    const ref = system.refAt(`skein://${node}/main/root/${WAITS}`);
    if (!ref.ok) return [];
    const waits = ref.value as RefOf<typeof waitsActor>;
    const answer = await system.ask(waits, 'list', undefined, { timeoutMs: LOOK_MS });
    const checked = answer.kind === 'answered' ? checkPairs(answer.value) : undefined;
    return checked?.ok ? (checked.value as readonly Pair[]) : [];
  }
}

/** `cart ada waits for order 7, which waits …`: as `skein actors ask` takes them. */
const readable = (ring: readonly string[]): string => describeRing(ring.map(nameOf));

function nameOf(address: string): string {
  const parsed = parseVirtualAddress(address);
  if (!parsed.ok) return address;
  const { kind, key } = parsed.value;
  const own = `${DEFAULT_TENANT}/`;
  return `${kind} ${key.startsWith(own) ? key.slice(own.length) : key}`;
}
