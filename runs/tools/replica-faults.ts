/**
 * Decides which replicas `kill-replica` and `freeze-replica` affect. Every node chooses from the same sorted
 * list. A node also announces the faults of its own replicas, because a node that gets a fault a moment
 * later no longer finds a killed replica in that list.
 */
import type { ApplicationFaults } from '../../actors/index.ts';
import { type ApplicationFault, type Failure, failure } from '../../contracts/index.ts';
import type { ReplicaStatus } from './peer-messages.ts';
import { type ListedReplica, processOf } from './replica-directory.ts';

/** A replica's open connection to this node. */
export interface FaultableConnection {
  readonly id: string;
  readonly name: string;
  readonly close: () => void;
  readonly setFrozen: (isFrozen: boolean) => void;
}

export interface ReplicaFaultsParts {
  readonly faults: ApplicationFaults;
  readonly replicas: () => readonly ListedReplica[];
  readonly connections: () => readonly FaultableConnection[];
  readonly announce: () => void;
}

const KILLED_MAX = 1_000;

const isOfReplica = ({ fault }: ApplicationFault): boolean =>
  fault === 'kill-replica' || fault === 'freeze-replica';

/** A replica that other tenants share belongs only to the tenant of its key. */
const isCandidate = ({ offer }: ListedReplica, { scope }: ApplicationFault): boolean =>
  offer !== undefined &&
  (scope.tenant ?? offer.tenant) === offer.tenant &&
  (scope.tool === undefined || Object.hasOwn(offer.tools, scope.tool));

export class ReplicaFaults {
  readonly #parts: ReplicaFaultsParts;
  /** The ID of the replica that each fault has chosen. The fault affects all its shards. */
  readonly #victims = new Map<ApplicationFault, string>();
  /** The killed replicas that have not returned yet, each with the number of its last connection. */
  readonly #killed = new Map<string, number>();

  constructor(parts: ReplicaFaultsParts) {
    this.#parts = parts;
    parts.faults.watch(() => this.reconsider());
  }

  /** Chooses a replica for each fault that has none yet, and applies the faults to this node's connections. */
  reconsider(): void {
    const { faults, connections, announce } = this.#parts;
    if (faults.active.length === 0 && this.#victims.size === 0) return;
    const ended = [...this.#victims.keys()].filter((fault) => !faults.active.includes(fault));
    for (const fault of ended) this.#victims.delete(fault);
    const started = faults.active.filter(
      (fault) => isOfReplica(fault) && !this.#victims.has(fault) && this.#choose(fault),
    );
    if (ended.length === 0 && started.length === 0) return;
    for (const { id, name, close, setFrozen } of connections()) {
      const own = started.filter((fault) => this.#victims.get(fault) === id);
      faults.hit(own, { subject: name });
      if (this.#faultsOf(id, 'kill-replica').length > 0) close();
      else setFrozen(this.#faultsOf(id, 'freeze-replica').length > 0);
    }
    announce();
  }

  /** Notes which killed replicas have connected again, to any node. */
  noteReturns(): void {
    if (this.#killed.size === 0) return;
    for (const { id, connection, state } of this.#parts.replicas())
      if (state !== 'closed' && connection > (this.#killed.get(id) ?? Infinity))
        if (this.#faultsOf(id, 'kill-replica').length === 0) this.#killed.delete(id);
  }

  /** Adds the faults of a replica to its announcement. */
  marked(status: ReplicaStatus): ReplicaStatus {
    if (this.#victims.size === 0) return status;
    const faults = this.#faultsOf(status.id).map(({ id }) => id);
    return faults.length > 0 ? { ...status, faults } : status;
  }

  /** Returns a promise that settles when a replica is no longer frozen, or undefined if it is not. */
  thawOf(replica: string): Promise<unknown> | undefined {
    const freezes = this.#faultsOf(replica, 'freeze-replica');
    if (freezes.length === 0) return undefined;
    return this.#parts.faults.untilEnded(freezes).then(() => this.thawOf(replica));
  }

  /** Fails with NODE_AWAY while a replica counts as killed. */
  refusalOf(replica: string): Failure | undefined {
    if (this.#faultsOf(replica, 'kill-replica').length === 0) return undefined;
    return failure('NODE_AWAY', { reason: 'the fault kill-replica is injected into this replica' });
  }

  /** Returns whether a replica returns from a kill, which a real process would not survive with its calls. */
  hasLostCalls(replica: string): boolean {
    return this.#killed.has(replica);
  }

  #faultsOf(replica: string, name?: ApplicationFault['fault']): readonly ApplicationFault[] {
    return [...this.#victims].flatMap(([fault, victim]) =>
      victim === processOf(replica) && (name ?? fault.fault) === fault.fault ? fault : [],
    );
  }

  /** Returns false if no replica is in the fault's scope. */
  #choose(fault: ApplicationFault): boolean {
    const all = this.#parts.replicas().toSorted((a, b) => (a.id < b.id ? -1 : 1));
    const inScope = all.filter((replica) => isCandidate(replica, fault));
    const candidates = [...new Set(inScope.map(({ process }) => process))];
    const at = Math.min(candidates.length - 1, Math.floor((fault.pick ?? 0) * candidates.length));
    const victim = all.find(({ faults }) => faults?.includes(fault.id))?.process ?? candidates[at];
    if (!victim) return false;
    this.#victims.set(fault, victim);
    if (fault.fault !== 'kill-replica') return true;
    for (const { id, connection } of all.filter(({ process }) => process === victim)) {
      const [oldest = ''] = this.#killed.keys();
      if (this.#killed.set(id, connection).size > KILLED_MAX) this.#killed.delete(oldest);
    }
    return true;
  }
}
