/**
 * Hosts this node's activations of one actor type, and the messages that wait for an activation. A
 * key is claimed while a waiting message, a due reminder or its activation needs it, and briefly
 * afterwards. If another node turns out to own it, the waiting senders are redirected and the claim
 * ends. A leftover claim would reactivate the actor after its passivation.
 */

import {
  failure,
  LIMITS,
  type Log,
  type Ports,
  type Result,
  type SharedState,
  type SkeinError,
  SkeinException,
  skeinError,
  success,
  type TimerHandle,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { Deactivate, Hold } from '../ownership/activation.ts';
import { decideClaim } from '../ownership/claim.ts';
import type { LeaseTerms } from '../ownership/lease-terms.ts';
import { Ownership } from '../ownership/ownership.ts';
import type { Candidate } from '../ownership/placement.ts';
import { encodeKey } from '../ownership/state-key.ts';
import {
  ActorCounters,
  type TurnObserver,
  type VirtualActorStatistics,
} from './actor-statistics.ts';
import { ActorStore } from './actor-store.ts';
import { deliverMessage, type LocalMessage } from './deliver-message.ts';
import { Directory, duePrefix, hostKey } from './directory.ts';
import { LiveActor, liveDefinition } from './live-actor.ts';
import { migrate } from './migrations.ts';
import { type ActivationOutcome, PendingMessages } from './pending-messages.ts';
import { ReminderIndex } from './reminder-index.ts';
import { type AnyVirtualDefinition, notHere, type VirtualAnswer } from './virtual-actor.ts';
import { formatVirtualAddress } from './virtual-address.ts';

export interface HostDependencies {
  readonly system: ActorSystem;
  readonly state: SharedState;
  readonly ports: Ports;
  readonly log: Log;
  /** Returns the nodes believed to be alive. */
  readonly candidates: () => readonly Candidate[];
  readonly terms: Partial<LeaseTerms>;
  readonly patienceMs: number;
  readonly handOverAfterMs: number;
  /** Returns the error to report while the node is halted, and otherwise undefined. */
  readonly halted?: () => SkeinError | undefined;
  readonly onTurn?: TurnObserver | undefined;
}

/** The interval between checks of claims and reminders. */
const CHECK_INTERVAL_MS = 500;
/**
 * A claim outlasts its last use, because senders retry and a lease dropped during acquisition would
 * have to expire.
 */
const CLAIM_KEPT_MS = 3_000;
/** The most due reminders that a node picks up in one check. */
const REMINDERS_PER_CHECK = 100;
/** Errors which mean that the stored record is unusable, so a retry cannot activate the actor. */
const UNUSABLE_RECORD_CODES: ReadonlySet<string> = new Set([
  'VIRTUAL_STATE_INVALID',
  'VIRTUAL_MIGRATION_FAILED',
  'TOKEN_STALE',
]);
/**
 * Host entries older than this are deleted, because a node without a data directory gets a new ID
 * at each start.
 */
const HOST_EXPIRY_MS = 7 * 86_400_000;
const HOSTS_EXPIRED_PER_CHECK = 10;
const ANNOUNCE_AGAIN_MS = 2_000;

export class ActorTypeHost {
  readonly definition: AnyVirtualDefinition;
  readonly #dependencies: HostDependencies;
  readonly #isHost: boolean;
  readonly #kernelDefinition: ReturnType<typeof liveDefinition>;
  readonly #directory: Directory;
  readonly #ownership: Ownership;
  readonly #counters: ActorCounters;
  /** The active actors, least recently used first. */
  readonly #live = new Map<string, LiveActor>();
  /** The keys of the active actors that are being passivated to make room. */
  readonly #passivating = new Set<string>();
  /** The claimed keys, each with the monotonic time at which it was last needed. */
  readonly #claimed = new Map<string, number>();
  readonly #waiting: PendingMessages;
  #isClosed = false;
  #announceAgainMs = 0;
  #checkTimer: TimerHandle;
  #endWatch: () => void = () => undefined;

  /** Starts watching the actor type. Fails with ARGUMENT_INVALID or STATE_UNAVAILABLE. */
  static open(
    definition: AnyVirtualDefinition,
    isHost: boolean,
    dependencies: HostDependencies,
  ): Result<ActorTypeHost> {
    try {
      const host = new ActorTypeHost(definition, isHost, dependencies);
      const watched = host.#directory.watch(dependencies.state, definition.kind);
      if (!watched.ok) return watched;
      host.#endWatch = watched.value;
      return success(host);
    } catch (thrown) {
      if (thrown instanceof SkeinException) return { ok: false, error: thrown.error };
      throw thrown;
    }
  }

  private constructor(
    definition: AnyVirtualDefinition,
    isHost: boolean,
    dependencies: HostDependencies,
  ) {
    this.definition = definition;
    this.#isHost = isHost;
    this.#dependencies = dependencies;
    this.#kernelDefinition = liveDefinition(definition);
    this.#counters = new ActorCounters(
      definition.kind,
      dependencies.ports.clock,
      dependencies.onTurn,
    );
    this.#waiting = new PendingMessages(dependencies.ports.timers);
    this.#directory = new Directory(definition.kind, () => this.#ownership.reconsider());
    const { system, state, ports, log, terms, patienceMs, handOverAfterMs } = dependencies;
    const { kind, requiredLabels } = definition;
    const opened = Ownership.open({
      state,
      ports,
      log,
      terms,
      kind,
      patienceMs,
      handOverAfterMs,
      node: system.node,
      // Passivation bounds the number of leases, so that no key has to wait for room.
      ownedMax: Number.POSITIVE_INFINITY,
      claimedMax: Number.POSITIVE_INFINITY,
      candidates: () => this.#candidates(),
      ...(requiredLabels === undefined ? {} : { placement: { requiredLabels } }),
      activate: (key, hold) => this.#activate(key, hold),
      onStanding: (key) => this.#leaseChanged(key),
    });
    if (!opened.ok) throw new SkeinException(opened.error);
    this.#ownership = opened.value;
    this.#checkTimer = ports.timers.after(CHECK_INTERVAL_MS, () => this.#periodicCheck());
  }

  /** Announces that this node hosts the actor type. Fails with STATE_UNAVAILABLE. */
  async announce(): Promise<Result<void>> {
    if (!this.#isHost) return success(undefined);
    const { state, system, ports } = this.#dependencies;
    const key = hostKey(this.definition.kind, system.node);
    const written = await state.put(key, { atMs: Math.round(ports.clock.wallMs()) });
    return written.ok ? success(undefined) : written;
  }

  /** Returns whether the actor is active on this node and holds its lease. */
  hasLive(key: string): boolean {
    return this.#live.get(key)?.isOpen === true;
  }

  get liveKeys(): readonly string[] {
    return [...this.#live.keys()];
  }

  /** Returns the nodes to try for a key: its owner, then the candidates in order of preference. */
  route(key: string): readonly string[] {
    const preferred = this.#ownership.preferenceOf(key);
    const owner = this.#owner(key);
    if (owner === undefined) return preferred;
    return [owner, ...preferred.filter((node) => node !== owner)];
  }

  /** Whether a retry may help, because a host may come back or the directory is still loading. */
  get mayHaveHost(): boolean {
    return this.#isHost || !this.#directory.isKnown || this.#directory.hasHosts;
  }

  /** Runs a message on this node, first activating the actor if no node owns it. Never rejects. */
  async deliver(key: string, waitMs: number, message: LocalMessage): Promise<VirtualAnswer> {
    const error = this.#dependencies.halted?.();
    if (error) return { kind: 'refused', error };
    const live = this.#live.get(key);
    if (live?.isOpen === false) return notHere('the actor is deactivating');
    if (live) {
      // The map stays in the order of use.
      this.#live.delete(key);
      this.#live.set(key, live);
      return this.#deliverTo(live, message);
    }
    const waited = await this.#activated(key, waitMs);
    if (waited.kind === 'answer') return waited.answer;
    return this.#deliverTo(waited.live, message);
  }

  statistics(): VirtualActorStatistics {
    return this.#counters.report([...this.#live.values()].map(({ backlog }) => backlog.size));
  }

  reconsider(): void {
    this.#ownership.reconsider();
  }

  /** Gracefully hands over every active or claimed key that another node can host. */
  async yieldAll(): Promise<void> {
    const { node } = this.#dependencies.system;
    const isWantedElsewhere = (key: string): boolean =>
      this.#ownership.preferenceOf(key).some((each) => each !== node);
    const keys = new Set([...this.#claimed.keys(), ...this.liveKeys]);
    const yielded = [...keys].filter(isWantedElsewhere).map((key) => {
      this.#claimed.delete(key);
      this.#waiting.reject(key, notHere('the node is draining'));
      return this.#ownership.disclaim(key);
    });
    await Promise.all(yielded);
  }

  /**
   * Stops all activations without draining their mailboxes, and rejects waiting messages. Returns
   * the number stopped.
   */
  async halt(error: SkeinError): Promise<number> {
    for (const key of this.#waiting.keys) this.#waiting.reject(key, { kind: 'refused', error });
    const living = [...this.#live];
    for (const key of [...this.#claimed.keys()]) this.#disclaim(key);
    // The actors stop now. Their leases are released once the store is reachable.
    await Promise.all(living.map(([, live]) => live.stop(0)));
    return living.length;
  }

  /** Shuts down gracefully: drains the mailboxes and releases the leases. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#checkTimer.cancel();
    for (const key of this.#waiting.keys)
      this.#waiting.reject(key, notHere('the node is stopping'));
    const { state, system } = this.#dependencies;
    if (this.#isHost) await state.delete(hostKey(this.definition.kind, system.node));
    await this.#ownership.close();
    this.#endWatch();
  }

  async #deliverTo(live: LiveActor, message: LocalMessage): Promise<VirtualAnswer> {
    const { type } = message;
    if (Object.hasOwn(this.definition.receive, type))
      return deliverMessage(live, this.#counters, message);
    const facts = { actor: live.address, type, behaviour: 'receive' };
    return { kind: 'refused', error: skeinError('MESSAGE_UNHANDLED', facts) };
  }

  // --- claims

  async #activated(key: string, waitMs: number): Promise<ActivationOutcome> {
    const answer = (given: VirtualAnswer): ActivationOutcome => ({ kind: 'answer', answer: given });
    if (this.#isClosed || !this.#isHost)
      return answer(notHere('this node does not host the actor type'));
    if (this.#isElsewhere(key)) return answer(notHere('another node owns the actor'));
    if (!this.#ownership.preferenceOf(key).includes(this.#dependencies.system.node))
      return answer(notHere('this node is not a placement candidate'));
    if (this.#waiting.count >= LIMITS.virtualWaiting)
      return answer(
        refused('OVERLOADED', `${this.#waiting.count} messages are waiting for actors to activate`),
      );
    const claimed = this.#claim(key);
    if (!claimed.ok) return answer({ kind: 'refused', error: claimed.error });
    if (this.#isBeingHandedOver(key))
      return answer(notHere('the actor is being handed over to another node'));
    return this.#waiting.wait(key, waitMs);
  }

  /**
   * Returns whether the key is being released, or just was, to a preferred node. That node takes
   * the key only when it gets a message, so a message that waited here would pull the key back. The
   * claim remains in case that node never takes it.
   */
  #isBeingHandedOver(key: string): boolean {
    const { system, ports, patienceMs } = this.#dependencies;
    const rank = this.#ownership.preferenceOf(key).indexOf(system.node);
    const lease = this.#ownership.standingOf(key);
    if (rank <= 0 || lease.kind === 'unknown') return false;
    if (lease.kind === 'held') return this.#owner(key) === system.node;
    const nowMs = ports.clock.monotonicMs();
    return decideClaim(lease, { rank, nowMs, patienceMs }).kind === 'wait';
  }

  #claim(key: string): Result<void> {
    const claimed = this.#ownership.claim(key);
    if (claimed.ok) this.#claimed.set(key, this.#dependencies.ports.clock.monotonicMs());
    return claimed;
  }

  #disclaim(key: string): void {
    this.#claimed.delete(key);
    void this.#ownership.disclaim(key);
  }

  #leaseChanged(key: string | undefined): void {
    for (const each of key === undefined ? [...this.#claimed.keys()] : [key])
      this.#checkClaim(each);
  }

  #checkClaim(key: string): void {
    const wantedAtMs = this.#claimed.get(key);
    if (wantedAtMs === undefined || this.#live.has(key)) return;
    const nowMs = this.#dependencies.ports.clock.monotonicMs();
    const isWanted = this.#isWanted(key);
    if (isWanted) this.#claimed.set(key, nowMs);
    const isElsewhere = this.#isElsewhere(key);
    if (isElsewhere) this.#waiting.reject(key, notHere('another node owns the actor'));
    const isUnused = !isWanted && nowMs - wantedAtMs > CLAIM_KEPT_MS;
    if (isElsewhere || isUnused) this.#disclaim(key);
  }

  #isWanted(key: string): boolean {
    if (this.#waiting.has(key)) return true;
    const dueAtMs = this.#directory.dueAtMs(this.#dueKey(key));
    return dueAtMs !== undefined && dueAtMs <= this.#dependencies.ports.clock.wallMs();
  }

  /** Returns whether another live node holds an unexpired lease on the key. */
  #isElsewhere(key: string): boolean {
    const owner = this.#owner(key);
    return owner !== undefined && owner !== this.#dependencies.system.node;
  }

  /**
   * Returns the key's owner, or undefined if there is none, it is not alive, or its lease has
   * expired.
   */
  #owner(key: string): string | undefined {
    const lease = this.#ownership.standingOf(key);
    if (lease.kind !== 'held') return undefined;
    const { holder } = lease.record;
    if (lease.fromMs <= this.#dependencies.ports.clock.monotonicMs()) return undefined;
    return this.#dependencies.candidates().some(({ node }) => node === holder) ? holder : undefined;
  }

  #candidates(): readonly Candidate[] {
    if (!this.#directory.isKnown) return [];
    const self = this.#dependencies.system.node;
    return this.#dependencies
      .candidates()
      .filter(({ node }) =>
        node === self
          ? this.#isHost && !this.#dependencies.halted?.()
          : this.#directory.hosts(node),
      );
  }

  #periodicCheck(): void {
    if (this.#isClosed) return;
    for (const key of [...this.#claimed.keys()]) this.#checkClaim(key);
    this.#passivateExcess();
    this.#claimDue();
    this.#maintainHostEntries();
    this.#checkTimer = this.#dependencies.ports.timers.after(CHECK_INTERVAL_MS, () =>
      this.#periodicCheck(),
    );
  }

  /**
   * Re-announces this node if the store has lost its entry, and deletes the entries of long-gone
   * hosts.
   */
  #maintainHostEntries(): void {
    const { ports, state, system } = this.#dependencies;
    if (!this.#isHost || !this.#directory.isKnown) return;
    const nowMs = ports.clock.monotonicMs();
    if (!this.#directory.hosts(system.node) && nowMs >= this.#announceAgainMs) {
      this.#announceAgainMs = nowMs + ANNOUNCE_AGAIN_MS;
      void this.announce();
    }
    const alive = new Set(this.#dependencies.candidates().map(({ node }) => node));
    const beforeMs = ports.clock.wallMs() - HOST_EXPIRY_MS;
    const gone = this.#directory.hostsBefore(beforeMs).filter((node) => !alive.has(node));
    for (const node of gone.slice(0, HOSTS_EXPIRED_PER_CHECK))
      void state.delete(hostKey(this.definition.kind, node));
  }

  /**
   * Claims unowned keys with due reminders. The preferred candidate claims first, and each further
   * one after a delay.
   */
  #claimDue(): void {
    if (!this.#isHost || !this.#directory.hasDue) return;
    const { ports, system, patienceMs } = this.#dependencies;
    const nowMs = ports.clock.wallMs();
    for (const { key, atMs } of this.#directory.dueBy(nowMs, REMINDERS_PER_CHECK)) {
      if (this.#claimed.has(key) || this.#isElsewhere(key)) continue;
      const rank = this.#ownership.preferenceOf(key).indexOf(system.node);
      if (rank >= 0 && nowMs - atMs >= rank * patienceMs) this.#claim(key);
    }
  }

  // --- activations

  async #activate(key: string, hold: Hold): Promise<Deactivate> {
    const opened = await this.#open(key, hold);
    if (!opened.ok) {
      const { error } = opened;
      const isFinal = UNUSABLE_RECORD_CODES.has(error.code);
      this.#waiting.reject(key, isFinal ? { kind: 'refused', error } : notHere(error.message));
      throw new SkeinException(error);
    }
    const live = opened.value;
    this.#counters.activated();
    this.#passivateExcess(1);
    this.#live.set(key, live);
    this.#waiting.resolve(key, { kind: 'live', live });
    return async () => {
      await live.stop(this.#dependencies.halted?.() ? 0 : LIMITS.virtualDrainMs);
      this.#live.delete(key);
      this.#passivating.delete(key);
      this.#disclaim(key);
    };
  }

  /** Passivates the least recently used idle actors, until there is room for `more`. */
  #passivateExcess(more = 0): void {
    for (const [key, live] of this.#live) {
      if (this.#live.size - this.#passivating.size + more <= LIMITS.ownedKeys) return;
      if (live.isBusy) continue;
      this.#passivating.add(key);
      live.deactivate('the node has too many active actors');
    }
  }

  async #open(key: string, hold: Hold): Promise<Result<LiveActor>> {
    const { state, ports, log, system } = this.#dependencies;
    const { kind } = this.definition;
    const address = formatVirtualAddress({ kind, key });
    const stateKey = `act.${kind}.${encodeKey(key)}`;
    const { token } = hold;
    const store = await ActorStore.open({
      state,
      stateKey,
      actor: address,
      token,
      holder: system.node,
      stateVersion: this.definition.version,
    });
    if (!store.ok) return store;
    const { record } = store.value;
    const migrated = migrate(this.definition, address, record);
    if (!migrated.ok) return migrated;
    // A migration may be nondeterministic, so no turn sees its result before that is durable.
    if (migrated.value !== undefined) {
      const written = await store.value.write({
        state: migrated.value,
        reminders: record.reminders,
      });
      if (!written.ok) return written;
    }
    const due = new ReminderIndex(state, this.#dueKey(key), key);
    const indexed = await this.#adoptReminderEntry(key, store.value, due);
    if (!indexed.ok) return indexed;
    if (!hold.isHeld())
      return failure('LEASE_LOST', { key: address, reason: 'the lease expired during activation' });
    return LiveActor.start({
      system,
      ports,
      log,
      key,
      address,
      hold,
      due,
      definition: this.definition,
      kernelDefinition: this.#kernelDefinition,
      counters: this.#counters,
      store: store.value,
      onEnd: (reason) => {
        log.debug('virtual actor deactivated', { actor: address, reason });
        this.#disclaim(key);
      },
    });
  }

  /**
   * Takes over the reminder index entry from the previous owner, and corrects it if it is too
   * early.
   */
  async #adoptReminderEntry(
    key: string,
    { record }: ActorStore,
    due: ReminderIndex,
  ): Promise<Result<void>> {
    const firstMs = record.reminders.length
      ? Math.min(...record.reminders.map(({ dueAtMs }) => dueAtMs))
      : undefined;
    const isLeftOver = this.#directory.dueAtMs(this.#dueKey(key)) !== undefined;
    if (firstMs === undefined && !isLeftOver) return success(undefined);
    const indexed = await due.notAfter(firstMs ?? this.#dependencies.ports.clock.wallMs());
    if (indexed.ok) await due.settle(firstMs);
    return indexed;
  }

  #dueKey(key: string): string {
    return `${duePrefix(this.definition.kind)}${encodeKey(key)}`;
  }
}

const refused = (code: 'OVERLOADED', reason: string): VirtualAnswer => {
  const made: { readonly error: SkeinError } = failure(code, { reason });
  return { kind: 'refused', error: made.error };
};
