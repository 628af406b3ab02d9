/**
 * Connects a replica to every node that it can reach, so that the owner of a run calls it without a second node.
 * Its concurrency is divided into shards. Each is a replica to the protocol, and moves to another node if its own fails.
 */
import type { TimerHandle } from '../../../contracts/interfaces/ports.ts';
import { TOOL_PROTOCOL } from '../../../contracts/runs/tool-protocol.ts';
import type { NodeSockets } from '../node-sockets.ts';
import { Replica, type ReplicaParts } from './replica.ts';
import type { Refusal } from './replica-link.ts';
import type { ReplicaSocket, SocketEvents } from './replica-socket.ts';

/** Where a shard connects. Without `node`, the gateway chooses. */
export interface ShardTarget {
  readonly url: string;
  readonly node?: string | undefined;
}

export interface ShardsParts {
  readonly identity: ReplicaParts['identity'];
  readonly urls: readonly string[];
  readonly cluster: Pick<NodeSockets, 'nodes' | 'silentUrls'>;
  readonly random: () => number;
  /** `isExtra` is set for all shards but the first. */
  readonly open: (target: ShardTarget, isExtra: boolean, events: SocketEvents) => ReplicaSocket;
  /** Called whenever the first shard has connected. */
  readonly onWelcome: () => void;
  readonly onFailure: (url: string, failures: number, refusal: Refusal | undefined) => void;
  readonly shared: Omit<ReplicaParts, 'identity' | 'open' | 'onWelcome' | 'onFailure'>;
}

interface Shard {
  readonly replica: Replica;
  /** Sets the target of the next connection. */
  readonly aim: (target: ShardTarget) => void;
  /** Returns the ID of its node, null while it is not connected, or undefined if the node has not named itself. */
  readonly node: () => string | null | undefined;
}

const SHARDS_MAX = 8;
/** A smaller shard would often be full, and its node would then call the others anyway. */
const SHARD_CONCURRENCY_MIN = 8;
/** The extra shards only make calls cheaper, so an application does not wait long for them. */
const CONNECT_MS = 1_000;
const BALANCE_MS = 3_000;
/** A move that does not help, as behind a load balancer, is repeated at ever longer intervals. */
const BALANCE_MAX_MS = 300_000;

export class ReplicaShards {
  readonly #parts: ShardsParts;
  readonly #targets: readonly ShardTarget[];
  readonly #shards: Shard[] = [];
  #onConnected: () => void = () => undefined;
  #timer: TimerHandle | undefined;

  constructor(parts: ShardsParts) {
    this.#parts = parts;
    this.#targets = targetsOf(parts);
    this.#startShard(0);
  }

  /** Starts the extra shards, after the cluster has accepted the first. Resolves when they have connected, or after a moment. */
  async connected(): Promise<void> {
    if (this.#targets.length === 1) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = this.#parts.shared.timers.after(CONNECT_MS, resolve);
    this.#onConnected = () => this.#shards.every(({ node }) => node() !== null) && resolve();
    for (let number = 1; number < this.#targets.length; number++) this.#startShard(number);
    await promise;
    timer.cancel();
    this.#balanceAfter(BALANCE_MS);
  }

  /** Takes no more calls, and settles when those in flight have finished or are handed over. */
  async close(): Promise<void> {
    this.#timer?.cancel();
    await Promise.all(this.#shards.map(({ replica }) => replica.close()));
  }

  /** Disconnects for good. */
  leave(): void {
    this.#timer?.cancel();
    for (const { replica } of this.#shards) replica.leave();
  }

  #startShard(number: number): void {
    const { urls, open, onWelcome, onFailure, shared } = this.#parts;
    const isExtra = number > 0;
    let wanted = this.#targets[number];
    let url = '';
    let node: string | null | undefined = null;
    const replica = new Replica({
      ...shared,
      identity: this.#identityOf(number),
      open: (events) => {
        const target = wanted ?? { url: urls[(urls.indexOf(url) + 1) % urls.length] ?? '' };
        ({ url } = target);
        wanted = undefined;
        node = null;
        return open(target, isExtra, events);
      },
      onWelcome: (welcomedBy) => {
        node = welcomedBy;
        if (isExtra) this.#onConnected();
        else onWelcome();
      },
      onFailure: (failures, refusal) => {
        node = null;
        // While the first shard fails too, it reports for all.
        if (!isExtra || this.#shards[0]?.node() !== null) onFailure(url, failures, refusal);
      },
    });
    const aim = (target: ShardTarget): void => {
      wanted = target;
    };
    this.#shards.push({ replica, aim, node: () => node });
  }

  /** The shards together have exactly the replica's concurrency. */
  #identityOf(number: number): ReplicaParts['identity'] {
    const { identity } = this.#parts;
    const count = this.#targets.length;
    const suffix = number === 0 ? '' : `${TOOL_PROTOCOL.shardSuffix}${number}`;
    return {
      ...identity,
      instance: `${identity.instance}${suffix}`,
      concurrency: Math.floor((identity.concurrency + count - 1 - number) / count),
    };
  }

  #balanceAfter(delayMs: number): void {
    this.#timer = this.#parts.shared.timers.after(delayMs, () => {
      const hasMoved = this.#moveSpareShard();
      this.#balanceAfter(hasMoved ? Math.min(BALANCE_MAX_MS, 2 * delayMs) : BALANCE_MS);
    });
  }

  /** After a node has restarted or joined, it gets a shard that shares its node with another. Returns whether one has moved. */
  #moveSpareShard(): boolean {
    const nodes = this.#shards.map(({ node }) => node());
    // A shard that is connecting may be on its way to the vacant node.
    if (nodes.includes(null)) return false;
    const vacant = this.#parts.cluster.nodes().find(({ node }) => !nodes.includes(node));
    const spare = this.#shards.find((_, at) => nodes.indexOf(nodes[at]) < at);
    if (!vacant || !spare) return false;
    spare.aim(vacant);
    spare.replica.move();
    return true;
  }
}

/** Returns one target for each shard. Replicas start at different nodes, so that none of those relays all calls. */
function targetsOf({ identity, urls, cluster, random }: ShardsParts): readonly ShardTarget[] {
  const rotated = <T>(all: readonly T[]): readonly T[] => {
    const first = Math.floor(random() * all.length);
    return [...all.slice(first), ...all.slice(0, first)];
  };
  const nodes = cluster.nodes();
  // Nodes that name none are of an earlier release, and would list each shard as a replica.
  if (nodes.length === 0) return [{ url: rotated(urls)[0] ?? '' }];
  const targets = [...rotated(nodes), ...cluster.silentUrls().map((url) => ({ url }))];
  const most = Math.min(SHARDS_MAX, Math.floor(identity.concurrency / SHARD_CONCURRENCY_MIN));
  return targets.slice(0, Math.max(1, most));
}
