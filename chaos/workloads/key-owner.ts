/**
 * The key ownership workload of one node. It claims every key and activates those that it wins. The
 * node supplies the member list.
 */
import { type Candidate, type Hold, type LeaseTerms, Ownership } from '../../cluster/index.ts';
import type { Log, NodeId, Ports, SkillPackage } from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { Objects } from '../../store/index.ts';
import type { SimulatedLife, SimulatedState } from '../environment/index.ts';
import type { Fact } from '../facts/fact.ts';
import type { ActivationTracker } from './activation-tracker.ts';
import type { Ledger } from './delegated-skills.ts';
import type { FencedStore } from './fenced-store.ts';
import { KeyClient } from './key-client.ts';
import { nameOf, ownedKey } from './owned-key.ts';
import type { VirtualActorShared } from './virtual-actors.ts';

/** The settings and resources that all nodes of a simulation share. */
export interface ClusterContext {
  readonly keys: readonly string[];
  readonly lease: LeaseTerms;
  readonly patienceMs: number;
  readonly handOverAfterMs: number;
  readonly state: SimulatedState;
  readonly objects: Objects;
  readonly isTroubled: () => boolean;
  readonly store: FencedStore;
  readonly copies: ActivationTracker;
  readonly virtual: VirtualActorShared;
  readonly ledger: Ledger;
  /** The skills installed on each node, in all its incarnations. */
  readonly skills: ReadonlyMap<NodeId, readonly SkillPackage[]>;
}

export interface KeyOwnerOptions {
  readonly id: NodeId;
  /** The node's incarnation, such as `n-1#2`. */
  readonly name: string;
  readonly terms: ClusterContext;
  readonly system: ActorSystem;
  /** The lifecycle of the main thread. */
  readonly life: SimulatedLife;
  readonly ports: Ports;
  readonly log: Log;
  readonly candidates: () => readonly Candidate[];
  readonly emit: (fact: Fact) => void;
  readonly isQuiet: () => boolean;
}

export const KIND = 'sim';
const FAILED_START_SHARE = 0.03;

export class KeyOwnerWorkload {
  readonly client: KeyClient;
  readonly #options: KeyOwnerOptions;
  readonly #ownership: Ownership;
  #activations = 0;

  constructor(options: KeyOwnerOptions) {
    this.#options = options;
    const { id, terms, life, ports, log, system, candidates } = options;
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
    const { emit, isQuiet } = options;
    this.client = new KeyClient({
      name: options.name,
      keys: terms.keys,
      system,
      ports,
      emit,
      isQuiet,
      ownerOf: (key) => this.#ownership.ownerOf(key)?.holder,
    });
  }

  /** Re-evaluates placement after a membership change. */
  reconsider(): void {
    this.#ownership.reconsider();
  }

  /** Releases all keys. */
  async stop(): Promise<void> {
    this.client.close();
    await this.#ownership.close();
  }

  /**
   * Presents the fencing token to the resource, and starts the actor from the state that it reads.
   */
  async #activate(key: string, hold: Hold) {
    const { name, life, terms, ports, system, emit, isQuiet } = this.#options;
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
      const owned = { user, hold, store, stored: read.value, emit, isQuiet, ended: resolve };
      const ref = system.spawn(ownedKey, owned, { name: nameOf(key) });
      hold.onLost((reason) => emit({ kind: 'lease lost', copy, reason }));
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
