/**
 * The tools that applications serve over their connections. A replica, or each of its shards, connects to one
 * node, and every other node sends it calls through that one. See docs/internals/workflows.md#connected-tools.
 */
import type { ApplicationFaults } from '../../actors/index.ts';
import {
  type ByteStream,
  failure,
  type KeyValue,
  type NodeId,
  type Result,
  success,
} from '../../contracts/index.ts';
import type { ActorSystem } from '../../kernel/index.ts';
import type { ToolDescription } from '../code/declarations.ts';
import type { CallLimiter } from '../limits/call-limiter.ts';
import type { Dependency } from '../limits/dependency.ts';
import { Deliveries } from './deliveries.ts';
import type {
  CallAcks,
  CallNode,
  CallPoll,
  ReplicaOffer,
  ReplicaStatus,
  ToolMethods,
} from './peer-messages.ts';
import { ReplicaDirectory } from './replica-directory.ts';
import { ReplicaFaults } from './replica-faults.ts';
import { type ReplicaGrant, ReplicaHub } from './replica-hub.ts';
import { ReplicaSlots, servesTenant } from './replica-slots.ts';
import { ServedNames } from './served-names.ts';
import { byProcess, isOffering, type Shards } from './shards.ts';
import { type QueuedCall, ToolQueue, type ToolQueueParts } from './tool-queue.ts';

export interface ConnectedToolsParts extends Pick<ToolQueueParts, 'wake'> {
  readonly system: Pick<ActorSystem, 'node' | 'clock' | 'timers' | 'log'>;
  readonly values: KeyValue;
  readonly limiter: Pick<CallLimiter, 'declare' | 'holds'>;
  readonly others: () => readonly NodeId[];
  readonly callOther: CallNode;
  /** Returns whether the node cannot reach the rest of its cluster. */
  readonly isCutOff: () => boolean;
  /** Called when a replica has connected anywhere in the cluster. */
  readonly onConnected: () => void;
  readonly stopping: AbortSignal;
  readonly faults?: ApplicationFaults | undefined;
}

/** A replica that is connected to the cluster. */
export interface ConnectedReplica {
  readonly id: string;
  readonly name: string;
  readonly node: string;
  readonly deployment: string | null;
  readonly tools: readonly string[];
  readonly concurrency: number;
  readonly active: number;
  readonly connectedAt: string;
  readonly isDraining: boolean;
}

/** After this many seconds without its cluster, a node sends its replicas to another. */
const CUT_OFF_TICKS = 3;

const isDraining = ({ state }: ReplicaStatus): boolean => state === 'draining';

/** Routes the calls of this node's runs to replicas, and holds the connections of some. */
export class ConnectedTools {
  readonly names: ServedNames;
  readonly slots: ReplicaSlots;
  readonly queue: ToolQueue;
  readonly deliveries: Deliveries;
  readonly faults: ApplicationFaults | undefined;
  readonly #parts: ConnectedToolsParts;
  readonly #replicaFaults: ReplicaFaults | undefined;
  readonly #hub: ReplicaHub;
  readonly #directory: ReplicaDirectory;
  #cutOffTicks = 0;

  constructor(parts: ConnectedToolsParts) {
    const { system, others, isCutOff, stopping, wake, faults } = parts;
    const call: CallNode = (node, method, request, timeoutMs) =>
      node === system.node && method !== 'dependencies'
        ? this.methods[method](request as never, undefined)
        : parts.callOther(node, method, request, timeoutMs);
    const directory = new ReplicaDirectory({
      system,
      others,
      call,
      own: () =>
        this.#hub.statuses().map((status) => this.#replicaFaults?.marked(status) ?? status),
      onChange: (added, ended) => this.#onChange(added, ended),
      onTick: () => {
        this.#cutOffTicks = isCutOff() ? this.#cutOffTicks + 1 : 0;
        if (this.#cutOffTicks >= CUT_OFF_TICKS) this.#hub.disconnectAll();
        this.#replicaFaults?.reconsider();
      },
    });
    this.names = new ServedNames(parts.values, system.timers);
    const slots = new ReplicaSlots({
      node: system.node,
      directory,
      names: this.names,
      onRelease: () => this.queue.advance(),
    });
    this.#parts = parts;
    this.#directory = directory;
    this.faults = faults;
    this.#replicaFaults =
      faults &&
      new ReplicaFaults({
        faults,
        replicas: () => directory.all(),
        connections: () => this.#hub.connections(),
        announce: () => void directory.announce(),
      });
    this.#hub = new ReplicaHub({
      system,
      faults: this.#replicaFaults,
      register: (offer) => this.#register(offer),
      onChange: () => directory.announce(),
    });
    this.slots = slots;
    this.queue = new ToolQueue({
      timers: system.timers,
      take: (wanted) => slots.take(wanted),
      isDenied: (wanted) => slots.isPrivate(wanted),
      wake,
    });
    this.deliveries = new Deliveries({ system, directory, slots, call, isCutOff, stopping });
    directory.watch(() => this.#repeatLostAcks());
  }

  /** A replica that has moved to another node would otherwise wait for those acknowledgements when it stops. */
  #repeatLostAcks(): void {
    for (const { id: replica, connection } of this.#hub.statuses()) {
      if ((this.#directory.find(replica)?.connection ?? 0) <= connection) continue;
      for (const id of this.#hub.find(replica)?.takeLostAcks() ?? [])
        this.deliveries.acknowledge({ id, replica });
    }
  }

  /** The requests that this node serves for the owners of runs. */
  readonly methods: Omit<ToolMethods, 'dependencies'> = {
    replicas: async (statuses: readonly ReplicaStatus[], from) =>
      success(from ? this.#directory.receive(from, statuses) : []),
    toolCall: async (poll: CallPoll) => {
      const status = await this.#hub.find(poll.replica)?.poll(poll);
      return success(status ?? { state: poll.request ? 'unsent' : 'disconnected' });
    },
    toolAcks: async ({ replica, ids }: CallAcks) => {
      const session = this.#hub.find(replica);
      session?.acknowledge(ids);
      return success(session !== undefined && session.status.state !== 'closed');
    },
  };

  /** Takes the connection of a replica whose API key the gateway has checked. */
  accept(stream: ByteStream, grant: ReplicaGrant): void {
    this.#hub.accept(stream, grant);
  }

  /** Lists the replicas whose API keys belong to a tenant, or all. */
  list(tenant?: string): readonly ConnectedReplica[] {
    return this.#processes().flatMap((shards) => {
      const [{ process: id, node, offer }] = shards;
      if ((tenant ?? offer.tenant) !== offer.tenant) return [];
      return {
        id,
        name: offer.name,
        node,
        deployment: offer.deployment ?? null,
        tools: Object.keys(offer.tools).sort(),
        concurrency: shards.reduce((sum, each) => sum + each.offer.concurrency, 0),
        active: shards.reduce((sum, each) => sum + Math.min(each.load, each.offer.concurrency), 0),
        connectedAt: new Date(offer.connectedAtMs).toISOString(),
        isDraining: shards.some(isDraining),
      };
    });
  }

  /** Lists the version of each replica that has a deployment and is not shutting down. */
  versions(): readonly { readonly tenant: string; readonly deployment: string }[] {
    return this.#processes().flatMap((shards) => {
      const { tenant, deployment } = shards[0].offer;
      return deployment && !shards.some(isDraining) ? { tenant, deployment } : [];
    });
  }

  /** Lists the tools that a tenant's replicas serve or have served last. Fails as the store does. */
  async toolsOf(owner: string): Promise<Result<readonly Dependency[]>> {
    const loaded = await this.names.load(owner);
    if (!loaded.ok) return loaded;
    const served = this.list(owner).flatMap(({ tools }) => tools);
    const names = new Set([...served, ...this.names.ownTools(owner)]);
    return success([...names].map((name) => this.slots.declarationOf(owner, name)));
  }

  /** Returns a function that tells whether a call waits for a busy replica. It does not refer to the call's run. */
  awaitsSlot({ runId, step }: Pick<QueuedCall, 'runId' | 'step'>): () => boolean {
    return () => {
      const queued = this.queue.find(runId, step);
      return queued !== undefined && this.slots.whyNoSlot(queued) === 'busyReplicas';
    };
  }

  /** Describes the tools that a tenant's submitted code may call. */
  publicTools(tenant: string): readonly ToolDescription[] {
    const found = new Map<string, ToolDescription>();
    for (const { offer } of this.#directory.all())
      for (const [name, tool] of Object.entries(
        offer && servesTenant(offer, tenant) ? offer.tools : {},
      ))
        if (tool.public) found.set(name, { name, ...tool.public });
    return [...found.values()];
  }

  /** Disconnects this node's replicas, which then connect to another. */
  close(): void {
    this.#hub.disconnectAll();
    this.#directory.close();
  }

  #processes(): readonly Shards[] {
    return byProcess(this.#directory.all().filter(isOffering));
  }

  async #register(offer: ReplicaOffer): Promise<Result<void>> {
    const { isCutOff, stopping } = this.#parts;
    if (stopping.aborted) return failure('NODE_AWAY', { reason: 'the node is stopping' });
    if (isCutOff()) return failure('NODE_AWAY', { reason: 'the node cannot reach its cluster' });
    return this.names.register(offer);
  }

  #onChange(added: readonly ReplicaOffer[], ended: readonly ReplicaOffer[]): void {
    const { limiter } = this.#parts;
    this.#replicaFaults?.noteReturns();
    for (const { tenant, tenants } of added) {
      void this.names.refresh(tenants).then(() => this.queue.advance());
      if (!limiter.holds.isLoaded(tenant)) void limiter.holds.load(tenant);
    }
    // While no replica has a tool, its calls keep their positions under the last limits.
    for (const { tenant, tools } of [...added, ...ended])
      for (const name of Object.keys(tools))
        if (this.slots.offersOf(tenant, name).length > 0)
          limiter.declare(this.slots.declarationOf(tenant, name));
    this.queue.advance();
    if (added.length > 0) this.#parts.onConnected();
  }
}
