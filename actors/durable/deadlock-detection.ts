/**
 * Detects and breaks deadlocks between durable actors. A deadlock would otherwise show only as a
 * timeout, so all nodes are searched for a cycle as soon as a reply is slow. The cycle is then logged,
 * and one of its asks fails with DEADLOCK.
 */

import Type from 'typebox';
import { type LocalMailbox, parseVirtualAddress } from '../../cluster/index.ts';
import {
  checker,
  DEFAULT_TENANT,
  type Failure,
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
import type { DurableActorMessage } from './envelope.ts';
import { namesOfStored, SHARED_TYPE } from './stored-address.ts';

export interface ActorWaitsParts {
  readonly system: ActorSystem;
  /** Returns the members of the cluster. */
  readonly members: () => readonly { readonly node: NodeId }[];
  readonly mailboxOf: (address: string) => LocalMailbox | undefined;
}

/** An edge in the wait-for graph. */
type Edge = readonly [from: string, to: string];
/** The addresses of actors, of which each waits for the next, and the last for the first. */
type Cycle = readonly string[];

interface OpenAsk {
  readonly from: string;
  readonly to: string;
  /** The turn that has sent it. An ask that outlives its turn blocks no actor. */
  readonly turn: object;
  readonly sentMs: number;
}

const WAITS = 'waits';
/**
 * An ask counts after this long, and searches are this far apart. A search waits no longer for other
 * nodes either, so all the asks that it finds were open at the same time.
 */
const SLOW_MS = 500;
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
  readonly #open = new Set<OpenAsk>();
  #cycles: readonly Cycle[] = [];
  #isSearchScheduled = false;

  constructor(parts: ActorWaitsParts) {
    this.#parts = parts;
    treeOf(parts.system).start('peers', WAITS, waitsActor, () => this.list());
  }

  /** Returns the slow asks whose turns have not ended. */
  list(): readonly Edge[] {
    const { system, mailboxOf } = this.#parts;
    const slowSinceMs = system.clock.monotonicMs() - SLOW_MS;
    return this.#open
      .values()
      .filter(({ from, turn, sentMs }) => sentMs <= slowSinceMs && mailboxOf(from)?.turn === turn)
      .map(({ from, to }): Edge => [from, to])
      .take(PAIRS_MAX)
      .toArray();
  }

  /**
   * Tracks an ask and returns its result. ASK_TIMEOUT becomes DEADLOCK if a cycle caused it, because
   * a node of an earlier release does not break cycles.
   */
  async during(from: string, to: string, asked: Promise<Result<Json>>): Promise<Result<Json>> {
    const { system, mailboxOf } = this.#parts;
    const turn = mailboxOf(from)?.turn;
    if (!turn) return asked;
    const ask = { from, to, turn, sentMs: system.clock.monotonicMs() };
    this.#open.add(ask);
    this.#scheduleSearch();
    const answer = await asked;
    this.#open.delete(ask);
    if (answer.ok || answer.error.code !== 'ASK_TIMEOUT') return answer;
    const cycle = this.#cycles.find((each) => each.includes(from) && each.includes(to));
    return cycle ? deadlock(cycle) : answer;
  }

  #scheduleSearch(): void {
    if (this.#isSearchScheduled) return;
    this.#isSearchScheduled = true;
    this.#parts.system.timers.after(SLOW_MS, async () => {
      await this.#search();
      this.#isSearchScheduled = false;
      if (this.#open.size > 0) this.#scheduleSearch();
    });
  }

  async #search(): Promise<void> {
    const { system, members } = this.#parts;
    const others =
      this.list().length > 0 ? members().filter(({ node }) => node !== system.node) : [];
    const remote = await Promise.all(others.map(({ node }) => this.#listOf(node)));
    const waits = Map.groupBy([...this.list(), ...remote.flat()], ([from]) => from);
    const known = new Set(this.#cycles.map(readable));
    const found = findDeadlocks(
      new Map([...waits].map(([from, all]) => [from, all.map(([, to]) => to)])),
    );
    for (const ring of found.map(readable)) {
      if (!known.has(ring)) system.log.warn('actor deadlock detected', { ring });
    }
    this.#cycles = found.filter((cycle) => !this.#break(cycle));
  }

  /**
   * Refuses the queued asks of one actor of the cycle to the next, and returns whether this node had
   * any. Every cycle has one, because its last ask found the receiver waiting. If that ask only failed
   * at its sender, it would still be processed, and could start the cycle again.
   */
  #break(cycle: Cycle): boolean {
    const { error } = deadlock(cycle);
    return cycle.some((actor, at) => {
      const isFromPrevious = (payload: unknown): boolean =>
        (Object(payload) as DurableActorMessage).from === cycle.at(at - 1);
      return this.#parts.mailboxOf(actor)?.backlog.refuse(isFromPrevious, error);
    });
  }

  async #listOf(node: NodeId): Promise<readonly Edge[]> {
    const { system } = this.#parts;
    const ref = system.refAt(`skein://${node}/main/root/${WAITS}`);
    if (!ref.ok) return [];
    const waits = ref.value as RefOf<typeof waitsActor>;
    const answer = await system.ask(waits, 'list', undefined, { timeoutMs: SLOW_MS });
    const checked = answer.kind === 'answered' ? checkPairs(answer.value) : undefined;
    return checked?.ok ? (checked.value as readonly Edge[]) : [];
  }
}

/**
 * Formats a cycle as `cart ada waits for order 7, which waits …`, with names as `skein actors ask`
 * takes them.
 */
const readable = (cycle: Cycle): string => describeDeadlock(cycle.map(nameOf));

const deadlock = (cycle: Cycle): Failure => failure('DEADLOCK', { actors: readable(cycle) });

function nameOf(address: string): string {
  const parsed = parseVirtualAddress(address);
  if (!parsed.ok) return address;
  const { kind, key } = parsed.value;
  if (kind === SHARED_TYPE) {
    const names = namesOfStored(kind, key);
    return `${names.skill} ${names.tenant}/${names.key}`;
  }
  const own = `${DEFAULT_TENANT}/`;
  return `${kind} ${key.startsWith(own) ? key.slice(own.length) : key}`;
}
