/**
 * Chooses the replica for a call. A node assigns a replica no more calls than its limit. Several nodes
 * together may, and the replica's session then queues the excess.
 */
import { limitsIn, type NodeId, type ServedTool, type WaitReason } from '../../contracts/index.ts';
import type { Dependency } from '../limits/dependency.ts';
import { ALL_TENANTS, type ReplicaOffer } from './peer-messages.ts';
import { type ListedReplica, processOf, type ReplicaDirectory } from './replica-directory.ts';
import type { ServedNames } from './served-names.ts';
import { byProcess, type OfferingReplica, type Shards } from './shards.ts';

/** What decides which replicas can take a call. */
export interface WantedTool {
  readonly tool: string;
  readonly tenant: string;
  /** The run's deployment. While a replica of it has the tool, no other replica gets the call. */
  readonly deployment?: string | undefined;
  /** Submitted code may call only public tools. */
  readonly isPublic?: boolean | undefined;
}

/** The right to send one call to a replica. */
export interface Slot {
  readonly replica: string;
  readonly effects: ServedTool['effects'];
  /** It may be called more than once. */
  readonly release: () => void;
}

export interface ReplicaSlotsParts {
  readonly node: NodeId;
  readonly directory: ReplicaDirectory;
  readonly names: ServedNames;
  readonly onRelease: () => void;
}

/** The shard through which a replica would get a call, and the part of all its slots that this node has taken. */
interface Choice {
  readonly shard: OfferingReplica;
  readonly share: number;
}

export const servesTenant = ({ tenants }: ReplicaOffer, tenant: string): boolean =>
  tenants.includes(tenant) || tenants.includes(ALL_TENANTS);

export class ReplicaSlots {
  readonly #node: NodeId;
  readonly #directory: ReplicaDirectory;
  readonly #names: ServedNames;
  readonly #onRelease: () => void;
  readonly #taken = new Map<string, number>();
  /** The listings that a refusal has proved out of date. The next announcement replaces them. */
  readonly #outdated = new WeakSet<ListedReplica>();
  readonly #lastTurn = new WeakMap<ReplicaOffer, number>();
  #turns = 0;

  constructor({ node, directory, names, onRelease }: ReplicaSlotsParts) {
    this.#node = node;
    this.#names = names;
    this.#directory = directory;
    this.#onRelease = onRelease;
  }

  /** Returns the replicas that take such calls, whether or not they are busy. */
  candidates(
    { tool, tenant, deployment, isPublic }: WantedTool,
    wantedState: ListedReplica['state'] = 'ready',
  ): readonly OfferingReplica[] {
    const all = this.#directory.all().filter((replica): replica is OfferingReplica => {
      const { state, offer } = replica;
      if (state !== wantedState || !offer || !Object.hasOwn(offer.tools, tool)) return false;
      return servesTenant(offer, tenant) && (!isPublic || offer.tools[tool]?.public !== undefined);
    });
    if (deployment === undefined) return all;
    const same = all.filter(({ offer }) => offer.deployment === deployment);
    if (same.length > 0) return same;
    const application = deployment.slice(0, deployment.lastIndexOf('@'));
    const own = all.filter(({ offer }) => offer.name === application);
    if (own.length > 0) return own;
    // The tool of another deployment may only share the name. A service may have taken it over.
    const isOwned = this.#names.ownersOf(tenant, tool).includes(application);
    return isOwned ? all.filter(({ offer }) => offer.deployment === undefined) : all;
  }

  /** Returns why a call that has no slot must wait. A replica whose thread is blocked is busy, and not missing. */
  whyNoSlot(wanted: WantedTool): WaitReason {
    const isServed =
      this.candidates(wanted).length > 0 || this.candidates(wanted, 'silent').length > 0;
    return isServed ? 'busyReplicas' : 'noReplica';
  }

  /** Returns the tool as the limiter knows it, or undefined if no replica takes such calls. */
  dependencyOf(wanted: WantedTool): Dependency | undefined {
    const owners = new Set(this.candidates(wanted).map(({ offer }) => offer.tenant));
    // If both a tenant and a shared service have the tool, a declared limit must not be missed.
    const all = [...owners].sort().map((owner) => this.declarationOf(owner, wanted.tool));
    return (
      all.find(({ limits }) => limits) ?? all.find(({ owner }) => owner === wanted.tenant) ?? all[0]
    );
  }

  /** Returns the tenant whose key a replica has connected with, unless the replica has left. */
  ownerOf(replica: string): string | undefined {
    return this.#directory.find(replica)?.offer?.tenant;
  }

  /** Returns the offers of a tenant's replicas that have a tool, whether or not they take calls now. */
  offersOf(owner: string, name: string): readonly ReplicaOffer[] {
    return this.#directory
      .all()
      .flatMap(({ offer }) =>
        offer?.tenant === owner && Object.hasOwn(offer.tools, name) ? offer : [],
      );
  }

  /** Replicas differ during a deploy. The newest one that declares limits for the tool decides them. */
  declarationOf(owner: string, name: string): Dependency {
    let newest: ReplicaOffer | undefined;
    for (const offer of this.offersOf(owner, name)) {
      const isNewer = !newest || startTimeOf(offer) >= startTimeOf(newest);
      if (isNewer && limitsIn(offer.tools[name] ?? {})) newest = offer;
    }
    return { owner, name, limits: limitsIn(newest?.tools[name] ?? {}), isRemote: true };
  }

  /** Returns whether a call needs a public tool, and the replicas have only a private one. */
  isPrivate(wanted: WantedTool): boolean {
    if (!wanted.isPublic || this.candidates(wanted).length > 0) return false;
    return this.candidates({ ...wanted, isPublic: false }).length > 0;
  }

  /** Takes a slot of the least busy replica, if one has any. */
  take(wanted: WantedTool): Slot | undefined {
    const turnOf = ({ shard }: Choice): number => this.#lastTurn.get(shard.offer) ?? 0;
    const [best] = byProcess(this.candidates(wanted))
      .flatMap((shards) => this.#choiceAmong(shards) ?? [])
      .sort(
        (a, b) =>
          Number(isFull(a.shard)) - Number(isFull(b.shard)) ||
          a.share - b.share ||
          turnOf(a) - turnOf(b),
      );
    if (!best) return undefined;
    const chosen = best.shard;
    this.#lastTurn.set(chosen.offer, ++this.#turns);
    return this.occupy(chosen.id, chosen.offer.tools[wanted.tool]?.effects);
  }

  /** A shard on this node comes first, because its calls need no second node. */
  #choiceAmong(shards: Shards): Choice | undefined {
    const [shard] = shards
      .filter((each) => this.#isAvailable(each))
      .sort(
        (a, b) =>
          Number(isFull(a)) - Number(isFull(b)) ||
          Number(b.node === this.#node) - Number(a.node === this.#node) ||
          this.#shareOf(a) - this.#shareOf(b),
      );
    const taken = shards.reduce((sum, { id }) => sum + (this.#taken.get(id) ?? 0), 0);
    const slots = shards.reduce((sum, { offer }) => sum + offer.concurrency, 0);
    return shard && { shard, share: taken / slots };
  }

  /** Counts a call that a replica has already. */
  occupy(replica: string, effects: Slot['effects']): Slot {
    this.#count(replica, 1);
    let isReleased = false;
    const release = (): void => {
      if (isReleased) return;
      isReleased = true;
      this.#count(replica, -1);
      this.#onRelease();
    };
    return { replica, effects, release };
  }

  /** Returns whether another replica could start a call at once. */
  hasIdleBesides(replica: string, wanted: WantedTool): boolean {
    return this.candidates(wanted).some(
      (each) => each.id !== replica && this.#isAvailable(each) && !isFull(each),
    );
  }

  /** Returns whether any replica takes such calls, apart from the other shards of this one. */
  hasReplacement(replica: string, wanted: WantedTool): boolean {
    const own = processOf(replica);
    return this.candidates(wanted).some(({ id, process }) => id === replica || process !== own);
  }

  /** Gives a replica no calls until its node announces it again. */
  avoid(replica: ListedReplica): void {
    this.#outdated.add(replica);
  }

  #isAvailable(replica: OfferingReplica): boolean {
    return this.#shareOf(replica) < 1 && !this.#outdated.has(replica);
  }

  #shareOf({ id, offer }: OfferingReplica): number {
    return (this.#taken.get(id) ?? 0) / offer.concurrency;
  }

  #count(replica: string, change: number): void {
    const taken = (this.#taken.get(replica) ?? 0) + change;
    if (taken > 0) this.#taken.set(replica, taken);
    else this.#taken.delete(replica);
  }
}

/** A replica that reconnects has not become newer. */
const startTimeOf = ({ startedAtMs, connectedAtMs }: ReplicaOffer): number =>
  startedAtMs ?? connectedAtMs;

const isFull = ({ load, offer }: OfferingReplica): boolean => load >= offer.concurrency;
