/**
 * Tells a gateway which of the nodes behind it owns a run. A request about the run then goes straight to that
 * node, and not through a group's supervisor. The table may be out of date, because any node forwards a request.
 */
import { partitionOf } from '../../cluster/index.ts';
import {
  type Result,
  type RunId,
  type SkeinError,
  type TimerHandle,
  within,
} from '../../contracts/index.ts';
import { realPorts } from '../../host/index.ts';
import type { NodeFacts } from '../../supervisor/index.ts';
import type { ControlClient } from './client.ts';
import { isDisconnection, RUN_OWNERS_PATH } from './protocol.ts';

/** A node that answers requests, as `RUN_OWNERS_PATH` lists it. */
export interface ServingNode {
  readonly node: string;
  /** The name of the node in its group. It is absent if the node itself has answered. */
  readonly name?: string;
  /** The number of partitions. A standalone node counts as the owner of the only one. */
  readonly count: number;
  /** It is empty unless the node accepts new runs. */
  readonly owned: readonly number[];
}

export function servingNodeOf(node: string, { work, partitions }: NodeFacts): ServingNode {
  const { count, owned } = partitions ?? { count: 1, owned: [0] };
  return { node, count, owned: work === 'ready' ? owned : [] };
}

/** The way to one node. */
export interface NodeRoute {
  readonly client: ControlClient;
  /** Whether it bypasses a supervisor, which can then be asked if the node fails. */
  readonly isShortcut: boolean;
  /** Ends the open requests, when the supervisor no longer lists the node. */
  readonly open: Set<() => void>;
}

const REFRESH_MS = 1_000;
/** A process that does not answer within this time counts as owning nothing. */
const ANSWER_MS = 5_000;

export class RunOwners {
  readonly #front: ControlClient;
  #nodes: readonly ServingNode[] = [];
  readonly #routes = new Map<string, NodeRoute>();
  #byPartition: (NodeRoute | undefined)[] = [];
  #refreshedAtMs = Number.NEGATIVE_INFINITY;
  #refreshing: Promise<void> | undefined;
  #timer: TimerHandle | undefined;
  #turns = 0;

  /** `front` reaches a node, or the supervisor of a group. */
  constructor(front: ControlClient) {
    this.#front = front;
  }

  /** Returns the nodes as of at most a second ago. There are none if the process is unavailable, or of an earlier release. */
  async current(): Promise<readonly ServingNode[]> {
    await this.#refreshIfOld();
    return this.#nodes;
  }

  /** Returns the route to the owner of a run, if that is known to be behind this gateway. It never waits. */
  routeTo(run: RunId): NodeRoute | undefined {
    void this.#refreshIfOld();
    const count = this.#byPartition.length;
    return count === 0 ? undefined : this.#byPartition[partitionOf(run, count)];
  }

  /** Returns the routes to the nodes that accept new runs, in turn. */
  nextRoute(): NodeRoute | undefined {
    void this.#refreshIfOld();
    const ready = this.#nodes.filter(({ owned }) => owned.length > 0);
    return this.#routes.get(ready[this.#turns++ % ready.length]?.node ?? '');
  }

  /** Calls `onLost` if a node stops serving before `work` has settled. A frozen node would never answer. */
  during<T>({ open, isShortcut }: NodeRoute, work: Promise<T>, onLost: () => void): Promise<T> {
    if (!isShortcut) return work;
    open.add(onLost);
    this.#refreshLater();
    return work.finally(() => open.delete(onLost));
  }

  /** Sends a request that only reads a run to its owner, or else to the process in front. */
  async read<T>(run: RunId, path: string, body: object): Promise<Result<T>> {
    const route = this.routeTo(run);
    if (!route?.isShortcut) return this.#front.postFrequent(path, body);
    const { promise, resolve, reject } = Promise.withResolvers<Result<T> | undefined>();
    route.client.postFrequent<T>(path, body).then(resolve, reject);
    const answer = await this.during(route, promise, () => resolve(undefined));
    const isServed = answer && (answer.ok || !isUnserved(answer.error));
    return isServed ? answer : this.#front.postFrequent(path, body);
  }

  #refreshIfOld(): Promise<void> | undefined {
    if (realPorts.clock.monotonicMs() - this.#refreshedAtMs < REFRESH_MS) return undefined;
    this.#refreshing ??= this.#refresh().finally(() => {
      this.#refreshing = undefined;
    });
    return this.#refreshing;
  }

  /** An idle gateway sends nothing, so the table is refreshed on a timer only while requests depend on it. */
  #refreshLater(): void {
    this.#timer ??= realPorts.timers.after(REFRESH_MS, async () => {
      await this.#refreshIfOld();
      this.#timer = undefined;
      if (this.#routes.values().some(({ open }) => open.size > 0)) this.#refreshLater();
    });
  }

  async #refresh(): Promise<void> {
    const { clock, timers } = realPorts;
    const asked = this.#front.postFrequent<readonly ServingNode[]>(RUN_OWNERS_PATH, {});
    const answer = await within(timers, ANSWER_MS, asked);
    this.#refreshedAtMs = clock.monotonicMs();
    this.#nodes = answer !== 'late' && answer.ok ? answer.value : [];
    for (const [id, { open, isShortcut }] of this.#routes) {
      if (this.#nodes.some(({ node, name }) => node === id && isShortcut === (name !== undefined)))
        continue;
      this.#routes.delete(id);
      for (const end of open) end();
    }
    const count = Math.max(0, ...this.#nodes.map((each) => each.count));
    this.#byPartition = Array.from({ length: count });
    for (const each of this.#nodes) {
      const route = this.#routes.getOrInsertComputed(each.node, () => this.#newRoute(each));
      for (const partition of each.count === count ? each.owned : [])
        this.#byPartition[partition] = route;
    }
  }

  #newRoute({ name }: ServingNode): NodeRoute {
    const client = name === undefined ? this.#front : this.#front.nodeOfGroup(name);
    return { client, isShortcut: name !== undefined, open: new Set() };
  }
}

const isUnserved = (error: SkeinError): boolean =>
  isDisconnection(error) || error.code === 'NODE_UNRESPONSIVE' || error.code === 'NODE_AWAY';

const byClient = new WeakMap<ControlClient, RunOwners>();

/** Returns the table of the gateway that uses this client. */
export const runOwnersOf = (front: ControlClient): RunOwners =>
  byClient.getOrInsertComputed(front, () => new RunOwners(front));
