/**
 * Cluster-wide names for plain actors. The shared state orders the registrations of a name by
 * compare-and-set, and its entry says which node to ask for the ref. Entries need no renewal: one
 * that its node does not confirm counts as free, and the next registration overwrites it.
 */
import {
  failure,
  isSafeName,
  type Json,
  MAIN_THREAD,
  type NodeId,
  type Result,
  type SharedState,
  success,
  within,
} from '../../contracts/index.ts';
import { ActorRef, type ActorSystem, type AnyDefinition, type RefOf } from '../../kernel/index.ts';
import { LocalNames, NAMES, type Registration } from './local-names.ts';

/**
 * Registers actors under names that every node of the cluster can look up. No method rejects. Each
 * can fail with ARGUMENT_INVALID, SYSTEM_STOPPING or, in a cluster, STATE_UNAVAILABLE or NATS_FAILED.
 * @example
 * await node.names.register('visits', node.system.spawn(counter, { start: 0 }));
 * const found = await node.names.lookup<typeof counter>('visits'); // on any node
 * if (found.ok) node.system.tell(found.value, 'add', 1);
 */
export interface ActorNames {
  /**
   * Names an actor of this node, until it stops without being restarted or the node dies. A name has
   * up to 64 letters, digits, `.`, `_` and `-`. Repeating a registration succeeds. Fails with
   * NAME_TAKEN, ACTOR_NOT_FOUND, or NODE_AWAY while the node that has the name does not answer.
   */
  readonly register: (name: string, ref: ActorRef) => Promise<Result<void>>;
  /**
   * Returns a ref to the actor with this name, typed by the definition `D`, which is not checked at
   * run time. Fails with NAME_NOT_FOUND, or NODE_AWAY while the node that has the name does not answer.
   */
  readonly lookup: <D extends AnyDefinition = AnyDefinition>(
    name: string,
  ) => Promise<Result<RefOf<D>>>;
  /** Releases a name, and leaves its actor running. The value is false if this node did not hold it. */
  readonly unregister: (name: string) => Promise<Result<boolean>>;
}

export interface NameRegistryParts {
  readonly system: ActorSystem;
  /** Called at the first use, and again after a failure. */
  readonly openState: () => Promise<Result<SharedState>>;
  /** `unknown` is a node that has left, or that this node has not heard of. */
  readonly statusOf: (node: NodeId) => 'member' | 'dead' | 'unknown';
}

/** A name's entry in the shared state. */
interface Entry {
  readonly node: NodeId;
  readonly id: string;
  readonly revision: number;
}

const CLAIM_ATTEMPTS = 8;
/** How long a stopping node waits for its entries to be deleted. */
const RELEASE_MS = 1_000;

/** A key may not have an empty part between dots, and a name has no `=`. */
const keyOf = (name: string): string => `name.${name.replaceAll('.', '=')}`;

async function readEntry(state: SharedState, name: string): Promise<Result<Entry | undefined>> {
  const found = await state.get(keyOf(name));
  if (!found.ok) return found;
  if (!found.value) return success(undefined);
  const { node, id } = Object(found.value.value) as Readonly<Record<string, Json>>;
  return success({ node: String(node) as NodeId, id: String(id), revision: found.value.revision });
}

/** Implements `ActorNames` for one node. */
export class NameRegistry implements ActorNames {
  readonly #parts: NameRegistryParts;
  readonly #local: LocalNames;
  readonly #releases = new Set<Promise<void>>();
  #state: Promise<Result<SharedState>> | undefined;
  #isClosed = false;

  constructor(parts: NameRegistryParts) {
    this.#parts = parts;
    this.#local = new LocalNames(parts.system, (registration) => this.#release(registration));
  }

  readonly register: ActorNames['register'] = async (name, ref) => {
    if (!(ref instanceof ActorRef) || ref.node !== this.#parts.system.node) {
      const found = ref instanceof ActorRef ? ref.address : `a value of type ${typeof ref}`;
      const expected = 'a ref to an actor of this node';
      return failure('ARGUMENT_INVALID', { argument: 'ref', found, expected });
    }
    const state = await this.#stateFor(name);
    if (!state.ok) return state;
    const added = this.#local.add(name, ref);
    if (!added.ok) return added;
    const claimed = await this.#claim(state.value, added.value);
    // If a failed write has happened after all, its entry resolves to nothing.
    if (claimed.ok && claimed.value === 'written') this.#local.watch(added.value.id);
    else this.#local.remove(added.value.id);
    return claimed.ok ? success(undefined) : claimed;
  };

  readonly lookup = async <D extends AnyDefinition>(name: string): Promise<Result<RefOf<D>>> => {
    const state = await this.#stateFor(name);
    const entry = state.ok ? await readEntry(state.value, name) : state;
    const holder = entry.ok ? await this.#holderOf(name, entry.value) : entry;
    if (!holder.ok) return holder;
    return holder.value ? success(holder.value as RefOf<D>) : failure('NAME_NOT_FOUND', { name });
  };

  readonly unregister: ActorNames['unregister'] = async (name) => {
    const state = await this.#stateFor(name);
    if (!state.ok) return state;
    const entry = await readEntry(state.value, name);
    if (!entry.ok) return entry;
    if (!entry.value || !this.#local.resolve(name, entry.value.id)) return success(false);
    this.#local.remove(entry.value.id);
    // The name is free even if its entry cannot be deleted.
    await state.value.delete(keyOf(name), entry.value.revision);
    return success(true);
  };

  /** Releases this node's names, and closes the shared state. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const registration of this.#local.list()) this.#release(registration);
    if (this.#releases.size > 0)
      await within(this.#parts.system.timers, RELEASE_MS, Promise.all(this.#releases));
    const state = await this.#state;
    if (state?.ok) await state.value.close();
  }

  async #stateFor(name: string): Promise<Result<SharedState>> {
    if (typeof name !== 'string' || !isSafeName(name))
      return failure('ARGUMENT_INVALID', {
        argument: 'name',
        found: typeof name === 'string' ? JSON.stringify(name.slice(0, 100)) : typeof name,
        expected: 'at most 64 letters, digits, ".", "_" and "-", starting with a letter or digit',
      });
    if (this.#isClosed) return failure('SYSTEM_STOPPING', { thread: this.#parts.system.thread });
    this.#state ??= this.#parts.openState();
    const opening = this.#state;
    const state = await opening;
    if (!state.ok && this.#state === opening) this.#state = undefined;
    return state;
  }

  async #claim(
    state: SharedState,
    { name, id, current }: Registration,
  ): Promise<Result<'written' | 'repeated'>> {
    const key = keyOf(name);
    const value = { node: this.#parts.system.node, id };
    for (let attempt = 0; attempt < CLAIM_ATTEMPTS; attempt++) {
      const entry = await readEntry(state, name);
      if (!entry.ok) return entry;
      const holder = await this.#holderOf(name, entry.value);
      if (!holder.ok) return holder;
      if (holder.value) {
        const { address: actor, incarnation } = holder.value;
        const own = current();
        const isSame = own?.address === actor && own.incarnation === incarnation;
        return isSame ? success('repeated') : failure('NAME_TAKEN', { actor, name });
      }
      const written = await (entry.value
        ? state.update(key, value, entry.value.revision)
        : state.create(key, value));
      if (written.ok) return success('written');
      if (written.error.code !== 'JOURNAL_CONFLICT') return written;
    }
    const reason = 'other nodes keep changing the entry';
    return failure('STATE_UNAVAILABLE', {
      operation: 'update',
      key,
      reason,
      mayHaveHappened: false,
    });
  }

  /** Returns the actor that an entry stands for, or undefined if the name is free. */
  async #holderOf(name: string, entry: Entry | undefined): Promise<Result<ActorRef | undefined>> {
    const { system, statusOf } = this.#parts;
    if (!entry) return success(undefined);
    const { node, id } = entry;
    if (node === system.node) return success(this.#local.resolve(name, id));
    const names = system.refAt(`skein://${node}/${MAIN_THREAD}/root/${NAMES}`);
    if (!names.ok || names.value.node !== node || statusOf(node) === 'dead')
      return success(undefined);
    const ask = () => system.ask(names.value, 'resolve', { name, id });
    let answer = await ask();
    // The first message to a node that has restarted only closes the old link.
    if (answer.kind === 'unknown' && answer.error.code === 'PEER_LOST') answer = await ask();
    if (answer.kind === 'answered') {
      const ref: unknown = answer.value;
      // A ref to any other node would let the holder direct callers at actors that it cannot reach itself.
      return success(ref instanceof ActorRef && ref.node === node ? ref : undefined);
    }
    // A node that was rolled back to an earlier release has no names actor.
    if (answer.error.code === 'ACTOR_NOT_FOUND' || statusOf(node) !== 'member')
      return success(undefined);
    const reason = `node ${node} has the name ${name} and did not answer (${answer.error.code})`;
    return failure('NODE_AWAY', { reason });
  }

  #release({ name, id }: Registration): void {
    this.#local.remove(id);
    const deleted = this.#deleteEntry(name, id).finally(() => this.#releases.delete(deleted));
    this.#releases.add(deleted);
  }

  async #deleteEntry(name: string, id: string): Promise<void> {
    const state = await this.#state;
    if (!state?.ok) return;
    const entry = await readEntry(state.value, name);
    if (entry.ok && entry.value?.id === id)
      await state.value.delete(keyOf(name), entry.value.revision);
  }
}
