/** The group supervisor. `rollout.ts` builds rolling replacement on top of it. */
import {
  assertKnownOptions,
  failure,
  type Result,
  type SkeinError,
  skeinError,
  success,
  type TimerHandle,
  valueIn,
} from '../../contracts/index.ts';
import { inEmptyContext } from '../../host/index.ts';
import {
  GROUP_OPTIONS,
  type NodeGroupOptions,
  type StartProcess,
  starterOf,
} from './group-options.ts';
import type { DrainReport } from './node-protocol.ts';
import { type GivenNode, readNode, type ShownNode } from './node-settings.ts';
import { knowsAll, NODE_STRATEGY } from './restart-policy.ts';
import {
  type GroupEvent,
  type GroupNode,
  type NodeChange,
  type NodeState,
  SupervisedNode,
} from './supervised-node.ts';

/** Longer than a node waits for its cluster's halt orders before it starts in the halted state. */
const START_MS = 90_000;
const STOP_MS = 10_000;
const STARTS_AT_ONCE = 4;
const REPORT_AGAIN_MS = 15_000;
const ENDED: readonly NodeState[] = ['failed', 'stopped'];

/**
 * Supervises a group of node processes: it starts them, restarts those that exit or hang, and
 * drains and stops them. A node is ready when its threads are running, it has joined the cluster
 * and it sees the group's other running nodes. Most programs get a `NodeGroup` from
 * `startNodeGroup`.
 *
 * @example
 * const group = await startNodeGroup({ dataDir: 'data', nodes: equalNodes(3) });
 * if (!group.ok) throw new Error(group.error.message);
 * await group.value.supervisor.ready();
 * await group.value.supervisor.drain('n2', 30_000);
 */
export class NodeGroup {
  readonly startMs: number;
  readonly #options: NodeGroupOptions;
  readonly #nodes: ReadonlyMap<string, SupervisedNode>;
  readonly #startedMs: number;
  readonly #listeners = new Set<(event: GroupEvent) => void>();
  readonly #waiting = new Set<() => void>();
  #unstarted: SupervisedNode[];
  #isOver = false;
  #reportTimer: TimerHandle | undefined;

  /**
   * Starts the nodes and returns immediately. Use `ready` to wait for them.
   * @throws SkeinException with ARGUMENT_INVALID for unknown or conflicting options.
   */
  static start(options: NodeGroupOptions): NodeGroup {
    assertKnownOptions('NodeGroup.start', GROUP_OPTIONS, options);
    const group = new NodeGroup(options);
    group.#startNext();
    return group;
  }

  private constructor(options: NodeGroupOptions) {
    this.#options = options;
    this.startMs = options.startMs ?? START_MS;
    this.#startedMs = options.clock.monotonicMs();
    if (options.onEvent) this.#listeners.add(options.onEvent);
    const start = valueIn(starterOf(options));
    this.#nodes = new Map(
      options.nodes.map((node) => [node.name, this.#supervise(valueIn(readNode(node)), start)]),
    );
    this.#unstarted = [...this.#nodes.values()];
  }

  /** Returns the status of every node, in start order. */
  nodes(): readonly GroupNode[] {
    return Array.from(this.#nodes.values(), (node) => node.describe());
  }

  /** Returns a node's current settings, or undefined for an unknown name. */
  settingsOf(name: string): ShownNode | undefined {
    return this.#nodes.get(name)?.settings;
  }

  /** Subscribes to startup phases and state changes. Returns a function that unsubscribes. */
  onEvent(listener: (event: GroupEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Waits until every node is ready and sees all the others. Fails with the error of the first node
   * that cannot start, or with NODE_START_FAILED on timeout.
   */
  async ready(timeoutMs = this.startMs): Promise<Result<void>> {
    const all = [...this.#nodes.values()];
    const settled = await this.#until(timeoutMs, () => {
      const down = all.find(({ state }) => ENDED.includes(state) && !this.#isQueued(state));
      if (down) return { ok: false, error: down.error ?? notReadyError(down) } as const;
      const members = all.flatMap(({ member }) => member ?? []);
      const isComplete = all.every(
        ({ state, facts }) => state === 'ready' && knowsAll(facts?.members ?? [], members),
      );
      return isComplete ? success(undefined) : undefined;
    });
    if (settled) return settled;
    const late = all.find(({ state }) => state !== 'ready') ?? all[0];
    return late
      ? { ok: false, error: notReadyError(late, `the node was not ready within ${timeoutMs} ms`) }
      : success(undefined);
  }

  /** Waits until no node is starting, joining or awaiting a restart. Some nodes may have failed. */
  async settled(): Promise<void> {
    const isPending = ({ state }: GroupNode): boolean =>
      state === 'starting' || state === 'joining' || state === 'waiting' || this.#isQueued(state);
    const check = (): true | undefined => (this.nodes().some(isPending) ? undefined : true);
    if (check()) return;
    await new Promise<void>((settled) => {
      const again = (): void => {
        if (check() && this.#waiting.delete(again)) settled();
      };
      this.#waiting.add(again);
    });
  }

  /**
   * Waits until a node is ready. Fails with its startup error, NODE_START_FAILED on timeout, or
   * ARGUMENT_INVALID for an unknown name.
   */
  async whenReady(name: string, timeoutMs: number): Promise<Result<void>> {
    const node = this.#nodes.get(name);
    if (!node) return noSuchNode(name, this.#nodes);
    const settled = await this.#until(timeoutMs, () => {
      if (node.state === 'ready') return success(undefined);
      if (ENDED.includes(node.state)) {
        return { ok: false, error: node.error ?? notReadyError(node) } as const;
      }
      return undefined;
    });
    if (settled) return settled;
    return {
      ok: false,
      error: notReadyError(node, `the node was not ready within ${timeoutMs} ms`),
    };
  }

  /**
   * Waits until a node is ready and healthy. Fails with NODE_START_FAILED, which lists its
   * problems, or ARGUMENT_INVALID for an unknown name.
   */
  async whenHealthy(name: string, timeoutMs: number): Promise<Result<void>> {
    const node = this.#nodes.get(name);
    if (!node) return noSuchNode(name, this.#nodes);
    const isHealthy = () => node.state === 'ready' && node.facts?.troubles.length === 0;
    if (await this.#until(timeoutMs, () => isHealthy() || undefined)) return success(undefined);
    const troubles = node.facts?.troubles.join('; ') || `its state is ${node.state}`;
    return {
      ok: false,
      error: notReadyError(node, `the node is running but unhealthy: ${troubles}`),
    };
  }

  /** An alias of `whenHealthy`. */
  whenWell(name: string, timeoutMs: number): Promise<Result<void>> {
    return this.whenHealthy(name, timeoutMs);
  }

  /**
   * Drains a node, given its name or ID: it accepts no new work and finishes its runs. Fails with
   * ARGUMENT_INVALID, DRAIN_TIMEOUT or NODE_UNREACHABLE.
   */
  async drain(nameOrId: string, timeoutMs: number): Promise<Result<DrainReport>> {
    const node = this.#find(nameOrId);
    return node ? node.drain(timeoutMs) : noSuchNode(nameOrId, this.#nodes, 'drained');
  }

  /**
   * Lets a drained node accept work again. Fails with ARGUMENT_INVALID, or NODE_UNREACHABLE if it
   * is not running.
   */
  resume(nameOrId: string): Result<void> {
    const node = this.#find(nameOrId);
    if (!node) return noSuchNode(nameOrId, this.#nodes);
    return node.resume();
  }

  /**
   * Suspends a node's automatic restarts for the next `forMs`; 0 lifts the hold. Fails with
   * ARGUMENT_INVALID.
   */
  hold(nameOrId: string, forMs: number): Result<void> {
    const node = this.#find(nameOrId);
    return node ? success(node.hold(forMs)) : noSuchNode(nameOrId, this.#nodes);
  }

  /** Stops a node's process. The node stays stopped until `startNode` is called. */
  async stopNode(name: string): Promise<void> {
    await this.#nodes.get(name)?.stop();
  }

  /**
   * Starts a stopped node with the given settings and waits until it is ready. Early exits are
   * retried under the restart strategy. On timeout or final failure the node is stopped. Fails with
   * ARGUMENT_INVALID, NODE_START_FAILED or the node's startup error.
   */
  async startNode(given: GivenNode, timeoutMs = this.startMs): Promise<Result<void>> {
    const read = readNode(given);
    if (!read.ok) return read;
    const settings = read.value;
    const node = this.#nodes.get(settings.name);
    if (!node) return noSuchNode(settings.name, this.#nodes);
    if (this.#isOver)
      return { ok: false, error: notReadyError(node, 'the group has been stopped') };
    node.begin(settings);
    const ready = await this.whenReady(settings.name, timeoutMs);
    if (!ready.ok) await node.stop();
    return ready;
  }

  /** An alias of `startNode`. */
  begin(given: GivenNode, timeoutMs = this.startMs): Promise<Result<void>> {
    return this.startNode(given, timeoutMs);
  }

  /**
   * Stops all nodes gracefully, and sends SIGKILL to any that exceed `stopMs`. Resolves when every
   * process has exited.
   */
  async stop(): Promise<void> {
    this.#unstarted = [];
    this.#isOver = true;
    this.#reportTimer?.cancel();
    await Promise.all(Array.from(this.#nodes.values(), (node) => node.stop()));
  }

  #supervise(settings: ShownNode, start: StartProcess): SupervisedNode {
    const { name } = settings;
    const { clock, timers, random, log } = this.#options;
    return new SupervisedNode(settings, {
      clock,
      timers,
      random,
      log,
      start,
      strategy: this.#options.strategy ?? NODE_STRATEGY,
      startMs: this.startMs,
      stopMs: this.#options.stopMs ?? STOP_MS,
      onChange: (change) => this.#changed(name, change),
      onFacts: () => this.#reconcile(),
    });
  }

  #changed(name: string, change: NodeChange): void {
    const described = this.#nodes.get(name)?.describe();
    const { node = null, pid = null } = described ?? {};
    const atMs = this.#options.clock.monotonicMs() - this.#startedMs;
    for (const listener of [...this.#listeners])
      inEmptyContext(() => listener({ ...change, atMs, name, node, pid }));
    if (change.kind === 'state') this.#reportDownNodes();
    this.#reconcile();
  }

  /** Tells the first ready node which nodes are down, so that exactly one node raises the alert. */
  #reportDownNodes(): void {
    const all = Array.from(this.#nodes.values());
    const down = all.flatMap((node) => node.down ?? []);
    const ready = all.filter(({ state }) => state === 'ready');
    for (const [at, node] of ready.entries()) node.reportDown(at === 0 ? down : []);
    this.#reportTimer?.cancel();
    // Repeat later, because a crash-looping node recovers without any state change.
    if (down.length > 0 && !this.#isOver)
      this.#reportTimer = this.#options.timers.after(REPORT_AGAIN_MS, () =>
        this.#reportDownNodes(),
      );
  }

  /** Marks nodes that see all the others as joined, starts queued nodes and wakes waiters. */
  #reconcile(): void {
    const running = Array.from(this.#nodes.values()).flatMap(({ member }) => member ?? []);
    for (const node of this.#nodes.values()) {
      if (node.state === 'joining' && knowsAll(node.facts?.members ?? [], running)) node.joined();
    }
    this.#startNext();
    for (const check of [...this.#waiting]) check();
  }

  #startNext(): void {
    const { startsAtOnce = STARTS_AT_ONCE } = this.#options;
    const starting = (): number =>
      Array.from(this.#nodes.values()).filter(({ state }) => state === 'starting').length;
    while (this.#unstarted.length > 0 && starting() < startsAtOnce)
      this.#unstarted.shift()?.begin();
  }

  #isQueued(state: NodeState): boolean {
    return state === 'stopped' && this.#unstarted.length > 0;
  }

  #find(nameOrId: string): SupervisedNode | undefined {
    const byId = Array.from(this.#nodes.values()).find(({ member }) => member === nameOrId);
    return this.#nodes.get(nameOrId) ?? byId;
  }

  /** Calls `check` after each change until it returns a value. Resolves to undefined on timeout. */
  #until<T>(timeoutMs: number, check: () => T | undefined): Promise<T | undefined> {
    const { promise, resolve } = Promise.withResolvers<T | undefined>();
    const finish = (found: T | undefined): void => {
      this.#waiting.delete(again);
      deadline.cancel();
      resolve(found);
    };
    const again = (): void => {
      const found = check();
      if (found !== undefined) finish(found);
    };
    const deadline = this.#options.timers.after(timeoutMs, () => finish(undefined));
    this.#waiting.add(again);
    again();
    return promise;
  }
}

const notReadyError = (
  node: SupervisedNode,
  reason = `the node's state is ${node.state}`,
): SkeinError => skeinError('NODE_START_FAILED', { node: node.settings.name, reason });

const noSuchNode = (found: string, nodes: ReadonlyMap<string, unknown>, action = 'managed') =>
  failure('ARGUMENT_INVALID', {
    argument: 'node',
    found: found.slice(0, 100),
    expected: `the name or ID of a node in this data directory (${[...nodes.keys()].join(', ')}); other nodes can be ${action} only from their own directory`,
  });
