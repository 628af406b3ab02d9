/**
 * Brings one node and its cluster into agreement: it takes newer versions from the cluster,
 * publishes the node's own edits, and decides which copy of each item is in effect. Its caller runs
 * one method at a time.
 */
import { type Clock, type Result, success } from '../../contracts/index.ts';
import type { CachedItem } from './config-cache.ts';
import { checkItem } from './config-files.ts';
import {
  type ConfigRole,
  contradicts,
  driftOf,
  type ItemFacts,
  isFollowed,
  isLocalEdit,
  isRevoked,
  replacesLimits,
} from './conflict-rules.ts';
import {
  DOCUMENTS,
  type DocumentName,
  type Entry,
  type Item,
  isDocument,
  isInRegistry,
  nextEntry,
  sectionOf,
} from './entry.ts';
import type { LocalInputs } from './local-inputs.ts';
import type { RegistryItems } from './registry-items.ts';
import { configUnavailable, type SharedEntries } from './shared-entries.ts';

export interface ReconcilerParts {
  readonly role: ConfigRole;
  readonly origin: string;
  readonly hasJoinSecret: boolean;
  /** Whether the node has yet to agree with this cluster for the first time. */
  readonly isNew: () => boolean;
  readonly inputs: LocalInputs;
  /** Undefined on a standalone node, whose registry needs no second record. */
  readonly registry: RegistryItems | undefined;
  /** Returns undefined on a standalone node, and until the connection is open. */
  readonly shared: () => SharedEntries | undefined;
  readonly clock: Clock;
  readonly onWritten: (item: CachedItem, before: CachedItem | undefined) => Promise<void>;
}

/** A difference between a node and the cluster's configuration. */
export interface Drift {
  readonly name: string;
  readonly reason: string;
}

const FROM_FILE = 'a file';
const CONFLICT =
  "the file is invalid or differs from the cluster's, so this node keeps all its own files and keys until they are equal";

export class Reconciler {
  /** The newest known version of each item, by name. */
  readonly items: Map<string, CachedItem>;
  /** The registry items that a command has changed on this node since the last pass, with its user. */
  readonly requested = new Map<string, string | undefined>();
  /** Why the cluster's version of an item could not be installed. */
  readonly failures = new Map<string, string>();
  drift: readonly Drift[] = [];
  /**
   * The files in which a new member contradicts the cluster. While there are any, the two exchange
   * nothing. Only a node without a join secret keeps running then, and it shares its schedules.
   */
  conflicts: readonly DocumentName[] = [];
  readonly #parts: ReconcilerParts;
  #registryHashes: ReadonlyMap<string, string | undefined> = new Map();
  readonly #pending = new Map<string, string | undefined>();
  /** The hashes of the items that commands set while the node was standalone. */
  readonly #inherited: ReadonlyMap<string, string | null>;
  #isStarting = true;

  constructor(parts: ReconcilerParts, cached: readonly CachedItem[]) {
    this.#parts = parts;
    this.items = new Map(cached.map((item) => [item.entry.name, item]));
    this.#inherited = new Map(
      cached.flatMap(({ entry }) => (entry.version === 0 ? [[entry.name, entry.hash]] : [])),
    );
  }

  get isConnected(): boolean {
    return this.#parts.role === 'standalone' || this.#parts.shared()?.isCaughtUp === true;
  }

  isOwn(name: string): boolean {
    const section = sectionOf(name);
    const isShared = section === 'schedules' && !this.#parts.hasJoinSecret;
    const isHeldBack = this.conflicts.length > 0 && !isShared;
    return isHeldBack || this.#parts.inputs.ownSections.has(section);
  }

  /** Fails with STATE_UNAVAILABLE if the node has an edit that the cluster did not take. */
  async reconcile(by = FROM_FILE): Promise<Result<void>> {
    const { inputs, registry } = this.#parts;
    // A request that arrives from here on may be for a change that this pass does not see.
    for (const [name, user] of this.requested) this.#pending.set(name, user);
    this.requested.clear();
    await inputs.read();
    await this.#pull();
    this.#findConflicts();
    if (registry) this.#registryHashes = await registry.hashes();
    const published = await this.#publish(by);
    if (published.ok && this.isConnected) {
      this.#isStarting = false;
      // A write that lost to another node's has left a newer version to take.
      await this.#pull();
      await this.#installInRegistry();
    }
    this.decide();
    return published;
  }

  /**
   * Writes a new version on behalf of a command. Fails with STATE_UNAVAILABLE.
   * @returns false if another node has changed the item first
   */
  set(name: string, item: Item | null, by: string): Promise<Result<boolean>> {
    return this.#write(name, item, { by, origin: null, isFromGuest: false });
  }

  /** Decides which copy of each item is in effect. */
  decide(): void {
    const drift: Drift[] = this.conflicts.map((name) => ({ name, reason: CONFLICT }));
    const follows = (facts: ItemFacts): boolean =>
      isFollowed(facts, this.items.get(facts.name)?.isFollowed ?? false);
    const refusesKeys = DOCUMENTS.map((name) => this.#factsOf(name)).some((facts) =>
      replacesLimits(facts, follows(facts)),
    );
    for (const name of this.#names()) {
      const [facts, known] = [this.#factsOf(name), this.items.get(name)];
      const isLiveKey = sectionOf(name) === 'keys' && Boolean(facts.entry?.hash);
      const isOwn = this.isOwn(name) || (refusesKeys && isLiveKey);
      const followed = !isOwn && follows(facts);
      if (known) {
        const { version, hash } = known.entry;
        const base = facts.local === hash ? { base: { version, hash } } : {};
        const local = facts.local ?? null;
        this.items.set(name, { ...known, ...base, isFollowed: followed, local });
      }
      const differs = isInRegistry(name) ? undefined : driftOf(facts, followed);
      const reason = isOwn ? undefined : (this.failures.get(name) ?? differs);
      if (reason !== undefined) drift.push({ name, reason });
    }
    this.drift = drift;
  }

  #findConflicts(): void {
    const { role, inputs, isNew } = this.#parts;
    this.conflicts = [];
    if (role !== 'member' || !isNew()) return;
    const hasNewKeys = inputs
      .names()
      .some((name) => sectionOf(name) === 'keys' && !this.items.has(name));
    this.conflicts = DOCUMENTS.filter((name) => {
      const facts = this.#factsOf(name);
      const local = this.#inherited.get(name) ?? facts.local;
      return !inputs.ownSections.has(name) && contradicts({ ...facts, local }, hasNewKeys);
    });
  }

  /** The documents come first, so that a key is published after the rules that limit it. */
  #names(): ReadonlySet<string> {
    const own = [...this.#parts.inputs.names(), ...this.#registryHashes.keys()];
    return new Set([...DOCUMENTS, ...this.items.keys(), ...own]);
  }

  #factsOf(name: string): ItemFacts {
    const { role, origin, inputs, hasJoinSecret } = this.#parts;
    const { entry, base } = this.items.get(name) ?? {};
    const facts = { name, role, origin, entry, base, hasJoinSecret, isStarting: this.#isStarting };
    if (!isInRegistry(name)) {
      const own = inputs.item(name);
      return { ...facts, local: own === null ? null : own?.hash, hasFile: inputs.hasFile(name) };
    }
    const local = this.#registryHashes.has(name) ? this.#registryHashes.get(name) : null;
    return { ...facts, local, hasFile: false };
  }

  /** Takes the versions that are newer than the node's. An invalid one leaves the previous in effect. */
  async #pull(): Promise<void> {
    const shared = this.#parts.shared();
    if (!shared?.isCaughtUp) return;
    for (const entry of shared.entries()) {
      const { name } = entry;
      const known = this.items.get(name);
      const isSame = known?.entry.version === entry.version && known.entry.hash === entry.hash;
      if (isSame || (known && known.entry.version > entry.version)) continue;
      const isElsewhere = entry.hash === null || isInRegistry(name);
      const text = isElsewhere ? success(null) : await shared.read(entry);
      const checked = text.ok && text.value !== null ? checkItem(name, text.value) : text;
      if (!checked.ok) this.failures.set(name, checked.error.message);
      if (!checked.ok || !text.ok) continue;
      this.failures.delete(name);
      this.items.set(name, { isFollowed: false, local: null, ...known, entry, text: text.value });
    }
  }

  async #publish(by: string): Promise<Result<void>> {
    const { inputs, role, origin } = this.#parts;
    for (const name of inputs.revokedKeys.map((id) => `keys/${id}`)) {
      while (!this.isOwn(name) && !isRevoked(this.items.get(name)?.entry)) {
        const written = await this.set(name, null, by);
        if (!written.ok) return written;
        if (written.value) break;
        await this.#pull();
        if (this.failures.has(name)) break;
      }
    }
    for (const name of this.#names()) {
      const facts = this.#factsOf(name);
      if (!this.isOwn(name) && this.#isEdit(facts)) {
        const item = facts.local === null ? null : this.#ownItem(name);
        if (item === undefined) continue;
        const written = await this.#write(name, item, {
          by: this.#pending.get(name) ?? by,
          origin,
          isFromGuest: role === 'guest',
        });
        if (!written.ok) return written;
        if (!written.value && isDocument(name)) {
          // Another node that starts at the same time has provided other rules.
          await this.#pull();
          this.#findConflicts();
        }
      }
      this.#pending.delete(name);
    }
    return this.#restore();
  }

  #isEdit(facts: ItemFacts): boolean {
    const { name, entry, local, role } = facts;
    if (!isInRegistry(name)) return isLocalEdit(facts);
    if (role === 'guest' || local === undefined || local === (entry?.hash ?? null)) return false;
    // Without a command, the change may be one that a group's shared folder has brought here.
    if (!this.#pending.has(name)) return (!entry || this.#isStarting) && isLocalEdit(facts);
    if (sectionOf(name) === 'removed-skills') return true;
    const isFree = local === null ? sectionOf(name) === 'skills' : !entry?.hash;
    return isFree || isLocalEdit(facts);
  }

  #ownItem(name: string): Item | undefined {
    const { inputs, registry } = this.#parts;
    return (isInRegistry(name) ? registry?.item(name) : inputs.item(name)) ?? undefined;
  }

  /** Writes back the versions that the shared state has lost, so that a revoked key stays revoked. */
  async #restore(): Promise<Result<void>> {
    const shared = this.#parts.shared();
    if (!shared?.isCaughtUp || this.#parts.role !== 'member') return success(undefined);
    for (const [name, { entry, text }] of this.items) {
      const version = shared.entryOf(name)?.version ?? -1;
      if (version >= entry.version || this.conflicts.length > 0) continue;
      const own = isInRegistry(name) ? this.#ownItem(name) : undefined;
      const content = own?.hash === entry.hash ? own.text : text;
      if (content === null && entry.hash !== null) continue;
      const written = await shared.write(entry, content, version);
      if (!written.ok) return written;
    }
    return success(undefined);
  }

  /** Skills come first, because a promotion refers to one, and a removal changes the removed versions. */
  async #installInRegistry(): Promise<void> {
    const { registry } = this.#parts;
    const shared = this.#parts.shared();
    if (!registry || !shared) return;
    const names = [...this.items.keys()].filter((name) => isInRegistry(name) && !this.isOwn(name));
    for (const name of names.toSorted().toReversed()) {
      const { entry, local } = this.#factsOf(name);
      this.failures.delete(name);
      if (!entry || local === entry.hash) continue;
      const text = entry.hash === null ? success(null) : await shared.read(entry);
      const installed = text.ok ? await registry.install(entry, text.value) : text;
      if (!installed.ok) this.failures.set(name, installed.error.message);
    }
    if (names.length > 0) this.#registryHashes = await registry.hashes();
  }

  async #write(
    name: string,
    item: Item | null,
    source: Pick<Entry, 'by' | 'origin' | 'isFromGuest'>,
  ): Promise<Result<boolean>> {
    if (!this.isConnected)
      return configUnavailable(name, "the cluster's configuration is unreachable");
    const before = this.items.get(name);
    const atMs = Math.floor(this.#parts.clock.wallMs());
    const entry = nextEntry(before?.entry, { name, hash: item?.hash ?? null, atMs, ...source });
    const text = item?.text ?? null;
    const written = await this.#parts.shared()?.write(entry, text, before?.entry.version ?? -1);
    if (written && !(written.ok && written.value)) return written;
    const kept = isInRegistry(name) ? null : text;
    const base =
      source.origin === null ? {} : { base: { version: entry.version, hash: entry.hash } };
    const after = { isFollowed: false, local: null, ...before, ...base, entry, text: kept };
    this.items.set(name, after);
    await this.#parts.onWritten(after, before);
    return success(true);
  }
}
