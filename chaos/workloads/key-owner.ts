/**
 * The part of a simulated node that owns keys: claims on every key, and what is active here. Who the others are it learns from the node.
 */
import { type Candidate, type Hold, type LeaseTerms, Ownership } from '../../cluster/index.ts';
import type { Log, NodeId, Ports, SkillPackage } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { Objects } from '../../store/index.ts';
import type { Fact } from '../checkers/checker.ts';
import type { SimulatedLife, SimulatedState } from '../environment/index.ts';
import type { Copies } from '../simulator/activation-tracker.ts';
import type { Ledger } from './delegated-skills.ts';
import type { FencedStore } from './fenced-store.ts';
import { KeyClient } from './key-client.ts';
import { nameOf, ownedKey } from './owned-key.ts';
import type { VirtualTerms } from './virtual-actors.ts';

/** What the members of one simulation share. */
export interface ClusterTerms {
  readonly keys: readonly string[];
  readonly lease: LeaseTerms;
  readonly patienceMs: number;
  readonly handOverAfterMs: number;
  readonly state: SimulatedState;
  readonly objects: Objects;
  readonly isTroubled: () => boolean;
  readonly store: FencedStore;
  readonly copies: Copies;
  readonly virtual: VirtualTerms;
  readonly ledger: Ledger;
  /** What each node holds, through all its lives. */
  readonly skills: ReadonlyMap<NodeId, readonly SkillPackage[]>;
}

export interface OwnerWorld {
  readonly id: NodeId;
  /** `n-1#2`: the node and which of its lives. */
  readonly name: string;
  readonly terms: ClusterTerms;
  readonly system: ActorSystem;
  /** Of the main thread. */
  readonly life: SimulatedLife;
  readonly ports: Ports;
  readonly log: Log;
  readonly candidates: () => readonly Candidate[];
  readonly hear: (fact: Fact) => void;
  readonly isQuiet: () => boolean;
}

export const KIND = 'sim';
const FAILED_START_SHARE = 0.03;

export class SimulatedOwner {
  readonly client: KeyClient;
  readonly #world: OwnerWorld;
  readonly #ownership: Ownership;
  #activations = 0;

  constructor(world: OwnerWorld) {
    this.#world = world;
    const { id, terms, life, ports, log, system, candidates } = world;
    const ownership = Ownership.open({
      state: terms.state.join(id, life),
      ports,
      log,
      node: id,
      kind: KIND,
      candidates,
      terms: terms.lease,
      patienceMs: terms.patienceMs,
      handOverAfterMs: terms.handOverAfterMs,
      activate: (key, hold) => this.#activate(key, hold),
    });
    if (!ownership.ok) throw new Error(ownership.error.message);
    this.#ownership = ownership.value;
    for (const key of terms.keys) this.#ownership.claim(key);
    const { hear, isQuiet } = world;
    this.client = new KeyClient({
      name: world.name,
      keys: terms.keys,
      system,
      ports,
      hear,
      isQuiet,
      ownerOf: (key) => this.#ownership.ownerOf(key)?.holder,
    });
  }

  /** The members are others now. */
  reconsider(): void {
    this.#ownership.reconsider();
  }

  /** Gives all keys back. */
  async stop(): Promise<void> {
    this.client.close();
    await this.#ownership.close();
  }

  /** A resource is shown the token before anything is read; what was read is what the actor begins with. */
  async #activate(key: string, hold: Hold) {
    const { name, life, terms, ports, system, hear, isQuiet } = this.#world;
    const { token } = hold;
    const copy = `${name}/${++this.#activations}`;
    const user = { copy, key, token, life };
    const { store, copies } = terms;
    const end = copies.begin({ copy, key, life, hold });
    try {
      if (ports.random.next() < FAILED_START_SHARE && terms.isTroubled())
        throw new Error('it does not start');
      const read = await store.read(user);
      if (!read.ok) throw new Error(read.error.message);
      const { promise: ended, resolve } = Promise.withResolvers<void>();
      const owned = { user, hold, store, stored: read.value, hear, isQuiet, ended: resolve };
      const ref = system.spawn(ownedKey, owned, { name: nameOf(key) });
      hold.onLost((reason) => hear({ kind: 'lease lost', copy, reason }));
      return async () => {
        system.tell(ref, 'leave');
        await ended;
        end();
      };
    } catch (thrown) {
      end();
      throw thrown;
    }
  }
}
