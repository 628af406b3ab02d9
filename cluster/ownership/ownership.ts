/**
 * Keeps one activation per key across the cluster. Every node claims the keys that should be
 * active. Placement says which node should own a key, and a lease says which does. A singleton is
 * an actor type with one key.
 *
 * Under the conditions of `Lease`, at most one activation of a key holds its lease at any moment,
 * and its token is higher than all earlier ones. An activation that checks `isHeld` in the turn in
 * which it acts never acts outside its lease, and the resource's `Fence` stops its writes in
 * flight. Nodes need not agree on the candidates, which affect placement but not exclusivity.
 *
 * Each owned key costs one write per renewal, about three per TTL. This suits singletons and
 * hundreds of keys per node, not millions; more keys should share the lease of a shard.
 */
import {
  failure,
  LIMITS,
  type Log,
  type Ports,
  type Result,
  type SharedState,
  success,
} from '../../contracts/index.ts';
import { type Activate, Activation, type ActivationContext } from './activation.ts';
import { type ClaimDelays, claimDelaysOf, DEFAULT_CLAIM_DELAYS } from './claim.ts';
import { acceptTerms, type LeaseRecord, type LeaseTerms } from './lease-terms.ts';
import { type LeaseStatus, LeaseWatch } from './lease-watch.ts';
import { type Candidate, type PlacementRules, place } from './placement.ts';
import { encodeKey } from './state-key.ts';

/** The options and dependencies of `Ownership`. */
export interface OwnershipOptions extends Partial<ClaimDelays> {
  readonly state: SharedState;
  readonly ports: Ports;
  readonly log: Log;
  /** This node's name among the candidates. It may stay the same across restarts. */
  readonly node: string;
  /** The namespace of the keys: letters, digits, `_` and `-`. */
  readonly kind: string;
  /**
   * Returns the nodes believed to be alive. It is called often. Call `reconsider` when the result
   * changes.
   */
  readonly candidates: () => readonly Candidate[];
  readonly placement?: PlacementRules;
  /**
   * Treats each key as a node name, and pins the key to that node while it is a candidate, whatever
   * its load. Use it only for resources with fencing beyond the lease, because the leases of this
   * node's previous incarnation are released at once.
   */
  readonly hasHomes?: boolean;
  readonly terms?: Partial<LeaseTerms>;
  readonly activate: Activate;
  /**
   * The most keys owned at once; further keys are left to other nodes. Defaults to
   * `LIMITS.ownedKeys`.
   */
  readonly ownedMax?: number;
  /** The most keys claimed at once. Defaults to `LIMITS.claimedKeys`. */
  readonly claimedMax?: number;
  /** Called with a claimed key whose lease status changed, or with undefined if any may have. */
  readonly onStanding?: (key: string | undefined) => void;
}

const KIND = /^[A-Za-z0-9_-]+$/;

const LEASE_PREFIX = 'own.';

/**
 * Acquires the keys that placement assigns to this node, and hands them over when placement
 * changes.
 */
export class Ownership {
  readonly #options: OwnershipOptions;
  readonly #context: ActivationContext;
  readonly #watch: LeaseWatch;
  readonly #claims = new Map<string, Activation>();
  #endWatch: () => void = () => undefined;
  #hasReleasedStale = false;

  /** Starts watching the leases. Fails with ARGUMENT_INVALID or STATE_UNAVAILABLE. */
  static open(options: OwnershipOptions): Result<Ownership> {
    const terms = acceptTerms(options.terms ?? {});
    if (!terms.ok) return terms;
    if (!KIND.test(options.kind)) return refuse('kind', options.kind, 'letters, digits, _ and -');
    const ownership = new Ownership(options, terms.value);
    const watched = ownership.#watch.start();
    if (!watched.ok) return watched;
    ownership.#endWatch = watched.value;
    return success(ownership);
  }

  private constructor(options: OwnershipOptions, terms: LeaseTerms) {
    const { state, ports, log, node, activate, candidates, placement } = options;
    this.#options = options;
    this.#watch = new LeaseWatch({
      state,
      clock: ports.clock,
      prefix: this.#stateKey(''),
      terms,
      onChange: (stateKey) => this.#changed(stateKey),
    });
    const ownedMax = options.ownedMax ?? LIMITS.ownedKeys;
    this.#context = {
      ...DEFAULT_CLAIM_DELAYS,
      ...claimDelaysOf(options),
      state,
      ports,
      log,
      node,
      terms,
      activate,
      standing: (stateKey) => this.#watch.standing(stateKey),
      round: () => this.#watch.round,
      offers: new Map(),
      preference: (key) => {
        const known = candidates();
        const namesake = known.find((candidate) => candidate.node === key);
        // A draining node has weight 0 and hands over its key.
        if (options.hasHomes && namesake && namesake.weight > 0) return [key];
        return place(key, known, placement).map((candidate) => candidate.node);
      },
      hasCapacity: () =>
        this.#claims.size < ownedMax ||
        [...this.#claims.values()].filter(({ isIdle }) => !isIdle).length < ownedMax,
    };
  }

  /**
   * Requests one activation of the key in the cluster. This node takes it if it is the preferred
   * candidate, or if those ranked higher do not. Call it on every node that may own the key. Fails
   * with ARGUMENT_INVALID or OVERLOADED.
   */
  claim(key: string): Result<void> {
    const stateKey = this.#stateKey(key);
    const claimed = this.#claims.get(stateKey);
    if (claimed?.isClosed) claimed.reopen();
    if (claimed) return success(undefined);
    if (key === '' || stateKey.length > LIMITS.stateKeyLength)
      return refuse(
        'key',
        key,
        `1 to ${LIMITS.stateKeyLength} characters after encoding, including the kind`,
      );
    const claimedMax = this.#options.claimedMax ?? LIMITS.claimedKeys;
    if (this.#claims.size >= claimedMax)
      return failure('OVERLOADED', {
        reason: `the limit of ${claimedMax} claimed keys is reached`,
      });
    const claim = new Activation(key, stateKey, this.#context);
    this.#claims.set(stateKey, claim);
    claim.consider();
    return success(undefined);
  }

  /**
   * Withdraws this node's claim. Resolves when the local activation has stopped and other nodes may
   * take the key.
   */
  async disclaim(key: string): Promise<void> {
    const stateKey = this.#stateKey(key);
    const claim = this.#claims.get(stateKey);
    await claim?.close();
    if (claim?.isClosed && this.#claims.get(stateKey) === claim) this.#claims.delete(stateKey);
  }

  /**
   * Returns the last observed owner, which may be stale. Returns undefined if there is none or the
   * store is unavailable.
   */
  ownerOf(key: string): LeaseRecord | undefined {
    const standing = this.#watch.standing(this.#stateKey(key));
    return standing.kind === 'held' ? standing.record : undefined;
  }

  /** Returns the status of the key's lease according to this node's watch. */
  standingOf(key: string): LeaseStatus {
    return this.#watch.standing(this.#stateKey(key));
  }

  /** Returns the nodes that may own the key, most preferred first, in this node's current view. */
  preferenceOf(key: string): readonly string[] {
    return this.#context.preference(key);
  }

  /** Re-evaluates all claims after the candidates have changed. */
  reconsider(): void {
    for (const claim of this.#claims.values()) claim.consider();
  }

  /** Withdraws all claims. */
  async close(): Promise<void> {
    await Promise.all([...this.#claims.values()].map((claim) => claim.close()));
    this.#claims.clear();
    this.#endWatch();
  }

  #changed(stateKey: string | undefined): void {
    const { onStanding } = this.#options;
    this.#releaseStaleLeases();
    if (stateKey !== undefined) {
      const { offers } = this.#context;
      const standing = this.#watch.standing(stateKey);
      if (standing.kind === 'held' && standing.record.holder === offers.get(stateKey)?.to)
        offers.delete(stateKey);
      const claim = this.#claims.get(stateKey);
      claim?.consider();
      if (claim) onStanding?.(claim.key);
      return;
    }
    this.reconsider();
    onStanding?.(undefined);
    if (this.#context.terms.isStateForgetful)
      for (const claim of this.#claims.values()) claim.verify();
  }

  /**
   * Releases the leases in this node's name when the watch first catches up. They belong to its
   * previous incarnation.
   */
  #releaseStaleLeases(): void {
    const { state, node, hasHomes } = this.#options;
    const earlier = hasHomes && !this.#hasReleasedStale ? this.#watch.heldBy(node) : undefined;
    if (!earlier) return;
    this.#hasReleasedStale = true;
    for (const [key, revision] of earlier) void state.delete(key, revision);
  }

  #stateKey(key: string): string {
    return `${LEASE_PREFIX}${this.#options.kind}.${encodeKey(key)}`;
  }
}

const refuse = (argument: string, found: string, expected: string): Result<never> =>
  failure('ARGUMENT_INVALID', { argument, found: JSON.stringify(found.slice(0, 60)), expected });
