/**
 * A group supervisor: starts node processes, knows when each is ready (its threads run, it is in the cluster, it sees the
 * others), starts again what ends unasked, drains and stops. `rollout.ts` replaces them all, one by one, by its means.
 */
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
import type { DrainReport } from './group-lines.ts';
import {
  GROUP_OPTIONS,
  type NodeGroupOptions,
  type StartProcess,
  starterOf,
} from './group-options.ts';
import { knowsAll, NODE_STRATEGY } from './node-fate.ts';
import { type GivenNode, readNode, type ShownNode } from './node-settings.ts';
import {
  type GroupNode,
  type NodeChange,
  type NodeState,
  SupervisedNode,
} from './supervised-node.ts';

/** What happened to a node, `atMs` after the group began. */
export type GroupEvent = NodeChange & {
  readonly atMs: number;
  readonly name: string;
  readonly node: string | null;
  readonly pid: number | null;
};

/** Longer than a node waits for the halt orders of its cluster before it begins halted. */
const START_MS = 90_000;
const STOP_MS = 10_000;
const STARTS_AT_ONCE = 4;
const TELL_AGAIN_MS = 15_000;
const ENDED: readonly NodeState[] = ['failed', 'stopped'];

export class NodeGroup {
  readonly startMs: number;
  readonly #options: NodeGroupOptions;
  readonly #nodes: ReadonlyMap<string, SupervisedNode>;
  readonly #bornMs: number;
  readonly #listeners = new Set<(event: GroupEvent) => void>();
  readonly #waiting = new Set<() => void>();
  #unstarted: SupervisedNode[];
  #isOver = false;
  #toldAgain: TimerHandle | undefined;

  /** Begins at once; `ready` tells when all have their place. @throws SkeinException ARGUMENT_INVALID for unknown or conflicting options */
  static start(options: NodeGroupOptions): NodeGroup {
    assertKnownOptions('NodeGroup.start', GROUP_OPTIONS, options);
    const group = new NodeGroup(options);
    group.#startNext();
    return group;
  }

  private constructor(options: NodeGroupOptions) {
    this.#options = options;
    this.startMs = options.startMs ?? START_MS;
    this.#bornMs = options.clock.monotonicMs();
    if (options.onEvent) this.#listeners.add(options.onEvent);
    const start = valueIn(starterOf(options));
    this.#nodes = new Map(
      options.nodes.map((node) => [node.name, this.#supervise(valueIn(readNode(node)), start)]),
    );
    this.#unstarted = [...this.#nodes.values()];
  }

  /** In the order of their start. */
  nodes(): readonly GroupNode[] {
    return Array.from(this.#nodes.values(), (node) => node.describe());
  }

  settingsOf(name: string): ShownNode | undefined {
    return this.#nodes.get(name)?.settings;
  }

  /** Tells of every phase and every change of state from now on. @returns a function that ends it. */
  onEvent(listener: (event: GroupEvent) => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Settles once every node is ready and knows every other. Failure: why the first that cannot be is not, or NODE_START_FAILED. */
  async ready(timeoutMs = this.startMs): Promise<Result<void>> {
    const all = [...this.#nodes.values()];
    const settled = await this.#until(timeoutMs, () => {
      const down = all.find(({ state }) => ENDED.includes(state) && !this.#isToStart(state));
      if (down) return { ok: false, error: down.error ?? unready(down) } as const;
      const members = all.flatMap(({ member }) => member ?? []);
      const isWhole = all.every(
        ({ state, facts }) => state === 'ready' && knowsAll(facts?.members ?? [], members),
      );
      return isWhole ? success(undefined) : undefined;
    });
    if (settled) return settled;
    const late = all.find(({ state }) => state !== 'ready') ?? all[0];
    return late
      ? { ok: false, error: unready(late, `it was not ready in ${timeoutMs} ms`) }
      : success(undefined);
  }

  /** Settles once no node is on its way any more: each is ready and knows the others, or has been given up. */
  async settled(): Promise<void> {
    const isOnItsWay = ({ state }: GroupNode): boolean =>
      state === 'starting' || state === 'joining' || state === 'waiting' || this.#isToStart(state);
    const look = (): true | undefined => (this.nodes().some(isOnItsWay) ? undefined : true);
    if (look()) return;
    await new Promise<void>((settled) => {
      const again = (): void => {
        if (look() && this.#waiting.delete(again)) settled();
      };
      this.#waiting.add(again);
    });
  }

  /** Settles once the node is ready, at the latest when it has failed or time is over. Failure: NODE_START_FAILED and others. */
  async whenReady(name: string, timeoutMs: number): Promise<Result<void>> {
    const node = this.#nodes.get(name);
    if (!node) return noSuchNode(name, this.#nodes);
    const settled = await this.#until(timeoutMs, () => {
      if (node.state === 'ready') return success(undefined);
      if (ENDED.includes(node.state)) {
        return { ok: false, error: node.error ?? unready(node) } as const;
      }
      return undefined;
    });
    if (settled) return settled;
    return { ok: false, error: unready(node, `it was not ready in ${timeoutMs} ms`) };
  }

  /** Settles once a node that is ready has no trouble. Failure: NODE_START_FAILED, with the trouble. */
  async whenWell(name: string, timeoutMs: number): Promise<Result<void>> {
    const node = this.#nodes.get(name);
    if (!node) return noSuchNode(name, this.#nodes);
    const isWell = () => node.state === 'ready' && node.facts?.troubles.length === 0;
    if (await this.#until(timeoutMs, () => isWell() || undefined)) return success(undefined);
    const troubles = node.facts?.troubles.join('; ') || `it is ${node.state}`;
    return { ok: false, error: unready(node, `it runs and is in trouble: ${troubles}`) };
  }

  /** By name or node ID. Failures: ARGUMENT_INVALID, DRAIN_TIMEOUT, NODE_UNREACHABLE. */
  async drain(wanted: string, timeoutMs: number): Promise<Result<DrainReport>> {
    const node = this.#find(wanted);
    return node ? node.drain(timeoutMs) : noSuchNode(wanted, this.#nodes);
  }

  /** Lets a drained node take work again. Failures: ARGUMENT_INVALID, NODE_UNREACHABLE when it does not run. */
  resume(wanted: string): Result<void> {
    const node = this.#find(wanted);
    if (!node) return noSuchNode(wanted, this.#nodes);
    return node.resume();
  }

  /** Keeps a node that ends from starting again, for so long from now. Failure: ARGUMENT_INVALID. */
  hold(wanted: string, forMs: number): Result<void> {
    const node = this.#find(wanted);
    return node ? success(node.hold(forMs)) : noSuchNode(wanted, this.#nodes);
  }

  /** Ends the process of a node, and nothing follows it until `begin`. */
  async stopNode(name: string): Promise<void> {
    await this.#nodes.get(name)?.stop();
  }

  /**
   * Begins a stopped node anew and waits until it is ready. A life that ends before is followed by others, as the strategy lets it; when
   * time is over, or the node is given up, it is stopped. Failure: NODE_START_FAILED, or why the node says that it could not start.
   */
  async begin(given: GivenNode, timeoutMs = this.startMs): Promise<Result<void>> {
    const read = readNode(given);
    if (!read.ok) return read;
    const settings = read.value;
    const node = this.#nodes.get(settings.name);
    if (!node) return noSuchNode(settings.name, this.#nodes);
    if (this.#isOver) return { ok: false, error: unready(node, 'its group has been stopped') };
    node.begin(settings);
    const ready = await this.whenReady(settings.name, timeoutMs);
    if (!ready.ok) await node.stop();
    return ready;
  }

  /** Stops all, each by the order to end, then, after the deadline, by SIGKILL. Settles when no process is left. */
  async stop(): Promise<void> {
    this.#unstarted = [];
    this.#isOver = true;
    this.#toldAgain?.cancel();
    await Promise.all(Array.from(this.#nodes.values(), (node) => node.stop()));
  }

  #supervise(settings: ShownNode, start: StartProcess): SupervisedNode {
    const { name } = settings;
    return new SupervisedNode(settings, {
      ...this.#options,
      start,
      strategy: this.#options.strategy ?? NODE_STRATEGY,
      startMs: this.startMs,
      stopMs: this.#options.stopMs ?? STOP_MS,
      onChange: (change) => this.#changed(name, change),
      onFacts: () => this.#look(),
    });
  }

  #changed(name: string, change: NodeChange): void {
    const described = this.#nodes.get(name)?.describe();
    const { node = null, pid = null } = described ?? {};
    const atMs = this.#options.clock.monotonicMs() - this.#bornMs;
    for (const tell of [...this.#listeners]) tell({ ...change, atMs, name, node, pid });
    if (change.kind === 'state') this.#tellOfDown();
    this.#look();
  }

  /** The first that is ready tells people which of the others ought to run and do not. */
  #tellOfDown(): void {
    const all = Array.from(this.#nodes.values());
    const down = all.flatMap((node) => node.down ?? []);
    const ready = all.filter(({ state }) => state === 'ready');
    for (const [at, node] of ready.entries()) node.tell(at === 0 ? down : []);
    this.#toldAgain?.cancel();
    // One that has ended often is well when it does no more.
    if (down.length > 0 && !this.#isOver)
      this.#toldAgain = this.#options.timers.after(TELL_AGAIN_MS, () => this.#tellOfDown());
  }

  /** Gives a place to those who know all others, begins who waits for a turn, wakes who waits for a state. */
  #look(): void {
    const running = Array.from(this.#nodes.values()).flatMap(({ member }) => member ?? []);
    for (const node of this.#nodes.values()) {
      if (node.state === 'joining' && knowsAll(node.facts?.members ?? [], running)) node.joined();
    }
    this.#startNext();
    for (const look of [...this.#waiting]) look();
  }

  #startNext(): void {
    const { startsAtOnce = STARTS_AT_ONCE } = this.#options;
    const starting = (): number =>
      Array.from(this.#nodes.values()).filter(({ state }) => state === 'starting').length;
    while (this.#unstarted.length > 0 && starting() < startsAtOnce)
      this.#unstarted.shift()?.begin();
  }

  #isToStart(state: NodeState): boolean {
    return state === 'stopped' && this.#unstarted.length > 0;
  }

  #find(wanted: string): SupervisedNode | undefined {
    const byId = Array.from(this.#nodes.values()).find(({ member }) => member === wanted);
    return this.#nodes.get(wanted) ?? byId;
  }

  /** Looks after each change until `look` finds something. @returns undefined when time is over */
  #until<T>(timeoutMs: number, look: () => T | undefined): Promise<T | undefined> {
    const { promise, resolve } = Promise.withResolvers<T | undefined>();
    const finish = (found: T | undefined): void => {
      this.#waiting.delete(again);
      deadline.cancel();
      resolve(found);
    };
    const again = (): void => {
      const found = look();
      if (found !== undefined) finish(found);
    };
    const deadline = this.#options.timers.after(timeoutMs, () => finish(undefined));
    this.#waiting.add(again);
    again();
    return promise;
  }
}

const unready = (node: SupervisedNode, reason = `it is ${node.state}`): SkeinError =>
  skeinError('NODE_START_FAILED', { node: node.settings.name, reason });

const noSuchNode = (found: string, nodes: ReadonlyMap<string, unknown>) =>
  failure('ARGUMENT_INVALID', {
    argument: 'node',
    found: found.slice(0, 100),
    expected: `one of ${[...nodes.keys()].join(', ')}, or a node ID`,
  });
